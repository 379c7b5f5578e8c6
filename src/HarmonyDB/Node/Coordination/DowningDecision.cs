using HarmonyDB.Replication;

namespace HarmonyDB.Coordination;

/// <summary>Decides whom a node downs, so that the rest is fully connected and has a Raft quorum. Pure.</summary>
internal static class DowningDecision
{
    /// <summary>The nodes to down now, and the rule that says so.</summary>
    /// <param name="view">This node's view of Akka.Cluster.</param>
    /// <param name="voters">What this node, or a member that it reaches, knows; null for nothing.</param>
    /// <param name="stage">How long the view has lasted.</param>
    public static Downing Decide(Connectivity view, VoterSets? voters, DowningStage stage) =>
        new Rules(view, voters, stage).Decide();

    // The quorum is chosen by what all nodes know alike, so that none of them downs a part of it.
    private static HashSet<string>? Survivors(Connectivity view, VoterSets voters)
    {
        string[] side = [.. view.Side];
        string[] voting = [.. side.Intersect(voters.Sets.SelectMany(set => set))];
        string[]? quorum = ConnectedSubsets(view, voting).Where(voters.HaveQuorumIn).MaxBy(set => (
            Responds: voters.HaveQuorumIn(set.Except(voters.Silent)),
            Nodes: -set.SelectMany(view.CutFrom).Union(voting.Except(set)).Intersect(side).Count(),
            Voters: set.Except(voters.Silent).Count(),
            Unmarked: set.Count(node => !view.Unreachable.Contains(node)),
            Leads: set.Contains(voters.Leader)));
        if (quorum is null)
        {
            return null;
        }

        HashSet<string> survivors = [.. quorum];
        foreach (string node in side.OrderBy(node => (view.CutFrom(node).Count(), view.Unreachable.Contains(node))))
        {
            if (!survivors.Overlaps(view.CutFrom(node)))
            {
                survivors.Add(node);
            }
        }

        return survivors;
    }

    // Subsets of older nodes come first. There are at most 7 voters, and one more in a joint configuration.
    private static List<string[]> ConnectedSubsets(Connectivity view, string[] nodes)
    {
        List<string[]> subsets = [[]];
        foreach (string node in nodes)
        {
            subsets.AddRange(subsets.FindAll(set => !set.Intersect(view.CutFrom(node)).Any())
                .Select(string[] (set) => [.. set, node]));
        }

        return subsets;
    }

    // The first rule that applies decides.
    private sealed class Rules(Connectivity view, VoterSets? voters, DowningStage stage)
    {
        private bool ReachesQuorum => voters is { IsConfirmed: true };

        private bool Leads => ReachesQuorum && voters!.Leader == view.Self;

        private bool IsUnstable => stage == DowningStage.Unstable;

        private IEnumerable<string> Heard => view.Nodes.Except(view.Unheard);

        // Null without a fully connected quorum. Only for a node that reaches a quorum.
        private HashSet<string>? Kept => field ??= Survivors(view, voters!);

        public Downing Decide() =>
            WaitForOwnTurn()
            ?? OnlyLeaderActsWhileUnstable()
            ?? LaggingNodeWaitsForLeader()
            ?? JoiningNodesEndTogether()
            ?? MinorityEnds()
            ?? NodeWithoutQuorumEnds()
            ?? WaitWithoutConnectedQuorum()
            ?? CutOffFollowerEnds()
            ?? FollowerWaitsToHearQuorum()
            ?? KeepConnectedQuorum();

        private static Downing Wait(string reason) => new([], reason);

        private Downing? WaitForOwnTurn() =>
            stage == DowningStage.Waiting || (stage == DowningStage.LeaderDecides && !Leads)
                ? Wait("it is not yet this node's turn")
                : null;

        // While the views change they differ, so only one node may act on its own.
        private Downing? OnlyLeaderActsWhileUnstable()
        {
            if (!IsUnstable || !ReachesQuorum)
            {
                return null;
            }

            return Leads
                ? WaitWithoutConnectedQuorum() ?? KeepConnectedQuorum()
                : Wait("only the leader decides while reachability keeps changing");
        }

        // This node may only lag. Its leader will decide, or down itself.
        private Downing? LaggingNodeWaitsForLeader() =>
            !IsUnstable && voters is { IsConfirmed: false, Leader: var leader } && leader != view.Self
                && Heard.Contains(leader)
                ? Wait("this node still hears its leader, which decides")
                : null;

        // If these ended one by one, each would restart and join the others again, and none would ever become Up.
        private Downing? JoiningNodesEndTogether() => !ReachesQuorum && Heard.All(view.Joining.Contains)
            ? Down(Heard, "this side has no quorum and no node that is Up")
            : null;

        private Downing? MinorityEnds()
        {
            string[] side = [.. view.Side];
            if (voters is null || voters.HaveQuorumIn(side))
            {
                return null;
            }

            // If a node of this side is marked, the split is not clean, and its neighbours may belong to the quorum.
            bool isClean = !IsUnstable && !view.Unreachable.Overlaps(side);
            return Down(isClean ? side : [view.Self], "this side has no majority of the voters");
        }

        private Downing? NodeWithoutQuorumEnds() =>
            ReachesQuorum ? null : Down([view.Self], "no quorum has responded to this node");

        // Any downing that lets Akka.Cluster converge would stop the database.
        private Downing? WaitWithoutConnectedQuorum() => Kept is null ? Wait("no quorum is fully connected") : null;

        private Downing? CutOffFollowerEnds() => !Leads && !Kept!.Contains(view.Self)
            ? Down([view.Self], "this node is cut off from a node that remains")
            : null;

        private Downing? FollowerWaitsToHearQuorum() => !Leads && !voters!.HaveQuorumIn(Kept!.Except(view.Unheard))
            ? Wait("this node does not hear the quorum that would remain")
            : null;

        private Downing KeepConnectedQuorum() =>
            Down(view.Nodes.Except(Kept!), "the nodes that remain are fully connected and have the quorum");

        private Downing Down(IEnumerable<string> nodes, string reason) =>
            new([.. nodes.OrderBy(node => node == view.Self)], reason);
    }
}

/// <summary>A decision of the split brain resolver.</summary>
/// <param name="Nodes">The nodes to down now, this node last; none if it has to wait.</param>
/// <param name="Reason">The rule that has decided, as the end of a sentence.</param>
internal sealed record Downing(IReadOnlyList<string> Nodes, string Reason);
