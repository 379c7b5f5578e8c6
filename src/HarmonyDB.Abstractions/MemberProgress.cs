namespace HarmonyDB.Client;

/// <summary>How far a member is behind the leader, and whether it responds, as the leader last reported.</summary>
/// <param name="MemberId">The member.</param>
/// <param name="Lag">Committed log entries that it lacks; null if it has acknowledged none to this leader.</param>
/// <param name="LastContact">
/// Time from its last message to the leader until the report; null if the leader has had none since it started.
/// </param>
/// <param name="IsDown">Whether it has been silent for three times <c>harmony.raft.election-timeout-max</c>.</param>
/// <param name="SupportedClusterVersion">The newest cluster version that it supports; 0 if unknown.</param>
public sealed record MemberProgress(
    ulong MemberId, long? Lag, TimeSpan? LastContact, bool IsDown, int SupportedClusterVersion)
{
    /// <summary>The snapshot that it is receiving; null if there is none.</summary>
    public SnapshotProgress? Snapshot { get; init; }

    /// <summary>Whether its store awaits a repair. Its own <see cref="NodeStatus.Damage"/> has the next step.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>Its read lease; null unless it has <c>harmony.raft.lease-reads = everywhere</c>.</summary>
    public ReadLeaseStatus? ReadLease { get; init; }

    /// <summary><see cref="LastContact"/> in milliseconds as messages carry it; -1 if unknown.</summary>
    internal long LastContactMilliseconds => (long?)LastContact?.TotalMilliseconds ?? -1;

    /// <summary>Reads the fields of a message, where a negative number means unknown.</summary>
    internal static MemberProgress FromWire(
        ulong id, long lag, long lastContactMs, bool isDown, uint version, SnapshotProgress? snapshot,
        ReadLeaseStatus? readLease, bool isDamaged) => new(
        id,
        lag < 0 ? null : lag,
        lastContactMs is < 0 or >= long.MaxValue / TimeSpan.TicksPerMillisecond
            ? null
            : TimeSpan.FromMilliseconds(lastContactMs),
        isDown,
        (int)Math.Min(version, int.MaxValue))
        {
            Snapshot = snapshot,
            ReadLease = readLease,
            IsDamaged = isDamaged,
        };
}
