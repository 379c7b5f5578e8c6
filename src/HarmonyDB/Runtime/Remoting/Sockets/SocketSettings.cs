using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using HarmonyDB.Configuration;

namespace HarmonyDB.Remoting.Sockets;

/// <summary>Applies the settings in <c>akka.remote.dot-netty.tcp</c> as the DotNetty transport does.</summary>
/// <param name="tcp">That section, with Akka.Remote's defaults.</param>
/// <param name="own">The transport's settings under <c>harmony</c>.</param>
/// <param name="flushTimeout">How long a closing connection may take to send what is queued.</param>
internal sealed class SocketSettings(Config tcp, TransportSettings own, TimeSpan flushTimeout)
{
    public FrameFormat Frames { get; } = new(
        (int)Math.Min(tcp.GetByteSize("maximum-frame-size") ?? 0, Array.MaxLength) - FrameFormat.HeaderBytes,
        tcp.GetString("byte-order").Equals("big-endian", StringComparison.OrdinalIgnoreCase));

    /// <summary>The time for connecting, the TLS handshake and an inbound connection's first frame together.</summary>
    public TimeSpan ConnectionTimeout { get; } = Finite(tcp.GetTimeSpan("connection-timeout"));

    public TimeSpan FlushTimeout => flushTimeout;

    public long MaxBacklogBytes => own.MaxBacklogBytes;

    public string Host => tcp.GetString("hostname") is [_, ..] host ? host : IPAddress.Any.ToString();

    public int Port => tcp.GetInt("port");

    public string PublicHost => tcp.GetString("public-hostname") is [_, ..] host ? host : Host;

    public int? PublicPort => tcp.GetInt("public-port") is > 0 and var port ? port : null;

    /// <summary>A host's addresses, the best first; at least one. Blocks while a name is looked up.</summary>
    /// <exception cref="SocketException">There is none.</exception>
    public IPAddress[] Resolve(string host)
    {
        IPAddress[] all = IPAddress.TryParse(host, out IPAddress? literal)
            ? [literal.IsIPv4MappedToIPv6 ? literal.MapToIPv4() : literal]
            : Dns.GetHostAddresses(host);

        // DotNetty listens at, and connects to, a name's last address only.
        Array.Reverse(all);
        var family = tcp.GetBoolean("dns-use-ipv6") ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        return Array.FindAll(all, address => address.AddressFamily == family) is [_, ..] preferred ? preferred
            : all.Length > 0 && !tcp.GetBoolean("enforce-ip-family") ? all
            : throw new SocketException((int)SocketError.AddressFamilyNotSupported);
    }

    public Socket Listen()
    {
        IPAddress address = Resolve(Host)[0];
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (address.Equals(IPAddress.IPv6Any))
            {
                socket.DualMode = !tcp.GetBoolean("enforce-ip-family");
            }

            string reuse = tcp.GetString("tcp-reuse-addr");
            if (SettingValues.ParseSwitch(reuse) ?? (reuse == "off-for-windows" && !OperatingSystem.IsWindows()))
            {
                socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            }

            Configure(socket);
            socket.Bind(new IPEndPoint(address, Port));
            socket.Listen(tcp.GetInt("backlog"));
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public void Configure(Socket socket)
    {
        socket.NoDelay = tcp.GetBoolean("tcp-nodelay");
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, tcp.GetBoolean("tcp-keepalive"));
        if (tcp.GetByteSize("send-buffer-size") is > 0 and long send)
        {
            socket.SendBufferSize = int.CreateSaturating(send);
        }

        if (tcp.GetByteSize("receive-buffer-size") is > 0 and long receive)
        {
            socket.ReceiveBufferSize = int.CreateSaturating(receive);
        }
    }

    private static TimeSpan Finite(TimeSpan timeout) =>
        timeout is { Ticks: > 0, TotalDays: < 1 } ? timeout : TimeSpan.FromDays(1);
}
