using System.Net;
using System.Net.Sockets;

namespace HarmonyDB.Remoting.Sockets;

/// <summary>A socket as a stream whose reads block until a deadline, and whose writes never block.</summary>
/// <remarks>
/// No asynchronous call may touch the socket: the runtime's event thread would then wake for each message, and the
/// thread pool would complete the call. One thread connects, reads and disposes; any may write and shut down.
/// </remarks>
internal sealed class SocketStream : Stream
{
    private readonly Socket _socket;
    private readonly Func<TimeSpan> _timeLeft;
    private bool _mayHaveMore;
    private Memory<byte> _peeked;

    /// <param name="socket">A non-blocking socket, which the stream owns.</param>
    /// <param name="timeLeft">The time until the deadline, which may move during a wait.</param>
    public SocketStream(Socket socket, Func<TimeSpan> timeLeft)
    {
        _socket = socket;
        _timeLeft = timeLeft;
        Unsent = new SendQueue(socket, Shutdown);
    }

    public SendQueue Unsent { get; }

    public bool HasReceived { get; private set; }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException("A socket cannot seek.");

    public override long Position { get => Length; set => throw new NotSupportedException("A socket cannot seek."); }

    public SocketError Connect(IPEndPoint endpoint)
    {
        try
        {
            _socket.Connect(endpoint);
        }
        catch (SocketException e) when (e.SocketErrorCode is not (SocketError.WouldBlock or SocketError.InProgress))
        {
            return e.SocketErrorCode;
        }
        catch (SocketException)
        {
            // Windows reports a failure only in the set of errors.
            List<Socket> connected, failed;
            do
            {
                Socket.Select(null, connected = [_socket], failed = [_socket], NextWait());
            }
            while (connected.Count + failed.Count == 0);
        }

        return (SocketError)(int)_socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
    }

    /// <summary>Waits for the stream's first bytes, which reads then return too. Fewer if it ends before.</summary>
    public ReadOnlySpan<byte> Peek(int count)
    {
        byte[] first = new byte[count];
        _peeked = first.AsMemory(0, ReadAtLeast(first, count, throwOnEndOfStream: false));
        return _peeked.Span;
    }

    public override int Read(Span<byte> buffer)
    {
        if (!_peeked.IsEmpty)
        {
            int taken = Math.Min(_peeked.Length, buffer.Length);
            _peeked.Span[..taken].CopyTo(buffer);
            _peeked = _peeked[taken..];
            return taken;
        }

        while (true)
        {
            TimeSpan wait = NextWait();
            if (_mayHaveMore || _socket.Poll(wait, SelectMode.SelectRead))
            {
                // SslStream waits for data with an empty buffer. Its next read then needs no poll.
                SocketError error = SocketError.Success;
                int count = buffer.IsEmpty ? 0 : _socket.Receive(buffer, SocketFlags.None, out error);
                _mayHaveMore = count == buffer.Length;
                HasReceived |= count > 0;
                if (error != SocketError.WouldBlock)
                {
                    // A reset ends the stream as a close does.
                    return count;
                }
            }
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer) => Unsent.Append(buffer);

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush() => Unsent.Flush();

    public override long Seek(long offset, SeekOrigin origin) =>
        throw new NotSupportedException("A socket cannot seek.");

    public override void SetLength(long value) => throw new NotSupportedException("A socket cannot seek.");

    public void Shutdown(SocketShutdown how)
    {
        try
        {
            _socket.Shutdown(how);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended already.
        }
    }

    protected override void Dispose(bool disposing)
    {
        Shutdown(SocketShutdown.Both);
        Unsent.Stop();
        _socket.Dispose();
        base.Dispose(disposing);
    }

    private TimeSpan NextWait() => _timeLeft() is { Ticks: > 0 } left
        ? TimeSpan.FromTicks(Math.Min(left.Ticks, SocketThread.PollInterval.Ticks))
        : throw new SocketException((int)SocketError.TimedOut);
}
