using System.Diagnostics;
using System.Numerics;
using System.Runtime.InteropServices;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Which pages may be written. A page is in the tree, free, or pending: unlinked, but still needed by a reader or a
/// durable meta.
/// </summary>
/// <remarks>
/// A page written by transaction <c>b</c> and unlinked by transaction <c>t</c> is needed by the state <c>s</c> exactly
/// if <c>b &lt;= s &lt; t</c>. States to respect (pins) are those of open readers, of both durable metas and of a
/// checkpoint in progress. A page that was written after the newest durable meta and has no reader is reusable at once:
/// that keeps the file bounded between checkpoints. Not thread-safe: callers hold <see cref="Store.StateLock"/>.
/// Memory: some bits for each page of the file, and what is pending.
/// </remarks>
internal sealed partial class Freelist
{
    /// <summary>
    /// A file must have this many pages before a part of it is set apart for the pages that every commit replaces.
    /// </summary>
    private const ulong WindowFromPageCount = 1024;

    /// <summary>Finding a window scans the free pages, so it is not done for each allocation.</summary>
    private const int TakesBetweenWindows = 64;

    /// <summary>
    /// The pages that a transaction reserves to delete an entry: for each level of its tree, and in addition.
    /// </summary>
    private const int PagesPerLevel = 4;

    private const int PagesPerDelete = 5;

    private readonly PendingPages _pending;
    private readonly PageBitmap _free = new();

    /// <summary>Pages that the trees of the newest committed state use.</summary>
    private readonly PageBitmap _used = new();

    /// <summary>Pages allocated by the open write transaction: free in every committed state.</summary>
    private readonly AllocatedPages _uncommitted = new();

    private readonly UnwrittenPages _unwritten = new();
    private readonly List<ulong> _pins = [];
    private readonly HashSet<int> _changedChunks = [];
    private int _lastChangedChunk = -1;
    private CommitWindow? _window;
    private int _takesWithoutWindow;
    private readonly int _pagesPerChunk;
    private readonly int _pageSizeBytes;

    internal Freelist(ulong pageCount, int pageSizeBytes)
    {
        PageCount = pageCount;
        _pending = new PendingPages(page => Release(page, 1));
        _pageSizeBytes = pageSizeBytes;
        _pagesPerChunk = SpaceMap.PagesPerChunk(pageSizeBytes);
    }

    /// <summary>Pages in use or free, meta pages included; the file may be longer.</summary>
    internal ulong PageCount { get; private set; }

    /// <summary>Called when a page that was only in memory has been written to the file.</summary>
    internal Action<ulong> Written { get; init; } = static _ => { };

    /// <summary>Called when a page is free and its content is no longer needed.</summary>
    internal Action<ulong> Released { get; init; } = static _ => { };

    /// <summary>Returns how many pages the file can hold without growing.</summary>
    internal Func<ulong> Capacity { get; init; } = static () => ulong.MaxValue;

    /// <summary>The free pages, except those in the commit window.</summary>
    internal PageBitmap Free => _free;

    internal long FreeCount => _free.Count + (_window?.FreeCount ?? 0);

    /// <summary>
    /// Whether to keep the pages together that every commit replaces; not while the file is made shorter.
    /// </summary>
    internal bool UsesWindow
    {
        get;
        set
        {
            field = value;
            if (!value)
            {
                DissolveWindow();
            }
        }
    } = true;

    internal long UsedCount => _used.Count;

    /// <summary>Pages that are in memory only.</summary>
    internal UnwrittenPages Unwritten => _unwritten;

    internal long PendingCount => _pending.Count;

    /// <summary>The pinned states at the last <see cref="Reclaim"/>, ascending.</summary>
    internal ReadOnlySpan<ulong> Pins => CollectionsMarshal.AsSpan(_pins);

    /// <summary>The lowest free page, or a number above all pages.</summary>
    internal ulong LowestFree => _free.TryGetLowest(out ulong page) ? page : ulong.MaxValue;

    /// <summary>The highest page of the newest committed state.</summary>
    internal ulong HighestUsed => _used.TryGetHighest(out ulong page) ? page : PageHeader.FirstPageId - 1;

    /// <summary>
    /// How many pages a write transaction has to leave free: those of a space map, without which no commit becomes
    /// durable; and if it adds entries, enough for one that deletes some, so that a full store can be emptied.
    /// </summary>
    internal long KeptCount(bool addsEntries) =>
        KeptCount(PageCount, _used.Count + _uncommitted.Set.Count, _pageSizeBytes, addsEntries);

    /// <summary>The same for a store that is not open.</summary>
    internal static long KeptCount(ulong pageCount, long usedCount, int pageSizeBytes, bool addsEntries)
    {
        int mapPages = SpaceMap.PageCountMaximum(pageCount, pageSizeBytes);

        // No node has fewer than two children.
        int depth = BitOperations.Log2((ulong)usedCount + 1);
        return addsEntries ? (2 * mapPages) + (PagesPerLevel * depth) + PagesPerDelete : mapPages;
    }

    /// <summary>Allocates consecutive pages for the open write transaction.</summary>
    internal ulong Allocate(int count)
    {
        ulong first = Take(count);
        NoteUncommitted(first, count);
        return first;
    }

    /// <summary>Allocates consecutive pages for the open write transaction, but only below a page.</summary>
    internal bool TryAllocateBelow(ulong limit, int count, out ulong first)
    {
        if (!_free.TryTakeRun(count, limit, out first))
        {
            return false;
        }

        NoteUncommitted(first, count);
        return true;
    }

    /// <summary>Allocates a page for the open write transaction if one is free. It never extends the file.</summary>
    internal bool TryAllocateFree(out ulong page)
    {
        if (!_free.TryTakeLowest(out page))
        {
            return false;
        }

        NoteUncommitted(page, 1);
        return true;
    }

    /// <summary>
    /// Allocates pages for the open write transaction, adjacent where possible, so that they reach the device in fewer
    /// writes.
    /// </summary>
    /// <param name="places">Receives the places.</param>
    internal void AllocateNeighbours(Span<ulong> places)
    {
        for (int count = 0; count < places.Length;)
        {
            int taken = _free.TakeNeighbours(places.Length - count, out ulong first);
            if (taken == 0)
            {
                taken = 1;
                first = Take(1);
            }

            NoteUncommitted(first, taken);
            for (int i = 0; i < taken; i++)
            {
                places[count++] = first + (ulong)i;
            }
        }
    }

    /// <summary>Allocates a page for a root, which the next commits will replace too.</summary>
    internal ulong AllocateRoot()
    {
        ulong page = TakeFrequent();
        NoteUncommitted(page, 1);
        return page;
    }

    /// <summary>Allocates a page for a space map; it belongs to no transaction.</summary>
    internal ulong AllocateForMap() => TakeFrequent();

    /// <summary>Frees pages that were never part of a committed state, or are no longer needed.</summary>
    internal void Release(ulong first, int count)
    {
        for (ulong i = first; i < first + (ulong)count; i++)
        {
            _uncommitted.Set.Remove(i);
            _unwritten.Remove(i);
            bool added = _window is not null && _window.Contains(i) ? _window.Return(i) : _free.Add(i);
            Debug.Assert(added, "A page was freed twice.");
            Released(i);
        }
    }

    /// <summary>
    /// Rolls back every allocation of the open write transaction, down to the page count it began with where the tail
    /// is free (B4).
    /// </summary>
    internal void Abort(ulong pageCountBefore)
    {
        foreach (int word in _uncommitted.Words)
        {
            PageBitmap.ForEach(word, _uncommitted.Set.Word(word), page => Release(page, 1));
        }

        Commit();

        // A checkpoint that failed meanwhile may have counted pages that the file never got.
        TrimTail(Math.Min(pageCountBefore, Capacity()));
    }

    /// <summary>
    /// Drops free pages at the end of the file. No durable state, and no reader, needs them; the metas may still count
    /// them.
    /// </summary>
    /// <param name="pageCountMinimum">How many pages there are to be at least.</param>
    internal void TrimTail(ulong pageCountMinimum)
    {
        while (PageCount > pageCountMinimum)
        {
            if (_window is not null && _window.Contains(PageCount - 1) && _window.FreeCount == CommitWindow.PageCount)
            {
                DissolveWindow();
            }

            if (!_free.Remove(PageCount - 1))
            {
                return;
            }

            PageCount--;
        }
    }

    /// <summary>
    /// What the open write transaction allocated becomes part of the newest state, and what it unlinked leaves it.
    /// </summary>
    /// <param name="txId">The transaction.</param>
    /// <param name="nodes">Its nodes that are in memory only; some of them may not be allocated any more.</param>
    /// <param name="retired">What it unlinked.</param>
    internal void Apply(ulong txId, ReadOnlySpan<ulong> nodes, RetiredList retired)
    {
        foreach (int word in _uncommitted.Words)
        {
            if (_uncommitted.Set.Word(word) is not 0 and ulong bits)
            {
                _used.AddWord(word, bits);
                NoteChange(word);
            }
        }

        foreach (ulong node in nodes)
        {
            if (_uncommitted.Set.Contains(node))
            {
                _unwritten.Add(node);
            }
        }

        foreach (RetiredPages pages in retired.Entries)
        {
            _used.RemoveWord(pages.Word, pages.Bits);
            NoteChange(pages.Word);
        }

        Retire(txId, retired);
    }

    /// <summary>Ends the write transaction after <see cref="Apply"/>.</summary>
    internal void Commit() => _uncommitted.Clear();

    /// <summary>Rolls back <see cref="Apply"/> for a commit that did not happen.</summary>
    internal void Undo(ulong txId, RetiredList retired)
    {
        foreach (int word in _uncommitted.Words)
        {
            _used.RemoveWord(word, _uncommitted.Set.Word(word));
        }

        foreach (RetiredPages pages in retired.Entries)
        {
            _used.AddWord(pages.Word, pages.Bits);
        }

        _pending.RollBack(txId);
    }

    /// <summary>The pages of the newest committed state that are in memory only.</summary>
    internal ulong[] ListUnwritten()
    {
        ReadOnlySpan<ulong> unwritten = _unwritten.List();
        ulong[] pages = new ulong[unwritten.Length];
        int count = 0;
        foreach (ulong page in unwritten)
        {
            // The others were unlinked since; only readers need them, and they find them in memory.
            if (_used.Contains(page))
            {
                pages[count++] = page;
            }
        }

        return count == pages.Length ? pages : pages[..count];
    }

    /// <summary>Those of the given pages that are only in memory.</summary>
    /// <returns>The front of the span.</returns>
    internal ReadOnlySpan<ulong> TakeUnwritten(Span<ulong> pages)
    {
        int count = 0;
        foreach (ulong page in pages)
        {
            if (_unwritten.Set.Contains(page))
            {
                pages[count++] = page;
            }
        }

        return pages[..count];
    }

    /// <summary>Notes that pages are in the file now.</summary>
    internal void NoteWritten(ReadOnlySpan<ulong> pages)
    {
        foreach (ulong page in pages)
        {
            if (_unwritten.Remove(page))
            {
                Written(page);
            }
        }
    }

    /// <inheritdoc cref="PendingPages.Retire"/>
    internal void Retire(ulong txId, RetiredList pages) => _pending.Retire(txId, pages);

    /// <inheritdoc cref="PendingPages.Reclaim"/>
    internal void Reclaim(ReadOnlySpan<ulong> pins)
    {
        _pins.Clear();
        _pins.AddRange(pins);
        _pending.Reclaim(pins);
    }

    /// <inheritdoc cref="PendingPages.PinnedCount"/>
    internal long PinnedCount(ulong txId) => _pending.PinnedCount(txId);

    private void NoteChange(int word)
    {
        int chunk = word / (_pagesPerChunk / 64);
        if (chunk != _lastChangedChunk)
        {
            _changedChunks.Add(chunk);
            _lastChangedChunk = chunk;
        }
    }

    private void NoteUncommitted(ulong first, int count)
    {
        for (ulong i = first; i < first + (ulong)count; i++)
        {
            _uncommitted.Add(i);
        }
    }

    private ulong TakeFrequent()
    {
        if (_window is not null && _window.IsWornOut)
        {
            DissolveWindow();
        }

        if (_window is null && UsesWindow && PageCount >= WindowFromPageCount
            && _takesWithoutWindow++ % TakesBetweenWindows == 0 && TryTakeWindow(out ulong first))
        {
            _window = new CommitWindow(first);
        }

        return _window is not null && _window.TryTake(out ulong page) ? page : Take(1);
    }

    private bool TryTakeWindow(out ulong first)
    {
        if (_free.TryTakeRun(CommitWindow.PageCount, ulong.MaxValue, out first))
        {
            return true;
        }

        // Random writes leave free pages scattered. The file's headroom may be used, but the file does not grow for
        // this.
        if (PageCount + CommitWindow.PageCount > Capacity())
        {
            return false;
        }

        first = PageCount;
        PageCount += CommitWindow.PageCount;
        return true;
    }

    private void DissolveWindow()
    {
        if (_window is null)
        {
            return;
        }

        foreach (ulong page in _window.Free)
        {
            _free.Add(page);
        }

        _window = null;
        _takesWithoutWindow = 0;
    }

    private ulong Take(int count)
    {
        if (count == 1 && _free.Count == 0 && PageCount >= Capacity())
        {
            DissolveWindow();
        }

        if (count == 1 ? _free.TryTakeLowest(out ulong first) : _free.TryTakeRun(count, ulong.MaxValue, out first))
        {
            return first;
        }

        // Nothing fits: extend the file, from the free pages at its tail on.
        first = PageCount;
        while (_free.Remove(first - 1))
        {
            first--;
        }

        PageCount = first + (ulong)count;
        return first;
    }
}
