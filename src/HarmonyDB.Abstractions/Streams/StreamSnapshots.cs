namespace HarmonyDB.Client;

/// <summary>The state that a stream's events lead to, saved so that they need not be read again.</summary>
/// <param name="SequenceNumber">Identifies it within the stream; 0 or more.</param>
/// <param name="Timestamp">Stored as given. By convention it is in UTC ticks.</param>
/// <param name="Data">Its content, which the database does not interpret.</param>
public sealed record StreamSnapshot(long SequenceNumber, long Timestamp, ReadOnlyMemory<byte> Data);

/// <summary>Describes a stream's snapshot.</summary>
/// <param name="SequenceNumber">Identifies it within the stream.</param>
/// <param name="Timestamp">As it was given.</param>
/// <param name="Bytes">The size of its content.</param>
public sealed record SnapshotInfo(long SequenceNumber, long Timestamp, long Bytes);

/// <summary>Selects snapshots of a stream. All bounds are inclusive; the default selects all.</summary>
public sealed record SnapshotCriteria
{
    /// <summary>The lowest sequence number.</summary>
    public long MinSequenceNumber { get; init; }

    /// <summary>The highest sequence number.</summary>
    public long MaxSequenceNumber { get; init; } = long.MaxValue;

    /// <summary>The lowest timestamp.</summary>
    public long MinTimestamp { get; init; } = long.MinValue;

    /// <summary>The highest timestamp.</summary>
    public long MaxTimestamp { get; init; } = long.MaxValue;
}
