using System.Buffers;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Log;

/// <summary>
/// Reads a segment from front to back through one buffer, which never grows beyond the largest record the segment may
/// hold.
/// </summary>
internal sealed class SegmentReader : IDisposable
{
    // Two chunks of a tail scan and the record head that may begin at the end of the second.
    private const int WindowBytes = (256 << 10) + 64;

    private readonly Segment _segment;
    private readonly long _limit;
    private byte[] _window = ArrayPool<byte>.Shared.Rent(WindowBytes);
    private long _windowOffset;
    private int _windowLength;
    private int _blocksToSkip;

    /// <summary>Creates a reader.</summary>
    /// <param name="segment">The segment.</param>
    /// <param name="limit">The offset at which reading ends.</param>
    /// <param name="blocksToSkip">How many unreadable blocks read as zeros before one is an error.</param>
    public SegmentReader(Segment segment, long limit, int blocksToSkip = 0)
    {
        _segment = segment;
        _limit = limit;
        _blocksToSkip = blocksToSkip;
    }

    /// <summary>Whether it reads past the page cache. The data then ends where a read fails.</summary>
    public bool ReadsDevice { get; init; }

    /// <summary>The end of the last unreadable block that was read as zeros.</summary>
    public long SkippedEnd { get; private set; }

    /// <summary>
    /// Bytes from an offset; fewer than asked only where the segment ends. Valid until the next call.
    /// </summary>
    public ReadOnlySpan<byte> Peek(long offset, int count)
    {
        count = (int)Math.Clamp(_limit - offset, 0, count);
        if (offset < _windowOffset || offset + count > _windowOffset + _windowLength)
        {
            if (_window.Length < count)
            {
                ArrayPool<byte>.Shared.Return(_window);
                _window = ArrayPool<byte>.Shared.Rent(count);
            }

            _windowOffset = offset;
            var window = _window.AsSpan(0, (int)Math.Min(_window.Length, _limit - offset));
            _windowLength = ReadsDevice ? ReadDevice(offset, window) : Read(offset, window);
        }

        var start = (int)(offset - _windowOffset);
        return _window.AsSpan(start, Math.Min(count, _windowLength - start));
    }

    /// <summary>
    /// Reads the record at an offset if there is a whole and valid one. Whether it follows from the one before is left
    /// to the caller.
    /// </summary>
    public bool TryRead(long offset, out LogRecord record)
    {
        record = default;
        var head = Peek(offset, LogRecord.HeadBytes);
        if (head.Length < LogRecord.HeadBytes)
        {
            return false;
        }

        var size = LogRecord.ClaimedSize(head, _segment.Header.MaximumBodyBytes);
        if (size == 0 || offset + size > _limit)
        {
            return false;
        }

        var bytes = Peek(offset, size);
        return bytes.Length == size && LogRecord.TryParse(bytes, _segment.Seed, offset, out record);
    }

    /// <summary>Returns the buffer. Data that was read from it is no longer valid.</summary>
    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_window);
        _window = [];
        _windowLength = 0;
    }

    private int ReadDevice(long offset, Span<byte> destination)
    {
        Span<byte> block = stackalloc byte[SectorReader.BlockBytes];
        var done = 0;
        while (done < destination.Length)
        {
            var skipped = (int)((offset + done) % block.Length);
            var count = Math.Min(block.Length - skipped, destination.Length - done);
            if (!SectorReader.TryReadFromDevice(_segment.File, offset + done - skipped, block, skipped + count))
            {
                break;
            }

            block.Slice(skipped, count).CopyTo(destination[done..]);
            done += count;
        }

        return done;
    }

    private int Read(long offset, Span<byte> destination)
    {
        for (var done = 0; ; _blocksToSkip--)
        {
            try
            {
                return done + SegmentFile.Read(_segment.File, offset + done, destination[done..]);
            }
            catch (LogDamagedException damage) when (_blocksToSkip > 0)
            {
                var nextBlock = ((damage.Offset / SectorReader.BlockBytes) + 1) * SectorReader.BlockBytes;
                done = (int)Math.Min(destination.Length, nextBlock - offset);
                SkippedEnd = Math.Max(SkippedEnd, nextBlock);
                destination[(int)(damage.Offset - offset)..done].Clear();
            }
        }
    }
}
