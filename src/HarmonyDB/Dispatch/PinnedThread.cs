using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Akka.Dispatch;
using Akka.Event;

namespace HarmonyDB.Dispatch;

/// <summary>One thread that runs what it is given, in order, and sleeps while there is nothing.</summary>
internal sealed class PinnedThread(string id, EventStream events) : ExecutorService(id)
{
    [ThreadStatic]
    private static PinnedThread? _current;

    private readonly Queue<IRunnable> _work = new();
    private readonly WakeUp _wakeUp = new();
    private bool _isStarted;
    private bool _isIdle;
    private bool _isShutDown;

    // These are the thread's own.
    private IRunnable? _alarm;
    private long _alarmAt;

    /// <summary>The one that the caller runs on; null on any other thread.</summary>
    public static PinnedThread? Current => _current;

    /// <summary>
    /// Runs something here after a delay, unless it is called off; only the thread itself may say so. It has one alarm, and one that is set stays as it is. For what is too short for
    /// Akka.NET's scheduler, which looks at the clock every 10 ms, and is mostly called off: that wakes nobody.
    /// </summary>
    public void SetAlarm(TimeSpan delay, IRunnable run)
    {
        if (_alarm is null)
        {
            _alarm = run;
            _alarmAt = Stopwatch.GetTimestamp() + (long)(delay.TotalSeconds * Stopwatch.Frequency);
        }
    }

    /// <summary>Calls the alarm off, if it is set.</summary>
    public void CancelAlarm() => _alarm = null;

    public override void Execute(IRunnable run)
    {
        lock (_work)
        {
            if (_isShutDown)
            {
                // After the end only stragglers come, such as the continuation of a task; they must run somewhere.
                ThreadPool.UnsafeQueueUserWorkItem(_ => run.Run(), null);
                return;
            }

            _work.Enqueue(run);
            if (!_isStarted)
            {
                _isStarted = true;
                new Thread(Work) { IsBackground = true, Name = Id }.Start();
            }

            if (!_isIdle)
            {
                return;
            }

            _isIdle = false;
        }

        // Not under the lock, where the other thread would wake up only to wait for it.
        _wakeUp.One();
    }

    public override void Shutdown()
    {
        lock (_work)
        {
            _isShutDown = true;
            if (!_isIdle)
            {
                return;
            }

            _isIdle = false;
        }

        _wakeUp.One();
    }

    private void Work()
    {
        _current = this;
        while (TryTake(out var run))
        {
            try
            {
                run.Run();
            }
            catch (Exception e)
            {
                events.Publish(new Error(e, Id, GetType(), "A task of the dispatcher failed"));
            }
        }
    }

    // False at the end: shut down, and nothing left.
    private bool TryTake([NotNullWhen(true)] out IRunnable? run)
    {
        while (true)
        {
            TimeSpan? untilAlarm = _alarm is null ? null : Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), _alarmAt);
            if (untilAlarm <= TimeSpan.Zero)
            {
                (run, _alarm) = (_alarm!, null);
                return true;
            }

            lock (_work)
            {
                if (_work.TryDequeue(out run))
                {
                    return true;
                }

                if (_isShutDown)
                {
                    return false;
                }

                _isIdle = true;
            }

            Sleep(untilAlarm);
        }
    }

    // Whoever wakes it has marked it as at work already.
    private void Sleep(TimeSpan? longest)
    {
        if (longest is { } timeout)
        {
            if (_wakeUp.TryWait(timeout))
            {
                return;
            }

            lock (_work)
            {
                if (_isIdle)
                {
                    _isIdle = false;
                    return;
                }
            }

            // Somebody is about to wake it, and that must not be left over for the next sleep.
        }

        _wakeUp.Wait();
    }
}
