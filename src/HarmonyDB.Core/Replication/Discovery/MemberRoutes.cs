using System.Collections.Immutable;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>Where the members are now, which need not be where the configuration has them. Pure.</summary>
/// <remarks>
/// A new address counts only for a node that is Up in this Akka.Cluster, while the member is not at its old one. An
/// address is contacted only if it was in this Akka.Cluster, or if its member has spoken first. So copies of data
/// directories in another Akka.Cluster neither reach the original nor are accepted by it.
/// </remarks>
internal sealed class MemberRoutes(Census census)
{
    // Longer than the interval of the reports, so that a member outside this Akka.Cluster keeps its address.
    private static readonly TimeSpan ContactTimeout = 2 * Census.ReportInterval;

    private readonly HashSet<string> _contacts = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<MemberId, TimeSpan> _heardAt = [];

    /// <summary>The address of each member that may be contacted. Replaced whole when it changes.</summary>
    public ImmutableDictionary<MemberId, string> Addresses { get; private set; } = [];

    /// <summary>Whether messages may be sent to an address.</summary>
    public bool MayContact(string address) => _contacts.Contains(address) || census.At(address) is not null;

    /// <summary>Whether a message that claims to be a member's came from where that member is.</summary>
    public bool Accepts(MemberId sender, string address, ClusterConfiguration? configuration, TimeSpan now)
    {
        if (configuration?.Find(sender) is not { } member)
        {
            // Its configuration may be newer than this node's (R6).
            return MayContact(address);
        }

        if (!Addresses.TryGetValue(sender, out string? route) && member.IsAt(address))
        {
            route = member.RaftAddress;
            Addresses = Addresses.Add(sender, route);
            _contacts.Add(route);
        }

        if (route is null || !PeerAddress.AreSame(route, address))
        {
            return false;
        }

        _heardAt[sender] = now;
        return true;
    }

    /// <summary>
    /// Records that a member has announced its stop. Its directory may then be accepted at a new address without
    /// waiting for the old one to fall silent.
    /// </summary>
    public void Left(MemberId member) => _heardAt.Remove(member);

    /// <summary>Whether a member may still run at an address.</summary>
    public bool MayBeAt(string address, ClusterMember member, ulong clusterId) =>
        census.At(address) is { } entry && !entry.HoldsOtherThan(clusterId, member);

    /// <summary>Follows the census and the configuration.</summary>
    public void Update(ClusterConfiguration? configuration, TimeSpan now)
    {
        _contacts.UnionWith(census.Nodes.Select(entry => entry.Address));
        var routes = new Dictionary<MemberId, string>();
        foreach (ClusterMember member in configuration?.Members ?? [])
        {
            if (Locate(member, configuration!.ClusterId, now) is { } address)
            {
                routes.Add(member.Id, address);
            }
        }

        if (routes.Count != Addresses.Count || routes.Except(Addresses).Any())
        {
            Addresses = routes.ToImmutableDictionary();
        }

        _contacts.IntersectWith([.. census.Nodes.Select(entry => entry.Address), .. routes.Values]);
        foreach (MemberId removed in _heardAt.Keys.Except(routes.Keys).ToArray())
        {
            _heardAt.Remove(removed);
        }
    }

    private string? Locate(ClusterMember member, ulong clusterId, TimeSpan now)
    {
        string current = Addresses.GetValueOrDefault(member.Id, member.RaftAddress);
        bool wasHeard = _heardAt.TryGetValue(member.Id, out TimeSpan heardAt) && now - heardAt < ContactTimeout;
        if (wasHeard || MayBeAt(current, member, clusterId))
        {
            return current;
        }

        // A node that is held has not ruled out yet that it runs a copy.
        CensusEntry? successor = census.Nodes.FirstOrDefault(entry => entry.Holds(clusterId, member)
            && entry is { Node.Status: not ClusterNodeStatus.Joining, Report.Phase: not NodePhase.Held });
        bool isVacant = census.At(member.RaftAddress)?.HoldsOtherThan(clusterId, member) == true;
        return successor?.Address ?? (!isVacant && MayContact(member.RaftAddress) ? member.RaftAddress : null);
    }
}
