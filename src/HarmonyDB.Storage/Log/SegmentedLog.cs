using System.Numerics;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Log;

/// <summary>
/// The replicated log of one member on disk: entries and hard state in append-only segment files.
/// docs/internals/format.md has every byte.
/// </summary>
/// <remarks>
/// For one thread at a time. What was appended is readable at once and durable after <see cref="Flush"/>. After any
/// failure but a full disk the log accepts no more writes and has to be opened again; entries can still be read.
/// Entries that a flush acknowledged are never lost by a crash; if the device loses them, opening says so with
/// <see cref="LogDamagedException"/>.
/// </remarks>
internal sealed class SegmentedLog : IDisposable
{
    private const int BufferBytesKept = 4 << 20;

    private readonly Disk _disk;
    private readonly string _directory;
    private readonly LogOptions _options;
    private readonly EntryIndex _index;
    private readonly EntryReader _reader = new();
    private byte[] _buffer = [];
    private LogPosition _durable;
    private LogPosition _marked;
    private LogPosition _vouched;
    private SegmentPreparation? _preparation;
    private readonly VoidSegments _void;
    private Exception? _failure;
    private bool _disposed;

    private SegmentedLog(Disk disk, string directory, LogOptions options, LogReplay replay, LogRecovery recovery)
    {
        _disk = disk;
        _directory = directory;
        _options = options;
        SegmentBytes = options.SegmentBytes;
        _void = new VoidSegments(disk, directory);
        _index = replay.Index;
        HardState = replay.HardState;
        if (recovery.Created)
        {
            _index.Reset(0, 0);
            _index.Segments.Add(CreateSegment(CreateHeader(1, SegmentHeader.Bytes, previous: null, isReset: false)));
            recovery = recovery with { Segments = 1 };
        }

        Recovery = recovery;
        _durable = Active.EndPosition;
        DurableIndex = LastIndex;
    }

    /// <summary>What opening the log found and did.</summary>
    public LogRecovery Recovery { get; }

    /// <summary>The last hard state appended; all zero in a new log.</summary>
    public LogHardState HardState { get; private set; }

    /// <summary>Index of the first entry that can be read; <see cref="LastIndex"/> + 1 when there is none.</summary>
    public ulong FirstIndex => _index.BaseIndex + 1;

    /// <summary>Index of the last entry; 0 in a new log, the index given to <see cref="Reset"/> after that.</summary>
    public ulong LastIndex => _index.LastIndex;

    /// <summary>Entries up to this one survive power loss.</summary>
    public ulong DurableIndex { get; private set; }

    /// <summary>
    /// The entries with which a new term begins, oldest first; the first one is <see cref="FirstIndex"/>. A copy.
    /// </summary>
    public IReadOnlyList<(ulong FirstIndex, ulong Term)> TermBoundaries => _index.TermBoundaries;

    /// <summary>Length of all segment files, in bytes.</summary>
    public long LengthBytes => _index.Segments.Sum(segment => segment.Header.LengthBytes);

    /// <summary>
    /// The size of new segments, in bytes; <see cref="LogOptions.SegmentBytes"/> after each opening. Segments that
    /// exist or are prepared keep their size.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The size is not between 8 KiB and 1 GiB.</exception>
    public int SegmentBytes
    {
        get;
        set
        {
            LogOptions.ValidateSegmentBytes(value, nameof(value));
            field = value;
        }
    }

    private Segment Active => _index.Segments[^1];

    /// <summary>
    /// Opens the log in a directory; creates both when missing. Reads every segment; truncates a torn tail and reports
    /// it in <see cref="Recovery"/>.
    /// </summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">
    /// Full path of the directory. Files in it that are not segments are left alone (W12). The caller holds a lock on
    /// it.
    /// </param>
    /// <param name="options">Settings.</param>
    /// <exception cref="LogDamagedException">
    /// Something that had been flushed is missing, changed, or cannot be read. Nothing was changed on disk.
    /// </exception>
    /// <exception cref="NotSupportedException">
    /// The log has a format version that this code does not know. Nothing was changed on disk.
    /// </exception>
    /// <exception cref="DiskFullException">There is no space to create or repair the log.</exception>
    /// <exception cref="DeviceFailedException">
    /// The device failed and the disk is latched, or it reads nothing of a segment and nothing was changed.
    /// </exception>
    public static SegmentedLog Open(Disk disk, string directory, LogOptions options)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentException.ThrowIfNullOrEmpty(directory);
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        if (!disk.DirectoryExists(directory))
        {
            disk.CreateDirectory(directory);
        }

        var replay = new LogReplay(disk, directory, options.OwnerId)
        {
            SkipsDamageThrough = options.SkipsDamageThrough,
        };
        try
        {
            replay.Read(options.Progress);
            return new SegmentedLog(disk, directory, options, replay, replay.Repair());
        }
        catch
        {
            replay.Dispose();
            throw;
        }
    }

    /// <summary>The term of an entry.</summary>
    /// <param name="index">At most <see cref="LastIndex"/>.</param>
    /// <returns>
    /// Its term; at <see cref="FirstIndex"/> - 1 the term remembered from before the log was truncated or reset; 0
    /// below that, and at index 0.
    /// </returns>
    public ulong TermAt(ulong index)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(index, LastIndex);
        return _index.TermAt(index);
    }

    /// <summary>
    /// Appends a batch with one write. It is durable as a whole after <see cref="Flush"/>. A crash before that leaves a
    /// prefix of it, hard state first.
    /// </summary>
    /// <param name="hardState">The new hard state, or null when it did not change.</param>
    /// <param name="entries">
    /// Entries without gaps. If the first one is not <see cref="LastIndex"/> + 1, it and all after it are replaced.
    /// </param>
    /// <exception cref="ArgumentException">
    /// The entries have gaps, decreasing terms, a payload too large, or do not connect to the log.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// The batch would replace a committed entry, or change the vote of a term (R24).
    /// </exception>
    /// <exception cref="DiskFullException">
    /// No space is left; nothing of the batch counts, and the log can continue.
    /// </exception>
    /// <exception cref="DeviceFailedException">The device failed; the log accepts no more writes.</exception>
    public void Append(LogHardState? hardState, IReadOnlyList<LogEntry> entries)
    {
        ArgumentNullException.ThrowIfNull(entries);
        ThrowIfUnusable();
        BatchRules.ThrowIfInvalid(HardState, hardState);
        BatchRules.ThrowIfInvalid(_index, HardState, _options, entries);
        if (hardState is not null || entries.Count > 0)
        {
            WriteBatch(hardState, entries);
        }
    }

    /// <summary>
    /// Makes everything appended survive power loss. Costs one system call, or none when nothing was appended since the
    /// last one.
    /// </summary>
    /// <exception cref="DeviceFailedException">
    /// The flush failed: nothing appended since the last one may be acknowledged, and the log accepts no more writes
    /// (N1, W8).
    /// </exception>
    public void Flush()
    {
        ThrowIfUnusable();
        if (_durable == Active.EndPosition)
        {
            return;
        }

        try
        {
            Active.File.Flush();
        }
        catch (IOException exception)
        {
            _failure = exception;
            throw;
        }

        _durable = Active.EndPosition;
        _vouched = _marked;
        DurableIndex = LastIndex;
    }

    /// <summary>
    /// Appends a mark for the last flush, unless there is one. Each append does that for the previous one; call this
    /// when idle, or corruption in the last batch looks like a torn tail. Costs a write and no flush.
    /// </summary>
    /// <exception cref="DiskFullException">No space is left; nothing else has changed.</exception>
    /// <exception cref="DeviceFailedException">The device failed; the log accepts no more writes.</exception>
    public void Vouch()
    {
        ThrowIfUnusable();
        if (_marked != _durable && _durable == Active.EndPosition)
        {
            WriteBatch(hardState: null, []);
        }
    }

    /// <summary>
    /// Returns work that creates the file of the next segment ahead of time, so that the append which needs it does not
    /// wait for its blocks. Without it the segment is made when it is needed, which costs that one append some
    /// milliseconds.
    /// </summary>
    /// <returns>
    /// The work, to be run on any thread while this log continues; null while the current segment is less than half
    /// full, or when it is in progress or done.
    /// </returns>
    public SegmentPreparation? PrepareNextSegment()
    {
        if (_disposed || _failure is not null || _preparation is not null || Active.End < Active.Header.LengthBytes / 2)
        {
            return null;
        }

        return _preparation = new SegmentPreparation(_disk, _directory, SegmentBytes);
    }

    /// <summary>
    /// Flushes the current segment and begins the next, so that <see cref="TruncatePrefix"/> can delete all entries so
    /// far.
    /// </summary>
    /// <exception cref="DiskFullException">No space is left; the log continues in its current segment.</exception>
    /// <exception cref="DeviceFailedException">The device failed; the log accepts no more writes.</exception>
    public void RollSegment()
    {
        ThrowIfUnusable();
        try
        {
            MakeRoom(batchBytes: 0, rolls: true);
        }
        catch (IOException exception) when (exception is not DiskFullException)
        {
            _failure = exception;
            throw;
        }
    }

    /// <summary>Reads entries, flushed or not.</summary>
    /// <param name="fromIndex">The first one wanted.</param>
    /// <param name="toIndexExclusive">The one after the last one wanted; may be beyond the end.</param>
    /// <param name="maximumBytes">Stops before the payloads exceed this, but gives at least one entry.</param>
    /// <param name="into">Where to add them. The caller owns the payloads.</param>
    /// <returns>
    /// How many were added: 0 when <paramref name="fromIndex"/> is no longer, or not yet, in the log.
    /// </returns>
    /// <exception cref="LogDamagedException">
    /// An entry does not match its checksum any more, or cannot be read; the log accepts no more writes.
    /// </exception>
    /// <exception cref="DeviceFailedException">The device reads nothing of the segment, for some seconds.</exception>
    public int Read(ulong fromIndex, ulong toIndexExclusive, long maximumBytes, ICollection<LogEntry> into)
    {
        ArgumentNullException.ThrowIfNull(into);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(fromIndex, toIndexExclusive);
        ArgumentOutOfRangeException.ThrowIfNegative(maximumBytes);
        ObjectDisposedException.ThrowIf(_disposed, this);
        if (fromIndex < FirstIndex)
        {
            return 0;
        }

        try
        {
            return _reader.Read(_index, fromIndex, Math.Min(toIndexExclusive, LastIndex + 1), maximumBytes, into);
        }
        catch (LogDamagedException exception)
        {
            _failure ??= exception;
            throw;
        }
    }

    /// <summary>
    /// The bytes that a range of entries takes in the files, with the records between them. It reads nothing, and
    /// indexes outside the log count as empty.
    /// </summary>
    /// <param name="fromIndex">The first entry.</param>
    /// <param name="toIndexExclusive">The index after the last entry.</param>
    public long BytesBetween(ulong fromIndex, ulong toIndexExclusive) =>
        _index.Segments.Sum(segment => segment.BytesBetween(fromIndex, toIndexExclusive));

    /// <summary>
    /// Deletes segments of which no entry is needed any more, and the directory entries durably. The hard state stays.
    /// </summary>
    /// <param name="firstIndexToKeep">
    /// Entries from here on stay, and those before it that share a segment with them.
    /// </param>
    /// <param name="retainBytes">
    /// The log is not made smaller than this: older segments stay although nothing needs them.
    /// </param>
    /// <param name="maximumSegments">
    /// Most segments to delete. Each takes a flush of the directory, and time in which nothing is appended.
    /// </param>
    /// <returns>How many were deleted.</returns>
    /// <exception cref="DiskFullException">
    /// The file system needs space to delete and has none; what is left is still part of the log, which can continue.
    /// </exception>
    /// <exception cref="DeviceFailedException">The device failed; the log accepts no more writes.</exception>
    public int TruncatePrefix(ulong firstIndexToKeep, long retainBytes = 0, int maximumSegments = int.MaxValue)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(firstIndexToKeep, LastIndex + 1);
        ArgumentOutOfRangeException.ThrowIfNegative(retainBytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maximumSegments);
        ThrowIfUnusable();
        var bytes = LengthBytes;
        var deleted = 0;
        while (deleted < maximumSegments && _index.Segments.Count > 1 && _index.Segments[0].IsBefore(firstIndexToKeep)
            && (bytes -= _index.Segments[0].Header.LengthBytes) >= retainBytes)
        {
            // A later segment may replace entries of this one by a record that is not flushed yet; the crash must not
            // bring them back.
            Flush();
            var segment = _index.Segments[0];
            try
            {
                if (segment.Header.IsReset)
                {
                    _void.Delete();
                }

                // One by one, so that no crash leaves a gap between segments, which would look like corruption. Until
                // it is deleted, a segment is part of the log.
                _disk.Delete(segment.File.Path);
                _disk.FlushDirectory(_directory);
            }
            catch (IOException exception) when (exception is not DiskFullException)
            {
                _failure = exception;
                throw;
            }

            _index.RemoveFirstSegment();
            segment.Dispose();
            deleted++;
        }

        return deleted;
    }

    /// <summary>
    /// Restarts the log after a snapshot: it is empty, and the next entry is <paramref name="index"/> + 1. Durable when
    /// it returns.
    /// </summary>
    /// <param name="index">Index of the last entry that the snapshot contains.</param>
    /// <param name="term">Term of that entry.</param>
    /// <param name="hardState">The new hard state; it cannot revoke a vote.</param>
    /// <exception cref="InvalidOperationException">The hard state would change the vote of a term (R24).</exception>
    /// <exception cref="DiskFullException">No space is left; the log is as before.</exception>
    /// <exception cref="DeviceFailedException">The device failed; the log accepts no more writes.</exception>
    public void Reset(ulong index, ulong term, LogHardState hardState)
    {
        ThrowIfUnusable();
        BatchRules.ThrowIfInvalid(HardState, hardState);
        var old = _index.Segments.ToArray();
        try
        {
            var header = CreateHeader(
                Active.Header.Sequence + 1, SegmentHeader.Bytes, previous: null, isReset: true) with
            {
                FirstIndex = index + 1,
                PreviousTerm = term,
                HardState = hardState,
            };
            var segment = CreateSegment(header);

            // From here on the new segment alone is the log; what is left of the others is removed now or when it is
            // opened.
            _index.Segments.Clear();
            _index.Segments.Add(segment);
            _index.Reset(index, term);
            HardState = hardState;
            DurableIndex = index;
            _durable = segment.EndPosition;
            _void.Take(old);
            _disk.FlushDirectory(_directory);
        }
        catch (IOException exception) when (exception is not DiskFullException)
        {
            _failure = exception;
            throw;
        }
    }

    /// <summary>
    /// Flushes the log and marks its end, so that the next opening can distinguish corruption in the last batch from a
    /// torn tail. After a failure it does no more than <see cref="Dispose"/>.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// There is no space for that record; everything appended is durable nevertheless.
    /// </exception>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public void Close()
    {
        try
        {
            if (!_disposed && _failure is null)
            {
                Flush();
                Vouch();
                Flush();

                if (_preparation?.End() == true)
                {
                    _void.TryDelete(SegmentFile.SparePath(_directory));
                }
            }
        }
        finally
        {
            Dispose();
        }
    }

    /// <summary>Closes the files without writing anything: what was not flushed may be lost.</summary>
    public void Dispose()
    {
        if (!_disposed)
        {
            _disposed = true;

            // The next opener of the log must not find the preparation still running.
            _preparation?.End();
            foreach (var segment in _index.Segments)
            {
                segment.Dispose();
            }
        }
    }

    /// <summary>
    /// The length of each file within which opening the log certainly detects corruption, because a later durable
    /// record shows that it had been flushed. For the simulator, which corrupts files and must know what a node has to
    /// notice.
    /// </summary>
    internal IReadOnlyList<(string Path, long Bytes)> ListVouchedRanges() =>
    [
        .. _index.Segments.SkipLast(1).Select(segment => (segment.File.Path, segment.End)),
        (Active.File.Path, _vouched.Segment == Active.Header.Sequence ? _vouched.Offset : 0),
    ];

    /// <summary>The segments, each with the end of its flushed records, for a <see cref="LogScrubber"/>.</summary>
    internal (Segment Segment, long End)[] ListFlushed() =>
        [.. _index.Segments.Select(segment => (segment, segment == Active ? _durable.Offset : segment.End))];

    /// <summary>Ends the current segment if it is damaged, so that the next header repeats the hard state.</summary>
    /// <returns>The last entry that must go for all damaged segments to be deleted; null if there is none.</returns>
    /// <exception cref="DiskFullException">No space is left; the log continues in its current segment.</exception>
    internal ulong? IsolateDamage()
    {
        var last = _index.Segments.FindLastIndex(segment => segment.IsDamaged);
        if (last == _index.Segments.Count - 1)
        {
            RollSegment();
        }

        return last < 0 ? null : _index.BaseIndex + (ulong)_index.Segments.Take(last + 1).Sum(s => (long)s.EntryCount);
    }

    private void WriteBatch(LogHardState? hardState, IReadOnlyList<LogEntry> entries)
    {
        try
        {
            EncodeAndWrite(hardState, entries);
        }
        catch (IOException exception) when (exception is not DiskFullException)
        {
            _failure = exception;
            throw;
        }
    }

    private void EncodeAndWrite(LogHardState? hardState, IReadOnlyList<LogEntry> entries)
    {
        var truncates = entries.Count > 0 && entries[0].Index <= LastIndex;
        var size = BatchEncoder.SizeOf(truncates, hardState, entries);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(size, Array.MaxLength - SegmentHeader.Bytes, nameof(entries));
        MakeRoom(size);
        var segment = Active;
        if (_buffer.Length < size)
        {
            _buffer = new byte[Math.Min(BitOperations.RoundUpToPowerOf2((ulong)size), (ulong)Array.MaxLength)];
        }

        var encoder = new BatchEncoder(_buffer.AsSpan(0, (int)size), segment);
        encoder.Mark(DurableIndex, _durable);
        if (hardState is { } state)
        {
            encoder.HardState(state);
        }

        var lastIndexKept = truncates ? entries[0].Index - 1 : LastIndex;
        var termOfLastKept = _index.TermAt(lastIndexKept);
        if (truncates)
        {
            encoder.TruncateSuffix(lastIndexKept, termOfLastKept);
        }

        var firstEntry = encoder.Offset;
        for (var i = 0; i < entries.Count; i++)
        {
            encoder.Entry(entries[i]);
        }

        segment.LeftoverEnd = segment.End + size;
        segment.File.Write(segment.End, _buffer.AsSpan(0, (int)size));

        // Nothing can fail from here on.
        if (truncates)
        {
            _index.TruncateSuffix(lastIndexKept, termOfLastKept);
            DurableIndex = Math.Min(DurableIndex, lastIndexKept);
        }

        AddToIndex(segment, firstEntry, entries);
        HardState = hardState ?? HardState;
        _marked = _durable;
        segment.End += size;
        segment.LastChecksum = encoder.LastChecksum;
        if (_buffer.Length > BufferBytesKept)
        {
            _buffer = [];
        }
    }

    private void AddToIndex(Segment segment, long offset, IReadOnlyList<LogEntry> entries)
    {
        for (var i = 0; i < entries.Count; i++)
        {
            var size = (int)LogRecord.SizeOf(LogRecord.EntryBodyBytes + entries[i].Payload.Length);
            _index.Add(segment, entries[i].Index, entries[i].Term, offset, size);
            offset += size;
        }
    }

    private void MakeRoom(long batchBytes, bool rolls = false)
    {
        var segment = Active;
        if (segment.LeftoverEnd > segment.End)
        {
            // A write failed for lack of space and may have left complete records here. They must be durably erased
            // before other records are written ahead of them.
            segment.Clear(Math.Min(segment.LeftoverEnd, segment.Header.LengthBytes));
            segment.File.Flush();
            segment.LeftoverEnd = segment.End;
        }

        if (rolls || segment.End + batchBytes > segment.Header.LengthBytes
            || segment.Header.MaximumBodyBytes < _options.MaximumBodyBytes)
        {
            // The next segment's header declares all of this one flushed.
            Flush();
            _index.Segments.Add(CreateSegment(
                CreateHeader(segment.Header.Sequence + 1, SegmentHeader.Bytes + batchBytes, segment, isReset: false)));
            _durable = Active.EndPosition;
        }
    }

    // The header's length is the least that the segment needs.
    private Segment CreateSegment(SegmentHeader header)
    {
        if (_preparation is { } spare && spare.LengthBytes >= header.LengthBytes)
        {
            _preparation = null;
            if (spare.End())
            {
                return SegmentFile.CreateFromSpare(_disk, _directory, header with { LengthBytes = spare.LengthBytes });
            }
        }

        return SegmentFile.Create(
            _disk, _directory, header with { LengthBytes = Math.Max(SegmentBytes, header.LengthBytes) });
    }

    private SegmentHeader CreateHeader(ulong sequence, long wantedBytes, Segment? previous, bool isReset)
    {
        return new SegmentHeader
        {
            OwnerId = _options.OwnerId,
            Sequence = sequence,
            FirstIndex = LastIndex + 1,
            PreviousTerm = _index.LastTerm,
            HardState = HardState,
            PreviousEnd = previous?.EndPosition ?? default,
            PreviousChecksum = previous?.LastChecksum ?? 0,
            IsReset = isReset,
            LengthBytes = wantedBytes,
            MaximumBodyBytes = _options.MaximumBodyBytes,
        };
    }

    private void ThrowIfUnusable()
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        switch (_failure)
        {
            case null:
                return;
            case DeviceFailedException or LogDamagedException:
                throw _failure;
            default:
                throw new IOException("The log stopped after a failure; open it again.", _failure);
        }
    }
}
