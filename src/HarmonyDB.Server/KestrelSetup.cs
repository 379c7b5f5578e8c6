using System.Net;
using System.Net.Sockets;
using HarmonyDB.Server.Connections;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Server;

/// <summary>Sets up Kestrel: its limits, and what a connection goes through before its requests are read.</summary>
internal sealed class KestrelSetup(
    IPEndPoint endpoint, HarmonyServerOptions options, RequestPacer pacer, ServerCertificates? certificates, ILoggerFactory loggers)
{
    // How long a connection may be silent before its peer is asked whether it is there; then every few seconds, until so many were not answered.
    private const int KeepAliveDelaySeconds = 30;
    private const int KeepAliveIntervalSeconds = 5;
    private const int KeepAliveProbes = 4;

    /// <summary>
    /// Kestrel with the memory pools that only its own registration of services gives it. No host is built, which test tools would take for the application's own, and nothing
    /// is read from the environment.
    /// </summary>
    public ServiceProvider CreateServices()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton(loggers);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(Configure);
        builder.Services.Configure<SocketTransportOptions>(sockets =>
        {
            sockets.CreateBoundListenSocket = Listen;

            // Else each read of a connection is two calls of the system. It costs a silent one 4 KiB.
            sockets.WaitForDataBeforeAllocatingBuffer = false;
        });
        return builder.Services.BuildServiceProvider();
    }

    private void Configure(KestrelServerOptions kestrel)
    {
        kestrel.AddServerHeader = false;

        // HttpVersionDetector makes Kestrel expect the scheme https, and clients without TLS name http.
        kestrel.AllowAlternateSchemes = true;
        kestrel.RequestHeaderEncodingSelector = UnreadText.ForHeader;
        kestrel.Limits.MaxConcurrentConnections = certificates is null ? options.MaxConnections + ProbeConnectionReserve.Count : null;
        kestrel.Limits.MaxConcurrentUpgradedConnections = 0;
        kestrel.Limits.MaxRequestBodySize = options.MaxMessageBytes;
        kestrel.Limits.RequestHeadersTimeout = options.RequestHeadersTimeout;
        kestrel.Limits.Http2.MaxStreamsPerConnection = options.MaxStreamsPerConnection;

        // One stream that is not read must not end the others of its connection. Pings end the connection of a peer that is not there.
        kestrel.Limits.MinResponseDataRate = null;

        // Nor one whose message comes slowly, which Kestrel counts for a connection as a whole. PartialMessageBudget has a limit for each.
        kestrel.Limits.MinRequestBodyDataRate = null;

        // A peer that vanished without a word gives its connection back within a minute.
        kestrel.Limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(KeepAliveDelaySeconds);
        kestrel.Limits.Http2.KeepAlivePingTimeout = TimeSpan.FromSeconds(20);
        kestrel.Listen(endpoint, listen =>
        {
            listen.Protocols = HttpProtocols.Http1AndHttp2;
            if (certificates is not null)
            {
                var limit = new TlsConnectionLimit(options.MaxConnections, loggers.CreateLogger<HarmonyServer>());
                listen.Use(limit.AdmitStranger);
                listen.Use(next => new ClearTextRefusal(next, options.RequestHeadersTimeout).OnConnectionAsync);
                listen.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = certificates.OnConnection, HandshakeTimeout = options.RequestHeadersTimeout });
                listen.Use(limit.AdmitClient);
            }

            // Behind TLS, so that handshakes need not take turns.
            listen.Use(pacer.Pace);
            listen.Use(next => new HttpVersionDetector(next, options.RequestHeadersTimeout).OnConnectionAsync);
            if (certificates is null)
            {
                listen.Use(new ProbeConnectionReserve(options.MaxConnections, loggers.CreateLogger<HarmonyServer>()).Keep);
            }

            listen.Use(OrderlyClose.Wrap);
        });
    }

    // HTTP/1.1 has no pings: the system finds out whether a silent peer is still there, which a watch without events would not. Connections inherit this.
    private static Socket Listen(EndPoint endpoint)
    {
        Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveDelaySeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveIntervalSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, KeepAliveProbes);
        return socket;
    }
}
