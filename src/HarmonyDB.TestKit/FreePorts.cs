using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace HarmonyDB.Testing;

/// <summary>Finds loopback ports for nodes.</summary>
public static class FreePorts
{
    private const int First = 10240;
    private const int BlockPorts = 64;
    private const string EphemeralRangeFile = "/proc/sys/net/ipv4/ip_local_port_range";

    // A process reserves a block of TCP ports by binding the UDP port of the first one, until it ends.
    private static readonly List<Socket> Reservations = [];
    private static readonly Queue<int> Reserved = [];

    /// <summary>
    /// Ports that are free now, below the ephemeral range, so that a killed node's port is still free at its restart.
    /// No port is returned twice in a process, or to two processes that run at the same time. Thread-safe.
    /// </summary>
    /// <exception cref="InvalidOperationException">There are not that many.</exception>
    public static IReadOnlyList<int> Take(int count)
    {
        var ports = new List<int>();
        lock (Reserved)
        {
            while (ports.Count < count)
            {
                if (!Reserved.TryDequeue(out int port))
                {
                    ReserveBlock(count);
                    continue;
                }

                using Socket? probe = TryBind(SocketType.Stream, ProtocolType.Tcp, port);
                if (probe is not null)
                {
                    ports.Add(port);
                }
            }
        }

        return ports;
    }

    private static void ReserveBlock(int count)
    {
        int end = File.Exists(EphemeralRangeFile)
            ? int.Parse(
                File.ReadAllText(EphemeralRangeFile).Split((char[])['\t', ' '])[0], CultureInfo.InvariantCulture)
            : 32768;
        int blocks = (end - First) / BlockPorts;
        int offset = Random.Shared.Next(Math.Max(blocks, 0));
        for (int i = 0; i < blocks; i++)
        {
            int first = First + ((offset + i) % blocks * BlockPorts);
            if (TryBind(SocketType.Dgram, ProtocolType.Udp, first) is { } reservation)
            {
                Reservations.Add(reservation);
                for (int port = first; port < first + BlockPorts; port++)
                {
                    Reserved.Enqueue(port);
                }

                return;
            }
        }

        throw new InvalidOperationException($"No {count} free ports between {First} and {end}.");
    }

    private static Socket? TryBind(SocketType type, ProtocolType protocol, int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, type, protocol);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }
}
