namespace HarmonyDB.Configuration;

/// <summary>Which linearizable reads are served under a lease.</summary>
public enum LeaseReadMode
{
    /// <summary>None: there are no leases.</summary>
    Off,

    /// <summary>Those that ask for it with <see cref="Client.ReadConsistency.Lease"/>.</summary>
    OnRequest,

    /// <summary>All on the leader.</summary>
    On,

    /// <summary>
    /// All on every member, once all members have this mode; until then as <see cref="OnRequest"/>. It trusts the
    /// clocks' rates, and each write waits until the members that are reading have received it.
    /// </summary>
    Everywhere,
}
