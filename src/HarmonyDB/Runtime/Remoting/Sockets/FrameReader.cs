using System.Buffers;

namespace HarmonyDB.Remoting.Sockets;

/// <summary>Splits a stream into frames. For one thread.</summary>
internal sealed class FrameReader(Stream stream, FrameFormat format) : IDisposable
{
    private const int InitialBytes = 64 << 10;
    private const int GrowthFactor = 8;

    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(InitialBytes);
    private int _start;
    private int _end;

    public int BufferBytes => _buffer.Length;

    /// <summary>Whether a whole frame is buffered.</summary>
    /// <exception cref="InvalidDataException">The next frame is too large.</exception>
    public bool HasFrame => format.FrameBytes(Unread) <= Unread.Length;

    private Span<byte> Unread => _buffer.AsSpan(_start.._end);

    /// <summary>Blocks until <see cref="HasFrame"/>; false if the stream ends first.</summary>
    public bool WaitForFrame()
    {
        while (!HasFrame)
        {
            Compact();
            int count = stream.Read(_buffer, _end, _buffer.Length - _end);
            if (count == 0)
            {
                return false;
            }

            _end += count;
        }

        return true;
    }

    /// <summary>The payload of the next buffered frame, valid until <see cref="WaitForFrame"/>.</summary>
    public ReadOnlySpan<byte> Take()
    {
        Span<byte> frame = Unread[..format.FrameBytes(Unread)];
        _start += frame.Length;
        return frame[FrameFormat.HeaderBytes..];
    }

    public void Dispose() => ArrayPool<byte>.Shared.Return(Interlocked.Exchange(ref _buffer, []));

    // The buffer grows with the bytes that arrive, not with the length that a header claims.
    private void Compact()
    {
        Span<byte> unread = Unread;
        byte[] old = _buffer;
        if (unread.Length == old.Length)
        {
            long grown = Math.Min((long)GrowthFactor * old.Length, format.FrameBytes(unread));
            _buffer = ArrayPool<byte>.Shared.Rent((int)grown);
        }
        else if (unread.IsEmpty && old.Length > InitialBytes)
        {
            _buffer = ArrayPool<byte>.Shared.Rent(InitialBytes);
        }

        unread.CopyTo(_buffer);
        _start = 0;
        _end = unread.Length;
        if (old != _buffer)
        {
            ArrayPool<byte>.Shared.Return(old);
        }
    }
}
