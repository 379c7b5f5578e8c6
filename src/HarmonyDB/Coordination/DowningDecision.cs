using HarmonyDB.Replication;

namespace HarmonyDB.Coordination;

/// <summary>Decides whom a node downs, so that the rest is fully connected and has a Raft quorum. Pure.</summary>
internal static class DowningDecision
{
    /// <summary>The nodes to down now, this node last; none if it has to wait.</summary>
    /// <param name="view">This node's view of Akka.Cluster.</param>
    /// <param name="voters">What this node, or a member that it reaches, knows; null for nothing.</param>
    /// <param name="stage">How long the view has lasted.</param>
    public static IReadOnlyList<string> Decide(Connectivity view, VoterSets? voters, DowningStage stage)
    {
        bool leads = voters is { IsConfirmed: true } && voters.Leader == view.Self;
        if (stage == DowningStage.Waiting || (stage == DowningStage.LeaderDecides && !leads))
        {
            return [];
        }

        // While the views change they differ, so only one node may act on its own.
        if (stage == DowningStage.Unstable && voters is { IsConfirmed: true })
        {
            return leads && Survivors(view, voters) is { } kept ? SelfLast(view, view.Nodes.Except(kept)) : [];
        }

        // This node may only lag. Its leader will decide, or down itself.
        string[] heard = [.. view.Nodes.Except(view.Unheard)];
        if (stage != DowningStage.Unstable && voters is { IsConfirmed: false } && voters.Leader != view.Self
            && heard.Contains(voters.Leader))
        {
            return [];
        }

        // If these ended one by one, each would restart and join the others again, and none would ever become Up.
        if (voters is not { IsConfirmed: true } && heard.All(view.Joining.Contains))
        {
            return SelfLast(view, heard);
        }

        string[] side = [.. view.Side];
        if (voters?.HaveQuorumIn(side) == false)
        {
            // Nodes of release 0.3.0 wait for another node of their side to down them. But if a node of this side is
            // marked, the split is not clean, and its neighbours may belong to the quorum.
            bool isClean = stage != DowningStage.Unstable && !view.Unreachable.Overlaps(side);
            return isClean ? SelfLast(view, side) : [view.Self];
        }

        if (voters is not { IsConfirmed: true })
        {
            return [view.Self];
        }

        // Without a fully connected quorum, any downing that lets Akka.Cluster converge would stop the database.
        if (Survivors(view, voters) is not { } survivors)
        {
            return [];
        }

        return !leads && !survivors.Contains(view.Self) ? [view.Self]
            : leads || voters.HaveQuorumIn(survivors.Except(view.Unheard))
                ? SelfLast(view, view.Nodes.Except(survivors))
                : [];
    }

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

    private static string[] SelfLast(Connectivity view, IEnumerable<string> nodes) =>
        [.. nodes.OrderBy(node => node == view.Self)];
}
