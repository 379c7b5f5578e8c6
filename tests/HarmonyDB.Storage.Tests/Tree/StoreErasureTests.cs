using System.Text;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>Only deleted entries have a run of '#', in their keys and in their values.</summary>
public sealed class StoreErasureTests
{
    private readonly SortedDictionary<string, int> _kept = new(StringComparer.Ordinal);

    private static ReadOnlySpan<byte> Secret => "########"u8;

    public static TheoryData<int, int> Shapes => new() { { 1, 20 }, { 2, 300 }, { 3, 1000 }, { 4, 1270 }, { 5, 2000 } };

    [Theory]
    [MemberData(nameof(Shapes))]
    public void Backup_HasNoDeletedByte(int seed, int keyBytes)
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        FillAndDelete(store, new Random(seed), keyBytes, people: 40);
        using var backup = new MemoryStream();
        store.Backup(backup);

        Assert.Equal(-1, backup.ToArray().AsSpan().IndexOf(Secret));
        backup.Position = 0;
        StoreBackup.Restore(backup, "/data/restored.hdb", disk);
        using Store restored = Store.Open("/data/restored.hdb", new StoreOptions { Disk = disk });
        AssertKept(restored);
    }

    [Theory]
    [MemberData(nameof(Shapes))]
    public void Compact_BetweenWrites_LeavesNoDeletedByte(int seed, int keyBytes)
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        var random = new Random(seed);
        FillAndDelete(store, random, keyBytes, people: 40);
        Assert.True(HasSecret(store));
        for (int step = 0; !store.CompactStep(32).IsFinished; step++)
        {
            Assert.InRange(step, 0, 2000);
            Keep(store, $"{random.Next(40):d3}+{step}", random.Next(6000));
        }

        using SimulatedDisk crashed = disk.CrashedCopy(CrashKind.PowerLost, 1);
        using Store reopened = StoreFixture.Open(crashed);
        Assert.False(HasSecret(reopened));
        AssertKept(reopened);
    }

    [Fact]
    public void CompactStep_LeafWithLargeValues_ReadsAFewAtATime_AndErasesEveryTail()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        StoreFixture.Put(store, Durability.Flushed, ("k"u8.ToArray(), StoreFixture.Bytes(16_000_000, (byte)'#')));
        for (int i = 0; i < 40; i++)
        {
            Keep(store, "k", 1);
            Keep(store, $"large{i}", 400_000);
            store.Checkpoint();
        }

        Assert.True(HasSecret(store));
        int steps = 1;
        while (store.CompactStep(int.MaxValue).IsInPass)
        {
            Assert.InRange(++steps, 2, 50);
        }

        Assert.True(steps >= 4, $"The first pass read 16 MB in {steps} steps.");
        while (!store.CompactStep(int.MaxValue).IsFinished)
        {
            Assert.InRange(++steps, 2, 100);
        }

        Assert.False(HasSecret(store));
        AssertKept(store);
    }

    [Fact]
    public void Compact_OnAFullDisk_Erases()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        byte[][] keys = [.. Enumerable.Range(0, 5000).Select(StoreFixture.Key)];
        StoreFixture.Put(
            store,
            Durability.Flushed,
            [.. keys.Select((key, i) => (key, StoreFixture.Bytes(200, (byte)(i % 20 == 0 ? '#' : '.'))))]);
        disk.CapacityBytes = store.Statistics.FileBytes;
        for (int i = 0; i < keys.Length; i += 20)
        {
            using WriteTransaction transaction = store.BeginWrite();
            transaction.OpenTree(StoreFixture.TreeName).Delete(keys[i]);
            transaction.Commit(Durability.Flushed);
        }

        Assert.True(store.Compact().IsFinished);
        Assert.False(HasSecret(store));
    }

    [Fact]
    public void Compact_WhileAReaderHasDeletedData_IsNotFinished()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        StoreFixture.Put(store, Durability.Flushed, ("k"u8.ToArray(), Secret.ToArray()));
        store.Compact();
        using (ReadTransaction reader = store.BeginRead())
        {
            Keep(store, "k", 1);
            Assert.False(store.Compact().IsFinished);
            Assert.Equal(Secret.ToArray(), Assert.Single(StoreFixture.ReadAll(reader)).Value);
        }

        Assert.True(store.Compact().IsFinished);
        Assert.False(HasSecret(store));
    }

    [Fact]
    public void Compact_CutByPower_LosesNothing_AndTheNextOneErases()
    {
        using SimulatedDisk original = StoreFixture.CreateDisk(maximumFileBytes: 8 << 20);
        using (Store store = StoreFixture.Open(original))
        {
            FillAndDelete(store, new Random(6), keyBytes: 300, people: 6);
        }

        bool isFinished = false;
        for (int operation = 1; !isFinished; operation += 5)
        {
            Assert.InRange(operation, 1, 2000);
            using SimulatedDisk disk = original.CrashedCopy(CrashKind.PowerLost, (ulong)operation);
            using (Store store = StoreFixture.Open(disk, checks: false))
            {
                disk.InjectFault(null, operation, DiskFault.PowerCut);
                isFinished = Record.Exception(() => store.Compact(16)) is null;
            }

            using SimulatedDisk crashed = disk.CrashedCopy(CrashKind.PowerLostTorn, (ulong)operation);
            using Store reopened = StoreFixture.Open(crashed);
            AssertKept(reopened);
            Assert.True(reopened.Compact().IsFinished);
            Assert.False(HasSecret(reopened));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public unsafe void Branch_WithFewerThanTwoSeparators_LosesItsPrefix(int children)
    {
        const int PageBytes = 4096;
        byte[] buffer = new byte[PageBytes];
        fixed (byte* page = buffer, scratch = new byte[PageBytes], keys = "########1########2"u8)
        {
            var entries = new NodeEntries(PageBytes);
            entries.Clear(level: 1);
            entries.Add(NodeEntry.Of(keys, 0, 10, null, 0));
            entries.Add(NodeEntry.Of(keys, 9, 11, null, 0));
            entries.Add(NodeEntry.Of(keys + 9, 9, 12, null, 0));
            entries.Write(0, 3, page, pageId: 2, txId: 1);
            var editor = new NodeEditor(page, PageBytes);
            editor.Remove(2);
            if (children == 1)
            {
                editor.Remove(1);
                editor.EraseResidue(scratch);
            }
            else
            {
                editor.ReplaceSeparator(1, "z"u8, scratch);
            }

            Assert.Equal(-1, buffer.AsSpan().IndexOf(Secret));
            Assert.Equal((children, 9ul + (ulong)children), (editor.Node.Count, editor.Node.Child(children - 1)));
        }
    }

    private static bool HasSecret(Store store)
    {
        byte[] file = new byte[store.File.LengthBytes];
        Assert.Equal(file.Length, store.File.Read(0, file));
        return file.AsSpan().IndexOf(Secret) >= 0;
    }

    private void FillAndDelete(Store store, Random random, int keyBytes, int people)
    {
        List<byte[]> deleted = [];
        for (int person = 0; person < people; person++)
        {
            for (int i = random.Next(1, 50); i > 0; i--)
            {
                // With one shared start for several people, branches get long prefixes.
                string start = $"{person / 4:d3}{new string('-', keyBytes / 2)}{person:d3}";
                string key = $"{start}{new string(person % 2 == 0 ? '.' : '#', keyBytes / 2)}{random.Next()}";
                int valueBytes = random.Next(random.Next(8) == 0 ? 20_000 : 600);
                if (person % 2 == 0)
                {
                    Keep(store, key, valueBytes);
                    continue;
                }

                deleted.Add(Encoding.ASCII.GetBytes(key));
                StoreFixture.Put(store, Durability.Deferred, (deleted[^1], StoreFixture.Bytes(valueBytes, (byte)'#')));
            }
        }

        store.Checkpoint();
        using (WriteTransaction transaction = store.BeginWrite())
        {
            TreeWriter tree = transaction.OpenTree(StoreFixture.TreeName);
            Assert.All(deleted.OrderBy(_ => random.Next()), key => Assert.True(tree.Delete(key)));
            transaction.Commit(Durability.Flushed);
        }

        // These take freed pages, and leave most of their last one as it was.
        for (int i = 0; i < 10; i++)
        {
            Keep(store, $"later{i}", 4200);
            store.Checkpoint();
        }
    }

    private void Keep(Store store, string key, int valueBytes)
    {
        _kept[key] = valueBytes;
        StoreFixture.Put(store, Durability.Deferred, (Encoding.ASCII.GetBytes(key), StoreFixture.Bytes(valueBytes, 1)));
    }

    private void AssertKept(Store store)
    {
        StoreFixture.AssertHealthy(store);
        Assert.Equal(_kept.Count, store.Check().EntryCount);
        foreach ((string key, int valueBytes) in _kept)
        {
            Assert.Equal(valueBytes, StoreFixture.Get(store, Encoding.ASCII.GetBytes(key))?.AsSpan().Count((byte)1));
        }
    }
}
