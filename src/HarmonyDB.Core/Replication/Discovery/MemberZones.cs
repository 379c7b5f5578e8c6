using System.Collections.Immutable;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>The members' zones, by their reports. A member that is away keeps its last one. Pure.</summary>
internal sealed class MemberZones(Census census, PresenceTracker presence)
{
    /// <summary>The zone of each member that has one. Replaced whole when it changes.</summary>
    public ImmutableDictionary<MemberId, string> Known { get; private set; } = [];

    /// <summary>Follows the census and the configuration.</summary>
    public void Update(ClusterConfiguration configuration)
    {
        Known = Known.IsEmpty ? Known : Known.RemoveRange(Known.Keys.Where(id => configuration.Find(id) is null));
        foreach (ClusterMember member in configuration.Members)
        {
            if (presence.NodeOf(member, configuration.ClusterId)?.Report?.Zone is { } zone)
            {
                Known = zone.Length == 0 ? Known.Remove(member.Id) : Known.SetItem(member.Id, zone);
            }
        }
    }

    /// <summary>
    /// A warning if one zone has a majority of the voters, although the available nodes would allow spreading them;
    /// otherwise null.
    /// </summary>
    public string? NeedlessMajority(ClusterConfiguration? configuration)
    {
        if (Known.IsEmpty || configuration is null)
        {
            return null;
        }

        string[] voters =
            [.. configuration.Members.Where(m => !m.IsLearner).Select(m => Known.GetValueOrDefault(m.Id, ""))];
        int minority = (voters.Length - 1) / 2;
        (string zone, int count) = voters.CountBy(zone => zone).MaxBy(pair => pair.Value);
        int spreadable = census.Nodes.Where(entry => entry is { IsAvailable: true, Report.Zone.Length: > 0 })
            .CountBy(entry => entry.Report!.Zone)
            .Sum(pair => Math.Min(pair.Value, minority));
        return zone.Length > 0 && count > minority && spreadable >= voters.Length
            ? $"Zone {zone} has {count} of {voters.Length} voters, so its loss would stop the database. A vote moves "
                + "as soon as a spare in another zone has caught up. If this lasts, check the health of the spares."
            : null;
    }
}
