namespace HarmonyDB.Keyspace;

/// <summary>Decides which values are split, and where. Readers and hashes do not depend on it.</summary>
/// <param name="pageBytes">The page size of the store.</param>
internal sealed class PackingRule(int pageBytes)
{
    /// <summary>What a fragment takes in a leaf beyond its bytes, at most.</summary>
    public const int FragmentOverhead = 14;

    // These follow the store's format; see docs/internals/format.md.
    private const int PageHeaderBytes = 32;
    private const int RunHeaderBytes = 40;
    private const int EntryOverhead = 10;

    private const int MinFragmentBytes = 16;

    private readonly int _maxEntryBytes = (pageBytes - PageHeaderBytes) / 4;

    /// <summary>Whether the cluster version allows split values.</summary>
    public bool IsEnabled { get; set; }

    // Four blocks and a key prefix fill a leaf, and the largest fragment stays in it.
    private int BlockBytes => _maxEntryBytes - 4;

    /// <summary>Whether a value would take pages of its own, and fill less than four fifths of them.</summary>
    public bool Splits(int keyBytes, int valueBytes)
    {
        if (EntryOverhead + keyBytes + valueBytes <= _maxEntryBytes || valueBytes <= ValueStub.MaxBytes || !IsEnabled)
        {
            return false;
        }

        long pages = (RunHeaderBytes + (long)valueBytes + pageBytes - 1) / pageBytes;
        return 5L * valueBytes < 4 * pages * pageBytes;
    }

    /// <summary>
    /// The offset and the room of the next fragment. Offsets count the bytes that fragments take in leaves, and no
    /// fragment crosses a block. So appended fragments fill their leaves, whatever the sizes of the values.
    /// </summary>
    /// <param name="end">The offset after the last fragment.</param>
    public (long Offset, int Room) Place(long end)
    {
        int left = BlockBytes - (int)(end % BlockBytes);
        return left >= FragmentOverhead + MinFragmentBytes
            ? (end, left - FragmentOverhead)
            : (end + left, BlockBytes - FragmentOverhead);
    }
}
