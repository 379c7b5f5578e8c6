using HarmonyDB.Replication;

namespace HarmonyDB.Simulation;

/// <summary>
/// Akka.Cluster's membership as its leader sees it. No status changes while a member is unreachable, and a crashed
/// member is downed after a while, or as soon as another process joins from its address.
/// </summary>
internal sealed class AkkaClusterModel
{
    private static readonly TimeSpan GossipRound = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan UnreachableAfter = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan DownedAfter = TimeSpan.FromSeconds(12);

    private readonly List<Membership> _members = [];

    /// <summary>As <c>akka.cluster.min-nr-of-members</c>.</summary>
    public int MinMembers { get; set; } = 1;

    public bool Has(Pod pod) => _members.Exists(member => member.Pod == pod);

    public void Join(Pod pod, TimeSpan now)
    {
        _members.RemoveAll(member => member.Pod.Address == pod.Address);
        _members.Add(new Membership(pod) { Since = now });
    }

    public void Leave(Pod pod, TimeSpan now)
    {
        if (_members.Find(member => member.Pod == pod) is { Status: not ClusterNodeStatus.Leaving } member)
        {
            member.Status = ClusterNodeStatus.Leaving;
            member.Since = now;
        }
    }

    public void Step(TimeSpan now)
    {
        // An Akka.Cluster ends with its last process.
        bool hasEnded = _members.TrueForAll(member => !member.Pod.IsRunning);
        _members.RemoveAll(member => hasEnded || now - member.Pod.EndedAt >= DownedAfter);
        bool hasConverged = _members.TrueForAll(m => m.Pod.IsRunning || m.Status == ClusterNodeStatus.Leaving);
        foreach (Membership member in _members.Where(m => hasConverged && now - m.Since >= GossipRound).ToArray())
        {
            if (member.Status == ClusterNodeStatus.Leaving)
            {
                _members.Remove(member);
            }
            else if (_members.Count >= MinMembers)
            {
                member.Status = ClusterNodeStatus.Up;
            }
        }
    }

    /// <summary>The members, oldest first; none for a node that is no member.</summary>
    public ClusterNode[] ViewOf(Pod pod, TimeSpan now) => !Has(pod) ? [] :
    [
        .. _members.Select(member => new ClusterNode(
            member.Pod.Address,
            member.Pod.Address,
            member.Pod.Uid,
            member.Status,
            IsReachable: !(now - member.Pod.EndedAt >= UnreachableAfter))),
    ];

    private sealed record Membership(Pod Pod)
    {
        public ClusterNodeStatus Status { get; set; }

        public TimeSpan Since { get; set; }
    }
}
