namespace HarmonyDB.Storage.Log;

/// <summary>Verifies the flushed part of a log on the device, and marks the segments that are damaged.</summary>
/// <remarks>One pass, for one thread at a time. The log continues on its own thread.</remarks>
/// <param name="segments">What <see cref="SegmentedLog.ListFlushed"/> has returned.</param>
/// <param name="isDeviceReading">Whether the device reads other files.</param>
internal sealed class LogScrubber((Segment Segment, long End)[] segments, Func<bool> isDeviceReading)
{
    private int _next;
    private long _offset;

    public bool IsDone => _next == segments.Length;

    /// <summary>Verifies about so many bytes of one segment.</summary>
    /// <returns>How many it has passed; 0 if the device reads nothing now.</returns>
    public long Step(long bytes)
    {
        var (segment, end) = segments[_next];
        var from = _offset;
        try
        {
            // The second try begins at the same record, and confirms the finding.
            if (!TryVerify(segment, end, from + bytes) && !TryVerify(segment, end, from + bytes))
            {
                if (!isDeviceReading())
                {
                    return 0;
                }

                segment.IsDamaged = true;
                _offset = end;
            }
        }
        catch (ObjectDisposedException)
        {
            // The segment was deleted.
            _offset = end;
        }

        var passed = _offset - from;
        if (_offset >= end)
        {
            _next++;
            _offset = 0;
        }

        return passed;
    }

    private bool TryVerify(Segment segment, long end, long until)
    {
        using var reader = new SegmentReader(segment, end) { ReadsDevice = true };
        if (_offset == 0 && SegmentHeader.Parse(reader.Peek(0, SegmentHeader.Bytes)).Header != segment.Header)
        {
            return false;
        }

        _offset = Math.Max(_offset, SegmentHeader.Bytes);
        while (_offset < until && reader.TryRead(_offset, out var record))
        {
            _offset += record.Bytes;
        }

        return _offset >= Math.Min(end, until);
    }
}
