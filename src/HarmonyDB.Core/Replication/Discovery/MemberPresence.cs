using HarmonyDB.Messages;
using HarmonyDB.Raft;
using MemberProgress = HarmonyDB.Client.MemberProgress;

namespace HarmonyDB.Replication;

/// <summary>Whether a member is present, by the leader's contact with it and by the census.</summary>
internal enum MemberPresence
{
    /// <summary>It responds to the leader, or has not been silent for long.</summary>
    Present,

    /// <summary>It is silent, but its node is in the Akka.Cluster.</summary>
    Silent,

    /// <summary>It is stopping gracefully, or is silent and no node of the Akka.Cluster runs it.</summary>
    Departed,

    /// <summary>It has been silent for <c>replace-after</c>, or another directory runs at its address.</summary>
    Gone,
}

/// <summary>Tracks the presence of each member. All nodes do, so a new leader does not count from zero. Pure.</summary>
/// <param name="census">The nodes.</param>
/// <param name="routes">Where the members are.</param>
/// <param name="replaceAfter">How long a member may be silent before it is gone.</param>
internal sealed class PresenceTracker(Census census, MemberRoutes routes, TimeSpan replaceAfter)
{
    // The leader's report is renewed twice a second, and a new leader has heard no member at first.
    private static readonly TimeSpan SilentAfter = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PauseThreshold = TimeSpan.FromSeconds(5);

    private readonly Dictionary<MemberId, TimeSpan> _silentSince = [];
    private TimeSpan _now;

    /// <summary>Notes which members are silent.</summary>
    /// <param name="configuration">The members.</param>
    /// <param name="progress">The leader's report; empty if there is none.</param>
    /// <param name="now">The time.</param>
    public void Update(ClusterConfiguration configuration, IReadOnlyList<MemberProgress> progress, TimeSpan now)
    {
        if (now - _now >= PauseThreshold)
        {
            // This process was paused. The members may have been running meanwhile.
            _silentSince.Clear();
        }

        _now = now;
        foreach (MemberId removed in _silentSince.Keys.Where(id => configuration.Find(id) is null).ToArray())
        {
            _silentSince.Remove(removed);
        }

        foreach (MemberProgress member in progress)
        {
            if (member is { IsDown: false, LastContact: { } contact } && contact < PauseThreshold)
            {
                _silentSince.Remove(new MemberId(member.MemberId));
            }
            else
            {
                _silentSince.TryAdd(new MemberId(member.MemberId), now);
            }
        }
    }

    /// <summary>Whether the leader has heard a member lately, as far as is known.</summary>
    public bool Responds(ClusterMember member) => !_silentSince.ContainsKey(member.Id);

    /// <summary>
    /// The node of the Akka.Cluster that runs a member, or that is at its address and may run it; null if there is
    /// none.
    /// </summary>
    public CensusEntry? NodeOf(ClusterMember member, ulong clusterId) =>
        routes.Addresses.TryGetValue(member.Id, out string? address) && routes.MayBeAt(address, member, clusterId)
            ? census.At(address)
            : census.Nodes.FirstOrDefault(entry => entry.Holds(clusterId, member));

    /// <summary>A member's presence at the last update.</summary>
    public MemberPresence Of(ClusterMember member, ulong clusterId)
    {
        TimeSpan silence = _now - _silentSince.GetValueOrDefault(member.Id, _now);
        CensusEntry? node = NodeOf(member, clusterId);
        bool isDisplaced = node is null && census.At(member.RaftAddress) is { Identity: { } other }
            && (member.IsBound || !other.IsBlank);
        if (silence >= replaceAfter || (isDisplaced && silence >= SilentAfter))
        {
            return MemberPresence.Gone;
        }

        if (node is { IsLeaving: true })
        {
            return MemberPresence.Departed;
        }

        if (silence < SilentAfter)
        {
            return MemberPresence.Present;
        }

        if (node is null)
        {
            return MemberPresence.Departed;
        }

        return MemberPresence.Silent;
    }
}
