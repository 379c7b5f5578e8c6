using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Log;

/// <summary>A log that does not open, because flushed data cannot be read back.</summary>
internal static class DamagedLog
{
    // Retrying an unreadable block takes four seconds, so a segment with many is abandoned.
    private const int UnreadableBlocksMaximum = 8;

    /// <summary>
    /// Reads the intact entries before and after the corruption, for diagnosis only. Changes nothing on disk.
    /// </summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">The log's directory.</param>
    /// <param name="ownerId">As in <see cref="LogOptions.OwnerId"/>.</param>
    /// <param name="kind">Which entries are wanted: <see cref="LogEntry.Kind"/>.</param>
    /// <returns>
    /// Entries in the order in which they were written. Some are missing, and some may have been replaced later. A
    /// segment with many unreadable blocks is read only in part.
    /// </returns>
    /// <exception cref="NotSupportedException">The log has a format version that this code does not know.</exception>
    public static IEnumerable<LogEntry> ReadEntries(Disk disk, string directory, UInt128 ownerId, byte kind)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentException.ThrowIfNullOrEmpty(directory);
        return ReadSegments(disk, directory, ownerId, kind);
    }

    private static IEnumerable<LogEntry> ReadSegments(Disk disk, string directory, UInt128 ownerId, byte kind)
    {
        using var replay = new LogReplay(disk, directory, ownerId);
        try
        {
            replay.Read();
        }
        catch (LogDamagedException)
        {
            // The replay had opened the segments before it found the corruption.
        }

        foreach (var segment in replay.Index.Segments)
        {
            using var reader = new SegmentReader(segment, segment.Header.LengthBytes, UnreadableBlocksMaximum);
            for (long offset = SegmentHeader.Bytes; TryFindEntry(reader, segment, kind, ref offset, out var entry);)
            {
                yield return entry;
            }
        }
    }

    // A record's checksum is bound to its segment and offset, so remains of another file, or a copy inside a value, are
    // not valid records.
    private static bool TryFindEntry(
        SegmentReader reader, Segment segment, byte kind, ref long offset, out LogEntry entry)
    {
        entry = default;
        try
        {
            while (offset < segment.Header.LengthBytes)
            {
                if (!reader.TryRead(offset, out var record))
                {
                    offset += LogRecord.AlignmentBytes;
                    continue;
                }

                offset += record.Bytes;
                if (record.Type == RecordType.Entry && record.Kind == kind)
                {
                    entry = new LogEntry(record.Index, record.Term, record.Kind, record.Payload.ToArray());
                    return true;
                }
            }
        }
        catch (LogDamagedException)
        {
            // The device cannot read further.
        }

        return false;
    }
}
