using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using Xunit;

namespace HarmonyDB.Storage.Tests.Log;

/// <summary>A log with votes and replaced entries is damaged at each of its records in turn.</summary>
public sealed class SkippedDamageTests
{
    private static readonly string Folder = Path.GetFullPath("/simulated/log");
    private static readonly LogOptions Options = new() { OwnerId = 1, SegmentBytes = 8192, MaximumEntryBytes = 1024 };

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Speed", "Slow")]
    public void Open_KeepsTheVoteAndAllUncommittedEntries_OrRefuses(int seed)
    {
        using var original = new SimulatedDisk();
        using SegmentedLog whole = Write(original, new Random(seed));
        (int opened, int refused) = (0, 0);
        foreach ((string path, long offset) in Places(whole))
        {
            using SimulatedDisk disk = original.CrashedCopy(CrashKind.PowerLost, 0);
            disk.FlipBits(path, offset, 1);
            try
            {
                using SegmentedLog log = SegmentedLog.Open(disk, Folder, Options with { SkipsDamageThrough = 0 });
                Assert.InRange(log.FirstIndex - 1, 0ul, whole.HardState.Commit);
                AssertIsSuffix(whole, log);
                log.TruncatePrefix(log.IsolateDamage()!.Value + 1);
            }
            catch (LogDamagedException)
            {
                refused++;
                continue;
            }

            opened++;
            using SegmentedLog repaired = SegmentedLog.Open(disk, Folder, Options);
            AssertIsSuffix(whole, repaired);
        }

        Assert.InRange(refused, 1, opened / 4);
    }

    [Fact]
    public void Scrub_MarksExactlyTheDamagedSegment_AndNoneForOneWrongRead()
    {
        using var disk = new SimulatedDisk();
        using SegmentedLog log = Write(disk, new Random(1));
        foreach ((string path, long offset) in Places(log))
        {
            disk.FlipBits(path, offset, 1);
            Assert.Equal([path], Scrub(log));
            disk.FlipBits(path, offset, 1);
            disk.InjectReadFault(1 + (int)(offset % 5), DiskReadFault.DeviceError);
            Assert.Empty(Scrub(log));
        }
    }

    private static string[] Scrub(SegmentedLog log)
    {
        Array.ForEach(log.ListFlushed(), part => part.Segment.IsDamaged = false);
        for (var scrubber = new LogScrubber(log.ListFlushed(), () => true); !scrubber.IsDone;)
        {
            scrubber.Step(5000);
        }

        return [.. log.ListFlushed().Where(part => part.Segment.IsDamaged).Select(part => part.Segment.File.Path)];
    }

    // No record is shorter than the step.
    private static IEnumerable<(string Path, long Offset)> Places(SegmentedLog log) =>
        from range in log.ListVouchedRanges()
        from offset in Enumerable.Sequence(SegmentHeader.Bytes - 31L, range.Bytes - 1, 31)
        select (range.Path, offset);

    private static void AssertIsSuffix(SegmentedLog whole, SegmentedLog log)
    {
        Assert.Equal(
            (whole.HardState, whole.LastIndex, whole.TermAt(log.FirstIndex - 1)),
            (log.HardState, log.LastIndex, log.TermAt(log.FirstIndex - 1)));
        Assert.Equal(Read(whole), Read(log));

        IEnumerable<(ulong, ulong, int)> Read(SegmentedLog from)
        {
            List<LogEntry> entries = [];
            from.Read(log.FirstIndex, ulong.MaxValue, long.MaxValue, entries);
            return entries.Select(entry => (entry.Index, entry.Term, entry.Payload.Length));
        }
    }

    private static SegmentedLog Write(SimulatedDisk disk, Random random)
    {
        var log = SegmentedLog.Open(disk, Folder, Options);
        ulong term = 1;
        for (int batch = 0; batch < 50; batch++)
        {
            bool replaces = batch % 7 == 6;
            term += replaces ? 1ul : 0;
            ulong index = log.LastIndex + (replaces ? 0ul : 1);
            log.Append(
                new LogHardState(term, term % 3, Math.Max(index, 3) - 3),
                [new LogEntry(index, term, 0, new byte[random.Next(200)])]);
            log.Flush();
        }

        log.Append(log.HardState with { Term = term + 1, Vote = 7 }, []);
        log.Flush();
        log.Vouch();
        log.Flush();
        return log;
    }
}
