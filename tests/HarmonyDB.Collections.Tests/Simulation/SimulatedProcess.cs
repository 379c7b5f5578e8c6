namespace HarmonyDB.Collections.Tests;

/// <summary>The threads and the clock of one process. After a kill, none of its code runs again.</summary>
internal sealed class SimulatedProcess(EventLoop loop, TimeSpan skew = default) : Scheduler
{
    private static readonly DateTimeOffset Epoch = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly List<(Task Awaited, TaskCompletionSource Waiter)> _waits = [];

    public bool HasEnded { get; set; }

    public override Random Random => loop.Random;

    public override TimeProvider Clock => field ??= new ProcessClock(this);

    private DateTimeOffset Now => Epoch + loop.Now + skew;

    public void After(TimeSpan delay, Action action) => loop.After(delay, () =>
    {
        if (HasEnded)
        {
            return;
        }

        action();
        foreach (var wait in _waits.FindAll(wait => wait.Awaited.IsCompleted))
        {
            _waits.Remove(wait);
            Soon(() => wait.Waiter.SetFromTask(wait.Awaited));
        }
    });

    public void Soon(Action action) => After(TimeSpan.FromMicroseconds(Random.Next(100)), action);

    public override async Task DelayAsync(TimeSpan delay, CancellationToken token)
    {
        var done = new TaskCompletionSource();
        After(delay, () => done.TrySetResult());
        using CancellationTokenRegistration cancel = token.Register(() => Soon(() => done.TrySetCanceled(token)));
        await done.Task;
    }

    public override async Task RunAsync(Func<Task> work)
    {
        await Yield();
        await work();
    }

    public override void Queue(IThreadPoolWorkItem work) => After(TimeSpan.Zero, work.Execute);

    public override IDisposable? GuardThreadPool() => null;

    public override Task AfterAsync(Task task)
    {
        _waits.Add((task, new TaskCompletionSource()));
        return _waits[^1].Waiter.Task;
    }

    public override Task CancelAsync(CancellationTokenSource source)
    {
        var done = new TaskCompletionSource();
        Soon(() =>
        {
            source.Cancel();
            done.SetResult();
        });
        return done.Task;
    }

    private sealed class ProcessClock(SimulatedProcess process) : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override DateTimeOffset GetUtcNow() => process.Now;

        public override long GetTimestamp() => process.Now.UtcTicks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new OneShotTimer(process, () => callback(state));
            timer.Change(dueTime, period);
            return timer;
        }
    }

    private sealed class OneShotTimer(SimulatedProcess process, Action fire) : ITimer
    {
        private int _changes;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            int change = ++_changes;
            if (dueTime != Timeout.InfiniteTimeSpan)
            {
                process.After(dueTime, () => (change == _changes ? fire : null)?.Invoke());
            }

            return true;
        }

        public void Dispose() => _changes++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
