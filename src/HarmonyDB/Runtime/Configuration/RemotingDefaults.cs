using System.Net;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using HarmonyDB.Messages;

namespace HarmonyDB.Configuration;

/// <summary>The defaults that HarmonyDB puts under a configuration's <c>akka</c> section.</summary>
internal static class RemotingDefaults
{
    public const string TlsTransport = "HarmonyDB.Remoting.TlsTransport";
    public const string SocketTransport = "HarmonyDB.Remoting.Sockets.SocketTransport";

    public const string SocketTransportClass =
        $"{HarmonyConfig.Tcp}.transport-class = \"{SocketTransport}, HarmonyDB\"";

    public const string HostNameCheck = $"{HarmonyConfig.Tcp}.ssl.validate-certificate-hostname";

    /// <summary>While a member is down, Akka.Remote logs three lines for each attempt to reach it.</summary>
    public const string QuietLog =
        "akka.actor.mailbox.logger-queue.mailbox-type = \"HarmonyDB.Telemetry.LoggerMailbox, HarmonyDB\"";

    /// <summary>Longer than a node takes to stop: with Akka.NET's 5 s the system could end under it.</summary>
    public const string StopTimeout = "akka.coordinated-shutdown.phases.before-actor-system-terminate.timeout = 15s";

    /// <summary>The largest request that any member may allow, and room for its envelope.</summary>
    public const int FrameBytes = LimitSettings.RequestBytesLargest + (1 << 20);

    private const string TlsTransportClass = $"{HarmonyConfig.Tcp}.transport-class = \"{TlsTransport}, HarmonyDB\"";

    private static string Common => $$"""
        {{StopTimeout}}

        akka.remote {
          # Shorter than a request waits, so that a peer that is back is reached in time.
          retry-gate-closed-for = 1s

          # Each node writes only to connections that it opened. Otherwise, when two connect to each other at once,
          # one may write forever to a connection that the other no longer reads.
          use-passive-connections = off

          # Replaces a silent connection. TCP alone would retry only after as long as a partition has lasted.
          transport-failure-detector {
            implementation-class = "HarmonyDB.Dispatch.RunningTimeFailureDetector, HarmonyDB"
            heartbeat-interval = 1s
            acceptable-heartbeat-pause = 10s
          }

          # A thread for peer traffic, so that heartbeats do not wait for the thread pool.
          default-remote-dispatcher {
            type = Dispatcher
            executor = "HarmonyDB.Dispatch.PinnedThreadExecutorConfigurator, HarmonyDB"
          }

          dot-netty.tcp {
            connection-timeout = 3s
            batching.enabled = off
            maximum-frame-size = {{FrameBytes}}b

            # A fixed size turns off the kernel's autotuning and caps throughput at size / round-trip time.
            send-buffer-size = 0b
            receive-buffer-size = 0b

            # Otherwise another node on this machine could listen at the same address, and peers would reach either.
            tcp-reuse-addr = off
          }
        }
        """;

    /// <summary>What a node needs in any ActorSystem, an application's too.</summary>
    /// <param name="config">The application's configuration.</param>
    /// <param name="ssl">The system's TLS from code; null if it has none, or that is not known.</param>
    /// <exception cref="ConfigurationProblemException">The cluster key cannot be used.</exception>
    public static string ForAnySystem(Config config, DotNettySslSetup? ssl = null)
    {
        var reader = new SettingsReader(config) { SslSetup = ssl };
        if (reader.HasClusterKey && ClusterKey.From(reader) is null)
        {
            // Remoting would report the same, but buried in its log.
            throw new ConfigurationProblemException([.. reader.Problems.Distinct()]);
        }

        // Nodes that share a certificate would all reject each other.
        bool sharesCertificate = reader.Switch($"{HarmonyConfig.Tcp}.ssl.suppress-validation")
            || Pkcs12File.IsForAnotherHost(config.GetConfig(HarmonyConfig.Tcp) ?? Config.Empty);
        return Common
            + (sharesCertificate ? "" : $"\n{HostNameCheck} = on")
            + (reader.UsesPeerTls ? $"\n{HarmonyConfig.Tcp}.enable-ssl = on" : "")
            + (reader.UsesPeerTls || reader.HasClusterKey ? $"\n{TlsTransportClass}" : "")
            + (TransportSettings.ChoosesSockets(reader) ? $"\n{SocketTransportClass}" : "");
    }

    /// <summary>What a system gets that is made for the node: its provider, log, scheduler and address.</summary>
    public static string ForOwnSystem(NodeSettings settings)
    {
        DnsEndPoint advertised = PeerAddress.Parse(settings.Self.RaftAddress)!;
        DnsEndPoint listen = settings.Peer.Listen ?? advertised;
        bool isIpv6 = advertised.Host.Contains(':');
        return $$"""
            akka {
              actor.provider = remote
              loglevel = INFO
              stdout-loglevel = WARNING
              log-dead-letters = off
              scheduler.implementation = "HarmonyDB.Dispatch.TicklessScheduler, HarmonyDB"
            }
            {{HostNameCheck}} = on
            {{HarmonyConfig.Tcp}} {
              hostname = "{{listen.Host}}"
              port = {{listen.Port}}
              public-hostname = "{{(settings.Peer.Listen is null ? "" : advertised.Host)}}"
              public-port = {{(settings.Peer.Listen is null ? 0 : advertised.Port)}}

              # Akka.Remote resolves names in one address family: that of this member's own address.
              dns-use-ipv6 = {{(isIpv6 ? "on" : "off")}}
            }
            """;
    }
}
