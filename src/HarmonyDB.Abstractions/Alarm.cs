namespace HarmonyDB.Client;

/// <summary>Something that is wrong with a member, as all members know it.</summary>
/// <param name="MemberId">The member.</param>
/// <param name="Kind">What is wrong.</param>
public sealed record Alarm(ulong MemberId, AlarmKind Kind);

/// <summary>What can be wrong with a member: etcd's alarms, with its numbers.</summary>
public enum AlarmKind
{
    /// <summary>
    /// The member's disk is full. If raised by a request, all members reject puts, transactions with puts, and lease
    /// grants.
    /// </summary>
    NoSpace = 1,

    /// <summary>
    /// The member's state has diverged. If raised by a request, all members reject all changes. Reads continue.
    /// </summary>
    Corrupt = 2,
}

/// <summary>The alarms.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="Alarms">The raised alarms. After a change, only the alarm that it affected, if any.</param>
public sealed record AlarmsResult(ResponseHeader Header, IReadOnlyList<Alarm> Alarms);
