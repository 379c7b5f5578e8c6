namespace HarmonyDB.Testing;

/// <summary>A clock whose one timer fires when the test says so.</summary>
public sealed class ManualTimers : TimeProvider, ITimer
{
    private Action _ring = () => { };

    /// <summary>Whether the timer is set.</summary>
    public bool IsSet { get; private set; }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        _ring = () => callback(state);
        return this;
    }

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        IsSet = dueTime != Timeout.InfiniteTimeSpan;
        return true;
    }

    /// <summary>Lets the timer fire this often.</summary>
    public void Ring(int times)
    {
        for (; times > 0; times--)
        {
            IsSet = false;
            _ring();
        }
    }

    public void Dispose() => IsSet = false;

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }
}
