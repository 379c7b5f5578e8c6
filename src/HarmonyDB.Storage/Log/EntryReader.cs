using System.Buffers;

namespace HarmonyDB.Storage.Log;

/// <summary>Reads entries by index, many with one system call where they are close together.</summary>
internal sealed class EntryReader
{
    private const int ReadBytes = 256 << 10;

    // Rented for the time of one call.
    private byte[] _buffer = [];

    public int Read(EntryIndex index, ulong from, ulong toExclusive, long maximumBytes, ICollection<LogEntry> into)
    {
        try
        {
            return ReadRuns(index, from, toExclusive, maximumBytes, into);
        }
        finally
        {
            Resize(0);
        }
    }

    private int ReadRuns(EntryIndex index, ulong from, ulong toExclusive, long maximumBytes, ICollection<LogEntry> into)
    {
        var count = 0;
        var next = from;
        while (next < toExclusive)
        {
            var segment = index.SegmentOf(next);
            var (start, firstBytes) = segment.Locate(next);
            var runEnd = start + firstBytes;
            var runLast = next;
            var segmentEnd = segment.FirstEntry + (ulong)segment.EntryCount;
            while (runLast + 1 < Math.Min(toExclusive, segmentEnd))
            {
                var (offset, bytes) = segment.Locate(runLast + 1);
                if (offset + bytes - start > Math.Min(
                    ReadBytes, maximumBytes + LogRecord.HeadBytes + LogRecord.EntryBodyBytes))
                {
                    break;
                }

                runEnd = offset + bytes;
                runLast++;
            }

            var run = Fill(segment, start, (int)(runEnd - start));
            for (; next <= runLast; next++)
            {
                var (offset, bytes) = segment.Locate(next);
                var entry = Parse(segment, run.Slice((int)(offset - start), bytes), offset, next);
                if (count > 0 && entry.Payload.Length > maximumBytes)
                {
                    return count;
                }

                maximumBytes -= Math.Min(maximumBytes, entry.Payload.Length);
                into.Add(entry);
                count++;
            }
        }

        return count;
    }

    private static LogEntry Parse(Segment segment, ReadOnlySpan<byte> bytes, long offset, ulong index)
    {
        if (LogRecord.ClaimedSize(bytes, segment.Header.MaximumBodyBytes) != bytes.Length
            || !LogRecord.TryParse(bytes, segment.Seed, offset, out var record)
            || record.Type != RecordType.Entry
            || record.Index != index)
        {
            throw new LogDamagedException(
                segment.File.Path, offset, $"entry {index} was here and does not match its checksum any more");
        }

        return new LogEntry(index, record.Term, record.Kind, record.Payload.ToArray());
    }

    private ReadOnlySpan<byte> Fill(Segment segment, long offset, int bytes)
    {
        if (_buffer.Length < bytes)
        {
            Resize(bytes);
        }

        var count = SegmentFile.Read(segment.File, offset, _buffer.AsSpan(0, bytes));
        if (count != bytes)
        {
            throw new LogDamagedException(
                segment.File.Path, offset + count, "the file was shortened while it was open");
        }

        return _buffer.AsSpan(0, bytes);
    }

    private void Resize(int bytes)
    {
        if (_buffer.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = [];
        }

        _buffer = bytes == 0 ? [] : ArrayPool<byte>.Shared.Rent(bytes);
    }
}
