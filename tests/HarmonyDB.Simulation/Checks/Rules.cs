using System.Collections.Immutable;
using HarmonyDB.Raft;
using static HarmonyDB.Simulation.ClusterChecks;

namespace HarmonyDB.Simulation;

/// <summary>What must hold even if volumes are reverted, cloned or mixed up. DESIGN.md numbers the rules.</summary>
internal static class Rules
{
    /// <summary>Rule 1: a node that has brought another history leads, or serves a read.</summary>
    public static void Serves(SimulatedNode node)
    {
        if (node.Site.IsUndecided)
        {
            node.Site.BeginTimeline(node.Timeline.Log.Entries.Take((int)node.Raft!.Commit.Value));
        }

        Timeline agreed = node.Site.Timeline;
        agreed.ClusterId = agreed.ClusterId == 0 ? node.Folder.ClusterId : agreed.ClusterId;
        if (agreed.Log.Entries.Count == 0)
        {
            ReadOnlyMemory<byte> founders = node.Raft!.Configuration.Payload;
            agreed.Log.Apply(new Entry(new LogIndex(1), new Term(1), EntryKind.Configuration, founders), node.Number);
        }

        Require(
            node.Folder.ClusterId == agreed.ClusterId && !HasDiverged(node),
            node,
            $"it serves, although its history is not the leader's (rule 1)");
        node.Timeline = agreed;
        node.Site.Nodes.FindAll(n => n.IsUp).ForEach(n => n.Checks?.Identified(n, n.Files!.Identity));
    }

    /// <summary>Rule 2: a node deletes its files, or records what makes its next start quarantine them.</summary>
    public static void GivesUpFiles(SimulatedNode node, bool lacksSpace)
    {
        if (!WasRemoved(node))
        {
            Require(
                lacksSpace || node.Folder.Kind != VolumeKind.Original,
                node,
                $"it gives up its files, although it has lost nothing and no quorum has removed it (rule 2)");
            Require(
                node.Folder.Kind == VolumeKind.Restored || !HasDiverged(node),
                node,
                $"it gives up files with a history that no other node has (rule 2)");
            Require(
                node.Site.Nodes.Exists(leader => HasQuorum(leader, voter => voter != node)),
                node,
                $"it gives up its files, although no quorum runs without it (rule 2)");
        }

        node.Folder.IsGivenUp = true;
    }

    /// <summary>Rule 2: a node stops by itself.</summary>
    public static void Stops(SimulatedNode node, string reason) => Require(
        node.Folder.MayBeRefused || node.Folder.Kind != VolumeKind.Original || node.Checks is null,
        node,
        $"it stops, although it has lost nothing and no quorum has removed it (rule 2): {reason}");

    /// <summary>Rule 3: the resolver ends a process, while the faults of the network stay as they are.</summary>
    public static void IsDowned(SimulatedNode node) => Require(
        node.Site.Leader is not { CanRead: true } leader || HasQuorum(leader, voter => voter != node),
        node,
        $"it is downed, although the leader needs it for its quorum (rule 3)");

    /// <summary>Whether the running nodes that pass a test are a quorum of a member's configuration.</summary>
    /// <remarks>A node that is down counts as running if <c>mayBeDown</c> accepts it.</remarks>
    public static bool HasQuorum(
        SimulatedNode member, Predicate<SimulatedNode> counts, Predicate<SimulatedNode>? mayBeDown = null)
    {
        return member is { Checks: not null, Raft.Configuration: var configuration }
            && IsMajority(configuration.Voters)
            && (!configuration.IsJoint || IsMajority(configuration.VotersOutgoing));

        bool IsMajority(ImmutableArray<MemberId> voters) => voters.Length < 2 * voters.Count(
            id => member.Site.Nodes.Exists(node => Is(node, id) && counts(node)));

        bool Is(SimulatedNode node, MemberId id) => node.IsUp
            ? node.Raft?.Id == id && node.Files!.Identity.ClusterId == member.Files!.Identity.ClusterId
            : mayBeDown?.Invoke(node) == true
                && (node.Folder.MemberId, node.Folder.ClusterId) == (id.Value, member.Files!.Identity.ClusterId);
    }

    // The leader knows that its removal is committed before any node applies it.
    private static bool WasRemoved(SimulatedNode node)
    {
        var id = new MemberId(node.Folder.MemberId);
        return node.Timeline.Checks.OpenConfigurations.ListThrough(node.Timeline.Checks.Commit)
            .Any(configuration => configuration.WasRemoved(id));
    }

    private static bool HasDiverged(SimulatedNode node)
    {
        IReadOnlyList<Entry> own = node.Timeline.Log.Entries;
        IReadOnlyList<Entry> agreed = node.Site.Timeline.Log.Entries;
        return own.Take((int)node.Record.Inherited.Value).Zip(agreed, CommittedLog.IsSame).Contains(false);
    }
}
