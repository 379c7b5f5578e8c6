using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;
using HarmonyDB.Dispatch;

namespace HarmonyDB.Remoting.Sockets;

/// <summary>One connection. Its own thread opens it, reads it, and disposes it.</summary>
/// <remarks>Any thread may write, close and abort. None of these waits for the peer or for the reader.</remarks>
internal sealed class SocketConnection(
    Address local, Address remote, SocketSettings settings, SocketTls? tls, ILoggingAdapter log)
    : AssociationHandle(local, remote), IDisposable
{
    private readonly Lock _writing = new();
    private readonly TaskCompletionSource _closing = new();
    private volatile SocketStream? _socket;
    private Stream? _stream;
    private long _deadline = After(settings.ConnectionTimeout);
    private bool _hasWritten;
    private volatile bool _isEstablished;

    /// <summary>Whether the handshake is done and, if the peer connected, its first frame has arrived.</summary>
    public bool IsEstablished => _isEstablished;

    private bool IsClosing => _closing.Task.IsCompleted;

    /// <summary>Serves a connection that a peer opened, until it ends.</summary>
    public void RunInbound(Socket socket, IAssociationEventListener listener)
    {
        SocketStream stream = Attach(socket);
        _stream = tls?.Accept(stream, $"{RemoteAddress.Host}:{RemoteAddress.Port}") ?? stream;

        // Akka.Remote's connecting side sends first, so port probes need not cost an actor.
        using var frames = new FrameReader(_stream, settings.Frames);
        if (frames.WaitForFrame())
        {
            Establish();
            listener.Notify(new InboundAssociation(this));
            Read(frames);
        }
    }

    /// <summary>Connects to the peer, and serves the connection until it ends.</summary>
    public void RunOutbound(TaskCompletionSource<AssociationHandle> connected)
    {
        SocketStream stream = Connect();
        _stream = tls?.Connect(stream, RemoteAddress) ?? stream;
        using var frames = new FrameReader(_stream, settings.Frames);
        Establish();
        connected.SetResult(this);
        Read(frames);
    }

    /// <summary>Sends a frame. False if the connection is closed or its backlog is full; Akka.Remote retries.</summary>
    public override bool Write(ByteString payload)
    {
        lock (_writing)
        {
            // Until its handshake is written, Akka.Remote ignores the end of a connection and retries to its timeout.
            bool isHandshake = !_hasWritten;
            _hasWritten = true;
            if (IsClosing)
            {
                return isHandshake;
            }

            SendQueue unsent = _socket!.Unsent;
            try
            {
                if (unsent.Bytes < settings.MaxBacklogBytes)
                {
                    settings.Frames.Write(_stream!, payload.Span);
                    unsent.Flush();
                    return true;
                }

                // Akka.Remote keeps all rejected messages, so back-pressure alone would not bound the memory.
                if (unsent.SinceProgress > settings.ConnectionTimeout)
                {
                    log.Warning(
                        "Closing the connection to {0}: the peer does not read, and harmony.peer.max-backlog-bytes "
                        + "are queued. Check that node and the network.", RemoteAddress);
                    Abort();
                }
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                Abort();
            }

            return isHandshake;
        }
    }

    [Obsolete("Akka.Remote requires this override, and calls it from its overload with a reason.")]
    public override void Disassociate() => Close();

    /// <summary>Sends what is queued and ends the connection, within <c>flush-wait-on-shutdown</c>.</summary>
    public void Close()
    {
        lock (_writing)
        {
            try
            {
                if (!_isEstablished)
                {
                    Abort();
                }
                else if (_closing.TrySetResult())
                {
                    Volatile.Write(ref _deadline, After(settings.FlushTimeout));
                    _socket!.Unsent.Complete();
                }
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                Abort();
            }
        }
    }

    public void Dispose()
    {
        Abort();
        if (_stream != _socket)
        {
            _stream?.Dispose();
        }

        _socket?.Dispose();

        // Akka.Remote may register its listener after the connection has ended.
        ReadHandlerSource.Task.ContinueWith(
            listener => listener.Result.Notify(new Disassociated(DisassociateInfo.Unknown)),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    private static long After(TimeSpan time) => Environment.TickCount64 + (long)time.TotalMilliseconds;

    private void Read(FrameReader frames)
    {
        if (Task.WaitAny([ReadHandlerSource.Task, _closing.Task], settings.ConnectionTimeout) < 0)
        {
            return;
        }

        // A closing connection reads to the end: unread bytes would cause a reset, and the peer could lose frames.
        while (frames.WaitForFrame())
        {
            using var scope = InlineScope.Open();
            while (frames.HasFrame)
            {
                ReadOnlySpan<byte> payload = frames.Take();
                if (!IsClosing && !payload.IsEmpty)
                {
                    ReadHandlerSource.Task.Result.Notify(new InboundPayload(ByteString.CopyFrom(payload)));
                }
            }
        }
    }

    private SocketStream Connect()
    {
        SocketError error = SocketError.HostNotFound;
        foreach (IPAddress address in settings.Resolve(RemoteAddress.Host!))
        {
            _socket?.Dispose();
            SocketStream stream = Attach(new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
            error = stream.Connect(new IPEndPoint(address, RemoteAddress.Port!.Value));
            if (error == SocketError.Success)
            {
                return stream;
            }
        }

        throw new SocketException((int)error);
    }

    private SocketStream Attach(Socket socket)
    {
        var stream = new SocketStream(
            socket, () => TimeSpan.FromMilliseconds(Volatile.Read(ref _deadline) - Environment.TickCount64));
        _socket = stream;
        socket.Blocking = false;
        settings.Configure(socket);
        return stream;
    }

    private void Establish()
    {
        lock (_writing)
        {
            _isEstablished = true;
            _deadline = IsClosing ? 0 : After(TimeSpan.MaxValue / 2);
        }
    }

    private void Abort()
    {
        lock (_writing)
        {
            Volatile.Write(ref _deadline, 0);
            _closing.TrySetResult();
            _socket?.Shutdown(SocketShutdown.Both);
        }
    }
}
