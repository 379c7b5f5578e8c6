namespace HarmonyDB.Replication;

/// <summary>What Akka.Cluster says of the nodes that have the database's role.</summary>
/// <param name="Nodes">Oldest first, this node among them. Empty until it has joined an Akka.Cluster.</param>
/// <param name="StoreBytes">The bytes in use in this node's store, for messages to operators.</param>
/// <param name="IsLeaving">Whether this node is stopping gracefully, so that a spare should take over its vote.</param>
internal sealed record ClusterView(IReadOnlyList<ClusterNode> Nodes, long StoreBytes, bool IsLeaving);

/// <summary>A member of Akka.Cluster that is not Down.</summary>
/// <param name="Address">The <c>host:port</c> of its remoting.</param>
/// <param name="Name">The name of a database member at that address.</param>
/// <param name="Uid">Distinguishes its ActorSystem from earlier ones at the same address.</param>
/// <param name="Status">Its status.</param>
/// <param name="IsReachable">False while any node's failure detector misses it.</param>
internal sealed record ClusterNode(string Address, string Name, long Uid, ClusterNodeStatus Status, bool IsReachable);

/// <summary>The statuses of Akka.Cluster that the database distinguishes.</summary>
internal enum ClusterNodeStatus
{
    /// <summary>Joining or WeaklyUp.</summary>
    Joining,

    /// <summary>Up.</summary>
    Up,

    /// <summary>Leaving or Exiting.</summary>
    Leaving,
}
