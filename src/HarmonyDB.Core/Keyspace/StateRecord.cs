using System.Buffers.Binary;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The stored form of <see cref="KeyspaceState"/>, little-endian: bytes 0-3 the layout's format, 4-7 the sub-revision
/// of the sweep position, 8-15 the revision, 16-23 the hash of the content (<see cref="StateHash"/>), 24-31 the
/// compacted revision, 32-39 the revision of the sweep position. It is written in the transaction that changes the
/// data, and the applied index is that transaction's mark, so that none can be ahead of another (R51).
/// </summary>
internal static class StateRecord
{
    /// <summary>Length of the record.</summary>
    public const int Bytes = 40;

    private const int SweptSubRevisionOffset = 4;
    private const int RevisionOffset = 8;
    private const int HashOffset = 16;
    private const int CompactedOffset = 24;
    private const int SweptOffset = 32;

    /// <summary>
    /// The revision and the hash in a record of a later format, which keeps them where they are. Null for any other.
    /// </summary>
    public static KeyspaceState? ReadNewer(ReadOnlySpan<byte> stored) =>
        stored.Length >= HashOffset + sizeof(ulong)
        && BinaryPrimitives.ReadUInt32LittleEndian(stored) > KeyspaceLayout.NewestFormat
            ? KeyspaceState.Initial with
            {
                Revision = BinaryPrimitives.ReadInt64LittleEndian(stored[RevisionOffset..]),
                Hash = new StateHash(BinaryPrimitives.ReadUInt64LittleEndian(stored[HashOffset..])),
            }
            : null;

    /// <summary>Reads the record.</summary>
    /// <exception cref="KeyspaceCorruptException">It is not such a record, or is of another format.</exception>
    public static KeyspaceState Read(ReadOnlySpan<byte> stored)
    {
        var format = stored.Length < sizeof(uint) ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(stored);
        if (format is < KeyspaceLayout.FirstFormat or > KeyspaceLayout.NewestFormat)
        {
            throw new KeyspaceCorruptException(
                $"The keyspace has format {format}; this version reads formats {KeyspaceLayout.FirstFormat} "
                + $"to {KeyspaceLayout.NewestFormat}.");
        }

        if (stored.Length != Bytes)
        {
            throw new KeyspaceCorruptException(
                $"The keyspace's state record has {stored.Length} bytes instead of {Bytes}.");
        }

        var state = new KeyspaceState(
            BinaryPrimitives.ReadInt64LittleEndian(stored[RevisionOffset..]),
            new StateHash(BinaryPrimitives.ReadUInt64LittleEndian(stored[HashOffset..])),
            BinaryPrimitives.ReadInt64LittleEndian(stored[CompactedOffset..]),
            new HistoryKey(
                BinaryPrimitives.ReadInt64LittleEndian(stored[SweptOffset..]),
                BinaryPrimitives.ReadUInt32LittleEndian(stored[SweptSubRevisionOffset..])))
        {
            ClusterVersion = (int)(format - KeyspaceLayout.FirstFormat) + 1,
        };
        return state.Revision >= KeyspaceLayout.FirstRevision && state.CompactedRevision >= 0
            && state.CompactedRevision <= state.Revision
            && state.Swept.Revision > KeyspaceLayout.FirstRevision && state.Swept.Revision - 1 <= state.Revision
            ? state
            : throw new KeyspaceCorruptException($"The keyspace's state record is invalid: {state}.");
    }

    /// <summary>Writes the record.</summary>
    /// <param name="destination">Exactly <see cref="Bytes"/> long.</param>
    /// <param name="state">What to write.</param>
    public static void Write(Span<byte> destination, KeyspaceState state)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(
            destination, KeyspaceLayout.FirstFormat + (uint)state.ClusterVersion - 1);
        BinaryPrimitives.WriteUInt32LittleEndian(destination[SweptSubRevisionOffset..], state.Swept.SubRevision);
        BinaryPrimitives.WriteInt64LittleEndian(destination[RevisionOffset..], state.Revision);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[HashOffset..], state.Hash.Value);
        BinaryPrimitives.WriteInt64LittleEndian(destination[CompactedOffset..], state.CompactedRevision);
        BinaryPrimitives.WriteInt64LittleEndian(destination[SweptOffset..], state.Swept.Revision);
    }
}
