using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>Decides which requests a member still serves while a store is damaged or a disk is full. Pure.</summary>
internal sealed class DegradedService(
    ClientRequests clients, StoreRepair repair, DiskSpace space, FullPeers fullPeers, LogRetention retention)
{
    /// <summary>An earlier process may have acknowledged the entries up to here.</summary>
    public LogIndex LastIndexAtStart { get; set; }

    /// <summary>The outcome of a batch that must not be proposed; null if it may be.</summary>
    public BatchOutcome? Refusal(ReadOnlySpan<byte> batch, RaftNode? node, TimeSpan now)
    {
        if (repair.Health == StoreHealth.Stalled)
        {
            return BatchOutcome.NotTaken;
        }

        // No voter is known to be sound, and each that met its bad page would stall.
        if (!repair.IsSound && node is { Role: Role.Leader, TransferTarget.IsNone: true }
            && CommandSpace.Compacts(batch))
        {
            return BatchOutcome.Invalid;
        }

        if (node is { Role: Role.Leader } && (space.IsFull || fullPeers.QuorumRoom(node, now) is not null)
            && !CommandSpace.FitsOnFullDisk(batch))
        {
            // During a leadership transfer, the next leader can accept the batch.
            bool handsOver = !node.TransferTarget.IsNone || retention.AwaitsFollowers(node, now);
            return handsOver ? BatchOutcome.NotTaken : BatchOutcome.DiskFull;
        }

        return null;
    }

    /// <summary>Completes the reads that the store covers, and fails those that a stalled one never will.</summary>
    public void CompleteReads(RaftNode node)
    {
        if (repair.Health != StoreHealth.Stalled)
        {
            clients.CompleteReads(node.Applied);
            return;
        }

        // A lone member has acknowledged only what it has applied, so the writes that wait take effect after the read.
        bool hasAllAcknowledged = node.Configuration.Members.Length == 1 && node.ConfigurationIndex <= node.Applied
            && LastIndexAtStart <= node.Applied;
        clients.CompleteReads(repair.IsLost ? LogIndex.Zero : hasAllAcknowledged ? node.Commit : node.Applied);
        clients.FailReadsAfter(LogIndex.Zero);
    }
}
