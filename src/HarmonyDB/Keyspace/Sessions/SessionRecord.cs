using System.Buffers.Binary;

namespace HarmonyDB.Keyspace;

/// <summary>
/// A session as the store has it: bytes 0-7 the index of the entry that last had a request of it, or registered it, 8-15 the highest sequence carried out, 16-23 the sequence up to
/// which its answers are let go of, 24-31 the bytes of those it has; little-endian.
/// </summary>
/// <param name="LastUsed">Index of a log entry: sessions have no clock.</param>
/// <param name="HighestSequence">0 before the first request.</param>
/// <param name="LetGoThrough">Requests up to here are answered for good: one that comes again is refused.</param>
/// <param name="AnswerBytes">Size of the answers it keeps.</param>
internal readonly record struct SessionRecord(ulong LastUsed, ulong HighestSequence, ulong LetGoThrough, long AnswerBytes)
{
    /// <summary>Length of the stored form.</summary>
    public const int Bytes = 4 * sizeof(long);

    private const int HighestOffset = sizeof(long);
    private const int LetGoOffset = 2 * sizeof(long);
    private const int AnswerBytesOffset = 3 * sizeof(long);

    /// <summary>Reads a stored record.</summary>
    /// <exception cref="KeyspaceCorruptException">It is not such a record, or its numbers cannot be.</exception>
    public static SessionRecord Read(ReadOnlySpan<byte> stored)
    {
        if (stored.Length != Bytes)
        {
            throw new KeyspaceCorruptException($"A stored session has {stored.Length} bytes instead of {Bytes}.");
        }

        var record = new SessionRecord(
            BinaryPrimitives.ReadUInt64LittleEndian(stored),
            BinaryPrimitives.ReadUInt64LittleEndian(stored[HighestOffset..]),
            BinaryPrimitives.ReadUInt64LittleEndian(stored[LetGoOffset..]),
            BinaryPrimitives.ReadInt64LittleEndian(stored[AnswerBytesOffset..]));
        return record.AnswerBytes >= 0 ? record : throw new KeyspaceCorruptException(
            $"A stored session has {record.AnswerBytes} bytes of cached results.");
    }

    /// <summary>Writes the stored form.</summary>
    /// <param name="destination">At least <see cref="Bytes"/> long.</param>
    public void Write(Span<byte> destination)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(destination, LastUsed);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[HighestOffset..], HighestSequence);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[LetGoOffset..], LetGoThrough);
        BinaryPrimitives.WriteInt64LittleEndian(destination[AnswerBytesOffset..], AnswerBytes);
    }
}
