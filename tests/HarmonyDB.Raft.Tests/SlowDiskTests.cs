using HarmonyDB.Raft.Tests.Cluster;

namespace HarmonyDB.Raft.Tests;

/// <summary>Disks on which a flush takes longer than an election timeout: the cluster is slow, and continues.</summary>
public sealed class SlowDiskTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(15);

    private readonly Dictionary<MemberId, (TimeSpan EndsAt, int Count)> _flushes = [];
    private TestCluster _cluster = NewCluster(3);

    [Theory]
    [InlineData(550)]
    [InlineData(700)]
    [InlineData(900)]
    public void R38_AllDisksAreSlow_OneIsElectedAndLeadsOnUnderLoad(int flushMilliseconds)
    {
        Assert.True(Run(AWhile, flushMilliseconds), "Nobody was elected.");
        var leader = _cluster.Leader!;
        var term = leader.Node.Term;
        Run(AWhile, flushMilliseconds, isLoaded: true);
        Assert.Equal((term, Role.Leader), (leader.Node.Term, leader.Node.Role));
        Assert.True(leader.Node.Commit > new LogIndex(10), $"Only {leader.Node.Commit} entries were committed.");
    }

    [Theory]
    [InlineData(550)]
    [InlineData(900)]
    public void R38_OneOfTwoVotersThatAreLeftIsSlow_OneIsElected(int flushMilliseconds)
    {
        _cluster.Crash(new MemberId(3));
        Assert.True(Run(AWhile, flushMilliseconds, 2), "Nobody was elected.");
    }

    [Theory]
    [InlineData(1400)]
    [InlineData(3000)]
    public void R38_AllDisksBecomeVerySlow_TheLeaderStaysAndCommits(int flushMilliseconds)
    {
        var leader = _cluster.Elect(1);
        var (term, commit) = (leader.Node.Term, leader.Node.Commit);

        Run(AWhile, flushMilliseconds, isLoaded: true);

        Assert.Equal((term, Role.Leader), (leader.Node.Term, leader.Node.Role));
        Assert.True(leader.Node.Commit > commit);
    }

    [Theory]
    [InlineData(3, 1400)]
    [InlineData(5, 1400)]
    [InlineData(7, 1400)]
    [InlineData(3, 3000)]
    [InlineData(5, 3000)]
    public void R38_AllDisksAreVerySlow_OneIsElectedAtTheStart_AndAfterTheLeaderDies(int voters, int flushMilliseconds)
    {
        _cluster = NewCluster(voters);

        // A candidacy, a vote and a commit each take a flush, and may wait for another. A busy disk delays the start.
        var limit = TimeSpan.FromMilliseconds(8 * flushMilliseconds);

        Assert.True(Run(limit, flushMilliseconds), "Nobody was elected at the start.");
        Run(TimeSpan.FromSeconds(2), flushMilliseconds, isLoaded: true);
        var term = _cluster.Leader!.Node.Term;
        _cluster.Crash(_cluster.Leader.Id);

        Assert.True(Run(limit, flushMilliseconds), "No successor was elected.");
        Assert.Equal(term.Next, _cluster.Leader.Node.Term);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void R38_OneOfTwoVotersThatAreLeftIsVerySlow_OneIsElected(ulong slow)
    {
        _cluster.Crash(new MemberId(3));
        Assert.True(Run(2 * AWhile, 2000, slow), "Nobody was elected.");
    }

    [Fact]
    public void R38_CandidatesDiskStalls_TheOthersElectWithoutIt()
    {
        _cluster[1].HoldDisk = true;
        _cluster[1].Advance(TimeSpan.FromMilliseconds(500));
        _cluster.Settle();
        Assert.Equal(Role.Candidate, _cluster[1].Node.Role);

        Assert.True(_cluster.Run(TimeSpan.FromSeconds(1), () => _cluster.Leader is not null));
    }

    [Fact]
    public void R38_NoVoterIsFaster_TheLeaderStepsDownAfterALongStall()
    {
        var leader = _cluster.Elect(1);
        (leader.HoldDisk, _cluster[2].HoldDisk, _cluster[3].HoldDisk) = (true, true, true);
        leader.Propose([1]);

        Assert.False(_cluster.Run(TimeSpan.FromSeconds(9), () => leader.Node.Role != Role.Leader));
        Assert.True(_cluster.Run(TimeSpan.FromSeconds(3), () => leader.Node.Role != Role.Leader));
    }

    private static TestCluster NewCluster(int voters) =>
        new(voters, options => options with { PreVote = true, CheckQuorum = true });

    // A flush covers what is there when it begins, as on a node: what comes meanwhile waits for the next one.
    private bool Run(TimeSpan time, int flushMilliseconds, ulong? onlySlow = null, bool isLoaded = false)
    {
        for (var passed = TimeSpan.Zero; passed < time; passed += Step)
        {
            foreach (var node in _cluster.Nodes.Values.Where(n => n.IsUp))
            {
                node.HoldDisk = onlySlow is null || node.Id.Value == onlySlow;
                node.Advance(Step);
                if (_flushes.TryGetValue(node.Id, out var flush) && node.Now >= flush.EndsAt)
                {
                    _flushes.Remove(node.Id);
                    node.Flush(flush.Count);
                }
                if (node.HoldDisk && node.Unflushed.Count > 0)
                {
                    _flushes.TryAdd(
                        node.Id, (node.Now + TimeSpan.FromMilliseconds(flushMilliseconds), node.Unflushed.Count));
                }
            }
            if (isLoaded)
            {
                _cluster.Leader?.Propose([1]);
            }
            _cluster.Settle();
            if (!isLoaded && _cluster.Leader is { } leader && leader.Node.Commit == leader.Node.LastIndex)
            {
                return true;
            }
        }
        return false;
    }
}
