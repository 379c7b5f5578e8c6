using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>The directory that <c>tests/Fixtures/0.7.0/quarantine.sh</c> left becomes a working cluster.</summary>
public sealed class SalvagedClusterTests : IAsyncLifetime
{
    private readonly EmbeddedCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact(Timeout = 120_000)]
    public async Task Directory_QuarantinedByRelease070_ServesCompactsBacksUpAndGrows()
    {
        string files = _cluster.DataFolder("released");
        ReleasedArchive.Extract("0.7.0", files);
        string address = NodeSettings.From(_cluster.Configuration("n1")).Self.RaftAddress;

        SalvagedMember salvaged = DataDirectoryRecovery.Salvage(
            Path.Combine(files, "quarantined"), _cluster.DataFolder("n1"), new() { RaftAddress = address });

        Assert.Equal(SalvageLossKind.History, Assert.Single(salvaged.Losses).Kind);
        EmbeddedNode node = await _cluster.StartAsync("n1");
        Assert.Equal("only in the log", await node.GetAsync("last"));
        Assert.Equal(
            Enumerable.Repeat("new", 40),
            (await node.PrefixAsync("k/")).KeyValues.Select(pair => EmbeddedNode.Text(pair.Value)));
        await node.Database.CompactAsync(new CompactRequest((await node.PutAsync("k/25", "newer")).Header.Revision));
        Assert.Equal(42, (await SnapshotFile.SaveAsync(node.Database, _cluster.DataFolder("backup"))).Keys);
        await node.Database.AddMemberAsync(new AddMemberRequest(_cluster.JoiningAddress));
        EmbeddedNode joined = await _cluster.JoinAsync();
        await Poll.UntilAsync(
            "both vote", async () => (await joined.Database.StatusAsync()).Members.Count(m => !m.IsLearner) == 2);
        await _cluster.EqualContentAsync();
    }
}
