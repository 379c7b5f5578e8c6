using HarmonyDB.Raft.Tests.Cluster;

namespace HarmonyDB.Raft.Tests;

/// <summary>
/// Disks on which a flush takes longer than an election timeout, but not so long that they count as stalled (R38): the
/// cluster is slow, and continues.
/// </summary>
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
