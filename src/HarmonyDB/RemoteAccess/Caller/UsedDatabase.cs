using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>
/// Keeps a node without data with one database: the cluster that it has used, and those restored from it. Pure.
/// </summary>
/// <remarks>
/// The time of the bootstrap identifies a database, since every restore keeps it. Members before 0.11.0 do not report
/// it, so their clusters are accepted.
/// </remarks>
/// <param name="pinnedClusterId">The only cluster that the node may use; 0 for any.</param>
internal sealed class UsedDatabase(ulong pinnedClusterId)
{
    /// <summary>The time that a member reports until it has received its cluster's configuration.</summary>
    public const long UnknownYet = -1;

    private ulong _clusterId;
    private long? _createdAt;

    /// <summary>Records that the node uses the cluster of a member.</summary>
    public void Use(MemberState member)
    {
        if (member is { HasCreatedAt: true, CreatedAt: not UnknownYet })
        {
            _createdAt = member.CreatedAt;
        }

        _clusterId = member.ClusterId;
    }

    /// <summary>Whether the node may use a member.</summary>
    public bool Accepts(MemberState member)
    {
        if (IsTooOld(member))
        {
            return false;
        }

        if (pinnedClusterId != 0)
        {
            return member.ClusterId == pinnedClusterId;
        }

        // A member without a cluster serves nothing, but reports whether it waits for a restore.
        if (member.ClusterId == 0 || member.ClusterId == _clusterId)
        {
            return true;
        }

        return _createdAt is null || !member.HasCreatedAt || member.CreatedAt == _createdAt;
    }

    /// <summary>Why a member is not accepted, with the remedy; null if it does not know its database yet.</summary>
    public string? Explain(MemberState member)
    {
        if (IsTooOld(member))
        {
            return $"Its cluster is at version {member.ClusterVersion}. Upgrade all members to 0.10.0 or later first; "
                + "with auto-upgrade off, then run 'harmony upgrade finalize'.";
        }

        if (pinnedClusterId != 0 && member.ClusterId != 0)
        {
            return $"It has cluster {member.ClusterId:x16}, but cluster.id is {pinnedClusterId:x16}. Correct that "
                + "setting, or the endpoints, seed nodes or members.";
        }

        return member.ClusterId == 0 || member.CreatedAt == UnknownYet
            ? null
            : $"It has another database: cluster {member.ClusterId:x16} was not restored from cluster "
                + $"{_clusterId:x16}, which this application has used. If the members have lost their volumes, restore "
                + "a backup. Otherwise check the endpoints. To use the other database, restart the application.";
    }

    // Members that report the time of the bootstrap check the version themselves, and wait for it to rise.
    private static bool IsTooOld(MemberState member) =>
        member is { HasCreatedAt: false, IsServing: true, ClusterVersion: > 0 and < ClusterVersion.Oldest };
}
