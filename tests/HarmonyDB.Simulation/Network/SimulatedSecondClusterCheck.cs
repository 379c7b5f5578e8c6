using HarmonyDB.Node;

namespace HarmonyDB.Simulation;

/// <summary>
/// Does what <see cref="SecondClusterActor"/> does in one process: it asks the nodes that may be in another
/// Akka.Cluster, and has the real <see cref="SecondClusterRule"/> decide.
/// </summary>
internal sealed class SimulatedSecondClusterCheck(ClusterSimulation simulation, SimulatedNode node)
{
    private readonly SecondClusterRule _rule = new();

    private TimeSpan Now => new(simulation.Now);

    /// <summary>Whether the process must down itself now.</summary>
    /// <param name="nodes">The addresses in its Akka.Cluster.</param>
    /// <param name="unreachable">Those of them that are marked.</param>
    public bool Step(IEnumerable<string> nodes, IEnumerable<string> unreachable)
    {
        Observe();
        string[] seeds = node.Profile.Cluster?.OnlySeed is { } seed ? [seed] : [];
        if (SecondClusterRule.WouldRejoin(seeds, nodes.Except(unreachable))
            || SecondClusterRule.MayHoldBackARival(node.View))
        {
            return false;
        }

        foreach (string address in unreachable.Union(SecondClusterRule.MembersOutside(node.View, nodes, seeds)))
        {
            if (Ask(address) is { } answer && _rule.Hear(address, answer, Now) is { } voters)
            {
                simulation.Note(node.Number, $"downs itself: {string.Join(' ', voters)} are in another Akka.Cluster");
                return true;
            }
        }

        return false;
    }

    private SideReport? Ask(string address)
    {
        if (simulation.Nodes.ElementAtOrDefault(simulation.NumberAt(address)) is not { Akka: { } other }
            || !simulation.AreConnected(node, other.Node))
        {
            return null;
        }

        other.SecondClusterCheck.Observe();
        return other.SecondClusterCheck._rule.Answer;
    }

    private void Observe()
    {
        SideReport? own = node.Akka is { IsLeaving: false, SystemUids: [_, ..] uids } akka
            ? SideReport.Of(node.View.Identity.ClusterId, akka.SystemUid, uids, node.View)
            : null;
        _rule.Observe(own, Now);
    }
}
