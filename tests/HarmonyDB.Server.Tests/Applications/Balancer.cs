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
    private long _sentBytes;

    public Balancer(params Uri[] targets)
    {
        Targets = targets;
        _listener.Start();
        _ = AcceptAsync();
    }

    /// <summary>Where new connections go, in turn.</summary>
    public Uri[] Targets { get; set; }

    /// <summary>How long each byte takes towards a server.</summary>
    public TimeSpan TimePerByte { get; init; }

    /// <summary>The bytes that have gone towards the servers.</summary>
    public long SentBytes => Volatile.Read(ref _sentBytes);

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

    private static async Task PumpAsync(Socket from, Socket to, Func<int, Task<bool>> passes)
    {
        byte[] buffer = new byte[8 << 10];
        while (await from.ReceiveAsync(buffer) is var count and > 0)
        {
            await to.SendAsync(buffer.AsMemory(0, await passes(count) ? count : 0));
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
            PumpAsync(client, server, PaceAsync),
            PumpAsync(server, client, _ => Task.FromResult(number > _mutedThrough)));

        async Task<bool> PaceAsync(int bytes)
        {
            Interlocked.Add(ref _sentBytes, bytes);
            await Task.Delay(TimePerByte * bytes);
            return true;
        }
    }
}
