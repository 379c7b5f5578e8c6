using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using Xunit;
using static HarmonyDB.Storage.Tests.Log.LogFixture;

namespace HarmonyDB.Storage.Tests.Log;

/// <summary>
/// The file of the next segment is made before an append needs it, and no crash, full disk or failure in between costs
/// anything.
/// </summary>
public sealed class SegmentPreparationTests
{
    private const int EntryBytes = 800;

    // With the header just less than half of a segment of the fixture.
    private const ulong HalfFull = 4;

    private static readonly string Spare = Path.Combine(Folder, "0000000000000000-0000000000000000.log.new");

    [Fact]
    public void W9_PreparedSegment_CostsTheAppendNoAllocationAndIsDurableBeforeAnythingIsWrittenIntoIt()
    {
        using var disk = CreateDisk();
        using var log = Open(disk);
        log.Append(null, Entries(1, 13, 1, EntryBytes));
        disk.RecordsOperations = true;
        log.PrepareNextSegment()!.Run();
        var prepared = disk.Operations.Select(operation => (operation.Kind, operation.Path)).ToArray();
        log.Append(null, Entries(14, 20, 1, EntryBytes));

        var names = disk.ListFiles(Folder).Select(name => Path.Combine(Folder, name)).ToArray();
        Assert.Equal(2, names.Length);
        Assert.Equal(
            [
                (DiskOperationKind.Create, Spare),
                (DiskOperationKind.SetLength, Spare),
                (DiskOperationKind.Allocate, Spare),
                (DiskOperationKind.Flush, Spare),
            ],
            prepared);
        Assert.Equal(
            [
                (DiskOperationKind.Flush, names[0]),
                (DiskOperationKind.Write, Spare),
                (DiskOperationKind.Flush, Spare),
                (DiskOperationKind.Rename, names[1]),
                (DiskOperationKind.FlushDirectory, Folder),
                (DiskOperationKind.Write, names[1]),
            ],
            disk.Operations.Skip(prepared.Length).Select(operation => (operation.Kind, operation.Path)));
    }

    [Fact]
    public void PrepareNextSegment_TooEarlyOrAgain_IsNothing()
    {
        using var disk = CreateDisk();
        using var log = Open(disk);
        Assert.Null(log.PrepareNextSegment());
        log.Append(null, Entries(1, HalfFull, 1, EntryBytes));
        Assert.Null(log.PrepareNextSegment());
        log.Append(null, Entries(HalfFull + 1, HalfFull + 2, 1, EntryBytes));
        Assert.NotNull(log.PrepareNextSegment());
        Assert.Null(log.PrepareNextSegment());
    }

    [Fact]
    public void Run_LogHasGoneOnWithoutIt_DoesNothing()
    {
        using var disk = CreateDisk();
        var log = Open(disk);
        log.Append(null, Entries(1, 13, 1, EntryBytes));
        var late = log.PrepareNextSegment()!;
        log.Append(null, Entries(14, 20, 1, EntryBytes));
        late.Run();
        Assert.False(disk.FileExists(Spare));

        var later = log.PrepareNextSegment()!;
        log.Dispose();
        later.Run();
        Assert.False(disk.FileExists(Spare));
    }

    [Fact]
    public void Append_LargerThanWhatWasPrepared_GetsASegmentOfItsOwnAndTheNextOneIsThePreparedOne()
    {
        using var disk = CreateDisk();
        using var log = Open(disk);
        log.Append(null, Entries(1, 13, 1, EntryBytes));
        log.PrepareNextSegment()!.Run();
        log.Append(null, Entries(14, 44, 1, EntryBytes));
        Assert.True(disk.FileExists(Spare));
        log.Append(null, Entries(45, 46, 1, EntryBytes));
        Assert.False(disk.FileExists(Spare));
        AssertEqual(Entries(1, 46, 1, EntryBytes), ReadAll(log));
    }

    [Fact]
    public void Close_SegmentWasPrepared_LeavesNothing()
    {
        using var disk = CreateDisk();
        var log = Open(disk);
        log.Append(null, Entries(1, 13, 1, EntryBytes));
        log.PrepareNextSegment()!.Run();
        log.Close();
        Assert.Single(disk.ListFiles(Folder));
    }

    [Fact]
    public void W10_W16_PowerCutAtEveryStepOfPreparingAndTaking_LosesNothingThatWasFlushed()
    {
        var isCut = true;
        for (var step = 1; isCut; step++)
        {
            foreach (var kind in new[] { CrashKind.PowerLost, CrashKind.PowerLostTorn })
            {
                using var disk = CreateDisk();
                var log = Open(disk);
                log.Append(new LogHardState(1, 2, 0), Entries(1, 13, 1, EntryBytes));
                log.Flush();
                disk.InjectFault(null, step, DiskFault.PowerCut);
                isCut = Record.Exception(() =>
                {
                    log.PrepareNextSegment()!.Run();
                    log.Append(null, Entries(14, 20, 1, EntryBytes));
                    log.Flush();
                }) is PowerCutException;
                disk.Crash(kind);

                using var again = Open(disk);
                Assert.False(disk.FileExists(Spare));
                Assert.InRange(again.LastIndex, isCut ? 13ul : 20ul, 20ul);
                AssertEqual(Entries(1, again.LastIndex, 1, EntryBytes), ReadAll(again), $"step {step}");
                Assert.Equal(new LogHardState(1, 2, 0), again.HardState);
                again.Append(null, Entries(again.LastIndex + 1, 60, 1, EntryBytes));
                AssertEqual(Entries(1, 60, 1, EntryBytes), ReadAll(again));
            }
        }
    }

    [Theory]
    [InlineData(DiskOperationKind.Create, 1)]
    [InlineData(DiskOperationKind.Allocate, 1)]
    [InlineData(DiskOperationKind.Write, 1)]
    public void W5_DiskFullWhilePreparingOrTaking_TheLogGoesOnWithoutIt(DiskOperationKind kind, int step)
    {
        using var disk = CreateDisk();
        using var log = Open(disk);
        log.Append(null, Entries(1, 13, 1, EntryBytes));
        disk.InjectFault(kind, step, DiskFault.DiskFull);
        log.PrepareNextSegment()!.Run();
        var refused = Record.Exception(() => log.Append(null, Entries(14, 20, 1, EntryBytes)));
        if (refused is not null)
        {
            Assert.IsType<DiskFullException>(refused);
            Assert.Equal(DiskOperationKind.Write, kind);
            log.Append(null, Entries(14, 20, 1, EntryBytes));
        }

        Assert.False(disk.FileExists(Spare));
        log.Flush();
        disk.Crash(CrashKind.PowerLostTorn);
        using var again = Open(disk);
        AssertEqual(Entries(1, 20, 1, EntryBytes), ReadAll(again));
    }

    [Fact]
    public void W8_FlushOfThePreparationFails_TheLogTakesNoMoreWork()
    {
        using var disk = CreateDisk();
        using var log = Open(disk);
        log.Append(null, Entries(1, 13, 1, EntryBytes));
        disk.InjectFault(DiskOperationKind.Flush, 1, DiskFault.DeviceError);
        Assert.Throws<DeviceFailedException>(log.PrepareNextSegment()!.Run);
        Assert.Throws<DeviceFailedException>(log.Flush);
        Assert.Throws<DeviceFailedException>(() => log.Append(null, Entries(14, 14, 1)));
    }
}
