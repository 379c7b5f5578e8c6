namespace HarmonyDB.Cli.Input;

/// <summary>
/// A read-only stream that lets its reader look ahead. Reads of the standard input cannot be canceled, so they run on
/// another thread, and a canceled read is abandoned.
/// </summary>
/// <remarks>Not thread-safe. The buffer grows with each <see cref="Fill()"/>; callers bound it.</remarks>
/// <param name="source">The stream to read. It is disposed with this one.</param>
/// <param name="cancellationToken">Ends a waiting read with an <see cref="OperationCanceledException"/>.</param>
internal sealed class InputBuffer(Stream source, CancellationToken cancellationToken) : Stream
{
    private const int ChunkBytes = 64 << 10;
    private const string ForwardOnly = "The input can only be read, from start to end.";

    // Separate from the buffer: an abandoned read may still write to it.
    private readonly byte[] _chunk = new byte[ChunkBytes];
    private byte[] _buffer = new byte[2 * ChunkBytes];
    private Task<int>? _pendingRead;
    private int _start;
    private int _end;

    /// <summary>The bytes that have arrived and are not consumed. Valid until the next read.</summary>
    public ReadOnlyMemory<byte> Buffered => _buffer.AsMemory(_start, _end - _start);

    /// <summary>Whether the source has ended. <see cref="Buffered"/> may still hold bytes.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>The number of bytes consumed.</summary>
    public long Consumed { get; private set; }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException(ForwardOnly);

    public override long Position
    {
        get => throw new NotSupportedException(ForwardOnly);
        set => throw new NotSupportedException(ForwardOnly);
    }

    /// <summary>Waits for more bytes. Returns false at the end of the source.</summary>
    public bool Fill() => Fill(Timeout.InfiniteTimeSpan);

    /// <summary>Waits for more bytes. Returns false at the end of the source, or if none arrive in time.</summary>
    public bool Fill(TimeSpan timeout)
    {
        if (IsComplete)
        {
            return false;
        }

        cancellationToken.ThrowIfCancellationRequested();
        _pendingRead ??= Task.Run(() => source.Read(_chunk), CancellationToken.None);
        if (Task.WaitAny([_pendingRead], (int)timeout.TotalMilliseconds, cancellationToken) < 0)
        {
            return false;
        }

        int count = _pendingRead.GetAwaiter().GetResult();
        _pendingRead = null;
        Append(_chunk.AsSpan(0, count));
        IsComplete = count == 0;
        return count > 0;
    }

    /// <summary>Buffers <paramref name="count"/> bytes, or fewer if a line or the source ends before.</summary>
    public ReadOnlySpan<byte> PeekLine(int count)
    {
        while (Buffered.Length < count && !Buffered.Span.Contains((byte)'\n') && Fill())
        {
        }

        return Buffered.Span[..Math.Min(count, Buffered.Length)];
    }

    /// <summary>Consumes buffered bytes.</summary>
    public void Advance(int count)
    {
        _start += count;
        Consumed += count;
    }

    public override int Read(Span<byte> buffer)
    {
        if (Buffered.IsEmpty)
        {
            Fill();
        }

        int count = Math.Min(buffer.Length, Buffered.Length);
        Buffered.Span[..count].CopyTo(buffer);
        Advance(count);
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException(ForwardOnly);

    public override void SetLength(long value) => throw new NotSupportedException(ForwardOnly);

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException(ForwardOnly);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            source.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        if (_end + bytes.Length > _buffer.Length)
        {
            int length = Buffered.Length;
            byte[] target = length + bytes.Length > _buffer.Length
                ? new byte[length + (length / 2) + ChunkBytes]
                : _buffer;
            Buffered.CopyTo(target);
            _buffer = target;
            _start = 0;
            _end = length;
        }

        bytes.CopyTo(_buffer.AsSpan(_end));
        _end += bytes.Length;
    }
}
