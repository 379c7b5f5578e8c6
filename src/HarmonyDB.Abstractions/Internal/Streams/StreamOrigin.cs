namespace HarmonyDB.Client;

/// <summary>The history that a read of a stream has seen.</summary>
/// <param name="ClusterId">The cluster that served it.</param>
/// <param name="RepairedAt">The position of the last repair that fenced the stream's writers; 0 for none.</param>
/// <param name="SnapshotDrops">How often an operator has deleted the stream's newest snapshot.</param>
internal readonly record struct StreamOrigin(ulong ClusterId, long RepairedAt, long SnapshotDrops = 0);

/// <summary>A stream lacks history that its writer has seen. Nothing was written.</summary>
/// <param name="highestSequenceNumber">The stream's highest sequence number.</param>
internal sealed class HistoryLostException(long highestSequenceNumber)
    : HarmonyException("The stream lacks history that its writer has seen.", null)
{
    /// <summary>The stream's highest sequence number.</summary>
    public long HighestSequenceNumber => highestSequenceNumber;
}
