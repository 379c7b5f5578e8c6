using HarmonyDB.Configuration;
using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>Checks the leader lease for reads, and knows whether callers rely on it.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class LeaseReads(LocalNode node)
{
    private static readonly TimeSpan UsePeriod = TimeSpan.FromSeconds(10);

    // Readers on all CPUs share the time of the last use, so it is written rarely.
    private static readonly TimeSpan Resolution = TimeSpan.FromSeconds(1);

    private long _usedUntilTicks;

    /// <summary>Whether all reads are lease reads, or this node was lately asked for one as the leader.</summary>
    public bool AreInUse(TimeSpan now) =>
        node.Settings.Raft.LeaseReads == LeaseReadMode.On || now.Ticks < Volatile.Read(ref _usedUntilTicks);

    /// <summary>Whether a snapshot that begins next is linearizable (Raft dissertation, section 6.4.1).</summary>
    /// <remarks>
    /// That needs a running lease and all commits applied. The clock is read after the call began and after the view,
    /// so no other leader can have acknowledged anything earlier. This leader publishes its commit index in the view
    /// before it sends it to any follower.
    /// </remarks>
    public bool TryUse()
    {
        ReplicaView view = node.View;
        if (!view.IsLeader)
        {
            return false;
        }

        TimeSpan now = node.Clock();
        if (now.Ticks + UsePeriod.Ticks - Volatile.Read(ref _usedUntilTicks) > Resolution.Ticks)
        {
            NoteUse(view, now);
        }

        return now < view.LeaseUntil && node.Incarnation.OpenFiles is { } files
            && files.Keyspace.AppliedIndex >= view.Commit.Value;
    }

    private void NoteUse(ReplicaView view, TimeSpan now)
    {
        if (node.Settings.Raft.KeepsLeases
            && Interlocked.Exchange(ref _usedUntilTicks, (now + UsePeriod).Ticks) == 0
            && node.Settings.Raft.DelegatesCommits && view.Configuration is { Members.Count: > 1 })
        {
            node.Log.LeaseReadsPauseDelegation(UsePeriod.TotalSeconds);
        }
    }
}
