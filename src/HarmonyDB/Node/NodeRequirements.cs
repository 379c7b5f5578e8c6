using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>What a node needs of the ActorSystem that it runs in.</summary>
internal static class NodeRequirements
{
    private const string NoRemoting = "This ActorSystem has no remoting, and so can have no other members. Set akka.actor.provider = cluster, or remote.";

    // Authorities that a cluster may have of its own, old and new ones. An operating system brings more than a hundred.
    private const int OwnAuthoritiesMaximum = 4;

    /// <exception cref="ConfigurationProblemException">The system is not as the settings say.</exception>
    public static void Require(ExtendedActorSystem system, HarmonySettings settings)
    {
        if (system.Name != settings.ActorSystemName)
        {
            throw new ConfigurationProblemException(
                $"This ActorSystem is \"{system.Name}\", but harmony.cluster.actor-system is \"{settings.ActorSystemName}\": peers would not find it. Make them equal on every node.");
        }

        if (settings.Discovery.IsOn)
        {
            RequireCluster(system, settings);
        }

        if (HasPeers(settings) && PeerProblemOf(system, settings) is { } problem)
        {
            throw new ConfigurationProblemException(problem);
        }

        Address own = system.Provider.DefaultAddress;
        if (settings.Members.Count > 1 && own.Host is null)
        {
            throw new ConfigurationProblemException(NoRemoting);
        }

        if (settings.Members.Count > 1 && !IsAt(settings.Self.RaftAddress, own))
        {
            throw new ConfigurationProblemException(
                $"This member's raft-address is {settings.Self.RaftAddress}, but its Akka.Remote is at {own.Host}:{own.Port}: no other member would reach it. Make both the same on this node, "
                + "and in harmony.cluster.members on all (akka.remote.dot-netty.tcp.hostname or public-hostname, and port).");
        }
    }

    /// <summary>Tells of the system's settings that a node runs with, but should not.</summary>
    public static void Warn(Config config, HarmonySettings settings, NodeLog log)
    {
        foreach (string warning in settings.Warnings)
        {
            log.DoubtfulSetting(warning);
        }

        if (CountPeerAuthorities(config) is > OwnAuthoritiesMaximum and var authorities)
        {
            log.TrustsMany(authorities);
        }

        if (new SettingsReader(config) is { UsesPeerTls: true } reader && !PeerTlsSettings.UsesOwnTransport(reader))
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

    /// <summary>How many authorities of this process can certify peers; 0 when no certificate makes a peer.</summary>
    public static int CountPeerAuthorities(Config config)
    {
        if (new SettingsReader(config) is not { AuthenticatesPeers: true, HasPeerPemFiles: false })
        {
            return 0;
        }

        using var trusted = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        return trusted.Certificates.Count;
    }

    /// <summary>
    /// Why a node can have no peers; null when it can. Akka.Remote drops what is larger than a frame, with no more than a line in the log, and Raft would send it for ever (A1).
    /// </summary>
    public static string? PeerProblemOf(ExtendedActorSystem system, HarmonySettings settings)
    {
        long frameBytes = RemotingFrames.SizeBytes(system.Settings.Config);
        int largest = Math.Max(SnapshotSending.ChunkBytes, Math.Max(settings.Limits.RequestBytesMaximum, settings.Raft.AppendBytesMaximum));
        long needed = largest + LimitSettings.RequestOverheadBytes;
        return frameBytes >= needed
            ? null
            : frameBytes == 0
            ? NoRemoting
            : $"akka.remote.dot-netty.tcp.maximum-frame-size is {frameBytes} bytes; harmony.limits, harmony.raft and snapshots need at least {needed}. Raise it, or lower them.";
    }

    private static bool HasPeers(HarmonySettings settings) => settings.Members.Count > 1 || settings.Discovery.IsOn;

    private static void RequireCluster(ExtendedActorSystem system, HarmonySettings settings)
    {
        Akka.Cluster.Cluster cluster;
        try
        {
            cluster = Akka.Cluster.Cluster.Get(system);
        }
        catch (ConfigurationException e)
        {
            throw new ConfigurationProblemException(
                $"harmony.cluster.members-from-akka-cluster is on, but this ActorSystem is in no Akka.Cluster ({e.Message}). Set akka.actor.provider = cluster, and akka.cluster.seed-nodes.");
        }

        if (!cluster.SelfRoles.Contains(settings.Discovery.Role))
        {
            throw new ConfigurationProblemException(
                $"harmony.cluster.role is \"{settings.Discovery.Role}\", which is not among this node's akka.cluster.roles. Add it: nodes without it are no members.");
        }

        if (!IsAt(settings.Self.RaftAddress, cluster.SelfAddress))
        {
            throw new ConfigurationProblemException(
                $"This member's raft-address is {settings.Self.RaftAddress}, but its Akka.Remote is at {cluster.SelfAddress.Host}:{cluster.SelfAddress.Port}: with members-from-akka-cluster both must be the same.");
        }
    }

    private static bool IsAt(string raftAddress, Address remoting) =>
        PeerAddress.AreSame(raftAddress, $"{remoting.Host}:{remoting.Port}");
}
