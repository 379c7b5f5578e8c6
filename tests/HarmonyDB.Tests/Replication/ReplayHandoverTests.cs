using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>Two of three members have 100 entries in their logs that their stores lack.</summary>
public sealed class ReplayHandoverTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    private readonly ReplicaCluster _cluster = ReplicaCluster.Born();
    private readonly ReplicaCluster.Node _current;
    private readonly ReplicaCluster.Node[] _behind;

    public ReplayHandoverTests()
    {
        _current = _cluster.Leader;
        _behind = [.. _current.Members.Select(member => _cluster[member.Name]).Where(node => node != _current)];
        Array.ForEach(_behind, node => node.IsStoreStalled = true);
        _cluster.Write(100);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Leader_ThatMustReplay_HandsOverToTheCurrentMember(bool failsAtFirst)
    {
        ReplicaCluster.Node elected = ElectOneBehind();
        TimeSpan healsAt = _cluster.Now + TimeSpan.FromSeconds(failsAtFirst ? 2 : 0);
        _cluster.Loses = (_, _, message) => _cluster.Now < healsAt && message is PeerFrame { Message: TimeoutNow };
        _cluster.Run(healsAt - _cluster.Now + TimeSpan.FromSeconds(1));

        AssertStays(_current);
        _current.Told.Clear();
        _cluster.Write(1);
        Assert.Equal(BatchOutcome.Applied, Assert.Single(_current.Told.OfType<CompleteBatchEffect>()).Outcome);
        Assert.Single(elected.Told.OfType<NoticeEffect>(), notice => notice.Kind == NoticeKind.Replay);
    }

    [Fact]
    public void Leader_ThatWillSoonBeCurrent_Stays()
    {
        ReplicaCluster.Node elected = ElectOneBehind();
        foreach (Entry[] pair in elected.Applied.FindAll(e => e.Index > elected.Replica.View.Applied).Chunk(2))
        {
            elected.Replica.Applied([.. pair.Select(e => new AppliedEntry(e.Index, e.Term, []))]);
            _cluster.Run(Step);
        }

        AssertStays(elected);
    }

    [Theory]
    [InlineData("is stalled")]
    [InlineData("has a full disk")]
    [InlineData("runs an older release")]
    public void Leader_WithoutAFitSuccessor_Stays(string other)
    {
        _current.IsStoreStalled = other == "is stalled";
        _cluster.Rewrites = message => (message, other) switch
        {
            (PeerFrame frame, "has a full disk") => frame with { FullDisk = new(frame.Applied, 0, 0) },
            (PeerFrame frame, "runs an older release") => frame with { Applied = LogIndex.Zero },
            _ => message,
        };

        AssertStays(ElectOneBehind());
    }

    [Fact]
    public void Leadership_IsNotReturnedToTheMemberThatGaveItUp()
    {
        _cluster.Transfer(_behind[0].Replica.Node!.Id);
        AssertStays(_behind[0]);
    }

    [Fact]
    public void Leader_BehindOnlyWithItsOwnEntries_Stays()
    {
        (_behind[0].IsStoreStalled, _current.IsStoreStalled) = (false, true);
        _cluster.Write(100);

        Assert.Equal(_current.Replica.View.Commit, _behind[0].Replica.View.Applied);
        AssertStays(_current);
    }

    private ReplicaCluster.Node ElectOneBehind()
    {
        _cluster.Down.Add(_current.Name);
        for (int i = 0; i < 1000 && !_behind.Any(node => node.Replica.View.IsLeader); i++)
        {
            _cluster.Run(Step);
        }

        _cluster.Down.Clear();
        return _behind.Single(node => node.Replica.View.IsLeader);
    }

    private void AssertStays(ReplicaCluster.Node leader)
    {
        Term term = leader.Replica.View.Term;
        _cluster.Run(TimeSpan.FromSeconds(5));
        Assert.Equal((leader.Name, term), (_cluster.Leader.Name, leader.Replica.View.Term));
    }
}
