using System.Net;
using System.Net.Sockets;

namespace HarmonyDB.Testing;

/// <summary>
/// The way from one connected node to one member's server, through the <see cref="TestNetwork"/>. A partition holds
/// the bytes back, as TCP does, and a crash ends the connection.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class ServerRelay : IAsyncDisposable
{
    private const int BufferBytes = 64 << 10;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stopped = new();
    private readonly TestNetwork _network;
    private readonly int _node;
    private readonly int _member;
    private readonly Func<IPEndPoint?> _server;
    private readonly Task _accepting;

    /// <param name="network">The partitions.</param>
    /// <param name="node">The connected node's port in the network.</param>
    /// <param name="member">The member's.</param>
    /// <param name="server">Where the member serves now; null while it does not.</param>
    public ServerRelay(TestNetwork network, int node, int member, Func<IPEndPoint?> server)
    {
        _network = network;
        _node = node;
        _member = member;
        _server = server;
        _listener.Start();
        Url = $"http://{_listener.LocalEndpoint}";
        _accepting = AcceptAsync(_stopped.Token);
    }

    public string Url { get; }

    private int Crashes => _network.CrashesOf(_node) + _network.CrashesOf(_member);

    public async ValueTask DisposeAsync()
    {
        await _stopped.CancelAsync().ConfigureAwait(false);
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stopped.Dispose();
    }

    private async Task AcceptAsync(CancellationToken stopped)
    {
        while (true)
        {
            try
            {
                _ = RelayAsync(await _listener.AcceptTcpClientAsync(stopped).ConfigureAwait(false), stopped);
            }
            catch (SocketException)
            {
                // The client has given up already.
                await Task.Delay(PollInterval, stopped).ConfigureAwait(false);
            }
        }
    }

    private async Task RelayAsync(TcpClient accepted, CancellationToken stopped)
    {
        using TcpClient inbound = accepted;
        using var outbound = new TcpClient(AddressFamily.InterNetwork) { NoDelay = true };
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopped);
        int crashes = Crashes;
        if (!_network.Connects(_node, _member) || _server() is not { } server)
        {
            return;
        }

        try
        {
            inbound.NoDelay = true;
            await outbound.ConnectAsync(server, stopped).ConfigureAwait(false);
        }
        catch (SocketException)
        {
            // The server is stopping.
            return;
        }

        Task[] directions =
            [CopyAsync(inbound, outbound, crashes, ended.Token), CopyAsync(outbound, inbound, crashes, ended.Token)];
        await Task.WhenAny(directions).ConfigureAwait(false);
        await ended.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(directions).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task CopyAsync(TcpClient from, TcpClient to, int crashes, CancellationToken ended)
    {
        byte[] buffer = new byte[BufferBytes];
        while (await from.GetStream().ReadAsync(buffer, ended).ConfigureAwait(false) is > 0 and var count)
        {
            while (Crashes == crashes && !_network.Connects(_node, _member))
            {
                await Task.Delay(PollInterval, ended).ConfigureAwait(false);
            }

            if (Crashes != crashes)
            {
                return;
            }

            await to.GetStream().WriteAsync(buffer.AsMemory(0, count), ended).ConfigureAwait(false);
        }
    }
}
