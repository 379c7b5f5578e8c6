namespace HarmonyDB.Client;

/// <summary>The streams of a node, with what the persistence plugins need to fence an actor. Thread-safe.</summary>
internal interface IFencedStreams : IEventStreams
{
    /// <summary>
    /// Gets a stream's version, and the id of the cluster that served it: 0 if the member does not report it.
    /// </summary>
    Task<(StreamVersion Version, ulong ClusterId)> GetVersionAndClusterAsync(
        string stream, CancellationToken cancellationToken);

    /// <summary>
    /// The newest matching snapshot, and the id of the cluster that served it: 0 if the member does not report it.
    /// </summary>
    Task<(StreamSnapshot? Snapshot, ulong ClusterId)> LoadSnapshotAndClusterAsync(
        string stream, SnapshotCriteria criteria, CancellationToken cancellationToken);

    /// <summary>
    /// The same streams for a writer that has seen a version. Its snapshots and deletes need cluster version 3, and
    /// throw <see cref="HistoryLostException"/> if their stream lacks the history up to that version when they are
    /// applied.
    /// </summary>
    IEventStreams BuiltOn(StreamVersion version);

    /// <summary>The same streams, whose reads share a barrier instead of each being linearizable.</summary>
    IFencedStreams Behind(SharedBarrier barrier);

    /// <summary>The same streams for a caller that orders its writes itself, which then may wait out a burst.</summary>
    IFencedStreams Unordered();
}

/// <summary>A stream lacks history that its writer has seen. Nothing was written.</summary>
/// <param name="highestSequenceNumber">The stream's highest sequence number.</param>
internal sealed class HistoryLostException(long highestSequenceNumber)
    : HarmonyException("The stream lacks history that its writer has seen.", null)
{
    /// <summary>The stream's highest sequence number.</summary>
    public long HighestSequenceNumber => highestSequenceNumber;
}
