using HarmonyDB.Raft.Tests.Cluster;

namespace HarmonyDB.Raft.Tests;

/// <summary>Disks on which a flush takes longer than an election timeout: the cluster is slow, and continues.</summary>
public sealed class SlowDiskTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(15);

    private readonly TestCluster _cluster = new(3, options => options with { PreVote = true, CheckQuorum = true });
    private readonly Dictionary<MemberId, (TimeSpan EndsAt, int Count)> _flushes = [];

    [Theory]
    [InlineData(550)]
    [InlineData(700)]
    [InlineData(900)]
    public void R38_AllDisksAreSlow_OneIsElectedAndLeadsOnUnderLoad(int flushMilliseconds)
    {
        Assert.True(Run(AWhile, flushMilliseconds, 1, 2, 3), "Nobody was elected.");
        var leader = _cluster.Leader!;
        var term = leader.Node.Term;
        Run(AWhile, flushMilliseconds, 1, 2, 3, isLoaded: true);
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

        Run(AWhile, flushMilliseconds, 1, 2, 3, isLoaded: true);

        Assert.Equal((term, Role.Leader), (leader.Node.Term, leader.Node.Role));
        Assert.True(leader.Node.Commit > commit);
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

    // A flush covers what is there when it begins, as on a node: what comes meanwhile waits for the next one.
    private bool Run(
        TimeSpan time, int flushMilliseconds, ulong slow1, ulong slow2 = 0, ulong slow3 = 0, bool isLoaded = false)
    {
        for (var passed = TimeSpan.Zero; passed < time; passed += Step)
        {
            foreach (var node in _cluster.Nodes.Values.Where(n => n.IsUp))
            {
                node.HoldDisk = node.Id.Value == slow1 || node.Id.Value == slow2 || node.Id.Value == slow3;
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
            if (!isLoaded && _cluster.Leader is { } leader && leader.Node.Commit.Value > 0)
            {
                return true;
            }
        }
        return false;
    }
}
