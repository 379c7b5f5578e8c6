using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Configuration;
using HarmonyDB.Dispatch;
using HarmonyDB.Messages;
using HarmonyDB.Replication;

namespace HarmonyDB.Actors;

/// <summary>Gives the replica Akka.Cluster's view of the nodes with the database's role. It decides nothing.</summary>
internal sealed class ClusterMembershipActor : ReceiveActor, IWithTimers
{
    /// <summary>The actor's name under the node's root actor.</summary>
    public const string Name = "cluster";

    // Cluster.State is updated by another subscriber, and so may lag behind an event.
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    private readonly Cluster _cluster = Cluster.Get(Context.System);

    /// <summary>Creates the actor.</summary>
    /// <param name="role">The role.</param>
    /// <param name="raft">RaftActor.</param>
    /// <param name="complete">Adds what the node knows of itself to the list of nodes.</param>
    public ClusterMembershipActor(string role, IActorRef raft, Func<ClusterNode[], ClusterView> complete)
    {
        ReceiveAny(_ => raft.Tell(new ClusterSeen(complete(NodesOf(_cluster.State, role)))));
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Props of the actor.</summary>
    public static Props Props(string role, IActorRef raft, Func<ClusterNode[], ClusterView> complete) =>
        Akka.Actor.Props.Create(() => new ClusterMembershipActor(role, raft, complete))
            .WithMailbox(NodeDispatchers.Mailbox);

    /// <inheritdoc/>
    protected override void PreStart()
    {
        _cluster.Subscribe(Self, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
        Timers.StartPeriodicTimer("tick", ClockTick.Instance, TickInterval);
    }

    /// <inheritdoc/>
    protected override void PostStop() => _cluster.Unsubscribe(Self);

    private static ClusterNode[] NodesOf(ClusterEvent.CurrentClusterState state, string role) =>
    [
        .. from member in state.Members.Order(Member.AgeOrdering)
           where member.HasRole(role) && member.Status is not (MemberStatus.Down or MemberStatus.Removed)
           let address = PeerAddress.Normalize($"{member.Address.Host}:{member.Address.Port}").ToLowerInvariant()
           select new ClusterNode(
               address,
               DiscoverySettings.NameOf(address),
               member.UniqueAddress.Uid,
               member.Status switch
               {
                   MemberStatus.Up => ClusterNodeStatus.Up,
                   MemberStatus.Leaving or MemberStatus.Exiting => ClusterNodeStatus.Leaving,
                   _ => ClusterNodeStatus.Joining,
               },
               !state.Unreachable.Contains(member)),
    ];
}
