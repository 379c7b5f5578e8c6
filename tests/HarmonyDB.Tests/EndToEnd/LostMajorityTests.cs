using Akka.Actor;
using Akka.Coordination;
using HarmonyDB.Client;
using HarmonyDB.Coordination;
using HarmonyDB.DataFolder;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>Most members are lost for good: what docs/operate/recovery.md says to do then.</summary>
[Trait("Speed", "Slow")]
public sealed class LostMajorityTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 120_000;

    private readonly EmbeddedCluster _cluster = new();

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task SnapshotOfTheLastMember_MustBeAskedForAsStale_AndBeginsANewClusterWithAllOfIt()
    {
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => _cluster["n1"].PutAsync($"k/{i:d2}", "here")));
        await _cluster.EqualContentAsync();
        await _cluster.StopAsync("n1");
        await _cluster.StopAsync("n2");
        EmbeddedNode last = _cluster["n3"];
        NodeStatus status = null!;
        await Poll.UntilAsync(
            "the last one has no leader", async () => (status = await last.Database.StatusAsync()).Leader == 0);
        IReadOnlyList<string> content = await last.ContentAsync();

        string file = _cluster.DataFolder("last.snapshot");
        var refusal = await Assert.ThrowsAsync<RequestTimeoutException>(
            () => SnapshotFile.SaveAsync(last.Database.WithTimeout(TimeSpan.FromMilliseconds(200)), file));
        Assert.Contains("--allow-stale", refusal.Message, StringComparison.Ordinal);
        SnapshotPart[] parts = await last.Database.StaleSnapshotAsync().ToArrayAsync();
        await File.WriteAllBytesAsync(file, [.. parts.SelectMany(part => part.Data.ToArray())]);
        await _cluster.StopAsync("n3");
        string folder = _cluster.DataFolder("restored");
        SnapshotFile.Restore(file, folder, "n3", status.Members.Single(m => m.Name == "n3").RaftAddress, []);
        EmbeddedNode restored = await _cluster.StartAsync("n3", folder);

        Assert.Equal("here", await restored.GetAsync("k/99"));
        Assert.Equal(content.Skip(1), (await restored.ContentAsync()).Skip(1));
        await restored.PutAsync("after", "all");
        await _cluster.StopAsync("n3");

        AssertFailedRestoresLeaveNothing(file);

        // The same from its own directory, with the old list of members, and so that old watches notice.
        var options = new NewClusterOptions { KeepRevision = true, BumpRevision = 1000, MarkCompacted = true };
        DataDirectoryRecovery.Recover(_cluster.DataFolder("n3"), options);
        EmbeddedNode recovered = await _cluster.StartAsync("n3");
        Assert.Equal(status.Header.Revision + 1001, (await recovered.PutAsync("k/00", "new")).Header.Revision);
        Assert.Equal(content.Skip(2), (await recovered.ContentAsync()).Skip(2));
        var resumed = new WatchRequest(EmbeddedNode.Bytes("k/00")) { StartRevision = status.Header.Revision + 1 };
        await Assert.ThrowsAsync<CompactedRevisionException>(async () =>
        {
            await foreach (WatchResponse response in recovered.Database.WatchAsync(resumed))
            {
                Assert.Empty(response.Events);
            }
        });
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task FencingTokens_RiseAcrossARecovery_AndEveryRestoreOfOneBackup()
    {
        string file = _cluster.DataFolder("snapshot");
        await _cluster["n3"].PutAsync("k", "old");
        await _cluster["n3"].CatchUpAsync();
        await _cluster["n3"].SaveAsync(file);
        await _cluster.StopAsync("n3");
        List<long> tokens = [await AcquireAsync(await _cluster.LeaderAsync())];
        await Task.WhenAll(_cluster.StopAsync("n1"), _cluster.StopAsync("n2"));

        DataDirectoryRecovery.Recover(_cluster.DataFolder("n3"));
        tokens.Add(await AcquireAsync(await _cluster.StartAsync("n3")));

        // The next token is the next revision.
        tokens.Add(SnapshotFile.Restore(file, _cluster.DataFolder("first")).Content.Revision);
        tokens.Add(SnapshotFile.Restore(file, _cluster.DataFolder("second"), "n", "n:1", []).Content.Revision);
        var bumped = new NewClusterOptions { Name = "n", RaftAddress = "n:1", BumpRevision = 1_000_000_000 };
        tokens.Add(SnapshotFile.Restore(file, _cluster.DataFolder("third"), bumped).Content.Revision);
        tokens.Add(SnapshotFile.Restore(file, _cluster.DataFolder("fourth")).Content.Revision);
        Assert.Equal(tokens.Distinct().Order(), tokens);

        static async Task<long> AcquireAsync(EmbeddedNode node)
        {
            await node.PutAsync("k", "new");
            var config = HarmonyLease.DefaultConfig.GetConfig(HarmonyLease.ConfigPath);
            var timeouts = new TimeoutSettings(
                TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1), TimeSpan.FromSeconds(20));
            var lease = new HarmonyLease(new("lease", node.Name, timeouts, config), (ExtendedActorSystem)node.System);
            Assert.True(await lease.Acquire());
            return lease.Token!.Value;
        }
    }

    private void AssertFailedRestoresLeaveNothing(string file)
    {
        string parent = _cluster.DataFolder("failed");
        string folder = Path.Combine(parent, "data");
        var options = new NewClusterOptions { Name = "n3", RaftAddress = "127.0.0.1:4053", BumpRevision = 5 };

        // Cancelled once the file is verified, when the directory exists and the store is being written.
        using var cancellation = new CancellationTokenSource();
        Assert.ThrowsAny<OperationCanceledException>(() => SnapshotFile.Restore(
            file, folder, options with { Progress = _ => cancellation.Cancel() }, cancellation.Token));
        Assert.False(Directory.Exists(parent));

        // What a crash leaves is replaced.
        Directory.CreateDirectory(Path.Combine(folder, "log"));
        File.WriteAllText(Path.Combine(folder, "restore.pending"), "");
        File.WriteAllText(Path.Combine(folder, "store.hdb"), "half");
        File.WriteAllText(Path.Combine(folder, "majority-0000000000000001.pending"), "");
        Assert.Equal(106, SnapshotFile.Restore(file, folder, options with { KeepRevision = true }).Content.Revision);
        Assert.Empty(MajorityMark.NamesIn(folder));

        Assert.Throws<DataFolderException>(() => SnapshotFile.Restore(file, folder, options));
        Assert.True(File.Exists(Path.Combine(folder, "identity")));
    }
}
