using System.Buffers.Binary;

namespace HarmonyDB.Keyspace;

/// <summary>
/// A lease as the store has it: bytes 0-7 the time to live it was granted, 8-15 what of it was left at the leader's last checkpoint, both in seconds,
/// 16-23 the index of the entry that granted it; little-endian. 0 left means that the whole of it is: there was no checkpoint since it was granted or renewed. When it ends is in no store: only
/// the leader that counts its time knows.
/// </summary>
/// <param name="TimeToLive">Seconds it was granted, 1 to <see cref="KeyspaceLayout.LeaseSecondsMax"/>.</param>
/// <param name="Checkpointed">Seconds left at the last checkpoint, at most <paramref name="TimeToLive"/>; 0 for all.</param>
internal readonly record struct LeaseRecord(long TimeToLive, long Checkpointed)
{
    /// <summary>Length of the stored form.</summary>
    public const int Bytes = 3 * sizeof(long);

    private const int CheckpointedOffset = sizeof(long);
    private const int GrantedAtOffset = 2 * sizeof(long);

    /// <summary>Index of the log entry that granted it: what tells it from one that had its id before.</summary>
    public ulong GrantedAt { get; init; }

    /// <summary>What a leader that knows no more than the store gives it, in seconds.</summary>
    public long Remaining => Checkpointed == 0 ? TimeToLive : Checkpointed;

    /// <summary>Reads a stored record.</summary>
    /// <exception cref="KeyspaceCorruptException">It is not such a record, or its numbers cannot be.</exception>
    public static LeaseRecord Read(ReadOnlySpan<byte> stored)
    {
        if (stored.Length != Bytes)
        {
            throw new KeyspaceCorruptException($"A stored lease has {stored.Length} bytes instead of {Bytes}.");
        }

        var record = new LeaseRecord(BinaryPrimitives.ReadInt64LittleEndian(stored), BinaryPrimitives.ReadInt64LittleEndian(stored[CheckpointedOffset..]))
        {
            GrantedAt = BinaryPrimitives.ReadUInt64LittleEndian(stored[GrantedAtOffset..]),
        };
        return record.TimeToLive is > 0 and <= KeyspaceLayout.LeaseSecondsMax && record.Checkpointed >= 0 && record.Checkpointed <= record.TimeToLive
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
