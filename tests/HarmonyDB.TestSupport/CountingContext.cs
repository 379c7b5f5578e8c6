namespace HarmonyDB.Testing;

/// <summary>Counts the continuations posted to it. A UI thread that blocks on a call would never run them.</summary>
public sealed class CountingContext : SynchronizationContext
{
    private int _posts;

    public int Posts => _posts;

    public Task Start(Func<Task> call)
    {
        SynchronizationContext? before = Current;
        SetSynchronizationContext(this);
        try
        {
            return call();
        }
        finally
        {
            SetSynchronizationContext(before);
        }
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        Interlocked.Increment(ref _posts);
        base.Post(d, state);
    }
}
