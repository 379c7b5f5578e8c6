namespace HarmonyDB.Client;

/// <summary>Watches a key or a range: every change of it, from a revision on.</summary>
/// <param name="Key">The key, or the first key of the range; at least 1 byte.</param>
/// <param name="RangeEnd">As in <see cref="DeleteRangeRequest"/>.</param>
public sealed record WatchRequest(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> RangeEnd = default)
{
    /// <summary>
    /// The first revision whose changes are wanted; 0 for what comes after the watch is created. It may be still to come; it must not be compacted.
    /// </summary>
    public long StartRevision { get; init; }

    /// <summary>Whether each event carries what was there before it.</summary>
    public bool PreviousKeyValues { get; init; }

    /// <summary>Leaves puts out.</summary>
    public bool WithoutPuts { get; init; }

    /// <summary>Leaves deletes out.</summary>
    public bool WithoutDeletes { get; init; }

    /// <summary>Whether a watch that has nothing to tell says every <c>harmony.watch.progress-interval</c> how far it is.</summary>
    public bool ProgressNotify { get; init; }

    /// <summary>By which the watch can be asked how far it is; null when nobody will ask.</summary>
    public WatchProgress? Progress { get; init; }

    /// <exception cref="InvalidRequestException">The key is empty, or the start revision is negative.</exception>
    internal void ThrowIfInvalid()
    {
        if (Key.IsEmpty)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.EmptyKey, "The key is empty; it must have at least 1 byte.");
        }

        if (StartRevision < 0)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.Malformed,
                $"The start revision is {StartRevision}; it must be 0, for now, or more.");
        }
    }
}

/// <summary>Asks watches how far they are. Give the same one to several watches to ask them all.</summary>
/// <remarks>Safe for use from any thread; nothing is held for a watch that has ended.</remarks>
public sealed class WatchProgress
{
    /// <summary>Raised by <see cref="Request"/>, on its caller's thread. For implementations of <see cref="IHarmonyDb"/>, which must not block there.</summary>
    public event Action? Requested;

    /// <summary>
    /// Each watch that has it answers with a response without events once it has delivered all that this node had applied when it was asked. Requests that
    /// come before the answer to an earlier one may be answered together with it. A watch from a revision that is still to come answers once
    /// that is the next one.
    /// </summary>
    public void Request() => Requested?.Invoke();
}

/// <summary>
/// To the sender of a <see cref="WatchResponse"/>, from the actor that watches through a <c>HarmonyDbActor</c>: one more may come. Sending several lets as many come ahead.
/// </summary>
public sealed class WatchNext
{
    /// <summary>The one instance.</summary>
    public static readonly WatchNext Instance = new();

    private WatchNext()
    {
    }
}
