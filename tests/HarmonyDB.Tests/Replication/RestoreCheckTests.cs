using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>A member that was restored alone, and lists two others.</summary>
public sealed class RestoreCheckTests
{
    private static readonly NodeIdentity[] Listed =
        [.. Enumerable.Range(1, 3).Select(n =>
            new NodeIdentity($"n{n}", $"n{n}:4053", [], new Guid(n, 0, 0, new byte[8]), 0, 0))];

    private readonly Replica _replica;

    public RestoreCheckTests()
    {
        var index = new LogIndex(9);
        var term = new Term(1);
        NodeIdentity self = Listed[0] with { ClusterId = 0xA, MemberId = 1 };
        ClusterConfiguration restored = ClusterConfiguration.Initial(0xA, [self]).WithLineage(new Lineage(0, 1, 9, 0));
        var hardState = new HardState(term, default, index);
        _replica = new Replica(
            new ReplicaOptions(Listed, TimeSpan.FromMilliseconds(100), id => TestSettings.Raft(id)),
            new ReplicaRestore(self, restored, index, hardState, index.Next, index, [(index, term)], index),
            new SeededRandomSource(1),
            TimeSpan.Zero);
    }

    [Fact]
    public void AnotherClusterIsAtAListedAddress_ItStopsBeforeItWrites()
    {
        Assert.Empty(RunUntil(2).OfType<AppendEffect>());

        _replica.Receive(new HelloResponse(Listed[1] with { ClusterId = 0xB, MemberId = 1 }, null, ""));

        ReplicaEffect[] effects = RunUntil(10, from: 2);
        Assert.Contains(
            "--initial-cluster", Assert.Single(effects.OfType<StopEffect>()).Reason, StringComparison.Ordinal);
        Assert.Empty(effects.OfType<AppendEffect>());
    }

    [Fact]
    public void TheOthersAreUninitialized_ItCampaignsAtOnce()
    {
        _replica.Receive(new HelloResponse(Listed[1], null, ""));
        _replica.Receive(new HelloResponse(Listed[2], null, ""));

        Assert.NotEmpty(RunUntil(2).OfType<AppendEffect>());
    }

    [Fact]
    public void TheOthersAreSilent_ItCampaignsAfterAWhile() => Assert.NotEmpty(RunUntil(5).OfType<AppendEffect>());

    private ReplicaEffect[] RunUntil(int seconds, int from = 0) =>
    [
        .. Enumerable.Range(from * 100, (seconds - from) * 100).SelectMany(step =>
        {
            _replica.Tick(TimeSpan.FromMilliseconds(10 * step));
            return _replica.TakeEffects().ToArray();
        }),
    ];
}
