using HarmonyDB.Raft.Messages;
using HarmonyDB.Raft.Tests.Cluster;

namespace HarmonyDB.Raft.Tests;

/// <summary>Read leases of 150 ms among the voters 1 to 3 and the learner 4. Member 1 leads at first.</summary>
public sealed class ReadLeaseTests
{
    private readonly TestCluster _cluster = new(TextConfigurationCodec.Parse("1 2 3|4/leases"));
    private readonly TestNode _leader;

    public ReadLeaseTests()
    {
        _leader = _cluster.Elect(1);
        foreach (var node in _cluster.Nodes.Values)
        {
            node.Node.WantsReadLease = true;
            node.ReadyTaken += (_, _) => Assert.All(_cluster.Nodes.Values.Where(Holds), HasAllCommits);
        }
        _cluster.Run(Ms(100));
        Assert.All(_cluster.Nodes.Values, node => Assert.True(Holds(node)));
    }

    [Fact]
    public void Commit_NeedsAHoldersReceipt_ButNotItsFlush()
    {
        _cluster[3].HoldDisk = _cluster[4].HoldDisk = true;

        _leader.Propose([1]);
        _cluster.Settle();

        Assert.True(HasCommittedAll(_leader));
    }

    [Fact]
    public void Holder_CutOffWithTheSlowestClock_DelaysOneCommit()
    {
        _cluster.Isolate(4);
        _leader.Propose([1]);

        Assert.InRange(MillisecondsUntil(() => HasCommittedAll(_leader)), 150, 166);
        _leader.Propose([2]);
        _cluster.Settle();
        Assert.True(HasCommittedAll(_leader));
    }

    [Fact]
    public void Leader_WokenOnlyAtItsDeadlines_CommitsWhenTheSilentHoldersLeaseEnds()
    {
        _cluster.Isolate(4);
        _leader.Propose([1]);
        _cluster.Settle();
        var leaseEnd = _leader.Node.HolderOf(new MemberId(4))!.Until;

        for (var ticks = 0; !HasCommittedAll(_leader); ticks++)
        {
            Assert.True(ticks < 20);
            var sleep = _leader.Node.NextDeadline - _leader.Now;
            Array.ForEach([.. _cluster.Nodes.Values.Reverse()], node => node.Advance(sleep));
            _cluster.Settle();
        }

        Assert.Equal(leaseEnd, _leader.Now);
    }

    [Fact]
    public void Grant_ThatArrivesLate_CountsFromTheRequest()
    {
        var grant = HoldBackGrant(4);
        _cluster.Isolate(4);
        _cluster.Run(Ms(140));

        _cluster[4].Step(grant);

        Assert.True(Holds(_cluster[4]));
        _leader.Propose([1]);
        Assert.InRange(MillisecondsUntil(() => HasCommittedAll(_leader)), 10, 30);
    }

    [Fact]
    public void Grant_ToAHolderThatLostAnEntryInARestart_WaitsForThatEntry()
    {
        var holder = _cluster[3];
        holder.HoldDisk = true;
        _leader.Propose([1]);
        _cluster.Settle();
        holder.Crash();
        holder.HoldDisk = false;
        holder.Restart();
        holder.Node.WantsReadLease = true;

        holder.Step(HoldBackGrant(3));

        Assert.False(Holds(holder));
        Assert.True(_cluster.Run(Ms(1000), () => Holds(holder)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void DelegatedCommit_WaitsForTheOtherHolders(bool isCutOff)
    {
        _leader.Propose([1], forwardedBy: new MemberId(2));

        _cluster.Settle(message => message is AppendEntriesResponse || (isCutOff && message.To.Value == 4));

        Assert.Equal(!isCutOff, HasCommittedAll(_cluster[2]));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(3, 158)]
    [InlineData(4, 158)]
    public void NewLeader_WaitsOnlyForAMemberThatIsSilent(ulong silent, int milliseconds)
    {
        _cluster.Isolate(silent);

        _leader.TransferLeadership(new MemberId(2));
        _cluster.Settle();

        Assert.Same(_cluster[2], _cluster.Leader);
        Assert.Equal(milliseconds, MillisecondsUntil(() => HasCommittedAll(_cluster[2])));
    }

    [Fact]
    public void NewLeader_GrantsNothingForARequestThatHasOutlastedItsLease()
    {
        _cluster.Isolate(3);
        _leader.TransferLeadership(new MemberId(2));
        _cluster.Settle();
        var leader = _cluster[2];
        leader.Step(new ReadIndexRequest(new MemberId(4), new MemberId(2), leader.Node.Term, 1) { WantsLease = true });
        _cluster.Isolate(4);
        MillisecondsUntil(() => HasCommittedAll(leader));
        _cluster.Settle();

        leader.Propose([1]);
        _cluster.Settle();

        Assert.True(HasCommittedAll(leader));
    }

    [Theory]
    [InlineData("1 2 3|4")]
    [InlineData("1 2 3/leases")]
    public void Lease_EndsWithItsConfiguration(string next)
    {
        _leader.Node.ProposeConfiguration(TextConfigurationCodec.Encode(next));
        _leader.Pump();
        _cluster.Settle();
        _cluster.Isolate(4);

        _leader.TransferLeadership(new MemberId(2));
        _cluster.Settle();

        Assert.Same(_cluster[2], _cluster.Leader);
        Assert.True(HasCommittedAll(_cluster[2]));
        Assert.False(Holds(_cluster[4]));
    }

    [Fact]
    public void Holder_ThatIsSlowAgain_IsRefusedTwiceAsLong() => Assert.All([1, 2, 4, 8, 16, 30, 30], seconds =>
    {
        _cluster.Isolate(4);
        _leader.Propose([1]);
        MillisecondsUntil(() => HasCommittedAll(_leader));
        _cluster.Heal();

        Assert.False(_cluster.Run(Ms((1000 * seconds) - 20), () => Holds(_cluster[4])));
        Assert.True(_cluster.Run(Ms(100), () => Holds(_cluster[4])));
    });

    [Theory]
    [InlineData(1, true)]
    [InlineData(3, false)]
    public void Holder_ThatDelaysCommits_IsForgivenOnePause(int pauses, bool holds)
    {
        for (var i = 0; i < pauses; i++)
        {
            _leader.Propose([1]);
            var late = _cluster.Take(message => message.To.Value == 4);
            _cluster.Settle();
            _cluster.Run(Ms(40));
            _cluster.Network.AddRange(late);
            _cluster.Settle();
            _cluster.Run(Ms(10));
        }

        _cluster.Run(Ms(300));

        Assert.Equal(holds, Holds(_cluster[4]));
    }

    private static TimeSpan Ms(double milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private static bool Holds(TestNode node) => node.IsUp && node.Now < node.Node.HeldLease?.Until;

    private static bool HasCommittedAll(TestNode node) => node.Node.Commit == node.Node.LastIndex;

    private void HasAllCommits(TestNode holder) => Assert.True(
        _cluster.Nodes.Values.All(other => other.Node.Commit <= holder.Node.HeldLease?.Through),
        $"Member {holder.Id} could serve a stale read.");

    // Runs one heartbeat, without any entries.
    private ReadIndexResponse HoldBackGrant(ulong member)
    {
        ReadIndexResponse? grant = null;
        Array.ForEach([.. _cluster.Nodes.Values], node => node.Advance(Ms(50)));
        _cluster.Settle(message => message is AppendEntries
            || (message is ReadIndexResponse response && response.To.Value == member && (grant = response) != null));
        Assert.True(grant?.LeaseFloor > LogIndex.Zero);
        return grant!;
    }

    // The clocks of 3 and 4 are as slow as they may be, and the others as fast.
    private int MillisecondsUntil(Func<bool> condition)
    {
        var passed = 0;
        for (; !condition(); passed++)
        {
            Assert.True(passed < 1000);
            foreach (var node in _cluster.Nodes.Values.Reverse())
            {
                node.Advance(Ms(node.Id.Value > 2 ? 0.95 : 1.05));
            }
            _cluster.Settle();
        }
        return passed;
    }
}
