namespace HarmonyDB.Keyspace;

/// <summary>
/// The stored form of a change in the tree of events: a byte of flags; the user key's length as a varint; the user key;
/// if flagged, the position of the key's previous change (the revision distance and the sub-revision, as varints); its
/// <see cref="SkipPointers"/>; and for a put the <see cref="KeyRecord"/>. From the pointers on, a put's bytes equal its
/// entry in the tree of latest versions.
/// </summary>
/// <remarks>A zero-copy view of the store's memory, valid until its transaction ends.</remarks>
internal readonly ref struct EventRecord
{
    private const byte PutFlag = 1;
    private const byte DeleteFlag = 2;
    private const byte AfterPutFlag = 4;
    private const byte AfterDeleteFlag = 8;

    private EventRecord(
        HistoryKey at,
        byte flags,
        ReadOnlySpan<byte> key,
        HistoryKey predecessor,
        SkipPointers pointers,
        ReadOnlySpan<byte> record)
    {
        At = at;
        IsDelete = (flags & DeleteFlag) != 0;
        HasPredecessor = (flags & (AfterPutFlag | AfterDeleteFlag)) != 0;
        HasPrevious = (flags & AfterPutFlag) != 0;
        Key = key;
        Predecessor = predecessor;
        Pointers = pointers;
        StoredRecord = record;
    }

    /// <summary>Its position in the history.</summary>
    public HistoryKey At { get; }

    /// <summary>Whether the key was deleted; otherwise it was put.</summary>
    public bool IsDelete { get; }

    /// <summary>The user key.</summary>
    public ReadOnlySpan<byte> Key { get; }

    /// <summary>Whether the key had an earlier change that was not compacted at the time.</summary>
    public bool HasPredecessor { get; }

    /// <summary>
    /// Whether it replaced or deleted a version, which its predecessor created. False for a newly created key.
    /// </summary>
    public bool HasPrevious { get; }

    /// <summary>The position of the key's previous change, if <see cref="HasPredecessor"/>.</summary>
    public HistoryKey Predecessor { get; }

    /// <summary>Its pointers to earlier changes of the key.</summary>
    public SkipPointers Pointers { get; }

    /// <summary>The stored form of <see cref="Record"/>; empty for a delete.</summary>
    public ReadOnlySpan<byte> StoredRecord { get; }

    /// <summary>The version that was put. A delete has none.</summary>
    /// <exception cref="KeyspaceCorruptException">It is corrupt, or belongs to another change.</exception>
    public KeyRecord Record
    {
        get
        {
            var record = KeyRecord.Read(StoredRecord) with { OmittedBytes = OmittedBytes };
            return record.ModifiedAt == At
                ? record
                : throw new KeyspaceCorruptException($"The event {At} has a record of {record.ModifiedAt}.");
        }
    }

    /// <summary>The bytes at the end of <see cref="StoredRecord"/> that <see cref="ReadHead"/> has left out.</summary>
    public int OmittedBytes { get; private init; }

    /// <summary>Reads an event of a tree, perhaps without its value.</summary>
    public static EventRecord ReadHead(HistoryKey at, scoped in TreeView events, ReadOnlySpan<byte> stored) =>
        Read(at, events.Head(stored, HasHeader, out int omitted)) with { OmittedBytes = omitted };

    /// <summary>Reads an event.</summary>
    /// <param name="at">Its position, which is its key in the tree.</param>
    /// <param name="stored">Its value.</param>
    /// <exception cref="KeyspaceCorruptException">It is truncated or invalid.</exception>
    public static EventRecord Read(HistoryKey at, ReadOnlySpan<byte> stored)
    {
        var flags = stored.IsEmpty ? (byte)0 : stored[0];
        // Only an import writes a delete without a predecessor: etcd keeps one at its compacted revision.
        if (flags is not (PutFlag or (PutFlag | AfterPutFlag) or (PutFlag | AfterDeleteFlag)
            or DeleteFlag or (DeleteFlag | AfterPutFlag)))
        {
            throw new KeyspaceCorruptException($"The event {at} has flags {flags}.");
        }

        var rest = stored[1..];
        var keyBytes = Varint.Read(ref rest);
        if (keyBytes is 0 or > KeyspaceLayout.KeyBytesMax || keyBytes > (ulong)rest.Length)
        {
            throw new KeyspaceCorruptException($"The event {at} has a key of {keyBytes} bytes.");
        }

        var key = rest[..(int)keyBytes];
        rest = rest[(int)keyBytes..];
        var predecessor = default(HistoryKey);
        if ((flags & (AfterPutFlag | AfterDeleteFlag)) != 0)
        {
            var revision = at.Revision - (long)Varint.Read(ref rest);
            predecessor = new HistoryKey(revision, checked((uint)Varint.Read(ref rest)));
            if (revision <= KeyspaceLayout.FirstRevision || !(predecessor < at))
            {
                throw new KeyspaceCorruptException($"The event {at} follows on {predecessor}.");
            }
        }

        var pointers = SkipPointers.Read(ref rest);
        return (flags & DeleteFlag) == 0 || rest.IsEmpty
            ? new EventRecord(at, flags, key, predecessor, pointers, rest)
            : throw new KeyspaceCorruptException($"The event {at} is a delete with a record of {rest.Length} bytes.");
    }

    /// <summary>The maximum length of the stored form.</summary>
    public static int StoredBytesMax(int keyBytes, int recordBytes) =>
        checked(1 + (3 * Varint.BytesMax) + keyBytes + SkipPointers.StoredBytesMax + recordBytes);

    /// <summary>Writes the stored form up to where the <see cref="SkipPointers"/> follow.</summary>
    /// <param name="destination">At least <see cref="StoredBytesMax"/> long.</param>
    /// <param name="at">When it happens.</param>
    /// <param name="isDelete">Whether the key is deleted.</param>
    /// <param name="key">The user key.</param>
    /// <param name="predecessor">The key's previous change.</param>
    /// <returns>Bytes written.</returns>
    public static int WriteHead(
        Span<byte> destination, HistoryKey at, bool isDelete, ReadOnlySpan<byte> key, Predecessor predecessor)
    {
        destination[0] = (byte)((isDelete ? DeleteFlag : PutFlag)
            | (!predecessor.Exists ? 0 : predecessor.IsDelete ? AfterDeleteFlag : AfterPutFlag));
        var length = 1 + Varint.Write(destination[1..], (ulong)key.Length);
        key.CopyTo(destination[length..]);
        length += key.Length;
        if (predecessor.Exists)
        {
            length += Varint.Write(destination[length..], (ulong)(at.Revision - predecessor.At.Revision));
            length += Varint.Write(destination[length..], predecessor.At.SubRevision);
        }

        return length;
    }

    private static bool HasHeader(ReadOnlySpan<byte> head)
    {
        if (head.Length < KeyRecord.HeaderBytesMax)
        {
            return false;
        }

        var rest = head[1..];
        var keyBytes = Varint.Read(ref rest);
        if (rest.Length < KeyRecord.HeaderBytesMax || keyBytes > (ulong)(rest.Length - KeyRecord.HeaderBytesMax))
        {
            return false;
        }

        rest = rest[(int)keyBytes..];
        if ((head[0] & (AfterPutFlag | AfterDeleteFlag)) != 0)
        {
            Varint.Read(ref rest);
            Varint.Read(ref rest);
        }

        return KeyRecord.HasHeader(rest);
    }
}
