using System.Diagnostics;

namespace HarmonyDB.Storage.Tree;

/// <content>What the durable states use: read when a store is opened, written when a state becomes durable.</content>
internal sealed partial class Freelist
{
    /// <summary>The space map of the newest committed state, when that is about to become durable.</summary>
    /// <param name="txId">The state.</param>
    /// <param name="durable">The map of the newest durable state.</param>
    internal SpaceMapChange CreateMap(ulong txId, SpaceMap durable)
    {
        // An extra page for each page of the map may extend the file by a chunk, so count once more what it has become.
        ulong covered = PageCount;
        while (true)
        {
            var taken = new List<ulong>();
            SpaceMapChange change = durable.With(txId, _used, _changedChunks, covered, () =>
            {
                taken.Add(AllocateForMap());
                return taken[^1];
            });
            if (ChunkCount(PageCount) == ChunkCount(covered))
            {
                change.Chunks = [.. _changedChunks];
                _changedChunks.Clear();
                _lastChangedChunk = -1;
                return change;
            }

            covered = PageCount;
            taken.ForEach(page => Release(page, 1));
        }
    }

    /// <summary>
    /// Makes the next map avoid the durable map's pages beyond a given page, if all of it fits before that page.
    /// </summary>
    internal bool TryMoveMap(SpaceMap durable, ulong target)
    {
        int[] chunks = [.. durable.ChunksToMove(target)];
        if (chunks.Length == 0 || !HasFreeBelow(target, durable.Pages.Count()))
        {
            return false;
        }

        _changedChunks.UnionWith(chunks);
        return true;
    }

    /// <summary>Has the next map share no page with this one.</summary>
    internal void RewriteMap(SpaceMap durable) => _changedChunks.UnionWith(durable.ChunksToMove(target: 0));

    /// <summary>Rolls back <see cref="CreateMap"/>.</summary>
    internal void UndoMap(SpaceMapChange change, SpaceMap durable)
    {
        foreach (WrittenPage page in change.Written)
        {
            Release(page.Page, 1);
        }

        _changedChunks.UnionWith(change.Chunks);
        TrimTail(Capacity());

        Debug.Assert(change.Map != durable, "A durable space map was rolled back.");
    }

    /// <summary>Loads the pages that the durable states use. All others are free.</summary>
    internal void Load(
        PageBitmap used, SpaceMap map, ulong txId, PageBitmap olderUsed, SpaceMap? olderMap, ulong olderTxId)
    {
        var mapPages = new PageBitmap();
        var older = olderUsed.Clone();
        foreach (ulong page in map.Pages)
        {
            mapPages.Add(page);
        }

        foreach (ulong page in olderMap?.Pages ?? [])
        {
            older.Add(page);
        }

        var held = new RetiredList();
        int words = checked((int)((PageCount + 63) / 64));
        for (int i = 0; i < words; i++)
        {
            ulong all = i == 0 ? ~3UL : ~0UL;
            all &= i == words - 1 && PageCount % 64 != 0 ? (1UL << (int)(PageCount % 64)) - 1 : ~0UL;
            ulong taken = used.Word(i) | mapPages.Word(i);
            _used.AddWord(i, used.Word(i));
            _free.AddWord(i, all & ~taken & ~older.Word(i));
            if ((all & older.Word(i) & ~taken) is not 0 and ulong bits)
            {
                held.Add(new RetiredPages(i, bits, olderTxId));
            }
        }

        Retire(txId, held);
    }

    /// <summary>
    /// Copies of the free pages (an open transaction's included) and the pending pages, for the checker.
    /// </summary>
    internal (PageBitmap Free, RetiredList Pending) Copy()
    {
        PageBitmap free = _free.Clone();
        free.AddAll(_uncommitted.Set);

        foreach (ulong page in _window?.Free ?? [])
        {
            free.Add(page);
        }

        return (free, _pending.Copy());
    }

    private bool HasFreeBelow(ulong limit, int count)
    {
        foreach (ulong page in _free)
        {
            if (page >= limit || --count == 0)
            {
                return page < limit;
            }
        }

        return false;
    }

    private int ChunkCount(ulong pageCount) => (int)((pageCount + (ulong)_pagesPerChunk - 1) / (ulong)_pagesPerChunk);
}
