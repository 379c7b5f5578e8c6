using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Fixtures;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;
using HarmonyDB.Tests.Archive;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>What release 0.1.0 stored opens whole, and stays readable for it until the cluster version rises.</summary>
public sealed class ReleasedFilesTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public ReleasedFilesTests() => ReleasedArchive.Extract("0.1.0", _folder.FullPath);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task DataDirectory_AfterAKill_IsReplayedAndUpgraded()
    {
        await RunAsync("data", "", async database =>
        {
            Assert.Equal(ReleasedFiles.Expected(ReleasedFiles.LastRevision), await KeysAsync(database));
            await Poll.UntilAsync("the version rises", async () => (await database.StatusAsync()).ClusterVersion == 10);
            Assert.False(((HarmonyDb)database).View.Configuration!.CompactsByDefault);
        });

        Assert.Equal(KeyspaceLayout.NewestFormat, AssertWhole("data/store.hdb", ReleasedFiles.LastRevision));
    }

    [Fact]
    public async Task DataDirectory_AutoUpgradeIsOff_KeepsItsFormatUntilTheUpgradeIsFinalized()
    {
        const string Held = "harmony.cluster.auto-upgrade = off";
        await RunAsync("data", Held, async database =>
        {
            await database.PutAsync("later"u8.ToArray(), default);
            NodeStatus status = await database.StatusAsync();
            Assert.Equal((1, 10), (status.ClusterVersion, status.SupportedClusterVersion));
        });
        Assert.Equal(4u, AssertWhole("data/store.hdb", ReleasedFiles.LastRevision));

        await RunAsync("data", Held, async database =>
        {
            Assert.Equal(10, await database.FinalizeUpgradeAsync());
            Assert.Equal(10, await database.FinalizeUpgradeAsync());
        });
        Assert.Equal(KeyspaceLayout.NewestFormat, AssertWhole("data/store.hdb", ReleasedFiles.LastRevision));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Defragment_AfterTheUpgrade_RepacksOldValues_WhichTheArchiveRestores()
    {
        const int Count = 1_000;
        using var scenario = new ArchiveScenario();
        string[] keys = [];
        await RunAsync("data", scenario.Hocon("harmony.cluster.auto-upgrade = off"), async database =>
        {
            await PutAsync(database, Count);
            long before = (await database.DefragmentAsync()).StoreBytes;
            await database.FinalizeUpgradeAsync();

            // The archive's first backup would keep the old pages.
            await database.MarkArchiveAsync("upgraded");
            await using (IAsyncEnumerator<SnapshotPart> backup = database.SnapshotAsync().GetAsyncEnumerator())
            {
                Assert.True(await backup.MoveNextAsync());
                Assert.InRange((await database.DefragmentAsync()).StoreBytes, 0, before + (1 << 20));
            }

            await Poll.UntilAsync("it has ended", async () => (await database.DefragmentAsync()).Warning is null);
            long after = (await database.DefragmentAsync()).StoreBytes;
            Assert.InRange(before - after, 2 * Count * 2_000, before);

            await PutAsync(database, 10);
            keys = [.. await KeysAsync(database)];
            await database.MarkArchiveAsync("repacked");
        });

        await scenario.Archive.RestoreAsync(_folder.File("restored"), new() { Name = "n1" });
        await RunAsync("restored", "", async database => Assert.Equal(keys, await KeysAsync(database)));

        static Task PutAsync(IHarmonyDb database, int count) => Task.WhenAll(Enumerable.Range(0, count).Select(i =>
            database.PutAsync(EmbeddedNode.Bytes($"large/{i}"), EmbeddedNode.Bytes($"{count + i}".PadRight(1_100)))));
    }

    [Fact]
    public async Task Archive_WaitsForTheUpgrade_AndThenHoldsAllKeys()
    {
        using var scenario = new ArchiveScenario();
        await RunAsync("data", scenario.Hocon("harmony.cluster.auto-upgrade = off"), async database =>
        {
            await Assert.ThrowsAsync<ClusterVersionException>(() => database.MarkArchiveAsync("early"));
            Assert.Contains("upgrade finalize", ((HarmonyDb)database).Archive!.Problem, StringComparison.Ordinal);

            await database.FinalizeUpgradeAsync();
            await database.MarkArchiveAsync("upgraded");
        });

        await scenario.Archive.RestoreAsync(_folder.File("restored"), new() { Name = "n1" });
        await RunAsync("restored", "", async database =>
            Assert.Equal(ReleasedFiles.Expected(ReleasedFiles.LastRevision), await KeysAsync(database)));
    }

    [Fact]
    public async Task Snapshot_IsRestored()
    {
        var options = new NewClusterOptions { Name = "n1", RaftAddress = "127.0.0.1:24053", KeepRevision = true };
        SnapshotFile.Restore(_folder.File("snapshot.db"), _folder.File("restored"), options);

        await RunAsync("restored", "", async database =>
            Assert.Equal(ReleasedFiles.Expected(ReleasedFiles.CheckpointRevision), await KeysAsync(database)));
        AssertWhole("restored/store.hdb", ReleasedFiles.CheckpointRevision);
    }

    [Fact]
    public void StoreFile_Opens() => AssertWhole("store.hdb", ReleasedFiles.CheckpointRevision);

    [Fact]
    public void Backup_IsRestored()
    {
        using FileStream backup = File.OpenRead(_folder.File("store.backup"));

        StoreBackup.Restore(backup, _folder.File("restored.hdb"), new SystemDisk());

        AssertWhole("restored.hdb", ReleasedFiles.CheckpointRevision);
    }

    [Fact]
    public void Dump_IsLoaded()
    {
        using FileStream dump = File.OpenRead(_folder.File("store.dump"));
        using var store = Store.Open(_folder.File("loaded.hdb"), new StoreOptions());

        StoreDump.Load(store, dump);

        ReleasedFiles.AssertWhole(store, ReleasedFiles.CheckpointRevision);
    }

    private static async Task<IEnumerable<string>> KeysAsync(IHarmonyDb database) =>
        (await database.RangeAsync(new RangeRequest(RangeEnd.FirstKey, RangeEnd.ToLastKey)))
            .KeyValues.Select(ReleasedFiles.Describe);

    // Returns the keyspace's format.
    private uint AssertWhole(string path, long revision)
    {
        using var store = Store.Open(_folder.File(path), new StoreOptions { ReadOnly = true });
        ReleasedFiles.AssertWhole(store, revision);
        using ReadTransaction read = store.BeginRead();
        Assert.True(read.TryOpenTree(KeyspaceLayout.SystemTree, out TreeReader system));
        Assert.True(system.TryGet(KeyspaceLayout.StateKey, out ReadOnlySpan<byte> state));
        return BitConverter.ToUInt32(state);
    }

    private async Task RunAsync(string directory, string settings, Func<IHarmonyDb, Task> use)
    {
        var system = ActorSystem.Create("harmony", ConfigurationFactory.ParseString($"""
            {ReleasedFiles.Settings}
            harmony.data-dir = {HoconPath.Quote(_folder.File(directory))}
            akka.loglevel = WARNING
            {settings}
            """));
        try
        {
            await use(HarmonyDb.Get(system).WithTimeout(TimeSpan.FromSeconds(30)));
        }
        finally
        {
            await system.Terminate();
        }
    }
}
