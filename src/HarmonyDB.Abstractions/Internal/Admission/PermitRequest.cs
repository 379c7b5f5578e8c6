namespace HarmonyDB.Client;

/// <summary>A request that waits for <see cref="Permits{T}"/>. Its times are on their clock.</summary>
/// <param name="timeout">How long it may take, with its wait.</param>
internal abstract class PermitRequest(TimeSpan timeout)
{
    private static readonly TimeSpan MaxMargin = TimeSpan.FromSeconds(1);

    private TimeSpan _delay;

    public Lane Lane { get; init; }

    /// <summary>What it takes of the window.</summary>
    public abstract long Weight { get; }

    public TimeSpan ArrivedAt { get; init; }

    /// <summary>For this long after its arrival, its timeout begins again whenever another request completes.</summary>
    public TimeSpan Patience { get; init; }

    /// <summary>How long its caller waits, if that is another process.</summary>
    public TimeSpan CallerTimeout { get; init; } = TimeSpan.MaxValue;

    public Ticket? Ticket { get; init; }

    /// <summary>Withdraws it, unless it has started.</summary>
    public CancellationToken Cancellation { get; init; }

    /// <summary>Its order in its lane: the arrival number of its call, and then its own.</summary>
    public (long Call, long Request) Place { get; set; }

    /// <summary>When it times out.</summary>
    public TimeSpan Deadline => ArrivedAt + _delay + timeout;

    /// <summary>Whether an earlier attempt may have had an effect. It then waits until its deadline.</summary>
    public virtual bool HasStarted => false;

    /// <summary>Whether nobody needs it any more.</summary>
    public virtual bool IsWithdrawn => !HasStarted && Cancellation.IsCancellationRequested;

    /// <summary>Applies <see cref="Patience"/>.</summary>
    public void Extend(TimeSpan lastCompletion)
    {
        if (!HasStarted && lastCompletion > ArrivedAt)
        {
            _delay = Min(lastCompletion - ArrivedAt, Patience);
        }
    }

    /// <summary>The last start that leaves it time to finish. It may always wait for half of its timeout.</summary>
    /// <remarks>A large request gives up sooner, so that a small one behind it still starts in time.</remarks>
    public TimeSpan StartBy(Window window)
    {
        TimeSpan whole = Min(timeout, CallerTimeout);
        TimeSpan lead = Weight < Budgets.LargeBytes ? default : Min(whole / 16, MaxMargin / 2);
        TimeSpan margin = Margin(window, whole) + lead;
        return ArrivedAt + Min(_delay + timeout, CallerTimeout) - Min(margin, whole / 2);
    }

    /// <summary>A round trip and a tenth of the timeout. It is bounded: a stall says little of the next.</summary>
    protected virtual TimeSpan Margin(Window window, TimeSpan whole) => Min(window.RoundTrip + (whole / 10), MaxMargin);

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
