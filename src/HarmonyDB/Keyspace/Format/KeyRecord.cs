namespace HarmonyDB.Keyspace;

/// <summary>
/// A version of a key as the store has it: four numbers of variable length, then the value to the end. The numbers are
/// create revision, changes of revision since (mod minus create), version and lease. A version that is not the first change of its command
/// has two numbers before them: 1, which is no create revision, and its sub-revision.
/// </summary>
/// <remarks>Made over the store's memory without a copy: valid until the transaction it was read in ends.</remarks>
internal readonly ref struct KeyRecord
{
    /// <summary>The most bytes that the numbers before the value can take.</summary>
    public const int HeaderBytesMax = 6 * Varint.BytesMax;

    private const ulong SubRevisionMark = KeyspaceLayout.FirstRevision;

    /// <summary>Makes a record to be written.</summary>
    public KeyRecord(long createRevision, long modRevision, long version, long lease, ReadOnlySpan<byte> value, uint subRevision = 0)
    {
        CreateRevision = createRevision;
        ModRevision = modRevision;
        SubRevision = subRevision;
        Version = version;
        Lease = lease;
        Value = value;
    }

    /// <summary>Revision at which the key came into being.</summary>
    public long CreateRevision { get; }

    /// <summary>Revision of its last change.</summary>
    public long ModRevision { get; }

    /// <summary>Number of changes that the command of its last change made before it.</summary>
    public uint SubRevision { get; }

    /// <summary>When its last change was.</summary>
    public HistoryKey ModifiedAt => new(ModRevision, SubRevision);

    /// <summary>Number of changes since it came into being.</summary>
    public long Version { get; }

    /// <summary>The lease it is attached to, 0 for none.</summary>
    public long Lease { get; }

    /// <summary>The value; may be empty, which is not the same as no key (B35).</summary>
    public ReadOnlySpan<byte> Value { get; }

    /// <summary>Reads what the tree of latest versions has of a key: the <see cref="SkipPointers"/> of its last change, then the record.</summary>
    /// <exception cref="KeyspaceCorruptException">It is cut short, or its numbers cannot be.</exception>
    public static KeyRecord ReadLatest(ReadOnlySpan<byte> stored) => Read(SkipPointers.PassOver(stored));

    /// <summary>Reads a stored record.</summary>
    /// <exception cref="KeyspaceCorruptException">It is cut short, or its numbers cannot be.</exception>
    public static KeyRecord Read(ReadOnlySpan<byte> stored)
    {
        var rest = stored;
        var first = Varint.Read(ref rest);
        ulong subRevision = 0;
        if (first == SubRevisionMark)
        {
            subRevision = Varint.Read(ref rest);
            first = Varint.Read(ref rest);
        }

        var createRevision = (long)first;
        var sinceCreation = (long)Varint.Read(ref rest);
        var version = (long)Varint.Read(ref rest);
        var lease = (long)Varint.Read(ref rest);
        if (createRevision <= KeyspaceLayout.FirstRevision || sinceCreation < 0 || sinceCreation > long.MaxValue - createRevision || version < 1
            || subRevision > uint.MaxValue)
        {
            throw new KeyspaceCorruptException(
                $"A stored key is invalid: create revision {createRevision}, {sinceCreation} revisions since, version "
                    + $"{version}.");
        }

        return new KeyRecord(createRevision, createRevision + sinceCreation, version, lease, rest, (uint)subRevision);
    }

    /// <summary>Length of the stored form, at most.</summary>
    public int StoredBytesMax => checked(HeaderBytesMax + Value.Length);

    /// <summary>Writes the stored form.</summary>
    /// <param name="destination">At least <see cref="StoredBytesMax"/> long.</param>
    /// <returns>The part of it that was written.</returns>
    public ReadOnlySpan<byte> Write(Span<byte> destination)
    {
        var at = 0;
        if (SubRevision > 0)
        {
            at = Varint.Write(destination, SubRevisionMark);
            at += Varint.Write(destination[at..], SubRevision);
        }

        at += Varint.Write(destination[at..], (ulong)CreateRevision);
        at += Varint.Write(destination[at..], (ulong)(ModRevision - CreateRevision));
        at += Varint.Write(destination[at..], (ulong)Version);
        at += Varint.Write(destination[at..], (ulong)Lease);
        Value.CopyTo(destination[at..]);
        return destination[..(at + Value.Length)];
    }
}
