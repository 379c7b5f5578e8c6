namespace HarmonyDB.Collections.Tests;

/// <summary>Simulated time. Everything runs on the thread that creates it, in an order that the seed decides.</summary>
internal sealed class EventLoop(int seed)
{
    private const int MaxEvents = 5_000_000;

    private readonly PriorityQueue<Action, (TimeSpan Time, int Number)> _events = new();
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private volatile string? _escape;

    public Random Random { get; } = new(seed);

    public TimeSpan Now { get; private set; }

    public int Events { get; private set; }

    public void After(TimeSpan delay, Action action)
    {
        if (Environment.CurrentManagedThreadId == _thread)
        {
            _events.Enqueue(action, (Now + delay, Events++));
        }
        else
        {
            _escape ??= $"Code has left the simulated thread: {Environment.StackTrace}";
        }
    }

    /// <summary>Runs for a time, or until a condition holds. Returns whether it does.</summary>
    public bool Run(double seconds, Func<bool>? until = null)
    {
        // Under a test's context, continuations would go to the thread pool.
        SynchronizationContext? context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            TimeSpan end = Now + TimeSpan.FromSeconds(seconds);
            while (until?.Invoke() != true)
            {
                Assert.True(_escape is null, _escape);
                Assert.True(Events < MaxEvents, "The simulation spins.");
                if (!_events.TryPeek(out _, out var next) || next.Time > end)
                {
                    Now = end;
                    return false;
                }

                Now = next.Time;
                _events.Dequeue()();
            }

            return true;
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }
}
