namespace HarmonyDB.Client;

/// <summary>Watches a key or a range: every change of it, from a revision on.</summary>
/// <param name="Key">The key, or the first key of the range; at least 1 byte.</param>
/// <param name="RangeEnd">As in <see cref="DeleteRangeRequest"/>.</param>
public sealed record WatchRequest(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> RangeEnd = default)
{
    /// <summary>
    /// The first revision whose changes are wanted; 0 for what comes after the watch is created. It may be still to
    /// come; it must not be compacted. With 0 it continues the member's store, which may lag completed writes.
    /// </summary>
    public long StartRevision { get; init; }

    /// <summary>Whether each event carries the key's previous version.</summary>
    public bool PreviousKeyValues { get; init; }

    /// <summary>Leaves puts out.</summary>
    public bool WithoutPuts { get; init; }

    /// <summary>Leaves deletes out.</summary>
    public bool WithoutDeletes { get; init; }

    /// <summary>Whether an idle watch reports its revision every <c>harmony.watch.progress-interval</c>.</summary>
    public bool ProgressNotify { get; init; }

    /// <summary>A handle for requesting progress notifications, or null.</summary>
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
/// <remarks>Thread-safe; nothing is held for a watch that has ended.</remarks>
public sealed class WatchProgress
{
    /// <summary>
    /// Raised by <see cref="Request"/>, on its caller's thread. For implementations of <see cref="IHarmonyDb"/>, which
    /// must not block there.
    /// </summary>
    public event Action? Requested;

    /// <summary>
    /// Each watch with this handle sends a response without events once it has delivered everything that the node had
    /// applied at the time of the request. Requests made before that response may share it. A watch from a future
    /// revision responds once that revision is the next.
    /// </summary>
    public void Request() => Requested?.Invoke();
}

/// <summary>
/// Sent by a watching actor to the sender of a <see cref="WatchResponse"/> to allow one more response from
/// <c>HarmonyDbActor</c>. Send several to allow as many in flight.
/// </summary>
public sealed class WatchNext
{
    /// <summary>The one instance.</summary>
    public static readonly WatchNext Instance = new();

    private WatchNext()
    {
    }
}
