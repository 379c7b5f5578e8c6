using System.Text;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Tests.Streams;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>Values that are stored in fragments.</summary>
public sealed class PackingTests
{
    [Theory]
    [InlineData(1, 4096, 3_000)]
    [InlineData(2, 4096, 14_000)]
    [InlineData(3, 16_384, 14_000)]
    [Trait("Speed", "Slow")]
    public void Members_ThatPackDifferently_HaveTheSameResultsHistoryAndHashes(int seed, int pageBytes, int valueBytes)
    {
        (var random, var generator) = (new Random(seed), new CommandGenerator(seed, valueBytes));
        using var plain = new KeyspaceFixture();
        using var packed = new KeyspaceFixture(pageBytes: pageBytes);
        int mostStubs = 0;
        for (int step = 0; step < 400; step++)
        {
            if (step is 0 or 100)
            {
                plain.RaiseClusterVersion(ClusterVersion.V4);
                packed.RaiseClusterVersion(step == 0 ? ClusterVersion.V4 : ClusterVersion.V5);
            }

            long revision = plain.StateMachine.Revision;
            CommandBatch batch = generator.Batch();
            batch.Commands.Add(step % 70 == 69
                ? new Command { Compact = new() { Revision = revision - 30 } }
                : new Command { Txn = generator.Txn(revision) });
            Assert.Equal(plain.Apply([batch]), packed.Apply([batch]));

            KeyspaceState state = plain.StateMachine.State;
            Assert.Equal(state, packed.StateMachine.State with { ClusterVersion = ClusterVersion.V4 });
            RangeRequest range = generator.Range() with
            {
                Revision = random.NextInt64(state.OldestRevision, state.Revision + 1),
                SortTarget = (RangeSortTarget)random.Next(5),
            };
            Assert.Equal(ValuesOf(plain.Range(range)), ValuesOf(packed.Range(range)));
            range = range with { KeysOnly = true };
            Assert.Equal(plain.Range(range).KeyValues.Select(Head), packed.Range(range).KeyValues.Select(Head));
            if (step % 50 == 49)
            {
                packed.Repack();
                packed.Reopen();
                HistoryAssert.IsWhole(seed, packed);
                long from = state.OldestEventRevision;
                Assert.Equal(HistoryAssert.Events(plain, from), HistoryAssert.Events(packed, from));
                Assert.Equal(Measures(plain), Measures(packed));
                mostStubs = Math.Max(mostStubs, packed.CheckFragments());
                Assert.Equal(step > 100, mostStubs > 0);
            }
        }
    }

    [Theory]
    [InlineData(800)]
    [InlineData(1_000)]
    [InlineData(1_500)]
    [InlineData(3_300)]
    [InlineData(4_200)]
    [InlineData(8_200)]
    [InlineData(12_300)]
    public async Task EventsAndSnapshots_TakeLittleMoreThanTheirBytes(int bytes)
    {
        const int Count = 200;
        using var fixture = new StreamFixture(ClusterVersion.V5) { RequestLimit = 1 << 20 };
        IEventStreams journal = fixture.Journal();
        for (int i = 1; i <= Count; i++)
        {
            await journal.AppendAsync(new("a", [new StreamEvent(i, new byte[bytes])]));
            await journal.SaveSnapshotAsync("a", new StreamSnapshot(i, 0, new byte[bytes]));
        }

        Assert.InRange(UsedBytes(fixture.Keyspace) / (2.0 * Count), bytes, 1.35 * (bytes + 100));
    }

    [Fact]
    public void Repack_SplitsOldValuesInSteps_AndSurvivesACrash()
    {
        const int Count = 2_000, Bytes = 1_100;
        using var keyspace = new KeyspaceFixture();
        for (int i = 0; i < Count; i++)
        {
            keyspace.Put($"{i}", $"{i}".PadRight(Bytes));
        }

        keyspace.RaiseClusterVersion();
        (ulong applied, var measures) = (keyspace.StateMachine.AppliedIndex, Measures(keyspace));

        Assert.True(keyspace.Repack() > PackedTree.All.Count);
        keyspace.Crash();

        Assert.Equal((applied, measures), (keyspace.StateMachine.AppliedIndex, Measures(keyspace)));
        Assert.Equal(2 * Count, keyspace.CheckFragments());
        Assert.InRange(UsedBytes(keyspace) / (2.0 * Count), Bytes, 1.15 * Bytes);
    }

    // A salvaged store can lack pages, or have older versions of them.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Value_WithALostOrForeignFragment_IsNotServed(bool isLost)
    {
        using KeyspaceFixture keyspace = WithSplitValues();
        using (WriteTransaction write = keyspace.Store.BeginWrite())
        {
            TreeWriter fragments = write.OpenTree(PackedTree.Latest.FragmentsName);
            Assert.True(fragments.TryGet(new byte[8], out ReadOnlySpan<byte> first));
            fragments.Put(new byte[8], [.. first[..^1], (byte)'x']);
            Assert.True(!isLost || fragments.Delete(new byte[8]));
            write.Commit(Durability.Deferred);
        }

        Assert.Throws<KeyspaceCorruptException>(() => keyspace.Range(new RangeRequest("a"u8.ToArray())));
        Assert.Throws<KeyspaceCorruptException>(() => Measures(keyspace));
        Assert.Single(keyspace.Range(new RangeRequest("b"u8.ToArray())).KeyValues);
    }

    [Fact]
    public void Reads_InNestedScopes_KeepOuterValues_AndAllocateNothing()
    {
        using KeyspaceFixture keyspace = WithSplitValues();
        using ReadTransaction read = keyspace.Store.BeginRead();
        using var outer = new JoinScope();
        KeyspaceReader.TryGet(read, "a"u8, out KeyRecord a);

        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < 1_000; i++)
        {
            using var inner = new JoinScope();
            KeyspaceReader.TryGet(read, "b"u8, out _);
        }

        Assert.Equal(0, (GC.GetAllocatedBytesForCurrentThread() - before) / 1_000);

        // These exceed the thread's buffer.
        for (int i = 0; i < 100; i++)
        {
            KeyspaceReader.TryGet(read, "b"u8, out KeyRecord b);
            Assert.Equal(2_000, b.Value.Count((byte)'b'));
        }

        Assert.Equal(new string('a', 2_000), Encoding.UTF8.GetString(a.Value));
    }

    [Fact]
    public void Stub_HasTheDocumentedBytes_WhichAUserMayStoreToo()
    {
        byte[] stored = new ValueStub(2_000, 300, 2_342, 0x04030201).Write(new byte[ValueStub.MaxBytes]).ToArray();
        Assert.Equal("8000D00FAC02FA0F01020304", Convert.ToHexString(stored));

        using KeyspaceFixture keyspace = WithSplitValues();
        var bytes = ByteString.CopyFrom(stored);
        keyspace.Apply(new Command { Put = new() { Key = bytes, Value = bytes } });
        Assert.Equal([bytes], ValuesOf(keyspace.Range(new RangeRequest(stored))));
    }

    [Fact]
    public void ReadWithoutValues_OfAnyRevision_JoinsFewValues()
    {
        using KeyspaceFixture keyspace = WithSplitValues();
        for (int i = 0; i < 100; i++)
        {
            keyspace.Put("a", new string('a', 5_000));
        }

        using ReadTransaction read = keyspace.Store.BeginRead();
        var view = new KeyspaceView(read, KeyspaceReader.State(read)) { OmitsValues = true };
        int joined = 0;
        for (int age = 0; age < 100; age++)
        {
            Assert.True(view.TryGet("a"u8, view.State.Revision - age, out KeyRecord record));
            Assert.Equal((101, 5_000), (record.Version + age, record.ValueLength));
            joined += record.OmittedBytes == 0 ? 1 : 0;
        }

        Assert.InRange(joined, 0, 10);
    }

    private static KeyspaceFixture WithSplitValues()
    {
        var keyspace = new KeyspaceFixture();
        keyspace.RaiseClusterVersion();
        keyspace.Put("a", new string('a', 2_000));
        keyspace.Put("b", new string('b', 2_000));
        return keyspace;
    }

    private static (string, long, long, long, long) Head(KeyValue pair) =>
        (Convert.ToHexString(pair.Key.Span), pair.CreateRevision, pair.ModRevision, pair.Version, pair.Lease);

    private static ByteString[] ValuesOf(RangeResult range) =>
        [.. range.KeyValues.Select(pair => ByteString.CopyFrom(pair.Value.Span))];

    private static long UsedBytes(KeyspaceFixture keyspace) =>
        keyspace.Store.Statistics.UsedPageCount * keyspace.Store.PageSizeBytes;

    // What is computed from whole values.
    private static (ulong Hash, long DeleteBytes, LeaseSize Lease) Measures(KeyspaceFixture keyspace)
    {
        using ReadTransaction read = keyspace.Store.BeginRead();
        return (
            KeyspaceReader.ComputeHash(read).Value,
            HistorySize.OfDelete(read, RangeBounds.Of([0], [0]), long.MaxValue),
            LeaseReader.Measure(read, 1, new LeaseSize(int.MaxValue, int.MaxValue)));
    }
}
