using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Log;

/// <summary>The entries of one owner that can still be read from segment files. It changes no file.</summary>
/// <remarks>For one thread. It keeps 32 bytes for each entry.</remarks>
internal sealed class LogRemains : IDisposable
{
    private const int NameLength = 37;

    // Each takes four seconds.
    private const int MaxUnreadableBlocks = 64;

    // A truncation and one entry.
    private const int MinReplacementBytes = 64;

    private static readonly Comparer<Place> ByIndex = Comparer<Place>.Create((a, b) => a.Index.CompareTo(b.Index));

    private readonly List<Segment> _segments = [];
    private readonly List<Place> _entries = [];

    // The damaged bytes since the last entry.
    private long _skippedBytes;
    private ulong _commitBeforeDamage;

    /// <summary>The files that belong to it, in order.</summary>
    public IEnumerable<string> Paths => _segments.Select(segment => segment.File.Path);

    /// <summary>The first entry that can be read, or else the one after the end.</summary>
    public ulong FirstIndex => _entries.Count > 0 ? _entries[0].Index : LastIndex + 1;

    /// <summary>The last entry that is known to have existed.</summary>
    public ulong LastIndex { get; private set; }

    public ulong LastTerm { get; private set; }

    public ulong CommitIndex { get; private set; }

    /// <summary>Whether nothing suggests entries after <see cref="LastIndex"/>.</summary>
    public bool HasEnd { get; private set; }

    /// <summary>The last entry that a damaged record may have replaced; 0 for none.</summary>
    public ulong SuspectIndex { get; private set; }

    /// <summary>The owner that a file's header names; null if it is no segment, or that is damaged.</summary>
    public static UInt128? OwnerOf(Disk disk, string path)
    {
        if (NumbersOf(path).Sequence == 0)
        {
            return null;
        }

        using IDiskFile file = disk.Open(path, DiskFileMode.ReadOnly);
        return ReadHeader(file)?.OwnerId;
    }

    /// <summary>Reads an owner's segments. Call it once.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="paths">Any files. The names of segments may have a prefix.</param>
    /// <param name="owner">As <see cref="LogOptions.OwnerId"/>.</param>
    /// <param name="applied">The last entry in the owner's store.</param>
    /// <param name="token">Ends it between two segments.</param>
    public void Read(Disk disk, IEnumerable<string> paths, UInt128 owner, ulong applied, CancellationToken token)
    {
        var bySequence = paths.GroupBy(path => NumbersOf(path).Sequence).OrderBy(group => group.Key);
        foreach (var rivals in bySequence.Where(group => group.Key > 0))
        {
            token.ThrowIfCancellationRequested();
            string[] unowned = [.. rivals.Where(path => OwnerOf(disk, path) is null)];

            // The checksum of a record proves its owner too. Without one, the name must continue the log.
            string? own = rivals.FirstOrDefault(path => OwnerOf(disk, path) == owner)
                ?? unowned.FirstOrDefault(HasRecord)
                ?? unowned.FirstOrDefault(path => NumbersOf(path).FirstIndex == Math.Max(LastIndex, applied) + 1);
            if (own is not null)
            {
                _segments.Add(Open(disk, own, owner));
                Scan(_segments[^1]);
            }
        }

        bool HasRecord(string path)
        {
            using Segment segment = Open(disk, path, owner);
            using SegmentReader reader = ReaderOf(segment);
            long offset = SegmentHeader.Bytes;
            return TryFindRecord(reader, ref offset, out _);
        }
    }

    /// <summary>Whether it has all entries after one index, up to and including another.</summary>
    public bool Has(ulong after, ulong through) => through <= after || (SuspectIndex <= after
        && (ulong)_entries.Count(entry => entry.Index > after && entry.Index <= through) == through - after);

    /// <summary>The entries after an index in ascending order, with gaps where they are damaged.</summary>
    public IEnumerable<LogEntry> After(ulong index)
    {
        foreach (Segment segment in _segments)
        {
            using SegmentReader reader = ReaderOf(segment);
            foreach (var entry in _entries.Where(entry => entry.Segment == segment && entry.Index > index))
            {
                if (reader.TryRead(entry.Offset, out LogRecord record))
                {
                    yield return new LogEntry(record.Index, record.Term, record.Kind, record.Payload.ToArray());
                }
            }
        }
    }

    /// <summary>Reads one entry that <see cref="After"/> has returned.</summary>
    /// <exception cref="IOException">It can no longer be read.</exception>
    public LogEntry ReadAgain(ulong index)
    {
        Place entry = _entries[_entries.BinarySearch(default(Place) with { Index = index }, ByIndex)];
        using SegmentReader reader = ReaderOf(entry.Segment);
        if (!reader.TryRead(entry.Offset, out LogRecord record) || record.Index != index)
        {
            throw new IOException($"'{entry.Segment.File.Path}' has changed while it was read.");
        }

        return new LogEntry(record.Index, record.Term, record.Kind, record.Payload.ToArray());
    }

    /// <inheritdoc/>
    public void Dispose() => _segments.ForEach(segment => segment.Dispose());

    private static (ulong Sequence, ulong FirstIndex) NumbersOf(string path) =>
        path.Length >= NameLength
        && SegmentHeader.TryParseFileName(path[^NameLength..], SegmentHeader.Suffix, out var sequence, out var first)
        && first > 0 ? (sequence, first) : default;

    private static SegmentHeader? ReadHeader(IDiskFile file)
    {
        byte[] block = new byte[SegmentHeader.Bytes];
        return SectorReader.TryRead(file, 0, block, out _, out _) ? SegmentHeader.Parse(block).Header : null;
    }

    private static SegmentReader ReaderOf(Segment segment) =>
        new(segment, segment.File.LengthBytes, MaxUnreadableBlocks);

    private static Segment Open(Disk disk, string path, UInt128 owner)
    {
        IDiskFile file = disk.Open(path, DiskFileMode.ReadOnly);
        SegmentHeader header = ReadHeader(file) ?? new()
        {
            OwnerId = owner,
            Sequence = NumbersOf(path).Sequence,
            FirstIndex = NumbersOf(path).FirstIndex,
            LengthBytes = file.LengthBytes,
            MaximumBodyBytes = (uint)Math.Min(file.LengthBytes, 1 << 30),
            PreviousTerm = 0,
            HardState = default,
            PreviousEnd = default,
            PreviousChecksum = 0,
            IsReset = false,
        };
        return new Segment(file, header, 0);
    }

    private static bool TryFindRecord(SegmentReader reader, scoped ref long offset, out LogRecord record)
    {
        const int Step = LogRecord.AlignmentBytes;
        try
        {
            while (!reader.TryRead(offset, out record))
            {
                ReadOnlySpan<byte> next = reader.Peek(offset, SectorReader.BlockBytes);
                if (next.Length < LogRecord.HeadBytes)
                {
                    return false;
                }

                int zeros = next.IndexOfAnyExcept((byte)0);
                offset += Math.Max(Step, (zeros < 0 ? next.Length : zeros) & -Step);
            }

            return true;
        }
        catch (LogDamagedException)
        {
            record = default;
            return false;
        }
    }

    private static bool IsZero(IDiskFile file, long from, long to)
    {
        byte[] buffer = new byte[64 << 10];
        for (int count; from < to; from += count)
        {
            Span<byte> part = buffer.AsSpan(0, (int)Math.Min(buffer.Length, to - from));
            if (!SectorReader.TryRead(file, from, part, out count, out _)
                || count < part.Length || part.ContainsAnyExcept((byte)0))
            {
                return false;
            }
        }

        return true;
    }

    private void Scan(Segment segment)
    {
        SegmentHeader header = segment.Header;
        if (header.IsReset)
        {
            _entries.Clear();
            SuspectIndex = 0;
        }
        else if (_segments is [.., var previous, _] && previous.EndPosition != header.PreviousEnd)
        {
            Skip(MinReplacementBytes);
        }

        EndAt(header.FirstIndex - 1, header.PreviousTerm == 0 ? LastTerm : header.PreviousTerm);
        CommitIndex = Math.Max(CommitIndex, header.HardState.Commit);
        using SegmentReader reader = ReaderOf(segment);
        for (long offset = segment.End; TryFindRecord(reader, ref offset, out LogRecord record); offset = segment.End)
        {
            Skip(offset - segment.End);
            segment.End = offset + record.Bytes;
            switch (record.Type)
            {
                case RecordType.Entry:
                    EndAt(record.Index - 1, record.Term);
                    _entries.Add(new Place(record.Index, record.Term, segment, offset));
                    LastIndex = record.Index;
                    _skippedBytes = 0;
                    break;
                case RecordType.TruncateSuffix:
                    EndAt(record.Index, record.Term);
                    break;
                case RecordType.HardState:
                    CommitIndex = Math.Max(CommitIndex, record.HardState.Commit);
                    break;
                case RecordType.Mark:
                    LastIndex = Math.Max(LastIndex, record.Index);
                    break;
            }
        }

        // A torn tail cannot be told from damage to the last batch. A file of zeros may have had any records.
        HasEnd = IsZero(segment.File, segment.End, header.LengthBytes) && !IsZero(segment.File, 0, segment.End)
            && header.LengthBytes >= segment.End
            && (_skippedBytes < MinReplacementBytes || _commitBeforeDamage >= LastIndex);
    }

    private void Skip(long bytes)
    {
        _commitBeforeDamage = _skippedBytes == 0 ? CommitIndex : _commitBeforeDamage;
        _skippedBytes += bytes;
    }

    private void EndAt(ulong index, ulong term)
    {
        while (_entries.Count > 0 && _entries[^1].Index > index)
        {
            _entries.RemoveAt(_entries.Count - 1);
        }

        // A new term after damage: its leader may have replaced entries that were not committed.
        if (_skippedBytes >= MinReplacementBytes && _entries is [.., var last]
            && last.Term != term && last.Index > _commitBeforeDamage)
        {
            SuspectIndex = last.Index;
        }

        LastIndex = index;
        LastTerm = term;
    }

    private readonly record struct Place(ulong Index, ulong Term, Segment Segment, long Offset);
}
