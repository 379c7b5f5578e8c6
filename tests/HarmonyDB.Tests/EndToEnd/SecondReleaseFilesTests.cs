using System.Text;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Fixtures;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// What release 0.2.0 stored by <c>tests/Fixtures/0.2.0/make.sh</c> opens whole: long keys, users, events and
/// snapshots. HarmonyDB.Persistence.Tests recovers its actors.
/// </summary>
public sealed class SecondReleaseFilesTests : IDisposable
{
    // The state hash that the release printed for its snapshot. It covers keys, leases, users, events and snapshots.
    private const ulong CheckpointHash = 0x952e897ef31c2cf1;

    private static readonly string[] CheckpointKeys =
    [
        "/app/key=second@3", $"{new string('k', 2000)}=long@4", $"{new string('k', 32768)}=longest@5",
        "leased=attached@6",
    ];

    private static readonly string[] LastKeys =
        [.. CheckpointKeys[1..], $"{new string('l', 5000)}=late@7"];

    private readonly TemporaryFolder _folder = new();

    public SecondReleaseFilesTests() => ReleasedArchive.Extract("0.2.0", _folder.FullPath);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task DataDirectory_AfterAKill_IsReplayedAndUpgraded()
    {
        await RunAsync("data", "", async database =>
        {
            await AssertEventsAsync(database, highest: 10, snapshots: [9, 6]);
            await Poll.UntilAsync(
                "the version rises",
                async () => (await database.StatusAsync()).ClusterVersion == ClusterVersion.Newest);
            await AssertEventsAsync(database, highest: 10, snapshots: [9, 6]);
        });

        using Store store = Open("data/store.hdb");
        AssertWhole(store, LastKeys, ["alice", "bob", "root"]);
        Assert.Equal(KeyspaceLayout.NewestFormat, FormatOf(store));
    }

    [Fact]
    public async Task DataDirectory_AutoUpgradeIsOff_KeepsItsFormat()
    {
        await RunAsync("data", "harmony.cluster.auto-upgrade = off", async database =>
        {
            var later = new AppendRequest("later", [new StreamEvent(1, "x"u8.ToArray())]);
            var refusal =
                await Assert.ThrowsAsync<ClusterVersionException>(() => database.Streams().AppendAsync(later));
            Assert.Contains("harmony upgrade finalize", refusal.Message, StringComparison.Ordinal);
            Assert.Equal(ClusterVersion.V2, (await database.StatusAsync()).ClusterVersion);
        });

        using Store store = Open("data/store.hdb");
        AssertWhole(store, LastKeys, ["alice", "bob", "root"]);
        Assert.Equal(5u, FormatOf(store));
    }

    [Fact]
    public async Task Snapshot_IsRestored()
    {
        Assert.Equal(CheckpointHash, SnapshotFile.Inspect(_folder.File("snapshot.db"), _folder.FullPath).Hash);

        var options = new NewClusterOptions { Name = "local", RaftAddress = "127.0.0.1:24053", KeepRevision = true };
        SnapshotFile.Restore(_folder.File("snapshot.db"), _folder.File("restored"), options);

        await RunAsync("restored", "", database => AssertEventsAsync(database, highest: 8, snapshots: [6]));
        using Store store = Open("restored/store.hdb");
        AssertWhole(store, CheckpointKeys, ["alice", "root"]);
    }

    [Fact]
    public void StoreFileBackupAndDump_HoldTheSame()
    {
        using FileStream backup = File.OpenRead(_folder.File("store.backup"));
        using FileStream dump = File.OpenRead(_folder.File("store.dump"));
        StoreBackup.Restore(backup, _folder.File("restored.hdb"), new SystemDisk());
        using Store file = Open("store.hdb");
        using Store restored = Open("restored.hdb");
        using var loaded = Store.Open(_folder.File("loaded.hdb"), new StoreOptions());
        StoreDump.Load(loaded, dump);

        Assert.All([file, restored, loaded], store =>
        {
            AssertWhole(store, CheckpointKeys, ["alice", "root"]);
            using ReadTransaction read = store.BeginRead();
            Assert.Equal(CheckpointHash, KeyspaceReader.ComputeHash(read).Value);
        });
    }

    private static void AssertWhole(Store store, string[] keys, string[] users)
    {
        using ReadTransaction read = store.BeginRead();
        var all = new RangeRequest(RangeEnd.FirstKey, RangeEnd.ToLastKey);
        Assert.Equal(keys, KeyspaceReader.Range(read, all, default).KeyValues.Select(ReleasedFiles.Describe));
        Assert.Equal(
            ["/app/key=first@2"],
            KeyspaceReader.Range(read, all with { Revision = 2 }, default).KeyValues.Select(ReleasedFiles.Describe));
        long lease = Assert.Single(LeaseReader.All(read), found => found.Record.TimeToLive == 1_000_000).Id;
        Assert.Equal("leased", Encoding.UTF8.GetString(Assert.Single(LeaseReader.Keys(read, lease)).Span));

        AuthState auth = AuthState.Read(read);
        Assert.True(auth.IsEnabled);
        Assert.Equal(users, auth.Users.Keys.Order(StringComparer.Ordinal));
        Assert.Equal(["app"], auth.Users["alice"].Roles);
        Assert.Matches(@"^\$2.\$04\$.{53}$", auth.Users["alice"].PasswordHash.ToStringUtf8());
        Assert.Equal("/app/", Assert.Single(auth.Roles["app"].Stored.Permissions).Key.ToStringUtf8());

        Assert.Equal(KeyspaceReader.Hash(read).Value, KeyspaceReader.ComputeHash(read).Value);
        Assert.Empty(store.Check().Problems);
    }

    private static async Task AssertEventsAsync(IHarmonyDb database, int highest, long[] snapshots)
    {
        IEventStreams streams = database.Streams();
        long[] kept = [.. Enumerable.Range(4, highest - 3).Select(number => (long)number)];
        Assert.Equal(new StreamInfo("small", highest, 3), await streams.GetAsync("small"));
        Assert.Equal(kept, (await ReadAsync(new() { Stream = "small" })).Select(e => e.SequenceNumber));
        Assert.Equal(
            kept.Where(number => number % 2 == 0),
            (await ReadAsync(new() { Tag = "even" })).Select(e => e.SequenceNumber));
        Assert.Equal(
            snapshots, await streams.ListSnapshotsAsync("small", new()).Select(s => s.SequenceNumber).ToArrayAsync());

        StoredEvent large = Assert.Single(await ReadAsync(new() { Stream = "large" }));
        Assert.Equal(9, large.Position);
        Assert.Contains(new string('e', 100_000), Encoding.UTF8.GetString(large.Data.Span), StringComparison.Ordinal);
        StreamSnapshot? state = await streams.LoadSnapshotAsync("large", new());
        Assert.Contains(new string('s', 120_000), Encoding.UTF8.GetString(state!.Data.Span), StringComparison.Ordinal);

        ValueTask<StoredEvent[]> ReadAsync(EventQuery query) =>
            streams.ReadAsync(query).SelectMany(page => page).ToArrayAsync();
    }

    private static uint FormatOf(Store store)
    {
        using ReadTransaction read = store.BeginRead();
        Assert.True(read.TryOpenTree(KeyspaceLayout.SystemTree, out TreeReader system));
        Assert.True(system.TryGet(KeyspaceLayout.StateKey, out ReadOnlySpan<byte> state));
        return BitConverter.ToUInt32(state);
    }

    private Store Open(string path) => Store.Open(_folder.File(path), new StoreOptions { ReadOnly = true });

    private async Task RunAsync(string directory, string settings, Func<IHarmonyDb, Task> use)
    {
        var system = ActorSystem.Create("harmony", ConfigurationFactory.ParseString($$"""
            harmony {
              name = local
              data-dir = {{HoconPath.Quote(_folder.File(directory))}}
              cluster.members = [{ name = local, raft-address = "127.0.0.1:24053" }]
              limits.max-request-bytes = 64KiB
              log.segment-bytes = 256KiB
            }
            akka.loglevel = WARNING
            {{settings}}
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
