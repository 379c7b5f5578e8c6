using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Log;

/// <summary>
/// Reads a log back when it is opened. <see cref="Read"/> comes first; it changes nothing and rejects corruption.
/// <see cref="Repair"/> then removes leftovers and truncates a torn tail. After a crash in between or during the
/// repair, the same steps are repeated (W16).
/// </summary>
internal sealed class LogReplay : IDisposable
{
    private const int ScanBytes = 128 << 10;

    // Retrying an unreadable block takes four seconds.
    private const int MaxUnreadableBlocks = 8;

    private readonly Disk _disk;
    private readonly string _directory;
    private readonly UInt128 _ownerId;
    private readonly List<string> _leftovers = [];
    private LogPosition _durable;
    private long _records;
    private long _tailEnd;

    // The corruption that was skipped, and what no later record has stated again.
    private LogDamagedException? _skipped;
    private bool _lacksHardState;
    private bool _lacksIndex;

    public LogReplay(Disk disk, string directory, UInt128 ownerId)
    {
        _disk = disk;
        _directory = directory;
        _ownerId = ownerId;
    }

    public EntryIndex Index { get; } = new();

    public LogHardState HardState { get; private set; }

    /// <inheritdoc cref="LogOptions.SkipsDamageThrough"/>
    public ulong? SkipsDamageThrough { get; init; }

    /// <summary>Reads all segments.</summary>
    /// <param name="progress">Called after each segment, with the verified and the total bytes.</param>
    /// <exception cref="LogDamagedException">
    /// Something that had been flushed is missing, changed, or cannot be read.
    /// </exception>
    /// <exception cref="NotSupportedException">A segment has a format version that this code does not know.</exception>
    public void Read(Action<long, long>? progress = null)
    {
        OpenSegments();
        var totalBytes = Index.Segments.Sum(segment => segment.Header.LengthBytes);
        var doneBytes = 0L;
        for (var i = 0; i < Index.Segments.Count; i++)
        {
            var segment = Index.Segments[i];
            if (segment.IsDamaged)
            {
                Skip(segment, _skipped!);
            }
            else
            {
                if (i == 0 || _lacksIndex)
                {
                    Index.Reset(segment.Header.FirstIndex - 1, segment.Header.PreviousTerm);
                }

                HardState = segment.Header.HardState;
                _lacksIndex = _lacksHardState = false;
            }

            var next = i + 1 < Index.Segments.Count ? Index.Segments[i + 1] : null;
            if (next is not { IsDamaged: true })
            {
                Replay(segment, next);
            }

            doneBytes += segment.Header.LengthBytes;
            progress?.Invoke(doneBytes, totalBytes);
        }

        // A member may forget committed entries, as in a compaction. It must know its vote and all later entries.
        var committed = Math.Max(HardState.Commit, SkipsDamageThrough ?? 0);
        if (_skipped is not null && (_lacksIndex || _lacksHardState || Index.BaseIndex > committed))
        {
            throw _skipped;
        }
    }

    /// <summary>
    /// Removes what interrupted work left behind, and makes sure that everything read is on the device.
    /// </summary>
    public LogRecovery Repair()
    {
        foreach (var path in _leftovers)
        {
            _disk.Delete(path);
        }

        _disk.FlushDirectory(_directory);
        var last = Index.Segments.Count == 0 ? null : Index.Segments[^1];
        var cutBytes = last is null ? 0 : Math.Max(0, _tailEnd - last.End);
        if (last is not null)
        {
            RepairTail(last);
        }

        return new LogRecovery
        {
            Created = last is null,
            Segments = Index.Segments.Count,
            Records = _records,
            CutBytes = cutBytes,
            CutPath = cutBytes == 0 ? null : last!.File.Path,
            CutOffset = cutBytes == 0 ? 0 : last!.End,
            RemovedFiles = _leftovers.Count,
        };
    }

    public void Dispose()
    {
        foreach (var segment in Index.Segments)
        {
            segment.Dispose();
        }
    }

    private void OpenSegments()
    {
        var names = new List<(ulong Sequence, ulong FirstIndex, string Path)>();
        foreach (var name in _disk.ListFiles(_directory))
        {
            if (SegmentHeader.TryParseFileName(name, SegmentHeader.Suffix, out var sequence, out var firstIndex))
            {
                names.Add((sequence, firstIndex, Path.Combine(_directory, name)));
            }
            else if (SegmentHeader.TryParseFileName(name, SegmentHeader.UnfinishedSuffix, out _, out _))
            {
                _leftovers.Add(Path.Combine(_directory, name));
            }
        }

        // Go from the newest segment back to the last reset. Older files are leftovers, whatever their state.
        names.Sort();
        var oldest = names.Count - 1;
        for (; oldest >= 0; oldest--)
        {
            var segment = OpenSegment(names[oldest].Path, names[oldest].Sequence, names[oldest].FirstIndex);
            Index.Segments.Insert(0, segment);
            if (segment.Header.IsReset)
            {
                break;
            }
        }

        _leftovers.AddRange(names.Take(Math.Max(0, oldest)).Select(name => name.Path));
    }

    private Segment OpenSegment(string path, ulong sequence, ulong firstIndex)
    {
        var file = _disk.Open(path, DiskFileMode.Open);
        try
        {
            // Each older segment was flushed before its successor was created. Skipping needs the device's own bytes.
            if (Index.Segments.Count == 0 || SkipsDamageThrough is not null)
            {
                file.ResetCache();
            }

            if (ReadHeader(file, out var checksum) is not { } header)
            {
                return new Segment(file, AssumeHeader(file, sequence, firstIndex), 0) { IsDamaged = true };
            }

            if (header.OwnerId != _ownerId)
            {
                throw new LogDamagedException(path, 0, "it belongs to another owner") { IsForeign = true };
            }

            if (header.Sequence != sequence || header.FirstIndex != firstIndex || firstIndex == 0)
            {
                throw new LogDamagedException(path, 0, "its name is not the one it was created with");
            }

            if (file.LengthBytes < header.LengthBytes)
            {
                throw new LogDamagedException(
                    path, file.LengthBytes, $"the file was shortened from {header.LengthBytes} bytes");
            }

            return new Segment(file, header, checksum);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    // Null if it is corrupt, and that may be skipped.
    private SegmentHeader? ReadHeader(IDiskFile file, out uint checksum)
    {
        try
        {
            var block = new byte[SegmentHeader.Bytes];
            (var header, checksum, var finding) =
                SegmentHeader.Parse(block.AsSpan(0, SegmentFile.Read(file, 0, block)));
            return header ?? throw new LogDamagedException(file.Path, 0, finding!);
        }
        catch (LogDamagedException damage) when (SkipsDamageThrough is not null)
        {
            _skipped = damage;
            checksum = 0;
            return null;
        }
    }

    // Enough to verify the records, whose checksums prove the owner and the sequence.
    private SegmentHeader AssumeHeader(IDiskFile file, ulong sequence, ulong firstIndex) => new()
    {
        OwnerId = _ownerId,
        Sequence = sequence,
        FirstIndex = firstIndex,
        PreviousTerm = 0,
        HardState = default,
        PreviousEnd = default,
        PreviousChecksum = 0,
        IsReset = false,
        LengthBytes = file.LengthBytes,
        MaximumBodyBytes = (uint)Math.Min(int.MaxValue / 2, file.LengthBytes),
    };

    private void Replay(Segment segment, Segment? next)
    {
        if (next is not null && next.Header.PreviousEnd.Segment != segment.Header.Sequence)
        {
            throw new LogDamagedException(
                next.File.Path, 0, $"the segment before it, number {next.Header.PreviousEnd.Segment:x16}, is missing");
        }

        var limit = next?.Header.PreviousEnd.Offset ?? segment.Header.LengthBytes;
        using var reader = new SegmentReader(segment, limit, SkipsDamageThrough is null ? 0 : MaxUnreadableBlocks);
        while (!segment.IsDamaged || TryFindRecord(segment, reader, limit))
        {
            while (reader.TryRead(segment.End, out var record) && record.Previous == segment.LastChecksum)
            {
                Apply(segment, record);
                segment.LastChecksum = record.Checksum;
                segment.End += record.Bytes;
                _records++;
            }

            if ((next is null ? FindTail(segment, reader, limit) : FindEnd(segment, next)) is not { } damage)
            {
                break;
            }

            Skip(segment, damage);
        }

        // An unreadable block after the last record may hold more.
        if (next is null && reader.SkippedEnd > segment.End)
        {
            throw _skipped ?? new LogDamagedException(segment.File.Path, segment.End, "the device cannot read it");
        }

        if (next is not null && !segment.IsDamaged && (next.Header.FirstIndex != Index.LastIndex + 1
            || next.Header.PreviousTerm != Index.LastTerm || next.Header.HardState != HardState))
        {
            throw new LogDamagedException(next.File.Path, 0, "its header does not continue the segment before it");
        }
    }

    // A segment is flushed before the next one is created, so nothing that is missing here can be a torn tail.
    private static LogDamagedException? FindEnd(Segment segment, Segment next) =>
        segment.EndPosition == next.Header.PreviousEnd && segment.LastChecksum == next.Header.PreviousChecksum
            ? null
            : new(segment.File.Path, segment.End,
                $"no valid record begins here, but the segment continues to byte {next.Header.PreviousEnd.Offset}");

    // The lost bytes may have held a truncation or a vote, so nothing before them counts.
    private void Skip(Segment segment, LogDamagedException damage)
    {
        _skipped = SkipsDamageThrough is null ? throw damage : damage;
        _lacksIndex = _lacksHardState = segment.IsDamaged = true;
        _tailEnd = 0;
        Index.TruncateSuffix(0, 0);
    }

    private static bool TryFindRecord(Segment segment, SegmentReader reader, long limit)
    {
        for (; segment.End < limit; segment.End += LogRecord.AlignmentBytes)
        {
            if (reader.TryRead(segment.End, out var record))
            {
                segment.LastChecksum = record.Previous;
                return true;
            }
        }

        return false;
    }

    private void Apply(Segment segment, LogRecord record)
    {
        switch (record.Type)
        {
            case RecordType.Mark:
                _durable = Later(_durable, record.DurablePosition);
                break;
            case RecordType.HardState:
                HardState = record.HardState;
                _lacksHardState = false;
                break;
            case RecordType.Entry or RecordType.TruncateSuffix when _lacksIndex:
                Index.Reset(record.Index, record.Term);
                _lacksIndex = false;
                break;
            case RecordType.TruncateSuffix when record.Index <= Index.LastIndex:
                Index.TruncateSuffix(record.Index, record.Term);
                break;
            case RecordType.Entry when record.Index == Index.LastIndex + 1 && record.Term >= Index.LastTerm:
                Index.Add(segment, record.Index, record.Term, segment.End, record.Bytes);
                break;
            default:
                throw new LogDamagedException(
                    segment.File.Path,
                    segment.End,
                    $"record {record.Type} of index {record.Index} does not follow index {Index.LastIndex}");
        }
    }

    /// <summary>
    /// Classifies the bytes after the last valid record. Every batch names the position that was flushed before it was
    /// written. If a later batch shows that this position was flushed, it is corruption (W4). Otherwise it was never
    /// acknowledged, and is a torn tail.
    /// </summary>
    private LogDamagedException? FindTail(Segment segment, SegmentReader reader, long limit)
    {
        const int markBytes = LogRecord.HeadBytes + LogRecord.MarkBodyBytes;
        for (var chunk = segment.End; chunk < limit; chunk += ScanBytes)
        {
            var bytes = reader.Peek(chunk, ScanBytes + markBytes);
            var last = bytes[..Math.Min(ScanBytes, bytes.Length)].LastIndexOfAnyExcept((byte)0);
            if (last < 0)
            {
                continue;
            }

            _tailEnd = chunk + last + 1;
            for (var i = 0; i <= last && i + markBytes <= bytes.Length; i += LogRecord.AlignmentBytes)
            {
                var candidate = bytes.Slice(i, markBytes);
                if (LogRecord.ClaimedSize(candidate, 0) == markBytes
                    && LogRecord.TryParse(candidate, segment.Seed, chunk + i, out var record)
                    && record.Type == RecordType.Mark
                    && record.DurablePosition.Segment == segment.Header.Sequence
                    && record.DurablePosition.Offset > segment.End)
                {
                    return new LogDamagedException(
                        segment.File.Path,
                        segment.End,
                        $"no valid record begins here, and the one at byte {chunk + i} says that everything before "
                            + $"byte {record.DurablePosition.Offset} had been flushed");
                }
            }
        }

        return null;
    }

    private void RepairTail(Segment segment)
    {
        segment.Clear(_tailEnd);

        // Where the OS has kept its cache, data that no mark confirms may be only there, and marked clean by a flush
        // that failed before the restart (W8). Writing the same bytes again makes the flush below effective.
        var start = _durable.Segment == segment.Header.Sequence ? _durable.Offset : SegmentHeader.Bytes;
        using var reader = new SegmentReader(segment, segment.End);
        for (var offset = start; offset < segment.End; offset += ScanBytes)
        {
            segment.File.Write(offset, reader.Peek(offset, ScanBytes));
        }

        if (start < segment.End || segment.End < _tailEnd)
        {
            segment.File.Flush();
        }
    }

    private static LogPosition Later(LogPosition left, LogPosition right)
    {
        return (left.Segment, left.Offset).CompareTo((right.Segment, right.Offset)) >= 0 ? left : right;
    }
}
