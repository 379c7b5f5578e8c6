using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

public sealed class StoreLagTests
{
    private readonly StoreLag _lag = new(TimeSpan.FromMilliseconds(300));

    [Fact]
    public void Store_AlwaysALittleBehind_IsCurrent() => Assert.All(
        Enumerable.Range(1, 100), i => Assert.False(IsBehind(at: i * 100, commit: i + 2, applied: i)));

    [Fact]
    public void Entry_AfterALongSilence_HasTheWholeLimit()
    {
        Assert.False(IsBehind(at: 0, commit: 1, applied: 1));
        Assert.False(IsBehind(at: 9000, commit: 2, applied: 1));
        Assert.False(IsBehind(at: 9299, commit: 2, applied: 1));
        Assert.True(IsBehind(at: 9300, commit: 2, applied: 1));
    }

    [Fact]
    public void Store_HasItsSnapshotButNotTheLogSince_IsBehindUntilAnEntryIsAppliedInTime()
    {
        Assert.False(IsBehind(at: 0, commit: 100, applied: 0));
        Assert.True(IsBehind(at: 300, commit: 110, applied: 0));
        Assert.True(IsBehind(at: 9000, commit: 900, applied: 100));
        Assert.True(IsBehind(at: 9500, commit: 950, applied: 900));
        Assert.False(IsBehind(at: 9600, commit: 960, applied: 950));
    }

    [Fact]
    public void Leader_IsNeverBehind()
    {
        IsBehind(at: 0, commit: 100, applied: 0);
        Assert.True(IsBehind(at: 300, commit: 100, applied: 0));
        Assert.False(IsBehind(at: 900, commit: 100, applied: 0, Role.Leader));
    }

    private bool IsBehind(int at, int commit, int applied, Role role = Role.Follower)
    {
        _lag.Observe(role, new LogIndex((ulong)commit), new LogIndex((ulong)applied), TimeSpan.FromMilliseconds(at));
        return _lag.IsBehind;
    }
}
