using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;
using Xunit;
using static HarmonyDB.Tests.DataFolder.FolderFixture;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>
/// An incoming snapshot, interrupted at each disk operation and corrupted at each byte. The result is the old state or
/// the new one, never a mix.
/// </summary>
public sealed class IncomingSnapshotTests
{
    private const ulong OldIndex = 3;
    private const ulong SnapshotIndex = 40;

    private static readonly string IncomingDirectory = Path.Combine(DataDirectory, "incoming");

    private static readonly SnapshotTransfer Transfer = new(
        new MemberId(2), new Term(1), 7, new LogIndex(SnapshotIndex));
    private static readonly CheckSnapshotEffect Complete = new(new LogIndex(SnapshotIndex), new Term(1));
    private static readonly Lazy<byte[]> Stream = new(MakeStream);

    [Fact]
    public void R45_AppendAfterAnInstallation_NeverSaysThatLessIsCommitted()
    {
        using SimulatedDisk disk = Member(OldIndex);
        using NodeFiles files = Open(disk);
        var log = new LogWriter(files.Log);
        log.Install(new InstallSnapshotEffect(7, null, new LogIndex(SnapshotIndex), new Term(1)));
        log.Append(new AppendEffect(
            8, new HardState(new Term(2), MemberId.None, new LogIndex(OldIndex)), [], MustFlush: true));
        Assert.Equal(8ul, log.Flush());
        Assert.Equal(new LogHardState(2, 0, SnapshotIndex), files.Log.HardState);
    }

    [Theory]
    [InlineData(CrashKind.ProcessKilled, 0)]
    [InlineData(CrashKind.PowerLost, 0)]
    [InlineData(CrashKind.PowerLostTorn, 1)]
    [InlineData(CrashKind.PowerLostTorn, 2)]
    [Trait("Speed", "Slow")]
    public void R45_R46_R48_R50_Install_CutAtAnyDiskOperation_HasTheOldStateOrTheNewOne(CrashKind kind, ulong seed)
    {
        int operations = Count();
        int installed = 0;
        for (int cut = 1; cut <= operations; cut++)
        {
            using SimulatedDisk member = Member(OldIndex);
            using SimulatedDisk disk = member.CrashedCopy(CrashKind.ProcessKilled, seed);
            bool done;
            using (NodeFiles files = Open(disk))
            {
                disk.InjectFault(null, cut, DiskFault.PowerCut);
                done = Record.Exception(() => Install(files)) is null;
            }

            disk.Crash(kind);
            using NodeFiles again = Open(disk);
            ReplicaRestore restore = Restore(again);
            Assert.True(
                restore.Applied.Value is OldIndex or SnapshotIndex,
                $"cut {cut}, {kind}, seed {seed}: applied {restore.Applied}");
            bool isNew = restore.Applied.Value == SnapshotIndex;
            Assert.Equal(
                isNew ? (SnapshotIndex + 1, SnapshotIndex) : (1ul, OldIndex),
                (restore.FirstIndex.Value, restore.LastIndex.Value));
            Assert.True(isNew || !done, $"cut {cut}: it was reported as installed.");
            Assert.Equal(ClusterId, restore.Configuration!.ClusterId);
            Assert.Equal(isNew ? 5 : 1, Revision(again));
            installed += isNew ? 1 : 0;
        }

        Assert.InRange(installed, 3, operations - 10);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Stream_IsLarge_IsFlushedAsItComesAndNeedsOnlyItsOwnSize()
    {
        byte[] stream = MakeLargeStream(3 * SteadyWriter.StepBytes);
        using SimulatedDisk disk = Member(OldIndex);
        using NodeFiles files = Open(disk);
        using IncomingSnapshot incoming = files.CreateIncomingSnapshot();
        disk.RecordsOperations = true;
        long unflushed = 0;
        for (int offset = 0; offset < stream.Length; offset += SnapshotWindow.ChunkBytes)
        {
            int before = disk.Operations.Count;
            Assert.Null(incoming.Write(Chunk(stream, offset)));
            bool isFlushed = disk.Operations.Skip(before).Any(operation => operation.Kind == DiskOperationKind.Flush);
            unflushed = isFlushed ? 0 : unflushed + SnapshotWindow.ChunkBytes;
            Assert.InRange(unflushed, 0, SteadyWriter.StepBytes);
        }

        int written = disk.Operations.Count;
        Assert.Null(incoming.Check(Complete));
        Assert.DoesNotContain(disk.Operations.Skip(written), operation => operation.Kind == DiskOperationKind.Create);
        string name = Assert.Single(disk.ListFiles(IncomingDirectory));
        Assert.InRange(Read(disk, Path.Combine(IncomingDirectory, name)).Length, stream.Length, stream.Length * 1.1);
    }

    [Theory]
    [InlineData(CrashKind.ProcessKilled, 0)]
    [InlineData(CrashKind.PowerLost, 0)]
    [InlineData(CrashKind.PowerLostTorn, 1)]
    [InlineData(CrashKind.PowerLostTorn, 2)]
    [Trait("Speed", "Slow")]
    public void Resume_AfterACrashAtAnyDiskOperation_LosesAtMostTwoFlushesAndEndsWithTheSameStore(
        CrashKind kind, ulong seed)
    {
        const int Step = 32 << 10;
        const int MaxLostBytes = 2 * (Step + (16 << 10));
        byte[] stream = MakeLargeStream(400_000);
        using SimulatedDisk member = Member(OldIndex);
        int resumed = 0;
        long taken = 0;
        for (int cut = 1; taken < stream.Length; cut++)
        {
            using SimulatedDisk disk = member.CrashedCopy(CrashKind.ProcessKilled, seed);
            using (NodeFiles files = Open(disk))
            using (IncomingSnapshot incoming = files.CreateIncomingSnapshot(Step))
            {
                taken = 0;
                disk.InjectFault(null, cut, DiskFault.PowerCut);
                while (taken < stream.Length && Record.Exception(() => incoming.Write(Chunk(stream, taken))) is null)
                {
                    taken = incoming.LengthBytes;
                }

                disk.ClearFaults();
            }

            disk.Crash(kind);
            using NodeFiles again = Open(disk);
            using IncomingSnapshot resuming = again.CreateIncomingSnapshot(Step);
            if (Restore(again).PartialSnapshot is { } partial)
            {
                resuming.Resume(new ResumeSnapshotEffect(partial.Transfer));
                Assert.Equal(Transfer, partial.Transfer);
            }

            Assert.True(resuming.LengthBytes >= taken - MaxLostBytes, $"cut {cut}: {resuming.LengthBytes} of {taken}");
            resumed += resuming.LengthBytes > Step ? 1 : 0;
            while (resuming.LengthBytes < stream.Length)
            {
                Assert.Null(resuming.Write(Chunk(stream, resuming.LengthBytes)));
            }

            Assert.Null(resuming.Check(Complete));
            using Store store = Store.Open(
                $"{IncomingDirectory}/{SnapshotIndex}-1.hdb", new StoreOptions { Disk = disk });
            using var copy = new MemoryStream();
            store.Backup(copy);
            Assert.True(stream.AsSpan(64..^64).SequenceEqual(copy.ToArray().AsSpan(64..^64)), $"cut {cut}");
        }

        Assert.InRange(resumed, 10, int.MaxValue);
    }

    [Theory]
    [InlineData(20)]
    [InlineData(100_000)]
    public void Resume_FileWasCorruptedMeanwhile_IsRejectedAndDeleted(int offset)
    {
        using SimulatedDisk disk = MemberWithPartial(out string path);
        byte[] bytes = Read(disk, path);
        bytes[offset] ^= 1;
        Write(disk, path, bytes);
        using NodeFiles files = Open(disk);
        using IncomingSnapshot incoming = files.CreateIncomingSnapshot(32 << 10);

        Assert.Contains("corrupt", incoming.Resume(new ResumeSnapshotEffect(Transfer)), StringComparison.Ordinal);
        Assert.Empty(disk.ListFiles(IncomingDirectory));
    }

    [Fact]
    public void Resume_NodeStopsAgain_KeepsTheFile()
    {
        using SimulatedDisk disk = MemberWithPartial(out string path);
        byte[] before = Read(disk, path);
        using NodeFiles files = Open(disk);
        using (IncomingSnapshot incoming = files.CreateIncomingSnapshot(32 << 10))
        {
            Assert.Throws<OperationCanceledException>(
                () => incoming.Resume(new ResumeSnapshotEffect(Transfer), new CancellationToken(canceled: true)));
        }

        Assert.Equal(before, Read(disk, path));
    }

    [Theory]
    [InlineData("stream")]
    [InlineData("2-1-x-40.partial")]
    [InlineData("40-1.hdb")]
    public void Start_FileThatCannotBeResumed_IsDeleted(string name)
    {
        using SimulatedDisk disk = MemberWithPartial(out string path);
        disk.Rename(path, Path.Combine(IncomingDirectory, name));
        using NodeFiles files = Open(disk);

        Assert.Null(Restore(files).PartialSnapshot);
        Assert.Empty(disk.ListFiles(IncomingDirectory));
    }

    [Theory]
    [InlineData(DiskOperationKind.Create)]
    [InlineData(DiskOperationKind.Write)]
    public void W5_Stream_FindsTheDiskFull_SaysWhyAndTheNextSnapshotIsTaken(DiskOperationKind operation)
    {
        byte[] stream = MakeLargeStream(200_000);
        using SimulatedDisk disk = Member(OldIndex);
        using NodeFiles files = Open(disk);
        using IncomingSnapshot incoming = files.CreateIncomingSnapshot();
        disk.InjectFault(operation, 1, DiskFault.DiskFull);
        Assert.Contains(".partial", incoming.Write(Chunk(stream, 0)), StringComparison.Ordinal);
        Assert.Equal(SnapshotRoom.Lacking, incoming.Room);
        Assert.Empty(disk.ListFiles(IncomingDirectory));

        // These were in flight when the first one failed.
        Assert.NotNull(incoming.Write(Chunk(stream, SnapshotWindow.ChunkBytes)));
        Assert.NotNull(incoming.Check(Complete));

        Install(files);
        Assert.Equal(SnapshotIndex, files.Keyspace.AppliedIndex);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void R57_Stream_DamagedAtAnyByte_IsRefusedAndTheOldStateStays()
    {
        using SimulatedDisk disk = Member(OldIndex);
        using NodeFiles files = Open(disk);
        using IncomingSnapshot incoming = files.CreateIncomingSnapshot();
        for (int offset = 0; offset < Stream.Value.Length; offset++)
        {
            byte[] damaged = [.. Stream.Value];
            damaged[offset] ^= (byte)(1 << (offset % 8));
            incoming.Write(new WriteSnapshotEffect(0, damaged));
            Assert.True(
                incoming.Check(new CheckSnapshotEffect(new LogIndex(SnapshotIndex), new Term(1))) is not null,
                $"Byte {offset} changed, and it was taken.");
        }

        Assert.Equal(OldIndex, files.Keyspace.AppliedIndex);
        incoming.Write(new WriteSnapshotEffect(0, Stream.Value));
        Assert.Null(incoming.Check(new CheckSnapshotEffect(new LogIndex(SnapshotIndex), new Term(1))));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void W13_Stream_CutShortAnywhere_IsRefused()
    {
        using SimulatedDisk disk = Member(OldIndex);
        using NodeFiles files = Open(disk);
        using IncomingSnapshot incoming = files.CreateIncomingSnapshot();
        for (int length = 0; length < Stream.Value.Length; length++)
        {
            incoming.Write(new WriteSnapshotEffect(0, Stream.Value.AsMemory(0, length)));
            Assert.NotNull(incoming.Check(new CheckSnapshotEffect(new LogIndex(SnapshotIndex), new Term(1))));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(200_000)]
    public void RoomThatItAsksFor_HoldsTheFinishedStore_WithItsReserve(int bytes)
    {
        byte[] stream = MakeLargeStream(bytes);
        using SimulatedDisk disk = Member(OldIndex);
        long asked = 0;
        using var incoming = new IncomingSnapshot(disk, Settings.DataDirectory, Guid.NewGuid(), 32 << 10)
        {
            MakeRoom = needed =>
            {
                asked = needed;
                return SnapshotRoom.Enough;
            },
        };

        Assert.Null(incoming.Write(new WriteSnapshotEffect(0, stream) { TotalBytes = stream.Length }));
        Assert.Null(incoming.Check(Complete));

        string store = Path.Combine(IncomingDirectory, Assert.Single(disk.ListFiles(IncomingDirectory)));
        Assert.InRange(asked - Read(disk, store).Length, 0, 32 << 10);
    }

    [Fact]
    public void Check_SnapshotOfAnotherIndex_IsRefused()
    {
        using SimulatedDisk disk = Member(OldIndex);
        using NodeFiles files = Open(disk);
        using IncomingSnapshot incoming = files.CreateIncomingSnapshot();
        incoming.Write(new WriteSnapshotEffect(0, Stream.Value));
        Assert.Contains(
            "instead of 41",
            incoming.Check(new CheckSnapshotEffect(new LogIndex(41), new Term(1)))!,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Swap_ReaderOfTheOldStore_GoesOnReadingIt()
    {
        using SimulatedDisk disk = Member(OldIndex);
        using NodeFiles files = Open(disk);
        using ReadTransaction old = files.BeginRead();
        Install(files);
        Assert.Equal(1, KeyspaceReader.Revision(old));
        using ReadTransaction current = files.BeginRead();
        Assert.Equal(5, KeyspaceReader.Revision(current));
    }

    [Fact]
    public void R47_Install_OneAfterTheOther_TheLastCounts()
    {
        using SimulatedDisk disk = Member(OldIndex);
        using (NodeFiles files = Open(disk))
        {
            Install(files);
            byte[] later = MakeStream(60);
            Install(files, later, 60);
            Assert.Equal((60ul, 61ul), (files.Keyspace.AppliedIndex, files.Log.FirstIndex));
        }

        disk.Crash(CrashKind.PowerLost);
        using NodeFiles again = Open(disk);
        Assert.Equal(60ul, Restore(again).Applied.Value);
    }

    [Theory]
    [InlineData(CrashKind.PowerLost, 0)]
    [InlineData(CrashKind.PowerLostTorn, 1)]
    public void R46_ConfigurationAppendedAfterAnInstallation_CutAnywhere_CountsBeforeThatOfTheSnapshotOnceItWasReported(
        CrashKind kind, ulong seed)
    {
        using SimulatedDisk member = Member(OldIndex);
        bool done = false;
        int appended = 0;
        for (int cut = 1; !done; cut++)
        {
            using SimulatedDisk disk = member.CrashedCopy(CrashKind.ProcessKilled, seed);
            using (NodeFiles files = Open(disk))
            {
                Install(files);
                byte[] next = Restore(files).Configuration!.WithLearner("127.0.0.1:4099", wantsVote: false).ToPayload();
                disk.InjectFault(null, cut, DiskFault.PowerCut);
                done = Record.Exception(() =>
                {
                    var log = new LogWriter(files.Log);
                    var entry = new Entry(new LogIndex(SnapshotIndex + 1), new Term(1), EntryKind.Configuration, next);
                    log.Append(new AppendEffect(8, null, [entry], MustFlush: true));
                    log.Flush();
                }) is null;
                disk.ClearFaults();
            }

            disk.Crash(kind);
            using NodeFiles again = Open(disk);
            ReplicaRestore restore = Restore(again);
            bool isThere = restore.LastIndex.Value == SnapshotIndex + 1;
            Assert.Equal(isThere ? 2 : 1, restore.Configuration!.Members.Count);
            Assert.Equal(isThere ? SnapshotIndex + 1 : 1, restore.ConfigurationIndex.Value);
            Assert.Equal(isThere ? 1 : 0, restore.EarlierConfigurations.Count);
            Assert.Equal(SnapshotIndex, restore.Applied.Value);
            Assert.True(isThere || !done, $"cut {cut}, {kind}, seed {seed}: it was reported and is gone.");
            appended += isThere ? 1 : 0;
        }

        Assert.NotEqual(0, appended);
    }

    [Fact]
    public void R46_InstallationFailsAnywhere_AndPowerIsLostAfterTheRestart_TheStoreStays()
    {
        using SimulatedDisk member = Member(OldIndex);
        bool done = false;
        for (int call = 1; !done; call++)
        {
            using SimulatedDisk disk = member.CrashedCopy(CrashKind.ProcessKilled, 0);
            using (NodeFiles files = Open(disk))
            {
                disk.InjectFault(DiskOperationKind.FlushDirectory, call, DiskFault.DeviceError);
                done = Record.Exception(() => Install(files)) is null;
                disk.ClearFaults();
            }

            disk.Crash(CrashKind.ProcessKilled);
            using NodeFiles restarted = Open(disk);
            using SimulatedDisk after = disk.CrashedCopy(CrashKind.PowerLost, 0);

            // Later the log no longer begins at the snapshot, so a rename that was undone could not be repeated.
            Assert.Empty(restarted.Keyspace.AppliedIndex < SnapshotIndex ? [] : after.ListFiles(IncomingDirectory));
        }
    }

    [Fact]
    public void R49_StoreOlderThanTheLogBegins_IsRefusedWithTheRemedy()
    {
        using SimulatedDisk disk = Member(OldIndex);
        byte[] old = Read(disk, StorePath);
        using (NodeFiles files = Open(disk))
        {
            Install(files);
            files.LogUpkeep.CopyConfiguration();
            files.Close();
        }

        // An operator replaces the store with last week's.
        Write(disk, StorePath, old);
        DataFolderException refusal = Assert.Throws<DataFolderException>(() => Open(disk));
        Assert.Contains(
            $"has gone back to entry {OldIndex}. The log begins at entry {SnapshotIndex + 1}",
            refusal.Message,
            StringComparison.Ordinal);
        Assert.Contains("Put an intact copy of the whole directory back", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void R50_Installed_HasTheHashOfTheStateThatWasSentAndNothingOfItsOwn()
    {
        using SimulatedDisk disk = Member(OldIndex);
        using NodeFiles files = Open(disk);
        using SimulatedDisk sender = Member(OldIndex, birth: 2);
        using NodeFiles sent = Open(sender, birth: 2);
        ApplyKeys(sent, SnapshotIndex);
        using (ApplyBatch batch = files.Keyspace.BeginApply())
        {
            batch.Apply(OldIndex + 1, Put("own"));
            batch.Commit();
        }

        Install(files);
        using ReadTransaction theirs = sent.BeginRead();
        using ReadTransaction ours = files.BeginRead();
        Assert.Equal(KeyspaceReader.ComputeHash(theirs), KeyspaceReader.ComputeHash(ours));
        Assert.Equal(KeyspaceReader.Hash(ours), KeyspaceReader.ComputeHash(ours));
        Assert.True(files.Store.Check().IsHealthy);
    }

    private static int Count()
    {
        using SimulatedDisk disk = Member(OldIndex);
        using NodeFiles files = Open(disk);
        long before = disk.Counters.Operations;
        Install(files);
        return (int)(disk.Counters.Operations - before);
    }

    /// <summary>Replaces the store with a snapshot.</summary>
    internal static void Install(NodeFiles files) => Install(files, Stream.Value, SnapshotIndex);

    private static void Install(NodeFiles files, byte[] stream, ulong index)
    {
        Prepare(files, stream, index);
        files.SwapStore(new SwapStoreEffect(new LogIndex(index), new Term(1)));
    }

    /// <summary>Stages a snapshot and resets the log to begin after it, so that only the store swap remains.</summary>
    internal static void Prepare(NodeFiles files, out SwapStoreEffect swap)
    {
        Prepare(files, Stream.Value, SnapshotIndex);
        swap = new SwapStoreEffect(new LogIndex(SnapshotIndex), new Term(1));
    }

    private static void Prepare(NodeFiles files, byte[] stream, ulong index)
    {
        using IncomingSnapshot incoming = files.CreateIncomingSnapshot();
        int half = stream.Length / 2;
        incoming.Write(new WriteSnapshotEffect(0, stream.AsMemory(0, half)));
        incoming.Write(new WriteSnapshotEffect(half, stream.AsMemory(half)));
        Assert.Null(incoming.Check(new CheckSnapshotEffect(new LogIndex(index), new Term(1))));
        var log = new LogWriter(files.Log);
        log.Install(new InstallSnapshotEffect(7, null, new LogIndex(index), new Term(1)));
        log.Flush();
    }

    private static byte[] MakeStream() => MakeStream(SnapshotIndex);

    // The snapshot stream of a member that has applied up to an index: four keys among no-op entries.
    private static byte[] MakeStream(ulong index)
    {
        using SimulatedDisk disk = Member(OldIndex, birth: 2);
        using NodeFiles files = Open(disk);
        ApplyKeys(files, index);
        using ReadTransaction state = files.BeginRead();
        using var stream = new MemoryStream();
        files.Store.Backup(state, stream);
        return stream.ToArray();
    }

    private static void ApplyKeys(NodeFiles files, ulong index)
    {
        using ApplyBatch batch = files.Keyspace.BeginApply();
        for (ulong i = OldIndex + 1; i <= index; i++)
        {
            if (i <= OldIndex + 4)
            {
                batch.Apply(i, Put($"key{i}"));
            }
            else
            {
                batch.Skip(i);
            }
        }

        batch.Commit();
    }

    private static byte[] Put(string key) =>
        Google.Protobuf.MessageExtensions.ToByteArray(new HarmonyDB.Messages.CommandBatch
        {
            Commands =
            {
                new HarmonyDB.Messages.Command
                {
                    Put = new HarmonyDB.Messages.PutCommand
                    {
                        Key = Google.Protobuf.ByteString.CopyFromUtf8(key),
                        Value = Google.Protobuf.ByteString.CopyFromUtf8("v"),
                    },
                },
            },
        });

    private static WriteSnapshotEffect Chunk(byte[] stream, long offset) =>
        new(offset, stream.AsMemory((int)offset, (int)Math.Min(SnapshotWindow.ChunkBytes, stream.Length - offset)))
        {
            Resumable = Transfer,
        };

    // Small and large values, so that a transfer can be interrupted inside an overflow run.
    private static byte[] MakeLargeStream(int bytes)
    {
        using SimulatedDisk disk = Member(OldIndex, birth: 2);
        using NodeFiles files = Open(disk, birth: 2);
        using (WriteTransaction write = files.Store.BeginWrite())
        {
            var random = new Random(1);
            for (int i = 0; bytes > 0; i++)
            {
                byte[] value = new byte[i % 200 == 0 ? 70_000 : 300];
                random.NextBytes(value);
                write.OpenTree("large"u8).Put(BitConverter.GetBytes(i), value);
                bytes -= value.Length;
            }

            write.Mark = SnapshotIndex;
            write.Commit(Durability.Deferred);
        }

        using var stream = new MemoryStream();
        files.Store.Backup(stream);
        return stream.ToArray();
    }

    private static SimulatedDisk MemberWithPartial(out string path)
    {
        SimulatedDisk disk = Member(OldIndex);
        using NodeFiles files = Open(disk);
        using IncomingSnapshot incoming = files.CreateIncomingSnapshot(32 << 10);
        byte[] stream = MakeLargeStream(400_000);
        Assert.Null(incoming.Write(Chunk(stream, 0) with { Data = stream.AsMemory(0, 300_000) }));
        path = Path.Combine(IncomingDirectory, Assert.Single(disk.ListFiles(IncomingDirectory)));
        return disk;
    }

    private static long Revision(NodeFiles files)
    {
        using ReadTransaction read = files.BeginRead();
        return KeyspaceReader.Revision(read);
    }
}
