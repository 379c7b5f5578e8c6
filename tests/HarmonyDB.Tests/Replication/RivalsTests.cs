using HarmonyDB.Messages;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>Two databases of three voters meet before either serves. The one with the higher id is empty.</summary>
public sealed class RivalsTests
{
    private static readonly NodeReport Empty =
        new(NodePhase.Held) { LastIndex = 1, Lineage = new Lineage(CreatedAt: 1), Voters = { 1, 2, 3 } };

    [Fact]
    public void BothAreEmpty_TheHigherIdRemains_AndTheMessageSaysWhy()
    {
        Contest contest = Meet(Empty, Empty);

        Assert.Equal(ContestOutcome.Lost, contest.Outcome);
        Assert.Contains("because both are empty", Rivals.ConflictMessage(contest, 0), StringComparison.Ordinal);
    }

    [Fact]
    public void OneVoterHasData_ItsDatabaseWins() =>
        Assert.Equal(ContestOutcome.Won, Meet(Empty, Empty with { LastIndex = 9 }).Outcome);

    [Fact]
    public void OnlyAMemberWithLaterVotersHasData_NeitherWins() => Assert.Equal(
        ContestOutcome.Undecided, Meet(Empty, Empty, Empty with { LastIndex = 9, Voters = [3, 4, 5] }).Outcome);

    [Fact]
    public void ImportWithOneLogEntry_Wins()
    {
        NodeReport imported = Empty with { Lineage = default(Lineage).Restored(index: 1, stateHash: 7) };

        Assert.Equal(ContestOutcome.Won, Meet(imported, imported).Outcome);
    }

    [Fact]
    public void OriginIsUnknown_NeitherWins()
    {
        NodeReport unknown = Empty with { Lineage = default(Lineage) };

        Assert.Equal(ContestOutcome.Undecided, Meet(unknown, unknown).Outcome);
    }

    // Returns the contest of the database with the lower id, and checks that the other agrees.
    private static Contest Meet(params NodeReport[] lower)
    {
        Node[] nodes = [.. NodesOf(1, lower), .. NodesOf(2, [Empty, Empty])];
        (Contest own, Contest other) = (SeenBy(nodes[0], nodes), SeenBy(nodes[^1], nodes));
        Assert.Equal(own.Outcome == ContestOutcome.Won, other.Outcome == ContestOutcome.Lost);
        Assert.Equal(own.Outcome == ContestOutcome.Lost, other.Outcome == ContestOutcome.Won);
        return own;
    }

    private static IEnumerable<Node> NodesOf(ulong cluster, NodeReport[] reports) => reports.Select((report, i) =>
        new Node(new NodeIdentity("n", $"127.0.0.1:40{cluster}{i}", [], default, cluster, (ulong)i + 1), report));

    private static Contest SeenBy(Node self, Node[] nodes)
    {
        var census = new Census(self.Identity.RaftAddress, TimeSpan.Zero);
        var history = new HistoryReport(new(1), new(1), [(new(1), new(1))]);
        ClusterNode[] view =
            [.. nodes.Select(node => new ClusterNode(node.Identity.RaftAddress, "n", 1, ClusterNodeStatus.Up, true))];
        census.See(new ClusterView(view, StoreBytes: 0, IsLeaving: false), TimeSpan.Zero);
        Array.ForEach(nodes, node => census.Heard(node.Identity, node.Report, history, TimeSpan.Zero));
        census.Update(self.Identity, self.Report, history, TimeSpan.Zero);
        return Rivals.Of(census)[0];
    }

    private sealed record Node(NodeIdentity Identity, NodeReport Report);
}
