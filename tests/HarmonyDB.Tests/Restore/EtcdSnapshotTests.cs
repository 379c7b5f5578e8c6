using System.Buffers.Binary;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;
using HarmonyDB.Tests.Keyspace;
using Xunit;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>Snapshots in etcd's format, written here. clients.sh restores one of a real etcd.</summary>
public sealed class EtcdSnapshotTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public enum Compaction
    {
        None,
        Scheduled,
        Finished,
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Trait("Speed", "Slow")]
    public void Restore_KeepsEtcdsRevision_UnlessItIsToldOtherwise()
    {
        KeyspaceModel model = History(1, commands: 20);
        string file = Save(BoltWriter.WithHash(Snapshot(model, Compaction.None, 0, 4096).ToArray()));
        var options = new NewClusterOptions { Name = "a", RaftAddress = "a:1" };

        Assert.Equal(model.Revision, RevisionAfter(options));
        Assert.Equal(model.Revision + 7, RevisionAfter(options with { BumpRevision = 7 }));
        Assert.InRange(RevisionAfter(options with { AdvanceRevision = true }), 1_000_000_000_000_000, long.MaxValue);

        long RevisionAfter(NewClusterOptions given) =>
            SnapshotFile.Restore(file, _folder.File($"{Guid.NewGuid():n}"), given).Content.Revision;
    }

    [Theory]
    [InlineData(1, Compaction.None, 4096)]
    [InlineData(2, Compaction.Scheduled, 4096)]
    [InlineData(3, Compaction.Finished, 4096)]
    [InlineData(4, Compaction.Finished, 16384)]
    [InlineData(5, Compaction.Finished, 65536)]
    [Trait("Speed", "Slow")]
    public void Restore_RandomHistory_ReadsAndWatchesAsTheModel(int seed, Compaction compaction, int pageBytes)
    {
        KeyspaceModel model = History(seed, commands: 300);
        long compacted = compaction == Compaction.None
            ? 0
            : model.Events.Last(e => e.IsDelete && e.Revision < model.Revision / 2).Revision;

        RestoredMember member = Restore(Snapshot(model, compaction, compacted, pageBytes));

        Assert.Equal((model.Revision, model.Keys.Count()), (member.Content.Revision, (int)member.Content.Keys));
        Assert.Equal(
            (compacted, model.Leases.Count), (member.Content.Etcd!.CompactedRevision, (int)member.Content.Etcd.Leases));
        using Store store = OpenRestored();
        AssertSame(model, store, compacted);

        // The history must also survive later writes and a compaction past all that was imported.
        var keyspace = new KeyspaceStateMachine(store);
        var generator = new CommandGenerator(seed + 100);
        for (int i = 0; i < 100; i++)
        {
            Command command = generator.Command();
            model.Apply(command);
            Apply(keyspace, command);
        }

        Apply(keyspace, new Command { Compact = new CompactCommand { Revision = model.Revision - 5 } });
        AssertSame(model, store, model.Revision - 5);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Restore_HistoryLargerThanOneTransaction_KeepsOnlyWhatIsNotCompacted()
    {
        BoltWriter file = Empty(compacted: 95);
        for (int revision = 2; revision <= 100; revision++)
        {
            file["key"].Add(Put(revision, $"k{revision % 2}", new byte[200_000], 2 + (revision % 2), revision / 2));
        }

        Restore(file);

        using Store store = OpenRestored();
        using ReadTransaction read = store.BeginRead();
        Assert.Equal(
            [(94L, 47L), (95L, 47L)], Range(read, 95).KeyValues.Select(found => (found.ModRevision, found.Version)));
        Assert.True(read.TryOpenTree(KeyspaceLayout.HistoryTree, out TreeReader history));
        Assert.Equal(8, history.Count);
        Assert.Equal(KeyspaceReader.Hash(read).Value, KeyspaceReader.ComputeHash(read).Value);
    }

    [Theory]
    [InlineData(0, 0, 2)]
    [InlineData(7, 0, 7)]
    [InlineData(1002, 1002, 1002)]
    public void Inspect_Revision_IsTheLargestOfTheLastRecordAndTheCompaction(
        long compacted, long bumpedTo, long expected)
    {
        BoltWriter file = Empty(compacted);
        file["key"].Add(Put(2, "a", [1]));
        if (bumpedTo > 0)
        {
            file["key"].Add((Revision(bumpedTo), []));
        }

        SnapshotContent content = SnapshotFile.Inspect(Save(BoltWriter.WithHash(file.ToArray())), _folder.FullPath);

        Assert.Equal((expected, 1L), (content.Revision, content.Keys));
        Assert.Single(Directory.GetFileSystemEntries(_folder.FullPath));
    }

    [Fact]
    public void Restore_LongestKeyWithAMissingLease_IsKept()
    {
        BoltWriter file = Empty();
        file["key"].Add(Put(2, new string('k', KeyspaceLayout.KeyBytesMax), [1], lease: -7));

        Restore(file);

        using Store store = OpenRestored();
        using ReadTransaction read = store.BeginRead();
        Assert.Equal(-7, Assert.Single(Range(read, 0).KeyValues).Lease);
    }

    [Fact]
    public void Restore_DatabaseWithoutAHashAndWithATornMetaPage_NeedsSkipHashCheck()
    {
        BoltWriter file = Empty();
        file["key"].Add(Put(2, "a", [1]));
        byte[] database = file.ToArray();
        database[33] ^= 1;

        AssertRejected(database, "--skip-hash-check");
        Assert.Equal(1, Restore(database, skipHashCheck: true).Content.Keys);
    }

    [Fact]
    public void Restore_UnusableFile_NamesTheCauseAndLeavesNothing()
    {
        byte[] good = Snapshot(History(1, commands: 40), Compaction.None, 0, 4096).ToArray();
        byte[] flipped = BoltWriter.WithHash(good);
        flipped[9000] ^= 1;
        AssertRejected(flipped, "SHA-256");
        AssertRejected(BoltWriter.WithHash(good[..^4096]), "ends early");

        byte[] cycle = [.. good];
        int branch = Enumerable.Range(2, good.Length / 4096).First(page => good[(page * 4096) + 8] == 1);
        BinaryPrimitives.WriteInt64LittleEndian(cycle.AsSpan((branch * 4096) + 24), branch);
        AssertRejected(BoltWriter.WithHash(cycle), "cycle");

        var foreign = new BoltWriter();
        foreign["other"].Add(([1], [2]));
        AssertRejected(BoltWriter.WithHash(foreign.ToArray()), "without etcd's buckets");

        AssertRejected("has 32769 bytes", Put(2, new string('k', KeyspaceLayout.KeyBytesMax + 1), []));
        AssertRejected("out of order", Put(3, "a", []), Put(2, "b", []));
        AssertRejected("create revision 3", Put(2, "a", [], createRevision: 3));
        AssertRejected("invalid protobuf", (Revision(2), [0x0a, 0x7f]));
        AssertRejected("does not exist", ([.. Revision(2), (byte)'t'], Put(2, "a", []).Value));
    }

    [Fact]
    public void Restore_UsersAndRoles_KeepTheirHashesAndPermissions()
    {
        EtcdSnapshotDetails etcd = Restore(WithAuth(Empty())).Content.Etcd!;

        Assert.Equal((true, 2, 1), (etcd.IsAuthEnabled, etcd.Users, etcd.Roles));
        using Store store = OpenRestored();
        using ReadTransaction read = store.BeginRead();
        AuthState auth = AuthState.Read(read);
        Assert.Equal((true, 9UL), (auth.IsEnabled, auth.Status.Revision));
        Assert.Equal(
            ("$2a$hash", true), (auth.Users["root"].PasswordHash.ToStringUtf8(), auth.Users["app"].NoPassword));
        var app = new CallerRights(auth, "app", 0);
        Assert.Null(app.CheckWrite("ab"u8));
        Assert.NotNull(app.CheckWrite("b"u8));
        Assert.NotNull(app.CheckRead("ab"u8, []));
        Assert.Equal(KeyspaceReader.Hash(read).Value, KeyspaceReader.ComputeHash(read).Value);
    }

    [Fact]
    public void Restore_AuthEnabledWithoutRoot_IsRejected()
    {
        BoltWriter file = WithAuth(Empty());
        file["authUsers"].RemoveAt(1);

        AssertRejected(BoltWriter.WithHash(file.ToArray()), "no user root");
    }

    [Fact(Timeout = 120_000)]
    [Trait("Speed", "Slow")]
    public Task Import_SeededMutations_AreRejectedOrGiveASoundStore() => Task.Run(() =>
    {
        KeyspaceModel model = History(7, commands: 60);
        byte[] original = WithAuth(Snapshot(model, Compaction.Finished, model.Revision / 2, 1024)).ToArray();
        int rejected = 0;
        const int Seeds = 1500;
        for (int seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            byte[] mutated = [.. original];
            for (int count = random.Next(1, 4); count > 0; count--)
            {
                // The beginning of a page has its header and its elements; its end is mostly unused.
                int at = (random.Next(mutated.Length / 1024) * 1024) + random.Next(random.Next(2) == 0 ? 96 : 300);
                mutated[at] = (byte)(random.Next(3) switch
                {
                    0 => 0xff,
                    1 => random.Next(24),
                    _ => mutated[at] ^ (1 << random.Next(8)),
                });
            }

            Exception? failure = Record.Exception(() => ImportAndRead(mutated));
            Assert.True(failure is null or InvalidDataException, $"seed {seed}: {failure}");
            rejected += failure is null ? 0 : 1;
        }

        Assert.InRange(rejected, Seeds / 4, Seeds - 1);
    });

    private static void ImportAndRead(byte[] database)
    {
        var disk = new SimulatedDisk(1);
        disk.CreateDirectory("/data");
        using var file = new MemoryStream(database);
        EtcdSnapshot.Import(file, "/data/store.hdb", disk, Guid.AllBitsSet, progress: null, CancellationToken.None);
        using Store store = Store.Open("/data/store.hdb", new StoreOptions { Disk = disk });
        using ReadTransaction read = store.BeginRead();
        Assert.Equal(KeyspaceReader.Hash(read).Value, KeyspaceReader.ComputeHash(read).Value);
        KeyspaceHash.Compute(read, 0, CancellationToken.None);
        KeyspaceHash.Compute(read, KeyspaceReader.State(read).OldestRevision, CancellationToken.None);
        LeaseReader.All(read);
        AuthState.Read(read);
    }

    private static KeyspaceModel History(int seed, int commands)
    {
        var model = new KeyspaceModel();
        var generator = new CommandGenerator(seed);
        for (int i = 0; i < commands; i++)
        {
            model.Apply(generator.Command());
        }

        return model;
    }

    // A finished compaction keeps each key's last record up to its revision, if that is a put or at the revision
    // itself.
    private static BoltWriter Snapshot(KeyspaceModel model, Compaction compaction, long compacted, int pageBytes)
    {
        BoltWriter file = Empty(compacted, compaction == Compaction.Finished, pageBytes);
        int subRevision = 0;
        for (int i = 0; i < model.Events.Count; i++)
        {
            var (revision, isDelete, change) = model.Events[i];
            subRevision = i > 0 && model.Events[i - 1].Revision == revision ? subRevision + 1 : 0;
            if (compaction == Compaction.Finished && revision < compacted
                && (isDelete || model.Events.Skip(i + 1)
                    .Any(later => later.Revision <= compacted && later.KeyValue.Key == change.Key)))
            {
                continue;
            }

            byte[] at = Revision(revision, subRevision);
            file["key"].Add(isDelete
                ? ([.. at, (byte)'t'], new EtcdKeyValue { Key = change.Key }.ToByteArray())
                : (at, new EtcdKeyValue
                {
                    Key = change.Key,
                    Value = change.Value,
                    CreateRevision = change.CreateRevision,
                    ModRevision = change.ModRevision,
                    Version = change.Version,
                    Lease = change.Lease,
                }.ToByteArray()));
        }

        foreach (var (id, lease) in model.Leases.OrderBy(lease => (ulong)lease.Key))
        {
            var stored = new EtcdLease { Id = id, TimeToLive = lease.TimeToLive, Remaining = lease.Checkpointed };
            file["lease"].Add((Revision(id)[..8], stored.ToByteArray()));
        }

        return file;
    }

    private static BoltWriter WithAuth(BoltWriter file)
    {
        var root = new EtcdUser { Name = "root", Password = ByteString.CopyFromUtf8("$2a$hash"), Roles = { "root" } };
        var app = new EtcdUser { Name = "app", Options = new() { NoPassword = true }, Roles = { "writer" } };
        var writes = new KeyPermission
        {
            Kind = KeyPermission.Types.Kind.Write,
            Key = ByteString.CopyFromUtf8("a"),
            RangeEnd = ByteString.CopyFromUtf8("b"),
        };
        file["auth"].Add(("authEnabled"u8.ToArray(), [1]));
        file["auth"].Add(("authRevision"u8.ToArray(), Revision(9)[..8]));
        file["authUsers"].Add(("app"u8.ToArray(), app.ToByteArray()));
        file["authUsers"].Add(("root"u8.ToArray(), root.ToByteArray()));
        file["authRoles"].Add(
            ("writer"u8.ToArray(), new EtcdRole { Name = "writer", Permissions = { writes } }.ToByteArray()));
        return file;
    }

    private static BoltWriter Empty(long compacted = 0, bool isFinished = true, int pageBytes = 4096)
    {
        var file = new BoltWriter(pageBytes);
        file["key"].Clear();
        file["meta"].Add(("consistent_index"u8.ToArray(), new byte[8]));
        if (compacted > 0)
        {
            file["meta"].Add(("finishedCompactRev"u8.ToArray(), Revision(isFinished ? compacted : 2)));
            file["meta"].Add(("scheduledCompactRev"u8.ToArray(), Revision(compacted)));
        }

        return file;
    }

    private static byte[] Revision(long revision, long subRevision = 0)
    {
        byte[] stored = new byte[17];
        BinaryPrimitives.WriteInt64BigEndian(stored, revision);
        stored[8] = (byte)'_';
        BinaryPrimitives.WriteInt64BigEndian(stored.AsSpan(9), subRevision);
        return stored;
    }

    private static (byte[] Key, byte[] Value) Put(
        long revision, string key, byte[] value, long? createRevision = null, long version = 1, long lease = 0) =>
        (Revision(revision), new EtcdKeyValue
        {
            Key = ByteString.CopyFromUtf8(key),
            Value = ByteString.CopyFrom(value),
            CreateRevision = createRevision ?? revision,
            ModRevision = revision,
            Version = version,
            Lease = lease,
        }.ToByteArray());

    private static RangeResult Range(ReadTransaction read, long revision) =>
        KeyspaceReader.Range(
            read, new RangeRequest(RangeEnd.FirstKey, RangeEnd.ToLastKey) { Revision = revision }, default);

    private static void Apply(KeyspaceStateMachine keyspace, Command command)
    {
        using ApplyBatch batch = keyspace.BeginApply();
        batch.Apply(keyspace.AppliedIndex + 1, new CommandBatch { Commands = { command } }.ToByteArray());
        batch.Commit();
    }

    private static void AssertSame(KeyspaceModel model, Store store, long compacted)
    {
        using ReadTransaction read = store.BeginRead();
        for (long revision = Math.Max(compacted, 2); revision <= model.Revision; revision++)
        {
            List<StoredKeyValue> keys = [.. model.States[revision].Values];
            HistoryAssert.Same(0, (keys, false, keys.Count), Range(read, revision));
        }

        if (compacted > 0)
        {
            Assert.Throws<CompactedRevisionException>(() => Range(read, compacted - 1));
        }

        List<(long, bool, ByteString)> events = [];
        using (EventCursor cursor = KeyspaceReader.ReadEvents(read, Math.Max(compacted, 2)))
        {
            while (cursor.Next())
            {
                cursor.TryGetPrevious(cursor.Current, out _);
                events.Add((cursor.At.Revision, cursor.Current.IsDelete, ByteString.CopyFrom(cursor.Current.Key)));
            }
        }

        Assert.Equal(
            model.Events.Where(e => e.Revision >= compacted).Select(e => (e.Revision, e.IsDelete, e.KeyValue.Key)),
            events);
        Assert.Equal(
            model.Leases.Select(lease => (lease.Key, lease.Value.TimeToLive, lease.Value.Checkpointed)),
            LeaseReader.All(read)
                .Select(lease => (lease.Id, lease.Record.TimeToLive, lease.Record.Checkpointed)).Order());
        Assert.Equal(KeyspaceReader.Hash(read).Value, KeyspaceReader.ComputeHash(read).Value);
        Assert.Empty(store.Check().Problems);
    }

    private string Save(byte[] bytes)
    {
        File.WriteAllBytes(_folder.File("etcd.snapshot"), bytes);
        return _folder.File("etcd.snapshot");
    }

    private RestoredMember Restore(BoltWriter file) => Restore(BoltWriter.WithHash(file.ToArray()));

    private RestoredMember Restore(byte[] bytes, bool skipHashCheck = false) => SnapshotFile.Restore(
        Save(bytes),
        _folder.File("data"),
        new NewClusterOptions { Name = "n1", RaftAddress = "127.0.0.1:4053", SkipHashCheck = skipHashCheck });

    private Store OpenRestored() => Store.Open(NodeFiles.StorePath(_folder.File("data")), new StoreOptions());

    private void AssertRejected(string cause, params (byte[] Key, byte[] Value)[] records)
    {
        BoltWriter file = Empty();
        file["key"].AddRange(records);
        AssertRejected(BoltWriter.WithHash(file.ToArray()), cause);
    }

    private void AssertRejected(byte[] bytes, string cause)
    {
        Assert.Contains(
            cause, Assert.Throws<InvalidDataException>(() => Restore(bytes)).Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_folder.File("data")));
    }
}
