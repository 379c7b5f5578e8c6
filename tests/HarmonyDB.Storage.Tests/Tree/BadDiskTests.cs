using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tests.Log;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static HarmonyDB.Storage.Tests.Tree.StoreFixture;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>A disk that differs from the page cache, and bits that flip after their page was verified.</summary>
public sealed class BadDiskTests : IDisposable
{
    private const byte Sound = 0x5A;
    private const byte Rotten = 0x5B;
    private const int Keys = 300;

    private DirectoryInfo? _folder;

    public void Dispose() => _folder?.Delete(recursive: true);

    [Theory]
    [InlineData("put")]
    [InlineData("delete")]
    [InlineData("copy values")]
    [InlineData("compact")]
    public void BitFlipsAtAnyTime_NeverGetANewChecksum(string work) => Assert.All(Enumerable.Range(1, 30), seed =>
    {
        var random = new Random(seed);
        using SimulatedDisk disk = CreateDisk();
        using (Store store = Filled(disk))
        {
            Exception? failure = Record.Exception(() => Work(store, work, random, () => Flip(disk, random)));
            Assert.True(failure is null or StoreDamagedException, $"{failure}");
        }

        AssertNothingRottenIsServed(disk, StorePath);
    });

    [Fact]
    public void BitFlipsDuringABackup_AreNotInARestoredStore() => Assert.All(Enumerable.Range(1, 60), seed =>
    {
        var random = new Random(seed);
        using SimulatedDisk disk = CreateDisk();
        using Store store = Filled(disk);
        using var backup = new SlowDestination(random.Next(40), () => Flip(disk, random));
        Exception? failure = Record.Exception(() =>
        {
            store.Backup(backup);
            StoreBackup.Restore(new MemoryStream(backup.ToArray()), "/data/copy.hdb", disk);
            AssertNothingRottenIsServed(disk, "/data/copy.hdb");
        });

        Assert.True(failure is null or StoreDamagedException or InvalidDataException, $"{failure}");
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void DumpAndCopy_VerifyWhatWasVerifiedBefore(bool dumps)
    {
        using SimulatedDisk disk = CreateDisk();
        using Store store = Filled(disk);
        Flip(disk, new Random(1));
        using ReadTransaction read = store.BeginRead();

        Assert.Throws<StoreDamagedException>(() =>
            dumps ? StoreDump.Write(store, read, Stream.Null) : StoreCopy.Run(store, read, "/data/copy.hdb", disk));
    }

    [Fact]
    public void VerifiedPage_IsVerifiedAgainWhenItsMarkHasExpired() => Assert.All(Enumerable.Range(1, 10), seed =>
    {
        var time = new FakeTimeProvider();
        using SimulatedDisk disk = CreateDisk();
        Filled(disk).Dispose();
        var options = new StoreOptions { Disk = disk, TimeProvider = time, ReverifyAfter = TimeSpan.FromSeconds(1) };
        using Store store = Store.Open(StorePath, options);
        Assert.Equal(Keys, Count());

        Flip(disk, new Random(seed));
        time.Advance(options.ReverifyAfter);

        Assert.Throws<StoreDamagedException>(() => Count());

        int Count()
        {
            using ReadTransaction read = store.BeginRead();
            return ReadAll(read).Count;
        }
    });

    [Fact]
    public void Scrub_FindsWhatOnlyTheDiskHas_AndResumes() => Assert.All(Enumerable.Range(1, 10), seed =>
    {
        using SimulatedDisk disk = CreateDisk();
        using Store store = Filled(disk);
        long offset = FindValue(disk, new Random(seed));
        Assert.True(disk.TryChangeOnDevice(StorePath, offset / 512, new byte[512]));
        AssertHealthy(store);

        var scrubber = new Scrubber(store);
        for (int steps = 0; steps < Keys && scrubber.Step(1) && scrubber.Report.Damage is []; steps++)
        {
            scrubber = new Scrubber(store) { Position = scrubber.Position };
        }

        Assert.InRange((offset / 4096) - (long)Assert.Single(scrubber.Report.Damage).Page.Value, 0, 2);
    });

    [Theory]
    [InlineData(1, 100)]
    [InlineData(1, 20_000)]
    [InlineData(2, 20_000)]
    public void W8_FailedFlushThenARestartThenAReboot_LosesNoLaterCommit(int flush, int valueBytes)
    {
        using SimulatedDisk disk = CreateDisk();
        using (Store failing = Filled(disk))
        {
            disk.InjectFault(DiskOperationKind.Flush, flush, DiskFault.DeviceError);
            Assert.Throws<StoreFailedException>(() => Fill(failing, 1000, 1100, valueBytes));
        }

        disk.Crash(CrashKind.ProcessKilled);
        using (Store restarted = Open(disk))
        {
            Fill(restarted, 2000, 2100, valueBytes);
        }

        disk.Crash();
        using Store rebooted = Open(disk);
        AssertHealthy(rebooted);
        Assert.NotNull(Get(rebooted, Key(2099)));
    }

    [Fact]
    public void W8_WhereTheCacheCannotBeDropped_TheLogIsRewritten()
    {
        using var disk = new SimulatedDisk();
        using (var failing = LogFixture.Open(disk))
        {
            failing.Append(null, [LogFixture.Entry(1, 1, bytes: 3000)]);
            disk.InjectFault(DiskOperationKind.Flush, 1, DiskFault.DeviceError);
            Assert.Throws<DeviceFailedException>(failing.Flush);
        }

        disk.Crash(CrashKind.ProcessKilled);
        LogFixture.Open(new MapFaultDisk(disk)).Dispose();
        disk.Crash();

        using var rebooted = LogFixture.Open(disk);
        Assert.Equal(1ul, rebooted.LastIndex);
    }

    [Fact]
    public void FailedWriteBack_IsReportedBeforeTheNextFlush()
    {
        using SimulatedDisk disk = CreateDisk();
        using Store store = Filled(disk);
        Fill(store, 0, 1, 20_000, Durability.Deferred);
        store.CheckWriteBack();

        disk.FailWriteBack(StorePath);

        Assert.Throws<DeviceFailedException>(store.CheckWriteBack);
        Assert.Throws<StoreFailedException>(store.Checkpoint);
    }

    [Fact]
    public void RealFile_IsScrubbed_AndCountsAsInterruptedWithoutItsMark()
    {
        _folder = Directory.CreateTempSubdirectory("harmony-");
        using Store store = Store.Open(Path.Combine(_folder.FullName, "a.hdb"), new StoreOptions());
        Fill(store, 0, Keys, 5000);
        store.CheckWriteBack();
        var scrubber = new Scrubber(store);

        Assert.True(scrubber.Step(20_000));
        Assert.InRange(scrubber.Report.VerifiedBytes, 20_000, 25_000);
        Assert.False(scrubber.Step(int.MaxValue));
        Assert.True(scrubber.Report is { Damage: [], VerifiedBytes: > Keys * 5000 });

        File.Copy(store.Path, store.Path + ".copy");
        using Store copy = Store.Open(store.Path + ".copy", new StoreOptions());
        Assert.Equal((false, true), (store.WasInterrupted, copy.WasInterrupted));
    }

    private static Store Filled(SimulatedDisk disk)
    {
        Store store = Open(disk, checks: false);
        Put(store, Durability.Flushed, [.. Enumerable.Range(0, Keys).Select(i => (Key(2 * i), ValueOf(i)))]);
        return store;
    }

    private static byte[] ValueOf(int number) => Bytes(number % 50 == 7 ? 6000 : 200, Sound);

    private static void Work(Store store, string work, Random random, Action flip)
    {
        if (work is "copy values")
        {
            flip();
        }

        using (WriteTransaction write = store.BeginWrite())
        {
            TreeWriter tree = write.OpenTree(TreeName);
            byte[][] values = [.. Enumerable.Range(0, Keys).Select(i => Read(tree, 2 * i))];

            // This transaction has verified every page by now.
            int flipsAt = work is "put" or "delete" ? random.Next(20) : -1;
            for (int i = 0; i < Keys; i++)
            {
                if (i == flipsAt)
                {
                    flip();
                }

                if (work is "put" or "copy values")
                {
                    tree.Put(Key(work is "put" ? (2 * i) + 1 : (4 * Keys) + i), values[i]);
                }
                else if (i % 5 != 2)
                {
                    tree.Delete(Key(2 * i));
                }
            }

            write.Commit(Durability.Flushed);
        }

        if (work is "compact")
        {
            flip();
            store.Compact();
        }

        static byte[] Read(TreeWriter tree, int key) => tree.TryGet(Key(key), out var value) ? value.ToArray() : [];
    }

    private static void Flip(SimulatedDisk disk, Random random) =>
        disk.FlipBits(StorePath, FindValue(disk, random), Sound ^ Rotten);

    private static long FindValue(SimulatedDisk disk, Random random)
    {
        using IDiskFile file = disk.Open(StorePath, DiskFileMode.ReadOnly);
        byte[] bytes = new byte[16];
        while (true)
        {
            long offset = random.NextInt64(file.LengthBytes - bytes.Length);
            file.Read(offset, bytes);
            if (!bytes.AsSpan().ContainsAnyExcept(Sound))
            {
                return offset + 8;
            }
        }
    }

    private static void AssertNothingRottenIsServed(SimulatedDisk disk, string path)
    {
        using Store store = Store.Open(path, new StoreOptions { Disk = disk, ReadOnly = true });
        for (int key = 0; key < 5 * Keys; key++)
        {
            byte[]? value = null;
            Assert.True(Record.Exception(() => value = Get(store, Key(key))) is null or StoreDamagedException);
            Assert.False(value.AsSpan().Contains(Rotten), $"Key {key} has the flipped bit under a valid checksum.");
        }
    }

    private sealed class SlowDestination(int writes, Action meanwhile) : MemoryStream
    {
        public override void Write(ReadOnlySpan<byte> buffer)
        {
            if (writes-- == 0)
            {
                meanwhile();
            }

            base.Write(buffer);
        }
    }
}
