using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>Transactions that change more than <see cref="StoreOptions.MaxDirtyBytes"/>.</summary>
public sealed class StoreSpillTests
{
    private const int MaxDirtyBytes = 64 << 10;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Speed", "Slow")]
    public void Put_FarMoreThanFitsInMemory_TakesBoundedMemoryAndIsAtomic(bool mapsBeyondEnd)
    {
        const int Count = 6_000;
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = Open(mapsBeyondEnd ? disk : new MapFaultDisk(disk));
        StoreFixture.Fill(store, 0, 100, 10);

        using WriteTransaction transaction = store.BeginWrite();
        TreeWriter tree = transaction.OpenTree(StoreFixture.TreeName);
        for (int i = 0; i < Count; i++)
        {
            int number = i * 7919 % Count;
            tree.Put(StoreFixture.Key(number), StoreFixture.Bytes(900, (byte)number));
        }

        Assert.InRange(store.File.Memory.Bytes, 0, 4 * MaxDirtyBytes);
        AssertHolds(store, 100, 10);
        AssertAfterCrash(disk, CrashKind.ProcessKilled, 100, 10);

        transaction.Commit(Durability.Flushed);
        AssertHolds(store, Count, 900);
        AssertAfterCrash(disk, CrashKind.PowerLost, Count, 900);
    }

    [Fact]
    public void Commit_FewPagesLeftAfterASpill_FlushesTheSpilledOnesBeforeTheMetaPage()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = Open(disk);
        StoreFixture.Fill(store, 0, 100, 900);
        disk.RecordsOperations = true;

        StoreFixture.Fill(store, 0, 100, 901);

        Assert.Equal(2, disk.Operations.Count(static operation => operation.Kind == DiskOperationKind.Flush));
    }

    [Fact]
    public void Next_ChangesOfAnotherTreeSpillTheCursorsPages_CursorContinues()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = Open(disk);
        using WriteTransaction transaction = store.BeginWrite();
        TreeWriter source = transaction.OpenTree("source"u8);
        TreeWriter target = transaction.OpenTree("target"u8);
        for (int i = 0; i < 200; i++)
        {
            source.Put(StoreFixture.Key(i), StoreFixture.Bytes(100, (byte)i));
        }

        int count = 0;
        foreach (KeyRange.Entry entry in source.Range(default, default))
        {
            Assert.Equal(StoreFixture.Key(count), entry.Key);
            Assert.Equal(StoreFixture.Bytes(100, (byte)count++), entry.Value);
            target.Put(entry.Key, StoreFixture.Bytes(900, 0xEE));
        }

        Assert.Equal(200, count);
        source.Append(StoreFixture.Key(200), default);
        transaction.Commit(Durability.Deferred);
    }

    [Fact]
    public void DeleteRange_PagesOfManyCommits_ReaderKeepsItsOwnAndTheRestIsFreed()
    {
        const int Batch = 400;
        const int Count = 50 * Batch;
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = Open(disk);
        StoreFixture.Fill(store, 0, Batch, 900, Durability.Deferred);
        using ReadTransaction reader = store.BeginRead();
        for (int from = Batch; from < Count; from += Batch)
        {
            StoreFixture.Fill(store, from, from + Batch, 900, Durability.Deferred);
        }

        using (WriteTransaction transaction = store.BeginWrite())
        {
            Assert.Equal(Count, transaction.OpenTree(StoreFixture.TreeName).DeleteRange(default, default));
            Assert.InRange(transaction.Pages.Retired.Entries.Length, 1, transaction.Pages.Retired.PageCount / 4);
            transaction.Commit(Durability.Deferred);
        }

        long pages = store.Statistics.PageCount;
        StoreFixture.Fill(store, 0, Count / 2, 901, Durability.Deferred);

        Assert.Equal(pages, store.Statistics.PageCount);
        AssertHolds(reader, Batch, 900);
    }

    private static Store Open(Disk disk) => StoreFixture.Open(disk, maxDirtyBytes: MaxDirtyBytes);

    private static void AssertAfterCrash(SimulatedDisk disk, CrashKind kind, int count, int valueBytes)
    {
        using SimulatedDisk crashed = disk.CrashedCopy(kind, 1);
        using Store store = Open(crashed);
        AssertHolds(store, count, valueBytes);
    }

    private static void AssertHolds(Store store, int count, int valueBytes)
    {
        using ReadTransaction reader = store.BeginRead();
        AssertHolds(reader, count, valueBytes);
    }

    private static void AssertHolds(ReadTransaction reader, int count, int valueBytes)
    {
        List<(byte[] Key, byte[] Value)> entries = StoreFixture.ReadAll(reader);
        Assert.Equal(count, entries.Count);
        for (int i = 0; i < count; i++)
        {
            Assert.True(entries[i].Key.AsSpan().SequenceEqual(StoreFixture.Key(i)), $"Key {i}.");
            Assert.True(
                entries[i].Value.AsSpan().SequenceEqual(StoreFixture.Bytes(valueBytes, (byte)i)), $"Value {i}.");
        }
    }
}
