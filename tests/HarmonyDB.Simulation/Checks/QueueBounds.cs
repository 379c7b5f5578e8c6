using HarmonyDB.Raft;

namespace HarmonyDB.Simulation;

/// <summary>
/// Whether what a Raft core keeps in memory and has in flight stays within its settings, give or take what may always
/// come on top.
/// </summary>
internal static class QueueBounds
{
    /// <summary>Looks at the entries in memory.</summary>
    /// <exception cref="SimulationFailedException">There are more than there may be.</exception>
    public static void Check(SimulatedNode node, RaftNode raft, RaftOptions options)
    {
        // What this disk does not have yet cannot leave memory, and has a bound of its own.
        RaftLog log = raft.Log;
        ClusterChecks.Require(
            log.TailBytes <= Math.Max(options.MaximumTailBytes, log.UndurableBytes),
            node,
            $"it keeps {log.TailBytes} bytes of entries in memory");

        // At the bound a follower has taken one more message, or a leader one more proposal; and a new leader adds an
        // entry without being asked.
        long entryBytes = options.MaximumEntryBytes + Entry.OverheadBytes;
        long maximum = Math.Max(options.MaximumTailBytes, options.MaximumUncommittedBytes)
            + Math.Max(options.MaximumAppendBytes, entryBytes) + entryBytes;
        ClusterChecks.Require(
            log.UndurableBytes <= maximum, node, $"{log.UndurableBytes} bytes of entries wait for its disk");
    }

    /// <summary>Looks at what a leader has in flight to its peers.</summary>
    /// <exception cref="SimulationFailedException">There is more than there may be.</exception>
    public static void CheckPeers(SimulatedNode node, RaftNode raft, RaftOptions options)
    {
        foreach (PeerStatus peer in raft.Peers)
        {
            // A single entry may be larger than the bound, and then travels alone.
            bool holds = peer.InflightAppends <= options.MaximumInflightAppends
                && (peer.InflightBytes <= options.MaximumInflightBytes || peer.InflightAppends == 1);
            ClusterChecks.Require(
                holds,
                node,
                $"{peer.InflightAppends} appends with {peer.InflightBytes} bytes are under way to "
                    + $"member {peer.Member}");
        }
    }
}
