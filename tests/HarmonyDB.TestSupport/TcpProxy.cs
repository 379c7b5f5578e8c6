using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace HarmonyDB.Testing;

/// <summary>A load balancer on loopback: each connection goes to the next port in turn, even if that is down.</summary>
/// <remarks>Without ports it accepts no connection, so those that the kernel has accepted get no response.</remarks>
public sealed class TcpProxy : IDisposable
{
    private readonly TcpListener _listener;

    // True for a connection that passes nothing more.
    private readonly ConcurrentDictionary<Socket, bool> _clients = new();
    private volatile bool _dropsResponses;
    private long _droppedBytes;
    private long _passedBytes;

    public TcpProxy(params int[] ports)
        : this(new IPEndPoint(IPAddress.Loopback, 0), ports)
    {
    }

    public TcpProxy(IPEndPoint address, params int[] ports)
    {
        _listener = new TcpListener(address);
        _listener.Start();
        Endpoint = new Uri($"https://{_listener.LocalEndpoint}");
        _ = ports is [] ? Task.CompletedTask : AcceptAsync(ports);
    }

    public Uri Endpoint { get; }

    public long DroppedBytes => Interlocked.Read(ref _droppedBytes);

    /// <summary>The bytes of both directions so far.</summary>
    public long PassedBytes => Interlocked.Read(ref _passedBytes);

    /// <summary>Passes only requests on, until the next <see cref="Cut"/>.</summary>
    public void DropResponses() => _dropsResponses = true;

    /// <summary>As a firewall that has lost its state: the open connections fall silent, and new ones work.</summary>
    public void Forget()
    {
        foreach (Socket client in _clients.Keys)
        {
            _clients.TryUpdate(client, true, false);
        }
    }

    /// <summary>Closes all connections, and keeps accepting new ones.</summary>
    public void Cut()
    {
        foreach (Socket client in _clients.Keys)
        {
            client.Dispose();
        }

        _dropsResponses = false;
    }

    public void Dispose()
    {
        _listener.Dispose();
        Cut();
    }

    private async Task AcceptAsync(int[] ports)
    {
        try
        {
            for (int turn = 0; ; turn++)
            {
                _ = ForwardAsync(await _listener.AcceptSocketAsync(), ports[turn % ports.Length]);
            }
        }
        catch (Exception e) when (e is SocketException or InvalidOperationException)
        {
            // The proxy was disposed.
        }
    }

    private async Task ForwardAsync(Socket client, int port)
    {
        using var server = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _clients[client] = false;
        try
        {
            client.NoDelay = server.NoDelay = true;
            await server.ConnectAsync(IPAddress.Loopback, port);
            await Task.WhenAny(CopyAsync(client, server, mayDrop: false), CopyAsync(server, client, mayDrop: true));
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The server is down, or the connection was cut.
        }
        finally
        {
            _clients.TryRemove(client, out _);
            client.Dispose();
        }
    }

    private async Task CopyAsync(Socket source, Socket target, bool mayDrop)
    {
        Memory<byte> buffer = new byte[16 << 10];
        while (await source.ReceiveAsync(buffer) is var count and > 0)
        {
            if ((mayDrop && _dropsResponses) || _clients.GetValueOrDefault(mayDrop ? target : source))
            {
                Interlocked.Add(ref _droppedBytes, count);
            }
            else
            {
                Interlocked.Add(ref _passedBytes, count);
                await target.SendAsync(buffer[..count]);
            }
        }
    }
}
