using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>Listed members whose volumes were reverted or cloned.</summary>
public sealed class OldVolumeTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(5);
    private static readonly string[] Names = ["n1", "n2", "n3"];

    private readonly ReplicaCluster _cluster = ReplicaCluster.Born();

    // With one election in between, both histories begin the next term at the same index.
    [Theory]
    [InlineData(0, 1, false)]
    [InlineData(0, 20, false)]
    [InlineData(1, 20, false)]
    [InlineData(2, 1, false)]
    [InlineData(0, 1, true)]
    public void MajorityIsReverted_TheNewerMemberServesNothing_AndStopsDurably(int elections, int writes, bool compacts)
    {
        Action revert = _cluster.CopyVolume("n1") + _cluster.CopyVolume("n2");
        for (int i = 0; i < elections; i++)
        {
            _cluster.Transfer(MemberId.None);
        }

        _cluster.Write(10);
        if (compacts)
        {
            _cluster.TruncateLogs();
        }

        Action startNewer = _cluster.CopyVolume("n3");
        _cluster.Down.Add("n3");
        revert();
        _cluster.Run(AWhile);
        _cluster.Write(writes);
        Term term = _cluster.Leader.Replica.View.Term;

        startNewer();
        LogIndex end = _cluster["n3"].Replica.View.LastIndex;
        _cluster.Down.Clear();
        for (ulong read = 1; read <= 200; read++)
        {
            _cluster["n3"].Replica.ReadIndex(read, _cluster.Now);
            _cluster.Run(TimeSpan.FromMilliseconds(10));
        }

        Assert.DoesNotContain(_cluster["n3"].Told, effect => effect is CompleteReadEffect { Confirmed: true });
        StopEffect stop = Assert.IsType<StopEffect>(Assert.Single(Names.SelectMany(Ends)));
        Assert.Contains(stop, Ends("n3"));
        Assert.Equal(_cluster.Leader.Replica.View.Identity.ClusterId, stop.RefusedBy);
        Assert.Contains("harmony recover", stop.Reason, StringComparison.Ordinal);
        Assert.Equal((end, term), (_cluster["n3"].Replica.View.LastIndex, _cluster.Leader.Replica.View.Term));
    }

    // An idle original's history is a prefix of the clone's, so the difference cannot be proved.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void CloneWithALaterTermReplacesAFollower_ItDeposesNoLeader_AndStops(bool originalWrites)
    {
        var staging = ReplicaCluster.Born();
        staging.Transfer(MemberId.None);
        staging.Write(5);
        _cluster.Write(originalWrites ? 1 : 0);
        string name = ReplicaCluster.Follower(_cluster);
        Term term = _cluster.Leader.Replica.View.Term;

        staging.CopyVolume(name, into: _cluster)();
        _cluster.Run(3 * AWhile);

        Assert.Equal(term, _cluster.Leader.Replica.View.Term);
        StopEffect stop = Assert.IsType<StopEffect>(Assert.Single(Names.SelectMany(Ends)));
        Assert.Contains(stop, Ends(name));
        Assert.Equal(originalWrites, stop.RefusedBy != 0);
    }

    [Fact]
    public void R41_FollowerIsReverted_ItRejoins()
    {
        string name = RevertFollower();

        _cluster.Run(AWhile);

        Assert.IsType<RejoinEffect>(Assert.Single(Ends(name)));
    }

    [Fact]
    public void R41_RevertedFollowerIsNeededForTheQuorum_ItKeepsItsFiles_AndCatchesUpInTheNextTerm()
    {
        string leader = _cluster.Leader.Name;
        string name = RevertFollower();
        _cluster.Down.Add(Names.Except([leader, name]).Single());

        _cluster.Run(AWhile);

        Assert.Empty(Names.SelectMany(Ends));
        Assert.Equal(leader, _cluster.Leader.Name);
        Assert.Equal(_cluster.Leader.Replica.View.Commit, _cluster[name].Replica.View.Applied);
    }

    [Fact]
    public void EveryEarlierMessageArrivesAgain_NoMemberStops()
    {
        var sent = new List<(string From, string To, IPeerMessage Message)>();
        _cluster.Loses = (from, to, message) =>
        {
            sent.Add((from, to, message));
            return false;
        };
        foreach (string name in Names)
        {
            _cluster.Write(3);
            _cluster.Transfer(MemberId.None);
            _cluster.Restart(name);
            _cluster.Run(AWhile);
        }

        Array.ForEach(Names, name => _cluster.Restart(name));
        foreach ((string from, string to, IPeerMessage message) in sent.ToArray())
        {
            _cluster[to].Replica.Receive(message, ReplicaCluster.Address(from));
        }

        _cluster.Run(3 * AWhile);
        Assert.Empty(Names.SelectMany(Ends));
        Assert.All(Names, name => Assert.True(_cluster[name].Replica.Node!.HasQuorum));
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(true, true, false)]
    [InlineData(true, false, true)]
    public void NoticeOfRemoval_IsRecordedOnlyOnTheWordOfTheOnlyQuorum(bool hasQuorum, bool hasLeader, bool isRecorded)
    {
        if (!hasLeader)
        {
            _cluster.Restart("n2");
        }

        ReplicaCluster.Node node = _cluster["n2"];
        RaftNode core = node.Replica.Node!;
        var notice = new MemberRemoved(new MemberId(1), core.Id, core.Term.Next, new LogIndex(99));
        HistoryReport history = HistoryReport.Of(core) with { Term = notice.Term, HasQuorum = hasQuorum };

        node.Replica.Receive(new PeerFrame(node.Replica.View.Identity.ClusterId, notice) { History = history });
        _cluster.Execute(node);

        Assert.Equal(isRecorded, node.IsRemoved);
    }

    [Fact]
    public void SteadyState_NoFrameCarriesAHistory()
    {
        var frames = new List<PeerFrame>();
        _cluster.Loses = (_, _, message) =>
        {
            frames.Add((PeerFrame)message);
            return false;
        };

        _cluster.Write(3);

        Assert.NotEmpty(frames);
        Assert.All(frames, frame => Assert.Null(frame.History));
    }

    private IEnumerable<ReplicaEffect> Ends(string name) =>
        _cluster[name].Told.Where(effect => effect is StopEffect or RejoinEffect or EvictEffect);

    private string RevertFollower()
    {
        string name = ReplicaCluster.Follower(_cluster);
        Action revert = _cluster.CopyVolume(name);
        _cluster.Write(5);
        revert();
        return name;
    }
}
