using System.Buffers.Binary;
using HarmonyDB.Faults.CrashImages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;

namespace HarmonyDB.Faults.BitFlips;

/// <summary>One segment of a log of three: from the beginning, or the last one, closed cleanly or not.</summary>
internal sealed class LogFlipTarget : FlipTarget
{
    private const int EntryCount = 26;
    private const int SegmentHeaderBytes = 4096;
    private const int SequenceOffset = 32;
    private const int RecordHeadBytes = 16;
    private const int TypeOffset = 12;
    private const int MarkType = 1;
    private const int EntryType = 4;

    private readonly CrashImage _healthy;
    private readonly LogContent _content;
    private readonly int _segment;

    // What each mark in this segment says was flushed before it was written.
    private readonly List<(int Start, int End, ulong DurableIndex)> _marks = [];
    private readonly ulong _indexBeforeSegment;

    // Behind it a segment that is not the last has room that no record fitted in, and that nothing reads.
    private readonly int _contentEnd;

    public LogFlipTarget(bool isLast, bool isClosed)
    {
        using var disk = CrashImage.Empty.ToDisk(0);
        using var log = SegmentedLog.Open(disk, CrashImage.LogFolder, FolderContent.LogOptions);
        var random = new Random(5);
        for (var index = 1ul; index <= EntryCount; index++)
        {
            var payload = new byte[random.Next(5) == 0 ? 1_500 : random.Next(300)];
            random.NextBytes(payload);
            log.Append(
                index % 4 == 1 ? new LogHardState(1 + (index / 8), 1 + (index / 8), index / 2) : null,
                [new LogEntry(index, 1 + (index / 8), (byte)(index % 3), payload)]);
            log.Flush();
        }

        _content = LogContent.Read(log);
        if (isClosed)
        {
            log.Close();
        }

        _healthy = ReadImage(disk);
        _segment = isLast ? _healthy.Files.Count - 1 : 0;
        _indexBeforeSegment = ReadMarks();
        _contentEnd = isLast ? int.MaxValue : Bytes.Span.LastIndexOfAnyExcept((byte)0) + 1;
    }

    public override string Name => "log";

    public override ReadOnlyMemory<byte> Bytes => _healthy.Files[_segment].Bytes;

    public override FlipOutcome Try(byte[] bytes, int start, int end)
    {
        var image = new CrashImage([.. _healthy.Files.Select((file, i) => i == _segment ? (file.Path, bytes) : file)]);
        using var disk = image.ToDisk(0);
        try
        {
            using var log = SegmentedLog.Open(disk, CrashImage.LogFolder, FolderContent.LogOptions);
            var found = LogContent.Read(log);
            var isWhole = found.IsSameAs(_content);
            var isPrefix = found.LastIndex >= VouchedIndex(start, end) && found.LastIndex <= _content.LastIndex
                && (found with { HardState = _content.HardState })
                    .IsSameAs(_content with { Entries = _content.Entries[..found.Entries.Length] });
            if (found.CutBytes > 0 && (isWhole || isPrefix))
            {
                return FlipOutcome.Cut;
            }

            if (isWhole && start >= _contentEnd)
            {
                return FlipOutcome.Unharmed;
            }

            throw new CrashCheckException(isWhole
                ? "the log opened as if nothing were wrong"
                : $"the log holds [{found}] instead of [{_content}]");
        }
        catch (LogDamagedException)
        {
            return FlipOutcome.Refused;
        }
    }

    // The last index that is known to be flushed by what the damage left: it may have hit a record and the mark behind
    // it alike (docs/internals/format.md).
    private ulong VouchedIndex(int start, int end) =>
        _marks.Where(mark => mark.End <= start || mark.Start >= end).Select(mark => mark.DurableIndex)
            .Append(_indexBeforeSegment).Max();

    // By the format alone (docs/internals/format.md): nothing of the log's own code.
    private ulong ReadMarks()
    {
        var entries = new List<(int End, ulong Index)>();
        var bytes = Bytes.Span;
        for (var start = SegmentHeaderBytes; start + RecordHeadBytes <= bytes.Length && bytes[start + TypeOffset] != 0;)
        {
            var bodyBytes = BinaryPrimitives.ReadInt32LittleEndian(bytes[start..]);
            var body = bytes.Slice(start + RecordHeadBytes, bodyBytes);
            var end = start + RecordHeadBytes + ((bodyBytes + 7) & -8);
            if (bytes[start + TypeOffset] == EntryType)
            {
                entries.Add((end, BinaryPrimitives.ReadUInt64LittleEndian(body)));
            }
            else if (bytes[start + TypeOffset] == MarkType)
            {
                // A mark may name the end of the segment before: then all in it was flushed, and nothing here.
                var flushedSegment = BinaryPrimitives.ReadUInt64LittleEndian(body[8..]);
                var flushedBytes = flushedSegment == BinaryPrimitives.ReadUInt64LittleEndian(bytes[SequenceOffset..])
                    ? BinaryPrimitives.ReadInt64LittleEndian(body[16..])
                    : 0;
                _marks.Add((
                    start, end, entries.Where(e => e.End <= flushedBytes).Select(e => e.Index).DefaultIfEmpty().Max()));
            }

            start = end;
        }

        return entries.Count > 0
            ? entries[0].Index - 1
            : throw new InvalidOperationException("The segment has no entries.");
    }

    private static CrashImage ReadImage(SimulatedDisk disk)
    {
        var files = new List<(string Path, byte[] Bytes)>();
        foreach (var name in disk.ListFiles(CrashImage.LogFolder))
        {
            using var file = disk.Open(Path.Combine(CrashImage.LogFolder, name), DiskFileMode.ReadOnly);
            var bytes = new byte[file.LengthBytes];
            file.Read(0, bytes);
            files.Add((file.Path, bytes));
        }

        return new CrashImage(files);
    }
}
