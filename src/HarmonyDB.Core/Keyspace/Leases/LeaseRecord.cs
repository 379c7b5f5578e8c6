using System.Buffers.Binary;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The stored form of a lease, little-endian: bytes 0-7 the granted time to live, 8-15 the remaining time at the
/// leader's last checkpoint, both in seconds, and 16-23 the index of the entry that granted it. A remaining time of 0
/// means all of it: there was no checkpoint since the last grant or renewal. The expiry time is not stored; only the
/// leader knows it.
/// </summary>
/// <param name="TimeToLive">Seconds it was granted, 1 to <see cref="KeyspaceLayout.LeaseSecondsMax"/>.</param>
/// <param name="Checkpointed">
/// Seconds left at the last checkpoint, at most <paramref name="TimeToLive"/>; 0 for all.
/// </param>
internal readonly record struct LeaseRecord(long TimeToLive, long Checkpointed)
{
    /// <summary>Length of the stored form.</summary>
    public const int Bytes = 3 * sizeof(long);

    private const int CheckpointedOffset = sizeof(long);
    private const int GrantedAtOffset = 2 * sizeof(long);

    /// <summary>
    /// The index of the log entry that granted it, which distinguishes it from an earlier lease with the same id.
    /// </summary>
    public ulong GrantedAt { get; init; }

    /// <summary>The time that a new leader gives it, in seconds.</summary>
    public long Remaining => Checkpointed == 0 ? TimeToLive : Checkpointed;

    /// <summary>Reads a stored record.</summary>
    /// <exception cref="KeyspaceCorruptException">It is not such a record, or its numbers are invalid.</exception>
    public static LeaseRecord Read(ReadOnlySpan<byte> stored)
    {
        if (stored.Length != Bytes)
        {
            throw new KeyspaceCorruptException($"A stored lease has {stored.Length} bytes instead of {Bytes}.");
        }

        var record = new LeaseRecord(
            BinaryPrimitives.ReadInt64LittleEndian(stored),
            BinaryPrimitives.ReadInt64LittleEndian(stored[CheckpointedOffset..]))
        {
            GrantedAt = BinaryPrimitives.ReadUInt64LittleEndian(stored[GrantedAtOffset..]),
        };
        return record.TimeToLive is > 0 and <= KeyspaceLayout.LeaseSecondsMax && record.Checkpointed >= 0
            && record.Checkpointed <= record.TimeToLive
            ? record
            : throw new KeyspaceCorruptException($"A stored lease is invalid: {record.Checkpointed} of "
                + $"{record.TimeToLive} seconds are left.");
    }

    /// <summary>Writes the stored form.</summary>
    /// <param name="destination">At least <see cref="Bytes"/> long.</param>
    public void Write(Span<byte> destination)
    {
        BinaryPrimitives.WriteInt64LittleEndian(destination, TimeToLive);
        BinaryPrimitives.WriteInt64LittleEndian(destination[CheckpointedOffset..], Checkpointed);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[GrantedAtOffset..], GrantedAt);
    }
}
