using System.Diagnostics.CodeAnalysis;
using System.Runtime.Intrinsics.X86;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// The pages of one state: those in the file, and those that this process made and has not written yet. A page of the
/// file is verified when it is touched, unless it is marked as verified.
/// </summary>
internal sealed unsafe class MappedPages : PageSource
{
    /// <summary>The length of <see cref="WriterVerified"/>.</summary>
    internal const int WriterVerifiedPages = 128;

    // A shorter run that was evicted is read a page at a time.
    private const ulong MinRequestedRunPages = 4;

    private readonly StoreFile _file;
    private Mapping? _mapping;
    private ulong _pageCount;

    internal MappedPages(StoreFile file)
    {
        _file = file;
        PageSizeBytes = file.PageSizeBytes;
    }

    internal Mapping? Mapping => Volatile.Read(ref _mapping);

    /// <summary>Whether to verify every page, even one that was verified before: for checks and copies.</summary>
    internal bool AlwaysVerify { get; init; }

    /// <summary>
    /// With <see cref="AlwaysVerify"/>, the last pages that the write transaction has verified itself, each at its
    /// number modulo the length. It trusts only those, since whatever it reads may get a new checksum.
    /// </summary>
    internal ulong[]? WriterVerified { get; init; }

    internal void Attach(Mapping mapping, ulong pageCount)
    {
        Volatile.Write(ref _mapping, mapping);
        _pageCount = pageCount;
    }

    internal void Detach() => Volatile.Write(ref _mapping, null);

    internal override NodePage GetNode(ulong pageId, int level)
    {
        // Unsigned: page ids 0 and 1 wrap around and are rejected too.
        if (pageId - PageHeader.FirstPageId >= _pageCount - PageHeader.FirstPageId)
        {
            ThrowDamaged(pageId, "a page points to it, but it is outside the tree's pages");
        }

        Mapping mapping = _mapping!;
        byte* page = mapping.Page(pageId);
        if (AlwaysVerify || !mapping.IsVerified(pageId))
        {
            page = FindOrVerify(mapping, pageId);
        }

        var node = new NodePage(page, PageSizeBytes);
        if (PageHeader.Kind(page) != PageHeader.NodeKind(level == AnyLevel ? node.Level : level))
        {
            ThrowWrongLevel(pageId, level);
        }

        return node;
    }

    /// <inheritdoc/>
    internal override bool TryFind(ulong root, ReadOnlySpan<byte> key, out NodePage leaf, out int index)
    {
        if (root == 0)
        {
            leaf = default;
            index = 0;
            return false;
        }

        NodePage node = GetNode(root, AnyLevel);
        for (int level = node.Level; level > 0; level--)
        {
            ulong child = node.Child(ChildIndex(node, key));
            Prefetch(child);
            node = GetNode(child, level - 1);
        }

        leaf = node;
        bool found = false;
        if (key.Length > MaxInlineKeyBytes)
        {
            index = LowerBound(node, key, 0, out found);
            return found;
        }

        int guess = node.GuessAndPrefetch(key);
        index = guess < 0 ? ~guess : node.SettleGuess(key, guess, out found);
        return found;
    }

    /// <summary>
    /// Fetches the lines of a node in which a search begins all at once, so that a lookup waits for memory about twice
    /// a level instead of once for each line. A page number that is not valid does no harm: fetching ahead never
    /// faults.
    /// </summary>
    internal void Prefetch(ulong pageId)
    {
        if (Sse.IsSupported)
        {
            byte* page = _mapping!.Ahead(pageId);
            Sse.Prefetch0(page);
            Sse.Prefetch0(page + 64);
            Sse.Prefetch0(page + 128);
            Sse.Prefetch0(page + 192);
        }
    }

    /// <inheritdoc/>
    internal override void RequestChildren(NodePage branch, int first, int count)
    {
        if (_mapping!.HasRecentCacheMisses)
        {
            Span<ulong> children = stackalloc ulong[count];
            for (int i = 0; i < count; i++)
            {
                children[i] = branch.Child(first + i);
            }

            Request(children);
        }
    }

    /// <summary>Starts reading pages from the disk, adjacent ones in one request. Sorts the ids.</summary>
    internal void Request(Span<ulong> pageIds)
    {
        pageIds.Sort();
        for (int first = 0, next = 1; first < pageIds.Length; first = next++)
        {
            while (next < pageIds.Length && pageIds[next] - pageIds[next - 1] <= 1)
            {
                next++;
            }

            // The ids are not verified yet.
            if (pageIds[next - 1] < _pageCount && (next - first > 1 || _mapping!.Made(pageIds[first]) == null))
            {
                _mapping!.Request(pageIds[first], pageIds[next - 1] - pageIds[first] + 1);
            }
        }
    }

    /// <summary>A node that <see cref="GetNode"/> has returned before.</summary>
    internal NodePage GetTrustedNode(ulong pageId) => new(_mapping!.Node(pageId), PageSizeBytes);

    /// <summary>Copies a node whose bytes get a new checksum, with zeros in its gap.</summary>
    /// <remarks>The copy itself is verified, since the OS may read a mapped page again at any moment.</remarks>
    internal NodePage Copy(NodePage source, byte* target)
    {
        var copy = new NodePage(target, PageSizeBytes);
        if (_mapping!.Contains(source.Pointer, out ulong pageId))
        {
            Buffer.MemoryCopy(source.Pointer, target, PageSizeBytes, PageSizeBytes);
            VerifyIdentity(target, pageId);
            new Span<byte>(target + copy.CellsStart - copy.FreeBytes, copy.FreeBytes).Clear();
        }
        else
        {
            source.CopyTo(target);
        }

        return copy;
    }

    /// <summary>A page's presumed address. Never read from it, since the number is unverified.</summary>
    internal byte* AddressForPrefetch(ulong pageId) => _mapping!.Ahead(pageId);

    internal override ReadOnlySpan<byte> GetOverflow(OverflowReference reference, int valueBytes)
    {
        ulong first = reference.FirstPageId;
        ulong runPages = (ulong)OverflowRun.PageCount(valueBytes, PageSizeBytes);
        if (first < PageHeader.FirstPageId || first >= _pageCount || runPages > _pageCount - first)
        {
            ThrowDamaged(first, "a leaf points to it, but the overflow run reaches outside the tree's pages");
        }

        Mapping mapping = _mapping!;
        bool isVerified = (!AlwaysVerify || HasWriterVerified(first)) && mapping.IsVerified(first);
        if (!isVerified)
        {
            Fetch(mapping, first, runPages);
        }
        else if (runPages >= MinRequestedRunPages && mapping.HasRecentCacheMisses)
        {
            mapping.Request(first, runPages);
        }

        byte* run = mapping.Page(first);
        if (!isVerified || PageHeader.Transaction(run) != reference.Transaction
            || PageHeader.Tail(run) != (ulong)valueBytes || PageHeader.Kind(run) != (ushort)PageType.Overflow)
        {
            ThrowIfFaulty(first, OverflowRun.FindFault(run, reference, valueBytes));
            mapping.SetVerified(first);
            NoteWriterVerified(first);
        }

        return new ReadOnlySpan<byte>(run + OverflowRun.ValueOffset(valueBytes), valueBytes);
    }

    [DoesNotReturn]
    private void ThrowWrongLevel(ulong pageId, int level) => ThrowDamaged(pageId, $"it is not a node of level {level}");

    [DoesNotReturn]
    private void ThrowDamaged(ulong pageId, string reason) => throw _file.Damaged(pageId, reason);

    /// <summary>A page that this process made and has not written yet, or one of the file, verified.</summary>
    private byte* FindOrVerify(Mapping mapping, ulong pageId)
    {
        byte* page = mapping.Made(pageId);
        if (page != null)
        {
            if (AlwaysVerify && WriterVerified is null)
            {
                VerifyLayout(page, pageId);
            }

            return page;
        }

        page = mapping.Page(pageId);
        if (WriterVerified is null || !mapping.IsVerified(pageId))
        {
            Fetch(mapping, pageId, 1);
            VerifyIdentity(page, pageId);
            VerifyLayout(page, pageId);
            mapping.SetVerified(pageId);
        }
        else if (!HasWriterVerified(pageId))
        {
            VerifyIdentity(page, pageId);
        }

        NoteWriterVerified(pageId);
        return page;
    }

    private bool HasWriterVerified(ulong pageId) => WriterVerified?[(uint)pageId % WriterVerifiedPages] == pageId;

    private void NoteWriterVerified(ulong pageId) => WriterVerified?[(uint)pageId % WriterVerifiedPages] = pageId;

    private void Fetch(Mapping mapping, ulong first, ulong count)
    {
        if (!_file.TryFetch(mapping, first, count, out ulong unreadable))
        {
            ThrowDamaged(unreadable, StoreDamagedException.UnreadableReason);
        }
    }

    private void VerifyIdentity(byte* page, ulong pageId) =>
        ThrowIfFaulty(pageId, PageHeader.FindFault(page, PageSizeBytes, pageId));

    private void VerifyLayout(byte* page, ulong pageId) =>
        ThrowIfFaulty(pageId, new NodePage(page, PageSizeBytes).FindFault());

    private void ThrowIfFaulty(ulong pageId, string? fault)
    {
        if (fault is not null)
        {
            // Other readers must stop trusting it too.
            _mapping!.ClearVerified(pageId);
            ThrowDamaged(pageId, fault);
        }
    }
}
