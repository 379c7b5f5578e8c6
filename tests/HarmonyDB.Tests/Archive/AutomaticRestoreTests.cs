using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.Archive.ArchiveScenario;

namespace HarmonyDB.Tests.Archive;

[Trait("Speed", "Slow")]
public sealed class AutomaticRestoreTests : IDisposable
{
    private static readonly byte[] FirstKey = "secret-1"u8.ToArray();

    private readonly ArchiveScenario _scenario = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AllVolumesLostTwice_TheDataReturns_AllMembersVote_AndRevisionsRise(bool fromAkkaCluster)
    {
        await using TestCluster cluster =
            await _scenario.StartAsync(new() { MembersFromAkkaCluster = fromAkkaCluster });
        foreach (string settings in (string[])["", "harmony.cluster.join = on"])
        {
            int written = await _scenario.WriteAsync(cluster["n2"]);
            await cluster["n2"].Database.MarkArchiveAsync($"m{written}");
            _scenario.Bucket.Denies = _ => true;
            long lost = (await cluster["n2"].Database.PutAsync("lost"u8.ToArray(), FirstKey)).Header.Revision;
            await WipeAsync(cluster);
            _scenario.Bucket.Denies = _ => false;

            foreach (string name in (string[])["n1", "n2", "n3"])
            {
                await cluster.StartNodeAsync(name, settings);
            }

            RangeResult all = await cluster["n3"].Database.RangeAsync(new("a"u8.ToArray(), "z"u8.ToArray()));
            Assert.Equal(written, all.Count);
            Assert.True(all.Header.Revision > lost);
            await Poll.UntilAsync(
                "all members vote",
                async () => (await cluster["n3"].Database.StatusAsync()).Members.Count(m => !m.IsLearner) == 3);
            await HealthyAsync(cluster);
        }

        Assert.Equal("first ended, takeover ended, takeover current", await _scenario.TimelinesAsync());
    }

    [Fact]
    public async Task EmptyVolume_BesideAnEmptyArchiveAndItsOwnBackup_ServesNothing()
    {
        using var folder = new TemporaryFolder();
        string archive = HoconPath.Quote(Directory.CreateDirectory(folder.File("archive")).FullName);
        await File.WriteAllTextAsync(folder.File("n1-0123456789abcdef-20270101T000000Z.snapshot"), "");
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        await WipeAsync(cluster);

        TestNode node = await cluster.StartNodeAsync("n1", $$"""
            harmony.archive { url = {{archive}}, store-class = "" }
            harmony.backup.dir = {{HoconPath.Quote(folder.FullPath)}}
            """);

        await Poll.UntilAsync(
            "the node names its backup",
            () => HealthOf(node).IfNotReadable is { Level: HealthLevel.Unhealthy } health
                && health.Text!.Contains("20270101T000000Z.snapshot", StringComparison.Ordinal));
    }

    [Fact]
    public async Task EmptyVolume_ThatCannotBeSureOfTheArchive_ServesNothing()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        await _scenario.WriteAsync(cluster["n1"]);
        await cluster["n1"].Database.MarkArchiveAsync("written");
        await WipeAsync(cluster);
        _scenario.Bucket.Denies = client => client == "denied";

        foreach ((string settings, string reason) in ((string, string)[])
        [
            ($"keys = [\"{ArchiveOptions.NewKey()}\"]", "a key that was not given"),
            ($"url = \"{_scenario.Bucket.Url}denied\"", "403"),
            ("url = no-such-directory, store-class = \"\"", "does not exist"),
            ("restore-after = 1h", "may still run"),
            ("restore-if-empty = off", "harmony archive restore URL --take-over"),
            ($"restore-if-empty = off, url = \"{_scenario.Bucket.Url}denied\"", "403"),
        ])
        {
            TestNode node = await cluster.StartNodeAsync("n1", $"harmony.archive {{ {settings} }}");
            await Poll.UntilAsync(
                $"the node reports \"{reason}\"",
                () => HealthOf(node).IfNotReadable is { Level: HealthLevel.Unhealthy } health
                    && health.Text!.Contains(reason, StringComparison.Ordinal));
            await Assert.ThrowsAnyAsync<HarmonyException>(() => node.Database
                .WithTimeout(TimeSpan.FromMilliseconds(50))
                .RangeAsync(new RangeRequest(FirstKey) { Serializable = true }));
            await cluster.StopAsync("n1");
        }

        Assert.NotNull(await (await cluster.StartNodeAsync("n1")).Database.GetAsync(FirstKey));
    }

    [Fact]
    public async Task CommittedRestore_IsInstalledAtTheNextStart_ButNeverOverAMember()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        string directory = cluster.DataDirectoryOf("n1");
        await _scenario.WriteAsync(cluster["n1"]);
        await cluster["n1"].Database.MarkArchiveAsync("written");
        await WipeAsync(cluster);

        async Task<ulong> StageAsync()
        {
            ArchiveRestoreResult staged =
                await _scenario.Archive.RestoreAsync(StagedDirectory.PathIn(directory), new() { Name = "n1" });
            StagedDirectory.Commit(new SystemDisk(), directory);
            return staged.Member.ClusterId;
        }

        ulong first = await StageAsync();
        Directory.Move(Path.Combine(directory, "archive-restore.done", "log"), Path.Combine(directory, "log"));
        Assert.NotNull(await (await cluster.StartNodeAsync("n1")).Database.GetAsync(FirstKey));

        await StageAsync();
        Assert.Equal(first, (await (await cluster.RestartAsync("n1")).Database.StatusAsync()).Header.ClusterId);
        Assert.Empty(Directory.GetDirectories(directory, "archive-*"));
    }

    public void Dispose() => _scenario.Dispose();
}
