using System.Diagnostics;
using Akka.Dispatch;
using Akka.Event;

namespace HarmonyDB.Dispatch;

/// <summary>
/// Runs a dispatcher's work items in order, on a thread that sleeps while it has none. If the dispatcher's actors never
/// block, a thread with an <see cref="InlineScope"/> may run them instead.
/// </summary>
/// <remarks>Whenever there is work, exactly one thread has the claim: the right and the duty to run it.</remarks>
internal sealed class PinnedThread(string id, EventStream events) : ExecutorService(id)
{
    [ThreadStatic]
    private static PinnedThread? _current;

    private readonly bool _neverBlocks = NodeDispatchers.NeverBlocks(id);
    private readonly WakeUp _wakeUp = new();
    private readonly Lock _lock = new();
    private readonly Queue<IRunnable> _work = new();

    // Sorted by time. There are two at most.
    private readonly List<(IRunnable Run, long At)> _alarms = [];

    // The timestamp at which the thread wakes by itself; 0 while it is awake.
    private long _sleepsUntil;
    private bool _isStarted;
    private bool _isClaimed;
    private bool _isClaimForOwnThread;
    private bool _isShutDown;

    /// <summary>The dispatcher whose work the caller is running, if any.</summary>
    public static PinnedThread? Current => _current;

    /// <summary>
    /// Runs something on the own thread after a delay, unless it has an alarm already. An alarm may run beside a work
    /// item, so it should only send a message. Unlike Akka.NET's scheduler, it is finer than 10 ms, and needs no pool
    /// thread.
    /// </summary>
    public void SetAlarm(TimeSpan delay, IRunnable run)
    {
        long at = Stopwatch.GetTimestamp() + (long)(delay.TotalSeconds * Stopwatch.Frequency);
        lock (_lock)
        {
            if (IndexOf(run) >= 0)
            {
                return;
            }

            int index = 0;
            while (index < _alarms.Count && _alarms[index].At <= at)
            {
                index++;
            }

            _alarms.Insert(index, (run, at));
        }

        WakeBy(at);
    }

    /// <summary>Cancels an alarm, if it is set.</summary>
    public void CancelAlarm(IRunnable run)
    {
        lock (_lock)
        {
            if (IndexOf(run) is >= 0 and var index)
            {
                _alarms.RemoveAt(index);
            }
        }
    }

    public override void Execute(IRunnable run)
    {
        lock (_lock)
        {
            if (_isShutDown)
            {
                // Late work after shutdown, such as a task's continuation, must still run somewhere.
                ThreadPool.UnsafeQueueUserWorkItem(run, preferLocal: false);
                return;
            }

            _work.Enqueue(run);
            if (!_isStarted)
            {
                _isStarted = true;
                new Thread(Work) { IsBackground = true, Name = Id }.Start();
            }

            if (_isClaimed)
            {
                return;
            }

            _isClaimed = true;
        }

        if (_neverBlocks && InlineScope.IsOpen)
        {
            InlineScope.Add(this);
        }
        else
        {
            ResumeOnOwnThread();
        }
    }

    /// <summary>Runs one work item. The caller must have the claim.</summary>
    /// <returns>Whether there is more work, and so the caller keeps the claim.</returns>
    public bool RunNext()
    {
        IRunnable run;
        lock (_lock)
        {
            run = _work.Dequeue();
        }

        Run(run);
        lock (_lock)
        {
            _isClaimed = _work.Count > 0;
            if (_isClaimed || !_isShutDown)
            {
                return _isClaimed;
            }
        }

        // The own thread waited for this claim to end.
        WakeBy(0);
        return false;
    }

    /// <summary>Passes the caller's claim to the dispatcher's own thread.</summary>
    public void ResumeOnOwnThread()
    {
        lock (_lock)
        {
            _isClaimForOwnThread = true;
        }

        WakeBy(0);
    }

    public override void Shutdown()
    {
        lock (_lock)
        {
            _isShutDown = true;
        }

        WakeBy(0);
    }

    private void WakeBy(long timestamp)
    {
        lock (_lock)
        {
            if (_sleepsUntil <= timestamp)
            {
                return;
            }

            _sleepsUntil = 0;
        }

        // Outside the lock, or the woken thread would block on it at once.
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
        while (WaitForAlarmOrClaim(out IRunnable? alarm))
        {
            using InlineScope scope = _neverBlocks ? InlineScope.Open() : default;
            if (alarm is not null)
            {
                Run(alarm);
            }
            else if (_neverBlocks)
            {
                InlineScope.Add(this);
            }
            else if (RunNext())
            {
                ResumeOnOwnThread();
            }
        }
    }

    private void Run(IRunnable run)
    {
        PinnedThread? outer = _current;
        _current = this;
        try
        {
            run.Run();
        }
        catch (Exception e)
        {
            events.Publish(new Error(e, Id, GetType(), "A task of the dispatcher failed"));
        }

        _current = outer;
    }

    // False once the dispatcher is shut down and its queue is empty.
    private bool WaitForAlarmOrClaim(out IRunnable? alarm)
    {
        alarm = null;
        while (true)
        {
            TimeSpan? untilAlarm;
            lock (_lock)
            {
                untilAlarm = _alarms.Count == 0
                    ? null
                    : Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), _alarms[0].At);
                if (untilAlarm <= TimeSpan.Zero)
                {
                    alarm = _alarms[0].Run;
                    _alarms.RemoveAt(0);
                    return true;
                }

                if (_isClaimForOwnThread)
                {
                    _isClaimForOwnThread = false;
                    return true;
                }

                if (_isShutDown && !_isClaimed)
                {
                    return false;
                }

                _sleepsUntil = _alarms.Count == 0 ? long.MaxValue : _alarms[0].At;
            }

            Sleep(untilAlarm);
        }
    }

    // The thread that wakes this one has already marked it as awake.
    private void Sleep(TimeSpan? longest)
    {
        if (longest is { } timeout)
        {
            if (_wakeUp.TryWait(timeout))
            {
                return;
            }

            lock (_lock)
            {
                if (_sleepsUntil != 0)
                {
                    _sleepsUntil = 0;
                    return;
                }
            }

            // Another thread is about to signal. Consume that signal, or it would end the next sleep.
        }

        _wakeUp.Wait();
    }
}
