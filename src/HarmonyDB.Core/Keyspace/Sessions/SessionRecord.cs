using System.Buffers.Binary;
using System.Text;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The stored form of a session, little-endian: bytes 0-7 the index of the entry that last used or registered it, 8-15
/// the highest applied sequence, 16-23 the sequence up to which its results are evicted, and 24-31 the size of its
/// cached results. The rest is its owner in UTF-8.
/// </summary>
/// <param name="LastUsed">Index of a log entry: sessions have no clock.</param>
/// <param name="HighestSequence">0 before the first request.</param>
/// <param name="EvictedThrough">
/// The results up to this sequence are evicted, so a retry of such a request is rejected.
/// </param>
/// <param name="AnswerBytes">The size of its cached results.</param>
/// <param name="Owner">The login of a network client's session. Empty for a node's, and without a login.</param>
internal readonly record struct SessionRecord(
    ulong LastUsed, ulong HighestSequence, ulong EvictedThrough, long AnswerBytes, string Owner = "")
{
    private const int HighestOffset = sizeof(long);
    private const int EvictedOffset = 2 * sizeof(long);
    private const int ResultBytesOffset = 3 * sizeof(long);
    private const int OwnerOffset = 4 * sizeof(long);

    /// <summary>Length of the stored form.</summary>
    public int Bytes => OwnerOffset + Encoding.UTF8.GetByteCount(Owner);

    /// <summary>Reads a stored record.</summary>
    /// <exception cref="KeyspaceCorruptException">It is not such a record, or its numbers are invalid.</exception>
    public static SessionRecord Read(ReadOnlySpan<byte> stored)
    {
        if (stored.Length < OwnerOffset)
        {
            throw new KeyspaceCorruptException($"A stored session has {stored.Length} bytes, under {OwnerOffset}.");
        }

        var record = new SessionRecord(
            BinaryPrimitives.ReadUInt64LittleEndian(stored),
            BinaryPrimitives.ReadUInt64LittleEndian(stored[HighestOffset..]),
            BinaryPrimitives.ReadUInt64LittleEndian(stored[EvictedOffset..]),
            BinaryPrimitives.ReadInt64LittleEndian(stored[ResultBytesOffset..]),
            Encoding.UTF8.GetString(stored[OwnerOffset..]));
        return record.AnswerBytes >= 0
            ? record
            : throw new KeyspaceCorruptException($"A stored session has {record.AnswerBytes} bytes of cached results.");
    }

    /// <summary>Writes the stored form.</summary>
    /// <param name="destination">At least <see cref="Bytes"/> long.</param>
    public void Write(Span<byte> destination)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(destination, LastUsed);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[HighestOffset..], HighestSequence);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[EvictedOffset..], EvictedThrough);
        BinaryPrimitives.WriteInt64LittleEndian(destination[ResultBytesOffset..], AnswerBytes);
        Encoding.UTF8.GetBytes(Owner, destination[OwnerOffset..]);
    }
}
