using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace HarmonyDB.Dispatch;

/// <summary>
/// The scheduler of a node's own ActorSystem. It sleeps until the next task is due. Akka.NET's wakes two threads every
/// 10 ms, which took half the CPU time of an idle node.
/// </summary>
internal sealed class TicklessScheduler : SchedulerBase, IDisposable
{
    // Times are rounded up to Akka.NET's tick, so that tasks share a wake-up.
    private const long ResolutionTicks = 10 * TimeSpan.TicksPerMillisecond;
    private const int MinPurgeCount = 1024;

    private static readonly TimeSpan MaxSleep = TimeSpan.FromHours(1);

    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private readonly PriorityQueue<Work, (long DueAt, long Number)> _queue = new();
    private readonly WakeUp _wakeUp = new();
    private long _lastNumber;
    private int _purgeAtCount = MinPurgeCount;
    private bool _isDisposed;

    public TicklessScheduler(Config scheduler, ILoggingAdapter log)
        : base(scheduler, log)
    {
        new Thread(Run) { IsBackground = true, Name = "harmony-scheduler" }.Start();
    }

    public override TimeSpan MonotonicClock => Stopwatch.GetElapsedTime(_startedAt);

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => TimeProvider.System.GetUtcNow();

    /// <summary>Runs the remaining tasks once, as Akka.NET expects of a scheduler, and ends the thread.</summary>
    public void Dispose()
    {
        lock (_queue)
        {
            _isDisposed = true;
        }

        _wakeUp.One();
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable? cancelable) =>
        InternalScheduleTellRepeatedly(delay, TimeSpan.Zero, receiver, message, sender, cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender,
        ICancelable? cancelable)
        => Add(initialDelay, new Work(() => receiver.Tell(message, sender), interval, cancelable));

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable? cancelable) =>
        Add(delay, new Work(action, TimeSpan.Zero, cancelable));

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable? cancelable) =>
        Add(delay, new Work(action.Run, TimeSpan.Zero, cancelable));

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable? cancelable) =>
        Add(initialDelay, new Work(action, interval, cancelable));

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable? cancelable) =>
        Add(initialDelay, new Work(action.Run, interval, cancelable));

    private void Add(TimeSpan delay, Work work)
    {
        lock (_queue)
        {
            if (_isDisposed)
            {
                throw new SchedulerException("The ActorSystem has terminated.");
            }

            Enqueue(MonotonicClock.Ticks, delay, work);
            if (!ReferenceEquals(_queue.Peek(), work))
            {
                return;
            }
        }

        _wakeUp.One();
    }

    private void Enqueue(long from, TimeSpan delay, Work work)
    {
        if (_queue.Count >= _purgeAtCount)
        {
            // Cancelled tasks with a long delay would pile up otherwise.
            (Work, (long, long))[] live = [.. _queue.UnorderedItems.Where(item => !item.Element.IsCancelled)];
            _queue.Clear();
            _queue.EnqueueRange(live);
            _purgeAtCount = Math.Max(MinPurgeCount, 2 * live.Length);
        }

        long dueAt = from + Math.Min(delay.Ticks, long.MaxValue / 2) + ResolutionTicks - 1;
        _queue.Enqueue(work, (dueAt - (dueAt % ResolutionTicks), ++_lastNumber));
    }

    private void Run()
    {
        while (TakeDue() is { } work)
        {
            try
            {
                if (!work.IsCancelled)
                {
                    work.Action();
                }
            }
            catch (SchedulerException) when (_isDisposed)
            {
                // One of the last tasks has scheduled another.
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                Log.Error(e, "A scheduled task failed");
            }
        }
    }

    // Null once the scheduler is disposed and empty.
    private Work? TakeDue()
    {
        while (true)
        {
            TimeSpan sleep = MaxSleep;
            lock (_queue)
            {
                long now = MonotonicClock.Ticks;
                if (!_queue.TryPeek(out Work? work, out (long DueAt, long Number) next))
                {
                    if (_isDisposed)
                    {
                        return null;
                    }
                }
                else if (next.DueAt <= now || _isDisposed)
                {
                    _queue.Dequeue();
                    if (work.Interval > TimeSpan.Zero && !work.IsCancelled && !_isDisposed)
                    {
                        // After a pause it runs once, not once for each interval that it missed.
                        Enqueue(Math.Max(next.DueAt, now - ResolutionTicks), work.Interval, work);
                    }

                    return work;
                }
                else
                {
                    sleep = TimeSpan.FromTicks(Math.Min(next.DueAt - now, MaxSleep.Ticks));
                }
            }

            _wakeUp.TryWait(sleep);
        }
    }

    private sealed record Work(Action Action, TimeSpan Interval, ICancelable? Cancelable)
    {
        public bool IsCancelled => Cancelable is { IsCancellationRequested: true };
    }
}
