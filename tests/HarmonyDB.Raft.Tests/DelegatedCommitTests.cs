using HarmonyDB.Raft.Messages;
using HarmonyDB.Raft.Tests.Cluster;

namespace HarmonyDB.Raft.Tests;

/// <summary>Member 1 leads, and member 3 commits what it forwards. No acknowledgement reaches the leader.</summary>
public sealed class DelegatedCommitTests
{
    private readonly TestCluster _cluster =
        new(3, options => options with { ThriftyReads = true, CheckQuorum = true, LeaseReads = true });

    private readonly List<LogIndex> _readIndexes = [];
    private readonly TestNode _leader;

    public DelegatedCommitTests()
    {
        Assert.True(_cluster.Run(TimeSpan.FromSeconds(10), () => _cluster.Leader is not null));
        _cluster.Settle();
        _cluster.Leader!.TransferLeadership(new MemberId(1));
        _cluster.Settle();
        _leader = _cluster[1];
        _leader.AdvanceToDeadline();
        _cluster.Settle();
        foreach (var node in _cluster.Nodes.Values)
        {
            node.ReadAnswered += (_, read) => _readIndexes.Add(read.Index);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void R66_R68_Follower_CommitsOnceBothHaveFlushed(ulong slow)
    {
        _cluster[slow].HoldDisk = true;
        var index = Forward();
        Assert.Equal(index.Previous, _cluster[3].Node.Commit);

        _cluster[slow].Flush();
        Settle();

        Assert.Equal([index.Previous, index.Previous, index], _cluster.Nodes.Values.Select(n => n.Node.Commit));
    }

    [Fact]
    public void Leader_ClaimsNoRead_WhileAFollowerMayBeAhead()
    {
        Assert.True(_leader.Node.MayClaimReads);
        var index = Forward();
        Assert.False(_leader.Node.MayClaimReads);

        Assert.True(_cluster.Run(TimeSpan.FromSeconds(5), () => _leader.Node.Commit == index));

        Assert.True(_leader.Node.MayClaimReads);
    }

    [Fact]
    public void R67_FiveVoters_NothingIsDelegated()
    {
        var five = new TestCluster(5);
        var index = five.Elect(1).Propose([1], new MemberId(3)).Index;

        five.Settle(lost: message => message is AppendEntriesResponse);

        Assert.Equal((index, index.Previous), (five[3].Node.LastIndex, five[3].Node.Commit));
    }

    [Fact]
    public void R69_FollowerHasAnOlderEntryAtTheIndex_ItIsNotCommitted()
    {
        var index = _leader.Propose([1]).Index;
        Settle();
        var term = _leader.Node.Term.Next;

        _cluster[3].Step(new Heartbeat(new MemberId(2), new MemberId(3), term, LogIndex.Zero, 1) { Delegated = index });

        Assert.Equal((term, index.Previous), (_cluster[3].Node.Term, _cluster[3].Node.Commit));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void R70_R71_R73_Read_OnAnyMember_HasTheWriteWithinOneRoundTrip(ulong member)
    {
        Assert.NotNull(_leader.Node.LeaseUntil);
        var index = Forward();
        Assert.Null(_leader.Node.LeaseUntil);

        _cluster[member].ReadIndex(7, _cluster[member].Now);
        _cluster.Take().ForEach(request => _cluster.Deliver(request));
        _cluster.Take().ForEach(response => _cluster.Deliver(response));

        Assert.Equal([index], _readIndexes);
        Assert.Equal(index, _cluster[member].Node.Applied);
    }

    [Fact]
    public void R74_MembershipChanges_NothingIsDelegated()
    {
        _cluster.Join(4);
        var change = _leader.Node.ProposeConfiguration(TextConfigurationCodec.Encode("1 2 3|4"));

        Forward();

        Assert.Equal(change.Index.Previous, _cluster[3].Node.Commit);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void R75_NoFollowerCanFlush_ReadsGoOn(ulong member)
    {
        _cluster[2].HoldDisk = _cluster[3].HoldDisk = true;
        var index = Forward();
        for (var heartbeat = 0; heartbeat < 2; heartbeat++)
        {
            _leader.AdvanceToDeadline();
            Forward();
        }

        _cluster[member].ReadIndex(7);
        Settle();

        Assert.Equal([index.Previous], _readIndexes);
    }

    [Fact]
    public void R75_FollowerFails_AfterTheOtherHasFallenBehind_ReadsGoOn()
    {
        _cluster[2].HoldDisk = true;
        for (var heartbeat = 0; heartbeat < 2; heartbeat++)
        {
            _leader.Propose([1]);
            _cluster.Settle();
            _leader.AdvanceToDeadline();
        }
        var index = Forward();
        _cluster.Isolate(3);

        _leader.ReadIndex(7);
        _leader.AdvanceToDeadline();
        _cluster.Settle();

        Assert.Equal([index.Previous], _readIndexes);
    }

    [Fact]
    public void FollowerFails_ReadWaitsUntilTheOtherHasTheEntry()
    {
        _cluster[2].HoldDisk = true;
        var index = Forward();
        _cluster.Isolate(3);
        _leader.ReadIndex(7);
        _cluster.Settle();
        Assert.Empty(_readIndexes);

        _cluster[2].Flush();
        _cluster.Settle();

        Assert.Equal([index], _readIndexes);
    }

    private LogIndex Forward()
    {
        var index = _leader.Propose([1], new MemberId(3)).Index;
        Settle();
        return index;
    }

    private void Settle() => _cluster.Settle(lost: message => message is AppendEntriesResponse);
}
