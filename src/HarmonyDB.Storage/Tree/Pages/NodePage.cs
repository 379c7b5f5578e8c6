using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Read-only view of a branch or leaf page. After the header come the prefix that all keys of the page share, the key
/// heads, in a branch the children, then the cell offsets; cells grow from the end of the page towards them.
/// </summary>
/// <remarks>
/// A key is the prefix, the head's bytes and the rest, which alone is stored in the cell. Slot 0 of a branch has no
/// key: its child holds everything below the key of slot 1. A page that passed <see cref="FindFault"/> can be read
/// through this view without leaving the page, whatever its contents.
/// </remarks>
internal readonly unsafe struct NodePage
{
    internal const int LeafSlotBytes = KeyHead.SizeBytes + sizeof(ushort);
    internal const int BranchSlotBytes = KeyHead.SizeBytes + sizeof(ulong) + sizeof(ushort);

    /// <summary>
    /// A cell starts with the suffix length; a leaf adds the value's length. A branch slot whose suffix fits into the
    /// head has no cell.
    /// </summary>
    internal const int LeafCellBytes = 2 * sizeof(ushort);
    internal const int BranchCellBytes = sizeof(ushort);

    /// <summary>A flag in the value header as this code passes it around: the value is in an overflow run.</summary>
    internal const uint OverflowFlag = 1u << 31;

    /// <summary>In a cell: the value is replaced by its length and the reference to its overflow run.</summary>
    internal const ushort OverflowMark = 1 << 15;

    private readonly byte* _page;
    private readonly int _sizeBytes;

    internal NodePage(byte* page, int sizeBytes)
    {
        _page = page;
        _sizeBytes = sizeBytes;
    }

    internal byte* Pointer => _page;

    internal int SizeBytes => _sizeBytes;

    internal ulong Id => PageHeader.Id(_page);

    internal ulong Transaction => PageHeader.Transaction(_page);

    internal int Level => _page[PageHeader.LevelOffset];

    internal bool IsLeaf => Level == 0;

    internal int Count => PageHeader.Count(_page);

    internal int PrefixBytes => *(ushort*)(_page + PageHeader.PrefixBytesOffset);

    internal int DeadBytes => *(ushort*)(_page + PageHeader.DeadBytesOffset);

    internal int CellsStart => *(int*)(_page + PageHeader.CellsStartOffset);

    internal int FreeBytes => CellsStart - SlotsStart - (SlotBytesOf(Level) * Count);

    /// <summary>Bytes of slots, live cells and prefix.</summary>
    internal int UsedBytes => _sizeBytes - PageHeader.SizeBytes - FreeBytes - DeadBytes;

    /// <summary>Copies the page, except for the gap between slots and cells: it becomes zeros.</summary>
    internal void CopyTo(byte* target)
    {
        byte* source = _page;
        int cellsStart = CellsStart;
        int gapStart = cellsStart - FreeBytes;
        Buffer.MemoryCopy(source, target, gapStart, gapStart);

        // Faster than the runtime's copy, which calls native code for this many bytes.
        for (nint at = cellsStart & -Vector<byte>.Count, end = _sizeBytes; at < end; at += Vector<byte>.Count)
        {
            Vector.Load(source + at).Store(target + at);
        }

        new Span<byte>(target + gapStart, cellsStart - gapStart).Clear();
    }

    internal int SlotsStart => PageHeader.SizeBytes + PaddedPrefixBytes(PrefixBytes);

    internal uint* Heads => (uint*)(_page + SlotsStart);

    internal ulong* Children => (ulong*)(_page + SlotsStart + (KeyHead.SizeBytes * Count));

    internal ushort* Offsets => (ushort*)(_page + SlotsStart + ((SlotBytesOf(Level) - sizeof(ushort)) * Count));

    internal byte* PrefixPointer => _page + PageHeader.SizeBytes;

    internal ReadOnlySpan<byte> Prefix => new(PrefixPointer, PrefixBytes);

    /// <summary>The prefix, if a live key certainly has it. In a branch, the keys between two separators do.</summary>
    internal ReadOnlySpan<byte> LivePrefix => IsLeaf || Count > 2 ? Prefix : default;

    /// <summary>Whether it has bytes that <see cref="NodeEditor.EraseResidue"/> would remove.</summary>
    internal bool HasResidue => DeadBytes > 0
        || LivePrefix.Length < PrefixBytes
        || new ReadOnlySpan<byte>(_page + CellsStart - FreeBytes, FreeBytes).ContainsAnyExcept((byte)0);

    internal static int SlotBytesOf(int level) => level == 0 ? LeafSlotBytes : BranchSlotBytes;

    /// <summary>Bytes that the prefix takes: heads are aligned to multiples of four.</summary>
    internal static int PaddedPrefixBytes(int prefixBytes) =>
        (prefixBytes + KeyHead.SizeBytes - 1) & -KeyHead.SizeBytes;

    /// <summary>Bytes of a cell; 0 if the slot of a branch needs none.</summary>
    internal static int CellBytesOf(int level, int suffixBytes, int payloadBytes) => level == 0
        ? LeafCellBytes + Math.Max(0, suffixBytes - KeyHead.SizeBytes) + payloadBytes
        : suffixBytes <= KeyHead.SizeBytes ? 0 : BranchCellBytes + suffixBytes - KeyHead.SizeBytes;

    /// <summary>Length of the key after the prefix.</summary>
    internal int SuffixBytes(int index)
    {
        int offset = Offsets[index];
        return offset <= KeyHead.SizeBytes ? offset : *(ushort*)(_page + offset);
    }

    /// <summary>The key after prefix and head; only its first bytes if it is shorter than the head.</summary>
    internal byte* RestPointer(int index) => _page + Offsets[index] + (IsLeaf ? LeafCellBytes : BranchCellBytes);

    internal int KeyBytes(int index) => PrefixBytes + SuffixBytes(index);

    internal void CopyKey(int index, Span<byte> destination)
    {
        Prefix.CopyTo(destination);
        CopySuffix(index, destination[PrefixBytes..]);
    }

    /// <summary>The key as the node has it: the stub of a long one.</summary>
    internal byte[] StoredKeyToArray(int index)
    {
        byte[] key = new byte[KeyBytes(index)];
        CopyKey(index, key);
        return key;
    }

    /// <summary>Copies the key after the prefix.</summary>
    /// <returns>Its length.</returns>
    internal int CopySuffix(int index, Span<byte> destination)
    {
        int suffixBytes = SuffixBytes(index);
        uint head = Heads[index];
        if (suffixBytes >= KeyHead.SizeBytes)
        {
            BinaryPrimitives.WriteUInt32BigEndian(destination, head);
            new ReadOnlySpan<byte>(RestPointer(index), suffixBytes - KeyHead.SizeBytes)
                .CopyTo(destination[KeyHead.SizeBytes..]);
            return suffixBytes;
        }

        for (int i = 0; i < suffixBytes; i++)
        {
            destination[i] = KeyHead.Byte(head, i);
        }

        return suffixBytes;
    }

    internal ulong Child(int index) => Unsafe.ReadUnaligned<ulong>(Children + index);

    /// <summary>Length of the value, and <see cref="OverflowFlag"/> if it is in an overflow run.</summary>
    internal uint ValueHeader(int index)
    {
        byte* cell = _page + Offsets[index];
        int length = *(ushort*)(cell + sizeof(ushort));
        return length < OverflowMark
            ? (uint)length
            : OverflowFlag | Unsafe.ReadUnaligned<uint>(cell + LeafCellBytes + RestBytes(*(ushort*)cell));
    }

    /// <summary>The address of the value, or of the reference to its overflow run.</summary>
    internal byte* Payload(int index)
    {
        byte* cell = _page + Offsets[index];
        byte* payload = cell + LeafCellBytes + RestBytes(*(ushort*)cell);
        return *(ushort*)(cell + sizeof(ushort)) < OverflowMark ? payload : payload + sizeof(uint);
    }

    /// <summary>The value of a leaf's slot, unless it is in an overflow run.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal bool TryGetInlineValue(int index, out ReadOnlySpan<byte> value)
    {
        ushort* cell = (ushort*)(_page + ((ushort*)(Heads + Count))[index]);
        value = new ReadOnlySpan<byte>((byte*)cell + LeafCellBytes + RestBytes(cell[0]), cell[1]);
        return cell[1] < OverflowMark;
    }

    /// <summary>Whether the value is in an overflow run, and in which.</summary>
    internal bool TryGetOverflow(int index, out OverflowReference reference, out int valueBytes)
    {
        uint header = ValueHeader(index);
        bool isLarge = (header & OverflowFlag) != 0;
        reference = isLarge ? OverflowReference.Read(Payload(index)) : default;
        valueBytes = (int)(header & ~OverflowFlag);
        return isLarge;
    }

    /// <summary>Whether the slot has the stub of a long key, and in which overflow run that key is.</summary>
    internal bool TryGetLongKey(int index, out OverflowReference reference, out int keyBytes)
    {
        if (KeyBytes(index) != LongKey.StubBytes(_sizeBytes))
        {
            reference = default;
            keyBytes = 0;
            return false;
        }

        reference = LongKey.ReadTail(KeyReference(index), out keyBytes);
        return true;
    }

    /// <summary>Where the stub of a long key has the reference to its overflow run.</summary>
    internal byte* KeyReference(int index) =>
        RestPointer(index) + RestBytes(SuffixBytes(index)) - OverflowReference.SizeBytes;

    /// <summary>Bytes that a value takes in its cell.</summary>
    internal static int PayloadBytes(uint valueHeader) =>
        (valueHeader & OverflowFlag) != 0 ? sizeof(uint) + OverflowReference.SizeBytes : (int)valueHeader;

    internal int CellBytes(int index) =>
        IsLeaf ? LeafCellBytesAt(_page + Offsets[index]) : CellBytesOf(Level, SuffixBytes(index), 0);

    internal static int LeafCellBytesAt(byte* cell)
    {
        int length = *(ushort*)(cell + sizeof(ushort));
        return CellBytesOf(0, *(ushort*)cell, length < OverflowMark ? length : PayloadBytes(OverflowFlag));
    }

    /// <summary>
    /// The first slot, from <paramref name="from"/> on, whose key is not below <paramref name="key"/>.
    /// </summary>
    /// <remarks>
    /// Like all searches here, only for keys that fit into a node; <see cref="PageSource"/> takes any key.
    /// </remarks>
    internal int LowerBound(ReadOnlySpan<byte> key, int from, out bool found)
    {
        if (!TrySkipPrefix(ref key, out bool isBelow))
        {
            found = false;
            return isBelow ? from : Count;
        }

        uint head = KeyHead.Of(key);
        return SettleTies(key, head, HeadSearch.LowerBound(Heads, from, Count, head), out found);
    }

    /// <summary>
    /// The first half of <see cref="LowerBound"/> in a leaf: the first slot whose head is not below the key's, whose
    /// cell it begins to fetch.
    /// </summary>
    /// <returns>
    /// The slot for <see cref="SettleGuess"/>; the complement of the result if the key does not share the prefix.
    /// </returns>
    internal int GuessAndPrefetch(ReadOnlySpan<byte> key)
    {
        if (!TrySkipPrefix(ref key, out bool isBelow))
        {
            return ~(isBelow ? 0 : Count);
        }

        int index = HeadSearch.LowerBound(Heads, 0, Count, KeyHead.Of(key));
        if (Sse.IsSupported)
        {
            // After the last slot this is not an offset, but a prefetch never faults.
            byte* cell = _page + Offsets[index];
            Sse.Prefetch0(cell);
            Sse.Prefetch0(cell + 64);
            Sse.Prefetch0(cell + 128);
        }

        return index;
    }

    /// <summary>The second half: compares whole keys.</summary>
    internal int SettleGuess(ReadOnlySpan<byte> key, int guess, out bool found)
    {
        key = key[PrefixBytes..];
        return SettleTies(key, KeyHead.Of(key), guess, out found);
    }

    /// <summary>The slot of the child that holds a key.</summary>
    internal int ChildIndex(ReadOnlySpan<byte> key)
    {
        int index = LowerBound(key, 1, out bool found);
        return found ? index : index - 1;
    }

    /// <summary>Takes the page's prefix off a key.</summary>
    /// <param name="key">The key. On return, the part after the prefix.</param>
    /// <param name="isBelow">
    /// If the key has another prefix: whether it is below all keys of the page, or else above them.
    /// </param>
    internal bool TrySkipPrefix(ref ReadOnlySpan<byte> key, out bool isBelow)
    {
        isBelow = false;
        int prefixBytes = PrefixBytes;
        if (prefixBytes == 0)
        {
            return true;
        }

        if (key.StartsWith(Prefix))
        {
            key = key[prefixBytes..];
            return true;
        }

        isBelow = key.SequenceCompareTo(Prefix) < 0;
        return false;
    }

    /// <summary>
    /// Of the slots from <paramref name="index"/> on, which may begin with some whose heads equal the key's, the first
    /// that is not below it.
    /// </summary>
    internal int SettleTies(ReadOnlySpan<byte> suffix, uint head, int index, out bool found)
    {
        found = false;
        int count = Count;
        uint* heads = Heads;
        if (index >= count || heads[index] != head)
        {
            return index;
        }

        if (index + 1 < count && heads[index + 1] == head)
        {
            int slot = TieSearch.Find(this, suffix, index);
            found = slot >= 0;
            return found ? slot : ~slot;
        }

        int order = CompareRest(index, suffix);
        found = order == 0;
        return order >= 0 ? index : index + 1;
    }

    /// <summary>
    /// What makes this page unsafe or senseless to read, or null. Called once per page, before anything else reads it.
    /// </summary>
    internal string? FindFault()
    {
        int level = Level;
        if (PageHeader.Kind(_page) != PageHeader.NodeKind(level) || level >= StoreLimits.DepthMaximum)
        {
            return "it is not a tree page";
        }

        // The bound on the prefix also keeps a vector that begins at a head inside the page.
        if (PrefixBytes > StoreLimits.MaxInlineKeyBytes(_sizeBytes))
        {
            return "its common prefix is longer than a key can be";
        }

        int slotsEnd = SlotsStart + (SlotBytesOf(level) * Count);
        if (slotsEnd > CellsStart || CellsStart > _sizeBytes || (level > 0 && Count == 0))
        {
            return "its slots and cells overlap";
        }

        for (int i = level == 0 ? CountPlainLeafSlots() : 0; i < Count; i++)
        {
            if (FindSlotFault(i, level) is { } fault)
            {
                return fault;
            }
        }

        return null;
    }

    private static int RestBytes(int suffixBytes) => Math.Max(0, suffixBytes - KeyHead.SizeBytes);

    // How many of a leaf's first slots are valid and have neither a long key nor an overflow value: usually all.
    private int CountPlainLeafSlots()
    {
        ushort* offsets = Offsets;
        int maxSuffixBytes = StoreLimits.MaxInlineKeyBytes(_sizeBytes) - PrefixBytes;
        (int count, int cellsStart, int lastCell) = (Count, CellsStart, _sizeBytes - LeafCellBytes);
        for (int i = 0; i < count; i++)
        {
            int offset = offsets[i];
            if (offset < cellsStart || offset > lastCell)
            {
                return i;
            }

            ushort* cell = (ushort*)(_page + offset);
            if (cell[0] > maxSuffixBytes || cell[1] >= OverflowMark || offset + RestBytes(cell[0]) + cell[1] > lastCell)
            {
                return i;
            }
        }

        return count;
    }

    private string? FindSlotFault(int index, int level)
    {
        int offset = Offsets[index];
        int headerBytes = level == 0 ? LeafCellBytes : BranchCellBytes;
        if (level > 0 && offset <= KeyHead.SizeBytes)
        {
            return null;
        }

        if (offset < CellsStart || offset + headerBytes > _sizeBytes)
        {
            return "a slot points outside the cells";
        }

        int suffixBytes = *(ushort*)(_page + offset);
        int end = offset + headerBytes + RestBytes(suffixBytes);
        int maxInlineBytes = StoreLimits.MaxInlineKeyBytes(_sizeBytes);
        if (PrefixBytes + suffixBytes > maxInlineBytes && PrefixBytes + suffixBytes != LongKey.StubBytes(_sizeBytes))
        {
            return "a key is longer than a key can be";
        }

        if (level == 0)
        {
            int valueMark = *(ushort*)(_page + offset + sizeof(ushort));
            end += valueMark < OverflowMark ? valueMark : sizeof(uint) + OverflowReference.SizeBytes;
        }
        else if (suffixBytes <= KeyHead.SizeBytes)
        {
            return "a branch has a cell for a short key";
        }

        if (end > _sizeBytes)
        {
            return "a cell reaches beyond the page";
        }

        if (TryGetLongKey(index, out _, out int keyBytes)
            && (keyBytes <= maxInlineBytes || keyBytes > StoreLimits.MaxKeyBytes))
        {
            return "a long key has an impossible length";
        }

        return level == 0 && *(ushort*)(_page + offset + sizeof(ushort)) >= OverflowMark
            && ValueHeader(index) > (OverflowFlag | StoreLimits.ValueBytesMaximum)
            ? "a value is longer than a value can be"
            : null;
    }

    /// <summary>Compares the key of a slot with one that has the same prefix and head.</summary>
    internal int CompareRest(int index, ReadOnlySpan<byte> suffix)
    {
        int suffixBytes = SuffixBytes(index);
        if (suffixBytes > KeyHead.SizeBytes && suffix.Length > KeyHead.SizeBytes)
        {
            return new ReadOnlySpan<byte>(RestPointer(index), suffixBytes - KeyHead.SizeBytes)
                .SequenceCompareTo(suffix[KeyHead.SizeBytes..]);
        }

        // One of the two ends within the head, and the other has only zeros there, so the longer one is greater.
        return suffixBytes - suffix.Length;
    }
}
