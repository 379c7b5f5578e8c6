namespace HarmonyDB.Client;

/// <summary>Something that is wrong with a member, as all members know it.</summary>
/// <param name="MemberId">The member.</param>
/// <param name="Kind">What is wrong.</param>
public sealed record Alarm(ulong MemberId, AlarmKind Kind);

/// <summary>What can be wrong with a member: etcd's alarms, with its numbers.</summary>
public enum AlarmKind
{
    /// <summary>Its disk is full. Raised by request, it makes all members refuse puts, transactions with puts, and new leases.</summary>
    NoSpace = 1,

    /// <summary>Its state is not that of the others. Raised by request, it makes all members refuse whatever would change something. Reads go on.</summary>
    Corrupt = 2,
}

/// <summary>The alarms.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="Alarms">Those that are raised; of a change, the one that it was about, if it was there.</param>
public sealed record AlarmsResult(ResponseHeader Header, IReadOnlyList<Alarm> Alarms);
