using System.Diagnostics;
using System.Net.Sockets;

namespace HarmonyDB.Node;

/// <summary>Finds out why a node does not respond, by connecting to its port. It sends nothing.</summary>
internal static class PortProbe
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <param name="host">The node's host.</param>
    /// <param name="port">Its port.</param>
    /// <param name="connectionTimeout">The time after which a running node closes a connection that is silent.</param>
    public static async Task<ContactState> RunAsync(string host, int port, TimeSpan connectionTimeout)
    {
        long start = Stopwatch.GetTimestamp();
        using var timeout = new CancellationTokenSource(Timeout);
        bool isOpen = false;
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(host.Trim('[', ']'), port, timeout.Token).ConfigureAwait(false);
            isOpen = true;
            _ = await socket.ReceiveAsync(new byte[1], timeout.Token).ConfigureAwait(false);
            return Closed();
        }
        catch (OperationCanceledException)
        {
            return isOpen ? ContactState.Silent : ContactState.Unreachable;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode switch
            {
                SocketError.ConnectionRefused or SocketError.HostNotFound or SocketError.NoData =>
                    ContactState.NotRunning,
                SocketError.ConnectionReset => Closed(),
                _ => isOpen ? Closed() : ContactState.Unreachable,
            };
        }

        // A node first waits for a frame. A proxy without a node behind it closes the connection at once.
        ContactState Closed() =>
            Stopwatch.GetElapsedTime(start) < connectionTimeout / 2 ? ContactState.NotRunning : ContactState.Silent;
    }
}
