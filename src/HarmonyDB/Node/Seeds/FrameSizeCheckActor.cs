using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>
/// Warns once of a node in the Akka.Cluster that embeds no HarmonyDB, and so lacks its frame size. Such a node closes
/// its connection when a larger message arrives, which also loses the messages behind it.
/// </summary>
/// <remarks>Akka.Remote does not show a peer's settings, so it looks for an actor that each of our nodes has.</remarks>
internal sealed class FrameSizeCheckActor : ReceiveActor, IWithTimers
{
    /// <summary>The Akka.Cluster role with which a node declares that it has HarmonyDB's remoting settings.</summary>
    public const string Role = "harmony-remoting";

    // A node may start its database only after it has joined.
    private static readonly TimeSpan StartTime = TimeSpan.FromSeconds(5);

    /// <summary>Creates the actor.</summary>
    public FrameSizeCheckActor(NodeSettings settings, NodeLog log)
    {
        var cluster = Cluster.Get(Context.System);
        cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.MemberUp));

        // A member may be a server, whose port takes no Identify.
        bool IsKnown(Member node) => node.Address == cluster.SelfAddress
            || node.HasRole(Role) || node.HasRole(settings.Discovery.Role)
            || settings.Members.Any(member => PeerAddress.AreSame(member.RaftAddress, HostAndPort(node.Address)));

        Receive<ClusterEvent.MemberUp>(up =>
        {
            if (!IsKnown(up.Member))
            {
                Timers.StartSingleTimer(up.Member.Address, new Check(up.Member.Address), StartTime);
            }
        });
        Receive<Check>(check => Context.ActorSelection($"{check.Node}/system/{SecondClusterActor.Name}")
            .Tell(new Identify(HostAndPort(check.Node))));
        Receive<ActorIdentity>(identity =>
        {
            if (identity.Subject is null)
            {
                log.DoubtfulSetting(Warning($"{identity.MessageId}"));
                Context.Stop(Self);
            }
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Whether a system has the frame size from HarmonyDB's defaults, and can ask other nodes.</summary>
    public static bool IsNeeded(ActorSystem system) =>
        RemotingFrames.SizeBytes(system.Settings.Config) == RemotingDefaults.FrameBytes
        && !Remoting.NodeActorSystem.HasClosedPort(system);

    private static string HostAndPort(Address node) => $"{node.Host}:{node.Port}";

    private static string Warning(string node) =>
        $"The node {node} of this Akka.Cluster seems to lack the remoting settings that WithHarmonyDb adds. A message "
        + "to it above 128,000 bytes would close the connection, and lose other messages too. Add these lines there, "
        + $"and on any such node: {HarmonyConfig.Tcp}.maximum-frame-size = {RemotingDefaults.FrameBytes}b, "
        + $"akka.remote.use-passive-connections = off. The role \"{Role}\" there ends this warning.";

    private sealed record Check(Address Node) : INoSerializationVerificationNeeded;
}
