using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.IO;
using Akka.Remote.Transport;
using Akka.Remote.Transport.DotNetty;
using HarmonyDB.Configuration;

namespace HarmonyDB.Remoting;

/// <summary>Akka.Remote's TCP transport with TLS, hosted in a small ActorSystem of its own.</summary>
/// <remarks>
/// When an outbound TLS handshake fails, the transport runs the coordinated shutdown of its ActorSystem. One peer with
/// an expired certificate, or one that dies during a handshake, would stop every node that connects to it. Here that
/// shutdown runs in a system where it does nothing. That system also carries the <see cref="DotNettySslSetup"/> for
/// a cluster key or <c>harmony.peer.tls</c>, so configuration alone is enough to turn it on.
/// </remarks>
internal sealed class TlsTransport : Transport
{
    private const string TcpTransport = "Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote";

    private const string HostDefaults = """
        akka {
          actor.provider = local
          loggers = []
          stdout-loglevel = OFF
          log-dead-letters = off
          scheduler.tick-duration = 100ms
          coordinated-shutdown {
            terminate-actor-system = off
            run-by-actor-system-terminate = off
            run-by-clr-shutdown-hook = off
          }
        }
        """;

    private readonly ActorSystem _host;
    private readonly Transport _tcp;
    private readonly bool _hasKey;

    /// <summary>Called by Akka.Remote, for <c>transport-class</c>.</summary>
    /// <exception cref="ConfigurationProblemException">The key or the certificates cannot be used.</exception>
    public TlsTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        ILoggingAdapter log = Logging.GetLogger(system, "HarmonyDB.Remoting");
        ActorSystemSetup setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(
            HarmonyConfig.Parse($"{HostDefaults}\nakka.loglevel = {system.Settings.LogLevel}")));
        var reader = new SettingsReader(system.Settings.Config);
        CertificateTrust? trust = null;
        if (reader.HasClusterKey)
        {
            ClusterKey key = ClusterKey.From(reader) ?? throw new ConfigurationProblemException(reader.Problems[0]);
            setup = setup.WithSetup(CreateSslSetup(ClusterKeyTrust.For(system, key)));
            config = HarmonyConfig.Parse("enable-ssl = on").WithFallback(config);
            _hasKey = true;
        }
        else if (PeerTlsSettings.From(reader) is { } tls)
        {
            trust = CertificateTrust.Open(tls);
            setup = setup.WithSetup(CreateSslSetup(trust));
        }
        else if (system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } own)
        {
            setup = setup.WithSetup(own.Value);
        }

        _host = ActorSystem.Create(system.Name, setup);
        system.WhenTerminated.ContinueWith(_ => _host.Terminate(), TaskScheduler.Default);
        try
        {
            IActorRef forwarder = _host.ActorOf(Props.Create(() => new LogForwarder(system.EventStream)));
            _host.EventStream.Subscribe(forwarder, typeof(LogEvent));
            _tcp = (Transport)Activator.CreateInstance(Type.GetType(TcpTransport, throwOnError: true)!, _host, config)!;
        }
        catch
        {
            _host.Terminate();
            throw;
        }

        trust?.ReloadUntil(system.WhenTerminated, log);
        if (!setup.Get<DotNettySslSetup>().HasValue && config.GetBoolean("enable-ssl"))
        {
            ReportPkcs12Expiry(config.GetConfig("ssl"), log);
        }
    }

    // Addresses identify the nodes of an Akka.Cluster, so a key that is added to a running one must not change them.
    public override string SchemeIdentifier => _hasKey ? "tcp" : _tcp.SchemeIdentifier;

    public override long MaximumPayloadBytes => _tcp.MaximumPayloadBytes;

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        (Address address, var ready) = await _tcp.Listen().ConfigureAwait(false);
        return (address.WithProtocol(SchemeIdentifier), ready);
    }

    public override bool IsResponsibleFor(Address remote) => _tcp.IsResponsibleFor(remote);

    public override Task<AssociationHandle> Associate(Address remoteAddress) => _tcp.Associate(remoteAddress);

    public override Task<bool> Shutdown() => _tcp.Shutdown();

    private static DotNettySslSetup CreateSslSetup(IPeerTrust trust)
    {
        return DotNettySslSetup.FromSource(
            TlsCertificateSource.FromCallback(() => trust.Certificate.TargetCertificate),
            suppressValidation: false,
            requireMutualAuthentication: true,
            validateCertificateHostname: true,
            Validate);

        // The errors are those of the process-wide trust store, which does not count here.
        bool Validate(
            X509Certificate2? certificate, X509Chain? chain, string peer, SslPolicyErrors _, ILoggingAdapter log)
        {
            // An outbound connection names its peer by an Akka address, an inbound one by its socket's endpoint.
            string? dialedHost = peer.Contains("://", StringComparison.Ordinal) ? new Uri(peer).DnsSafeHost : null;
            string? problem = certificate is null
                ? "it presents no certificate"
                : trust.FindProblem(certificate, chain?.ChainPolicy.ExtraStore ?? [], dialedHost);
            if (problem is not null)
            {
                log.Error("The peer at {0} is rejected: {1}.", peer, problem);
            }

            return problem is null;
        }
    }

    // DotNetty does not show the certificate that it has loaded, so the file is read again.
    private void ReportPkcs12Expiry(Config ssl, ILoggingAdapter log)
    {
        if (ssl.GetBoolean("certificate.use-thumbprint-over-file") || !File.Exists(ssl.GetString("certificate.path")))
        {
            return;
        }

        try
        {
            using X509Certificate2 certificate = Pkcs12File.Load(ssl);
            CertificateExpiry.ReportUntil(System.WhenTerminated, certificate, log);
        }
        catch (CryptographicException e)
        {
            log.Warning("The expiry of the certificate in {0} cannot be reported: {1}", Pkcs12File.Setting, e.Message);
        }
    }

    private sealed class LogForwarder : ReceiveActor
    {
        public LogForwarder(EventStream target)
        {
            Receive<LogEvent>(logEvent =>
            {
                // It would announce a shutdown that does not happen.
                if (logEvent.LogClass != typeof(CoordinatedShutdown))
                {
                    target.Publish(logEvent);
                }
            });
        }
    }
}
