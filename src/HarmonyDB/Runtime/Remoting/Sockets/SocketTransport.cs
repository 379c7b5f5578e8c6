using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Akka.Remote.Transport.DotNetty;
using HarmonyDB.Configuration;

namespace HarmonyDB.Remoting.Sockets;

/// <summary>
/// HarmonyDB's transport for Akka.Remote. It has the DotNetty transport's settings, addresses and frames.
/// A sender writes to the socket itself, and each connection has a thread that reads.
/// </summary>
internal sealed class SocketTransport : Transport
{
    private static readonly TimeSpan AcceptRetryInterval = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _stopping = new();
    private readonly ILoggingAdapter _log;
    private readonly SocketSettings _settings;
    private readonly SocketTls? _tls;
    private readonly bool _usesCertificates;
    private readonly ConnectionSet _inbound;
    private readonly ConnectionSet _outbound;
    private Socket? _listener;
    private Address? _address;

    /// <summary>Called by Akka.Remote, for <c>transport-class</c>.</summary>
    /// <exception cref="ConfigurationProblemException">A setting is wrong, or needs DotNetty.</exception>
    public SocketTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;

        // RemotingRepeats limits the lines of sources that begin with "Tcp".
        _log = Logging.GetLogger(system, "TcpSockets");
        var reader = new SettingsReader(system.Settings.Config.WithFallback(HarmonyConfig.Reference));
        var own = TransportSettings.From(reader);
        var pem = PeerTlsSettings.From(reader);
        var key = ClusterKey.From(reader);
        string? unsupported = system.Settings.Setup.Get<DotNettySslSetup>().HasValue
            ? $"a {nameof(DotNettySslSetup)}"
            : TransportSettings.FindUnsupported(reader);
        if (unsupported is not null)
        {
            reader.Problems.Add(TransportSettings.Unsupported(unsupported));
        }

        _usesCertificates = reader.UsesPeerTls;
        if (reader.Problems.Count > 0)
        {
            throw new ConfigurationProblemException([.. reader.Problems.Distinct()]);
        }

        _settings = new(config, own, system.Settings.Config.GetTimeSpan("akka.remote.flush-wait-on-shutdown"));
        _inbound = new(own.MaxConnections);
        _outbound = new(own.MaxConnections);
        CertificateTrust? trust = pem is null ? null : CertificateTrust.Open(pem);
        if (key is not null)
        {
            _tls = new SocketTls(ClusterKeyTrust.For(system, key), Config.Empty, _log)
            {
                AcceptsClearText = key.AcceptsClearText,
                SendsClearText = key.SendsClearText,
            };
        }
        else if (_usesCertificates)
        {
            _tls = new SocketTls(trust, config.GetConfig("ssl"), _log);
        }

        trust?.ReloadUntil(system.WhenTerminated, _log);
        if (_tls?.Pkcs12Certificate is { } certificate)
        {
            CertificateExpiry.ReportUntil(system.WhenTerminated, certificate, _log);
        }
    }

    public override string SchemeIdentifier => _usesCertificates ? "ssl.tcp" : "tcp";

    public override long MaximumPayloadBytes => _settings.Frames.MaxPayloadBytes;

    public override bool IsResponsibleFor(Address remote) => true;

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        try
        {
            Socket listener = _listener = _settings.Listen();
            int port = _settings.PublicPort ?? ((IPEndPoint)listener.LocalEndPoint!).Port;
            _address = AddressOf(_settings.PublicHost, port);
            var ready = new TaskCompletionSource<IAssociationEventListener>();
            SocketThread.Start("accept", () => Accept(listener, ready.Task));
            return Task.FromResult((_address, ready));
        }
        catch (Exception e)
        {
            return Task.FromException<(Address, TaskCompletionSource<IAssociationEventListener>)>(
                new IOException($"Cannot listen at {_settings.Host}:{_settings.Port}: {e.Message}", e));
        }
    }

    public override Task<AssociationHandle> Associate(Address remoteAddress)
    {
        var connected = new TaskCompletionSource<AssociationHandle>();
        var connection = new SocketConnection(_address!, remoteAddress, _settings, _tls, _log);
        try
        {
            _outbound.Start(connection, () => connection.RunOutbound(connected), Fail);
        }
        catch (IOException e)
        {
            Fail(e);
        }

        return connected.Task;

        void Fail(Exception e)
        {
            if (!connected.TrySetException(new InvalidAssociationException(e.Message, e)))
            {
                LogFailure(connection, e);
            }
        }
    }

    public override async Task<bool> Shutdown()
    {
        _stopping.TrySetResult();
        _listener?.Dispose();

        // A name lookup cannot be cancelled, so its thread may outlast the wait.
        Task closed = Task.WhenAll(_inbound.CloseAsync(), _outbound.CloseAsync());
        await closed.WaitAsync(_settings.FlushTimeout + (2 * SocketThread.PollInterval))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return closed.IsCompleted;
    }

    private void Accept(Socket listener, Task<IAssociationEventListener> ready)
    {
        Task.WaitAny(ready, _stopping.Task);
        while (!_stopping.Task.IsCompleted)
        {
            Socket? socket = null;
            try
            {
                socket = listener.Accept();
                var from = (IPEndPoint)socket.RemoteEndPoint!;
                var connection = new SocketConnection(
                    _address!, AddressOf(from.Address.ToString(), from.Port), _settings, _tls, _log);
                _inbound.EvictIfFull();
                _inbound.Start(
                    connection, () => connection.RunInbound(socket, ready.Result), e => LogFailure(connection, e));
            }
            catch (Exception e)
            {
                socket?.Dispose();
                if (!_stopping.Task.IsCompleted && e is not SocketException
                    {
                        SocketErrorCode: SocketError.ConnectionAborted or SocketError.ConnectionReset,
                    })
                {
                    // Without a pause, a process that is out of file descriptors would spin.
                    _log.Warning("Cannot accept a connection: {0}.", e.Message);
                    _stopping.Task.Wait(socket is null ? AcceptRetryInterval : TimeSpan.Zero);
                }
            }
        }
    }

    // Akka.Remote reports lost connections, and SocketTls failed handshakes.
    private void LogFailure(SocketConnection connection, Exception e) => _log.Log(
        e is IOException or SocketException or AuthenticationException ? LogLevel.DebugLevel : LogLevel.WarningLevel,
        $"Closed the connection with {connection.RemoteAddress.Host}:{connection.RemoteAddress.Port}: {e.Message}.");

    private Address AddressOf(string host, int port) => new(
        SchemeIdentifier,
        System.Name,
        !IPAddress.TryParse(host, out IPAddress? ip) ? host
            : ip.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{ip}]"
            : ip.ToString(),
        port);
}
