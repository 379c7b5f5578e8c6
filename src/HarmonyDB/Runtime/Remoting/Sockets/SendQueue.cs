using System.Buffers;
using System.Diagnostics;
using System.Net.Sockets;

namespace HarmonyDB.Remoting.Sockets;

/// <summary>
/// The bytes that wait for a non-blocking socket. The thread that flushes sends them itself. What the kernel does not
/// take, and the rest of a burst, is left to a writer thread, which starts when it is first needed.
/// </summary>
/// <remarks>Thread-safe. Only <see cref="Stop"/> blocks.</remarks>
/// <param name="socket">The socket.</param>
/// <param name="shutdown">Shuts the socket down, and does not throw.</param>
internal sealed class SendQueue(Socket socket, Action<SocketShutdown> shutdown)
{
    private const int ChunkBytes = 64 << 10;

    // A burst is this many flushes in a row, each closer to the last than a round trip can be. Waking the writer
    // thread then pays off, because it sends many frames with one system call.
    private const int BurstFlushes = 8;
    private static readonly TimeSpan BurstGap = TimeSpan.FromMicroseconds(15);

    private readonly Queue<byte[]> _chunks = new();
    private byte[] _tail = [];
    private int _headOffset;
    private long _bytes;
    private long _sentAt;
    private long _flushedAt;
    private int _burst;
    private Sender _sender;
    private Thread? _writer;
    private bool _isComplete;
    private bool _isStopped;

    // One thread at a time sends, outside the lock, so that others can append meanwhile.
    private enum Sender
    {
        None,
        Caller,
        Writer,
    }

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The time since the kernel last took a byte.</summary>
    public TimeSpan SinceProgress => Stopwatch.GetElapsedTime(Volatile.Read(ref _sentAt));

    public void Append(ReadOnlySpan<byte> bytes)
    {
        lock (_chunks)
        {
            while (!bytes.IsEmpty)
            {
                int used = (int)((_headOffset + _bytes) % ChunkBytes);
                if (used == 0)
                {
                    _chunks.Enqueue(_tail = ArrayPool<byte>.Shared.Rent(ChunkBytes));
                }

                int count = Math.Min(bytes.Length, ChunkBytes - used);
                bytes[..count].CopyTo(_tail.AsSpan(used));
                bytes = bytes[count..];
                _bytes += count;
            }
        }
    }

    public void Flush()
    {
        bool isBurst;
        lock (_chunks)
        {
            long now = Stopwatch.GetTimestamp();
            _burst = Stopwatch.GetElapsedTime(_flushedAt, now) < BurstGap ? Math.Min(_burst + 1, BurstFlushes) : 0;
            _flushedAt = now;
            isBurst = _burst == BurstFlushes;
            if (_sender != Sender.None || _isStopped)
            {
                return;
            }

            _sender = Sender.Caller;
        }

        if (isBurst || !TrySend())
        {
            WakeWriter();
        }

        Volatile.Write(ref _flushedAt, Stopwatch.GetTimestamp());
    }

    /// <summary>Sends what is queued, and then the end of the stream.</summary>
    public void Complete()
    {
        Volatile.Write(ref _isComplete, true);
        Flush();
    }

    /// <summary>Drops what is queued, and waits for the writer thread to end.</summary>
    public void Stop()
    {
        lock (_chunks)
        {
            _isStopped = true;
            Monitor.Pulse(_chunks);
        }

        _writer?.Join();
    }

    // False if the kernel's buffer is full. The calling thread is then still the sender.
    private bool TrySend()
    {
        int sent = 0;
        while (Advance(sent) is { IsEmpty: false } next)
        {
            sent = socket.Send(next, SocketFlags.None, out SocketError error);
            if (error != SocketError.Success)
            {
                return error == SocketError.WouldBlock ? false : throw new SocketException((int)error);
            }

            Volatile.Write(ref _sentAt, Stopwatch.GetTimestamp());
        }

        return true;
    }

    // Returns the bytes to send next. If there are none, the calling thread is no longer the sender.
    private ReadOnlySpan<byte> Advance(int sent)
    {
        lock (_chunks)
        {
            _headOffset += sent;
            _bytes -= sent;
            if (sent > 0 && (_headOffset == ChunkBytes || _bytes == 0))
            {
                ArrayPool<byte>.Shared.Return(_chunks.Dequeue());
                _headOffset = 0;
            }

            if (_bytes > 0)
            {
                return _chunks.Peek().AsSpan(_headOffset, (int)Math.Min(_bytes, ChunkBytes - _headOffset));
            }

            _sender = Sender.None;
            if (_isComplete)
            {
                shutdown(SocketShutdown.Send);
            }

            return [];
        }
    }

    private void WakeWriter()
    {
        lock (_chunks)
        {
            if (!_isStopped)
            {
                _sender = Sender.Writer;
                _writer ??= SocketThread.Start("writer", RunWriter);
                Monitor.Pulse(_chunks);
            }
        }
    }

    private void RunWriter()
    {
        try
        {
            while (WaitForTurn())
            {
                if (!TrySend())
                {
                    socket.Poll(SocketThread.PollInterval, SelectMode.SelectWrite);
                }
            }
        }
        catch (SocketException)
        {
            shutdown(SocketShutdown.Both);
        }
    }

    private bool WaitForTurn()
    {
        lock (_chunks)
        {
            while (_sender != Sender.Writer && !_isStopped)
            {
                Monitor.Wait(_chunks);
            }

            return !_isStopped;
        }
    }
}
