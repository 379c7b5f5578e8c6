using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using HarmonyDB.Configuration;
using HarmonyDB.Dispatch;
using HarmonyDB.Messages;
using HarmonyDB.Remoting;
using HarmonyDB.Replication;
using HarmonyDB.Telemetry;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Node;

/// <summary>What a node needs of the ActorSystem that it runs in.</summary>
internal static class NodeRequirements
{
    private const string NoRemoting = "This ActorSystem has no remoting, and so can have no other members. Set "
        + "akka.actor.provider = cluster, or remote.";

    // Authorities that a cluster may have of its own, old and new ones. An operating system brings more than a hundred.
    private const int OwnAuthoritiesMaximum = 4;

    private static readonly Config Dispatchers = ConfigurationFactory.ParseString(NodeDispatchers.Definitions);

    /// <summary>Checks a database's setup against its system, and prepares the system and the process for it.</summary>
    /// <param name="system">The system.</param>
    /// <param name="setup">The setup.</param>
    /// <param name="loggers">Where the node logs; null for the system's own log.</param>
    /// <returns>The node's log.</returns>
    /// <exception cref="ConfigurationProblemException">With every problem. Nothing was changed.</exception>
    public static NodeLog Prepare(ExtendedActorSystem system, DatabaseSetup setup, ILoggerFactory? loggers)
    {
        BuildCheck.Run();
        NodeSettings settings = setup.Settings;
        if (ProblemsOf(system, setup) is [_, ..] problems)
        {
            throw new ConfigurationProblemException(problems);
        }

        if (Client.Budgets.OptionProblem is { } option)
        {
            throw new ConfigurationProblemException(option);
        }

        ILoggerFactory factory = NodeLogging.Register(system, loggers).Factory;
        var log = new NodeLog(
            factory.CreateLogger(DatabaseScope.CategoryOf(settings.DatabaseName)), settings.DatabaseName);
        system.Settings.InjectTopLevelFallback(Dispatchers);
        if (setup.IsConnected)
        {
            Array.ForEach([.. settings.Warnings.Select(setup.WithOwnPaths)], log.DoubtfulSetting);
            if (setup.SetsMinPoolThreads)
            {
                RaisePoolMinimum(setup, log);
            }

            return log;
        }

        // Not in code: Akka.NET forgets serializers that were added there when another extension brings its defaults.
        system.Settings.InjectTopLevelFallback(HarmonyConfig.Akka);

        if (NeedsRemoting(setup) || settings.Joins)
        {
            RaisePoolMinimum(setup, log);
        }

        Warn(system.Settings.Config, settings, log, DatabaseSetup.SslSetupOf(system));
        if (settings.Discovery.IsOn && DowningDefaults.Doubt(system) is { } doubt)
        {
            log.DoubtfulSetting(doubt);
        }

        if (settings.Peer.Transport.UsesSockets && system.Provider.DefaultAddress.Host is null)
        {
            log.DoubtfulSetting("harmony.transport has no effect without remoting. Add remoting, or remove it.");
        }

        RetryGateGuard.Start(system, TimeProvider.System, log);
        return log;
    }

    /// <summary>All that is wrong with a database's setup in its system, each with its remedy.</summary>
    public static IReadOnlyList<string> ProblemsOf(ExtendedActorSystem system, DatabaseSetup setup) =>
        [.. setup.Problems.Concat(SystemProblemsOf(system, setup)).Distinct().Select(setup.WithOwnPaths)];

    /// <summary>Warns of ActorSystem settings that work but are inadvisable.</summary>
    public static void Warn(Config config, NodeSettings settings, NodeLog log, DotNettySslSetup? ssl = null)
    {
        foreach (string warning in settings.Warnings)
        {
            log.DoubtfulSetting(warning);
        }

        var reader = new SettingsReader(config);
        if (PeerProtections.MissingHostNameCheck(reader, ssl) is { } setting)
        {
            log.DoubtfulSetting(
                $"{setting} is off, so any accepted certificate passes for any HarmonyDB node. "
                + $"Give each node a certificate for its own host, in {PeerTlsSettings.Section}.");
        }

        if (reader.UsesPeerTls && !PeerTlsSettings.UsesOwnTransport(reader))
        {
            log.DoubtfulSetting(
                "With Akka.Remote's own TLS transport, one failed handshake with a peer terminates this ActorSystem. "
                + "Create it with HarmonyConfig.ForRemoting, which prevents that.");
        }

        if (HasPeers(settings) && config.GetBoolean("akka.remote.use-passive-connections"))
        {
            log.PassiveConnections();
        }
    }

    /// <summary>
    /// Why a node can have no peers; null when it can. Akka.Remote drops what is larger than a frame, with no more than
    /// a line in the log, and Raft would send it forever (A1).
    /// </summary>
    public static string? PeerProblemOf(ExtendedActorSystem system, NodeSettings settings)
    {
        if (settings.IsTemporary)
        {
            return TemporaryDatabase.HasNoPeers;
        }

        long frameBytes = RemotingFrames.SizeBytes(system.Settings.Config);
        int largest = Math.Max(
            SnapshotWindow.ChunkBytes,
            Math.Max(settings.Limits.RequestBytesMaximum, settings.Raft.AppendBytesMaximum));
        long needed = largest + LimitSettings.RequestOverheadBytes;
        return system.Provider.DefaultAddress.Host is null
            ? NoRemoting
            : frameBytes >= needed
            ? null
            : $"akka.remote.dot-netty.tcp.maximum-frame-size is {frameBytes} bytes; harmony.limits, harmony.raft and "
                + $"snapshots need at least {needed}. Raise it, or lower them.";
    }

    private static bool HasPeers(NodeSettings settings) => settings.Members.Count > 1 || settings.Discovery.IsOn;

    private static bool NeedsRemoting(DatabaseSetup setup) =>
        HasPeers(setup.Settings) || setup is { WhyDataless: not null, IsConnected: false };

    private static IEnumerable<string> SystemProblemsOf(ExtendedActorSystem system, DatabaseSetup setup)
    {
        (NodeSettings settings, bool hasPeers) = (setup.Settings, NeedsRemoting(setup));
        if (system.Name != settings.ActorSystemName)
        {
            yield return $"This ActorSystem is \"{system.Name}\", but harmony.cluster.actor-system is "
                + $"\"{settings.ActorSystemName}\": peers would not find it. Make them equal on every node.";
        }

        if (setup.IsConnected && DowningDefaults.Follows(system, settings.DatabaseName))
        {
            yield return "The split brain resolver follows the quorum of a database that has a connection string, "
                + "whose members are outside this Akka.Cluster. Use Akka.NET's own resolver: remove "
                + $"akka.cluster.downing-provider-class and {DowningDefaults.Lease}.";
        }

        if (settings.Discovery.IsOn && !system.Settings.HasCluster)
        {
            yield return "harmony.cluster.members-from-akka-cluster is on, but this ActorSystem is in no Akka.Cluster. "
                + "Set akka.actor.provider = cluster, and akka.cluster.seed-nodes.";
            yield break;
        }

        if (settings.Discovery.IsOn && setup.WhyDataless is null
            && !Akka.Cluster.Cluster.Get(system).SelfRoles.Contains(settings.Discovery.Role))
        {
            yield return $"harmony.cluster.role is \"{settings.Discovery.Role}\", which is not among this node's "
                + "akka.cluster.roles. Add it: nodes without it cannot be members.";
        }

        if (settings.IsTemporary && SeedNodes.NameAnotherNode(system))
        {
            yield return $"akka.cluster.seed-nodes names another node. {TemporaryDatabase.HasNoPeers}";
        }

        Address own = system.Provider.DefaultAddress;
        if (own.Host is not null && PortProblemOf(system, settings.Peer) is { } open)
        {
            yield return open;
        }

        if (hasPeers && PeerProblemOf(system, settings) is { } problem)
        {
            yield return problem;
        }

        // A member that the list does not have has a stand-in for its address.
        if (hasPeers && own.Host is not null && settings.Members.Contains(settings.Self)
            && !IsAt(settings.Self.RaftAddress, own))
        {
            yield return $"This member's raft-address is {settings.Self.RaftAddress}, but its Akka.Remote is at "
                + $"{own.Host}:{own.Port}: no other member would reach it. Make both the same on this node, and in "
                + "harmony.cluster.members on all (akka.remote.dot-netty.tcp.hostname or public-hostname, and port).";
        }
    }

    // The settings alone show neither what the transport was made with, nor what this process trusts.
    private static string? PortProblemOf(ActorSystem system, PeerSettings peer)
    {
        if (peer.Key is { } key && !ClusterKeyTrust.IsInUse(system, key))
        {
            return $"{ClusterKey.Setting} (ClusterKey) would be ignored: remoting has started without it, or with "
                + "another one. Set it once for all databases, as an option of WithHarmonyDb or in the configuration "
                + $"that HarmonyConfig.ForRemoting gets, and leave {HarmonyConfig.Tcp}.transport-class unset.";
        }

        var reader = new SettingsReader(system.Settings.Config);
        if (peer.ExposedBy is { } setting
            && PeerProtections.CountAuthorities(reader, DatabaseSetup.SslSetupOf(system)) is var count
            && count > OwnAuthoritiesMaximum)
        {
            return $"This member's {setting} is not loopback, and a certificate from any of the {count} CAs that this "
                + $"process trusts would make a peer. Name your own CA in {PeerTlsSettings.Section}.trusted-ca-file, "
                + "with cert-file and key-file; or on Linux set SSL_CERT_FILE=peers-ca.pem and an empty SSL_CERT_DIR. "
                + "Or set harmony.server.insecure = on if the network is protected otherwise.";
        }

        return null;
    }

    // Sockets complete on the thread pool, which adds threads beyond its minimum only about once a second.
    private static void RaisePoolMinimum(DatabaseSetup setup, NodeLog log)
    {
        int wanted = setup.Settings.MinPoolThreads;
        if (!Client.ThreadPoolMinimum.RaiseTo(wanted) && setup.SetsMinPoolThreads)
        {
            log.DoubtfulSetting(
                $"harmony.min-pool-threads = {wanted} has no effect, because the runtime refused it. That happens if "
                + "its configuration fixes the minimum (System.Threading.ThreadPool.MinThreads), or the maximum is "
                + "lower. Change those instead.");
        }
    }

    private static bool IsAt(string raftAddress, Address remoting) =>
        PeerAddress.AreSame(raftAddress, $"{remoting.Host}:{remoting.Port}");
}
