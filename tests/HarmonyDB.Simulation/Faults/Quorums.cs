using Google.Protobuf.Collections;
using HarmonyDB.Messages;

namespace HarmonyDB.Simulation;

/// <summary>
/// What a cluster can do without. Nodes whose directory is lost, or damaged, never come back as the members that they
/// were; the simulator takes no more than the cluster can bear, whichever of its configurations turns out to be the one
/// in force.
/// </summary>
internal sealed class Quorums(ClusterSimulation simulation)
{
    /// <summary>Whether the cluster can do for ever without the directory that a node has now.</summary>
    public bool CanLose(SimulatedNode node) => simulation.Checks.OpenConfigurations.List()
        .All(c => Remains(c, node) && (simulation.Settings.Akka is null || RemainsWhoeverVotes(c, node)));

    /// <summary>
    /// Whether a quorum of a configuration has its directories, and will have it when those have a vote that are to get
    /// one.
    /// </summary>
    public bool Remains(ClusterConfiguration configuration, SimulatedNode? without = null)
    {
        ClusterConfigurationMessage message = configuration.ToMessage();
        return IsMajority(message.Members, without, promotesTheLost: false)
            && IsMajority(message.Members, without, promotesTheLost: true)
            && (message.Outgoing.Count == 0 || IsMajority(message.Outgoing, without, promotesTheLost: false));
    }

    /// <summary>The node that has the directory of a member; null if it is lost, or not bound yet.</summary>
    public SimulatedNode? HolderOf(ClusterMember member)
    {
        foreach (SimulatedNode node in simulation.NodesInUse)
        {
            if (member.IsBound && Has(node, member.BirthId, member.Id.Value))
            {
                return node;
            }
        }

        return null;
    }

    // A directory that was given to another member than the one that is bound to it came too late, and is no member at
    // all.
    private static bool Has(SimulatedNode node, Guid birthId, ulong memberId) =>
        node.Folder.BirthId == birthId && (node.Folder.IsBlank || node.Folder.MemberId == memberId);

    // A leader that chooses the voters itself may give votes to all that are lost, before it can know that.
    // A founder that was admitted late cannot vote until it has received a configuration.
    private bool RemainsWhoeverVotes(ClusterConfiguration configuration, SimulatedNode without) =>
        2 * configuration.Members.Count(m => HolderOf(m) is not { Disk.IsDamaged: false } node || node == without
            || (!m.IsLearner && node.Record.Durable.Commit == 0))
            < configuration.Members.Count(m => !m.IsLearner);

    private bool IsMajority(RepeatedField<ClusterMemberMessage> members, SimulatedNode? without, bool promotesTheLost)
    {
        int voters = 0;
        int remaining = 0;
        foreach (ClusterMemberMessage member in members)
        {
            var birthId = new Guid(member.BirthId.Span, bigEndian: true);
            bool remains = birthId != default && simulation.NodesInUse.Any(
                n => n != without && !n.Disk.IsDamaged && Has(n, birthId, member.MemberId));
            if (!member.IsLearner || (promotesTheLost && member.WantsVote && birthId != default && !remains))
            {
                voters++;
                remaining += remains ? 1 : 0;
            }
        }

        return remaining > voters / 2;
    }
}
