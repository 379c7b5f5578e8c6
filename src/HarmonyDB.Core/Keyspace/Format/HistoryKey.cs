using System.Buffers.Binary;

namespace HarmonyDB.Keyspace;

/// <summary>
/// A change's position, which is its key in the tree of events: the revision of its command, and its index within that
/// command, from 0. Stored as 8 and 4 bytes, big-endian, so that keys sort chronologically.
/// </summary>
/// <param name="Revision">The revision, above <see cref="KeyspaceLayout.FirstRevision"/>.</param>
/// <param name="SubRevision">Number of changes that the same command made before.</param>
internal readonly record struct HistoryKey(long Revision, uint SubRevision)
{
    /// <summary>Length of the stored form.</summary>
    public const int Bytes = sizeof(long) + sizeof(uint);

    /// <summary>Whether one change came before another.</summary>
    public static bool operator <(HistoryKey left, HistoryKey right) =>
        left.Revision < right.Revision || (left.Revision == right.Revision && left.SubRevision < right.SubRevision);

    /// <summary>Whether one change came after another.</summary>
    public static bool operator >(HistoryKey left, HistoryKey right) => right < left;

    /// <summary>Reads the stored form.</summary>
    /// <exception cref="KeyspaceCorruptException">It has another length.</exception>
    public static HistoryKey Read(ReadOnlySpan<byte> stored) => stored.Length == Bytes
        ? new HistoryKey(
            BinaryPrimitives.ReadInt64BigEndian(stored), BinaryPrimitives.ReadUInt32BigEndian(stored[sizeof(long)..]))
        : throw new KeyspaceCorruptException($"An event has a key of {stored.Length} bytes instead of {Bytes}.");

    /// <summary>Writes the stored form.</summary>
    /// <param name="destination">At least <see cref="Bytes"/> long.</param>
    public void Write(Span<byte> destination)
    {
        BinaryPrimitives.WriteInt64BigEndian(destination, Revision);
        BinaryPrimitives.WriteUInt32BigEndian(destination[sizeof(long)..], SubRevision);
    }
}
