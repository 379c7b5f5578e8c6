using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace HarmonyDB.Server.Tests;

/// <summary>One address in front of several servers. It can cut its connections, and drop their responses.</summary>
internal sealed class Balancer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentQueue<Socket> _open = [];
    private volatile int _accepted;
    private volatile int _mutedThrough;

    public Balancer(params Uri[] targets)
    {
        Targets = targets;
        _listener.Start();
        _ = AcceptAsync();
    }

    /// <summary>Where new connections go, in turn.</summary>
    public Uri[] Targets { get; set; }

    public Uri Url => new($"http://{_listener.LocalEndpoint}");

    /// <summary>Drops all further responses of the open connections.</summary>
    public void Mute() => _mutedThrough = _accepted;

    public void Cut()
    {
        while (_open.TryDequeue(out Socket? socket))
        {
            socket.Dispose();
        }
    }

    public void Dispose()
    {
        _listener.Dispose();
        Cut();
    }

    private static async Task PumpAsync(Socket from, Socket to, Func<bool> passes)
    {
        byte[] buffer = new byte[64 << 10];
        while (await from.ReceiveAsync(buffer) is var count and > 0)
        {
            await to.SendAsync(buffer.AsMemory(0, passes() ? count : 0));
        }
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = RelayAsync(await _listener.AcceptSocketAsync(), ++_accepted);
        }
    }

    private async Task RelayAsync(Socket accepted, int number)
    {
        using Socket client = accepted;
        using var server = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        client.NoDelay = true;
        _open.Enqueue(client);
        Uri[] targets = Targets;
        await server.ConnectAsync(IPAddress.Loopback, targets[number % targets.Length].Port);
        await Task.WhenAny(
            PumpAsync(client, server, () => true), PumpAsync(server, client, () => number > _mutedThrough));
    }
}
