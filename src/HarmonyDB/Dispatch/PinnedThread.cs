using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Akka.Dispatch;
using Akka.Event;

namespace HarmonyDB.Dispatch;

/// <summary>One thread that runs its work items in order, and sleeps while it has none.</summary>
internal sealed class PinnedThread(string id, EventStream events) : ExecutorService(id)
{
    [ThreadStatic]
    private static PinnedThread? _current;

    private readonly Queue<IRunnable> _work = new();
    private readonly WakeUp _wakeUp = new();
    private bool _isStarted;
    private bool _isIdle;
    private bool _isShutDown;

    // Used by this thread alone. There are two at most.
    private readonly List<(IRunnable Run, long At)> _alarms = [];

    /// <summary>The pinned thread that the caller runs on; null on any other thread.</summary>
    public static PinnedThread? Current => _current;

    /// <summary>
    /// Runs something here after a delay, unless it has an alarm already. Only the thread itself may call this. Unlike
    /// Akka.NET's scheduler, an alarm is finer than 10 ms, needs no pool thread, and wakes nothing if it is cancelled.
    /// </summary>
    public void SetAlarm(TimeSpan delay, IRunnable run)
    {
        if (IndexOf(run) < 0)
        {
            long at = Stopwatch.GetTimestamp() + (long)(delay.TotalSeconds * Stopwatch.Frequency);
            int index = 0;
            while (index < _alarms.Count && _alarms[index].At <= at)
            {
                index++;
            }

            _alarms.Insert(index, (run, at));
        }
    }

    /// <summary>Cancels an alarm, if it is set.</summary>
    public void CancelAlarm(IRunnable run)
    {
        if (IndexOf(run) is >= 0 and var index)
        {
            _alarms.RemoveAt(index);
        }
    }

    public override void Execute(IRunnable run)
    {
        lock (_work)
        {
            if (_isShutDown)
            {
                // Late work after shutdown, such as a task's continuation, must still run somewhere.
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

        // Outside the lock, or the woken thread would block on it at once.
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

    private int IndexOf(IRunnable run)
    {
        int index = _alarms.Count - 1;
        while (index >= 0 && _alarms[index].Run != run)
        {
            index--;
        }

        return index;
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

    // False once the thread is shut down and its queue is empty.
    private bool TryTake([NotNullWhen(true)] out IRunnable? run)
    {
        while (true)
        {
            TimeSpan? untilAlarm = _alarms.Count == 0
                ? null
                : Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), _alarms[0].At);
            if (untilAlarm <= TimeSpan.Zero)
            {
                run = _alarms[0].Run;
                _alarms.RemoveAt(0);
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

    // The thread that wakes this one has already marked it as running.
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

            // Another thread is about to signal. Consume that signal, or it would end the next sleep.
        }

        _wakeUp.Wait();
    }
}
