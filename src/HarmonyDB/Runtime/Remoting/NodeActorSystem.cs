using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration;

namespace HarmonyDB.Remoting;

/// <summary>Creates the ActorSystem of a node that has it to itself, as under <c>harmony start</c>.</summary>
public static class NodeActorSystem
{
    private const string Closed = "\"HarmonyDB.Remoting.ClosedSerializer, HarmonyDB\"";

    // Akka.Cluster's serializer stays, for members that follow Akka.Cluster. It reads no type names either.
    private const string ClosedPort = $$"""
        akka.actor.serializers {
          json = {{Closed}}
          bytes = {{Closed}}
          primitive = "HarmonyDB.Remoting.StringSerializer, HarmonyDB"
          proto = {{Closed}}
          daemon-create = {{Closed}}
          akka-misc = {{Closed}}
          akka-system-msg = {{Closed}}
          akka-containers = "HarmonyDB.Remoting.SelectionSerializer, HarmonyDB"
        }
        """;

    // The closed port carries no system messages. By default each connection checks for their acks every 150 ms.
    private const string NoSystemMessages = "akka.remote.system-message-ack-piggyback-timeout = 20s";

    // No application's messages use remoting's thread here, so Raft can: that saves two handoffs for each message.
    private const string RaftOnRemotingThread = """
        akka.actor.deployment { "/harmony/raft" { dispatcher = "akka.remote.default-remote-dispatcher" } }
        """;

    /// <summary>
    /// Creates a system as <see cref="HarmonyConfig.CreateActorSystem"/> does, with two differences. It first waits for
    /// the node's own host name to resolve. And its port accepts only HarmonyDB's messages: no JSON, no remote
    /// deployment, no death watch, no <c>PoisonPill</c>. Do not use it for remote actors of your own.
    /// </summary>
    /// <param name="config">As for <see cref="HarmonyConfig.ForActorSystem"/>.</param>
    /// <param name="warn">Receives a sentence when the node has to wait for its name.</param>
    /// <param name="cancellationToken">Ends that wait.</param>
    /// <returns>The running system, which the caller terminates.</returns>
    /// <exception cref="ConfigurationProblemException">
    /// Settings are wrong, the files for peer TLS cannot be used, or the name does not resolve in time.
    /// </exception>
    public static Task<ActorSystem> CreateAsync(
        Config config, Action<string> warn, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(warn);
        return CreateAsync(config, warn, LocalHostName.LookUpAsync, cancellationToken);
    }

    /// <summary>Whether a system was made here.</summary>
    internal static bool HasClosedPort(ActorSystem system) =>
        $"\"{system.Settings.Config.GetString("akka.actor.serializers.akka-misc")}\"" == Closed;

    internal static async Task<ActorSystem> CreateAsync(
        Config config,
        Action<string> warn,
        Func<string, CancellationToken, Task<IPAddress[]>> lookUp,
        CancellationToken cancellationToken)
    {
        NodeSettings settings = NodeSettings.From(config);
        if (settings.Peer.Tls is { } tls)
        {
            // Remoting would report the same, but buried in its log.
            _ = CertificateTrust.Open(tls);
        }

        Config tcp = HarmonyConfig.ForActorSystem(config).GetConfig(HarmonyConfig.Tcp);
        string host = tcp.GetString("hostname") is { Length: > 0 } given ? given : IPAddress.Any.ToString();
        string advertised = tcp.GetString("public-hostname") is { Length: > 0 } name ? name : host;
        AddressFamily preferred =
            tcp.GetBoolean("dns-use-ipv6") ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        IPAddress listen = await LocalHostName.ResolveAsync(
            host, preferred, settings.ResolveTimeout, warn, lookUp, cancellationToken).ConfigureAwait(false);

        // Peers' names are resolved in the family of this node's own. Behind NAT its name may not resolve here.
        IPAddress[] own = advertised == host ? [listen]
            : IPAddress.TryParse(advertised, out IPAddress? literal) ? [literal]
            : await lookUp(advertised, cancellationToken).ConfigureAwait(false);
        bool isIpv6 = own.DefaultIfEmpty(listen).All(address => address.AddressFamily == AddressFamily.InterNetworkV6);

        Config resolved = HarmonyConfig.Parse(
            $$"""{{HarmonyConfig.Tcp}} { hostname = "{{listen}}", public-hostname = "{{advertised}}" }""");
        Config defaults = HarmonyConfig.Parse(
            $"{ClosedPort}\n{NoSystemMessages}\n{RaftOnRemotingThread}\n"
            + $"{HarmonyConfig.Tcp}.dns-use-ipv6 = {(isIpv6 ? "on" : "off")}");
        Config seed = settings.Discovery.IsOn
            ? OnlySeedNode.Withhold(HarmonyConfig.ForActorSystem(config))
            : Config.Empty;
        return HarmonyConfig.CreateActorSystem(resolved.WithFallback(seed).WithFallback(config).WithFallback(defaults));
    }
}
