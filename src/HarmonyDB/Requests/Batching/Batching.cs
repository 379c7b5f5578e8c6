namespace HarmonyDB.Requests;

/// <summary>
/// Decides when a node's commands become a batch. A log entry costs every member two messages and an fsync, however
/// few commands it has.
/// </summary>
internal static class Batching
{
    /// <summary>
    /// A batch is due this long after the previous one at the latest. Otherwise, on a slow disk, commands could wait
    /// seconds for the batches in flight.
    /// </summary>
    public static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(50);

    /// <summary>A batch of this size has amortized those costs, and need not wait for the one in flight.</summary>
    public const int MinPipelinedCommands = 64;

    // With this many commands in flight, CPU time matters more than latency.
    private const int ManyCommands = 128;

    // How many times the waiting commands may be in flight. Two still lets members apply one batch while the next is
    // replicated.
    private const int MaxRatioOfFew = 8;
    private const int MaxRatioOfMany = 2;

    // On a slower network or disk, waiting for the batch in flight would add more latency than it saves.
    private static readonly TimeSpan MaxAwaitedRoundTrip = TimeSpan.FromMilliseconds(10);

    // A follower's round trip is longer. With one batch in flight, a few callers there lose a third of their rate.
    private const int ForwardedAtOnce = 2;

    // The response to a forwarded batch may be lost, so later ones must not wait for it for long.
    private static readonly TimeSpan MaxForwardingPause = TimeSpan.FromMilliseconds(10);

    /// <summary>Whether a node that does not lead forwards its waiting commands, however few they are.</summary>
    /// <param name="batchesInFlight">Batches that were forwarded and have no response yet.</param>
    /// <param name="sinceLastBatch">The time since the last one was forwarded.</param>
    public static bool IsForwardingDue(int batchesInFlight, TimeSpan sinceLastBatch) =>
        batchesInFlight < ForwardedAtOnce || sinceLastBatch >= MaxForwardingPause;

    /// <summary>Whether the waiting commands go now. With nothing in flight, a single one does.</summary>
    /// <param name="waiting">Commands that wait.</param>
    /// <param name="inFlight">Commands that were proposed and have no result yet.</param>
    /// <param name="roundTrip">How long the last batch took from its proposal to its result.</param>
    public static bool IsWorthBatch(int waiting, int inFlight, TimeSpan roundTrip) => inFlight == 0
        || ((waiting >= MinPipelinedCommands || roundTrip > MaxAwaitedRoundTrip)
            && (long)waiting * (inFlight < ManyCommands ? MaxRatioOfFew : MaxRatioOfMany) >= inFlight);
}
