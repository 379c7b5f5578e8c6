using System.Net.Sockets;

namespace HarmonyDB.Node;

/// <summary>Finds out why a node does not respond, by connecting to its port. It sends nothing.</summary>
internal static class PortProbe
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public static async Task<ContactState> RunAsync(string host, int port)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        bool isOpen = false;
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(host.Trim('[', ']'), port, timeout.Token).ConfigureAwait(false);
            isOpen = true;

            // Akka.Remote waits for the first frame. A proxy without a node behind it closes the connection.
            _ = await socket.ReceiveAsync(new byte[1], timeout.Token).ConfigureAwait(false);
            return ContactState.NotRunning;
        }
        catch (OperationCanceledException)
        {
            return isOpen ? ContactState.Silent : ContactState.Unreachable;
        }
        catch (SocketException e)
        {
            return isOpen
                || e.SocketErrorCode is SocketError.ConnectionRefused or SocketError.HostNotFound or SocketError.NoData
                ? ContactState.NotRunning
                : ContactState.Unreachable;
        }
    }
}
