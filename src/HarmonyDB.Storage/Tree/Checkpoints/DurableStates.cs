using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <summary>The two durable states that the meta pages record, and the steps that make a newer one durable.</summary>
/// <remarks>Callers hold the store's durability lock: only one state is made durable at a time.</remarks>
internal sealed class DurableStates
{
    private readonly StoreFile _file;
    private readonly Freelist _freelist;
    private readonly Lock _stateLock;
    private int _newestSlot;
    private SpaceMap _map;
    private bool _isOtherUnreadable;
    private bool _isOtherTakenBack;

    /// <summary>
    /// Whether the newest meta page, and what it lists, may be in the system's cache only: nobody saw its flush
    /// succeed.
    /// </summary>
    private bool _isNewestUnflushed;

    internal DurableStates(StoreFile file, Freelist freelist, Lock stateLock, RecoveredMetas metas, SpaceMap map)
    {
        _file = file;
        _freelist = freelist;
        _stateLock = stateLock;
        _newestSlot = metas.NewestSlot;
        _map = map;
        _isOtherUnreadable = metas.IsOtherUnreadable;
        _isOtherTakenBack = metas.DiscardedTxId != 0;
        _isNewestUnflushed = !metas.IsFlushed;
        Newest = metas.Newest;
        Older = metas.Older;
    }

    /// <summary>
    /// Held by whoever writes pages from memory to the file, until he has noted it: then their memory is used for
    /// others. Not held while a flush is waited for.
    /// </summary>
    internal Lock PageWriting { get; } = new();

    internal MetaPage Newest { get; private set; }

    /// <summary>The state before, null if its meta page was found torn.</summary>
    internal MetaPage? Older { get; private set; }

    /// <summary>The pages of the newest durable state's space map.</summary>
    internal IEnumerable<ulong> MapPages => _map.Pages;

    /// <summary>
    /// Notes what the newest committed state uses, while it still is the newest. The caller holds the state lock.
    /// </summary>
    internal DurableStep Prepare(Snapshot state)
    {
        SpaceMapChange change = _freelist.CreateMap(state.TxId, _map);
        return new DurableStep(state, change, _freelist.PageCount, _freelist.ListUnwritten());
    }

    /// <inheritdoc cref="Freelist.TryMoveMap"/>
    internal bool TryMoveMap(ulong target) => _freelist.TryMoveMap(_map, target);

    /// <summary>
    /// Writes what is in memory only of a state, and makes it durable. On return it survives power loss; until then the
    /// older two do.
    /// </summary>
    /// <param name="step">What <see cref="Prepare"/> noted.</param>
    /// <param name="isAllUnwritten">
    /// Whether what the step lists as unwritten is all that lies between the newest durable state and this one. If it
    /// is also little, it is flushed together with the meta page; otherwise before it.
    /// </param>
    /// <param name="rest">
    /// Waits, to leave the disk to others for most of the time; null if the caller is in a hurry.
    /// </param>
    /// <exception cref="DiskFullException">No room for the space map. Nothing has changed.</exception>
    /// <exception cref="StoreSizeLimitException">The same, because of the store's own limit.</exception>
    internal void MakeDurable(DurableStep step, bool isAllUnwritten, Action<TimeSpan>? rest = null)
    {
        try
        {
            // 1. The state's pages, and a record of which pages it uses, go to places that no durable state uses.
            _file.EnsureLength(step.PageCount);
            List<WrittenPage>? listed = WritePages(step, lists: !_isNewestUnflushed && isAllUnwritten);
            step.Map.Write(_file);

            // 2. Unless the meta page can tell whether they arrived, the state's pages, its space map and the file's
            // length must be durable
            //    before anything points to them (W15).
            if (listed is null)
            {
                RewriteNewestIfUnflushed();
                if (rest is not null)
                {
                    _file.WriteOut(rest);
                }

                _file.Flush();
                _isNewestUnflushed = false;
            }

            // 3. Over the older meta: a torn write leaves the newest one valid (W14).
            int slot = 1 - _newestSlot;
            MetaPage meta = CreateMeta(step, listed ?? []);
            WriteMeta(meta, slot);

            // 4. Only now is it durable, and only now may pages of the state that it replaced be reused.
            _file.Flush();
            Advance(meta, slot, step);
        }
        catch (Exception)
        {
            lock (_stateLock)
            {
                _freelist.UndoMap(step.Map, _map);
            }

            throw;
        }
    }

    /// <summary>
    /// Says in the other meta page too that the newest state is whole. From then on a page of it that does not match
    /// its checksum is damage, where before it could have been a commit that a power cut interrupted. And no other
    /// state is found again that opening did not take.
    /// </summary>
    internal void Confirm()
    {
        if (Newest.Listed.Count > 0 || _isOtherUnreadable || _isOtherTakenBack)
        {
            Repeat();
        }
    }

    /// <summary>
    /// Flushes what a process before this one made the newest state, and may have been killed before it did.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// No room to write again what is there already. Nothing has changed.
    /// </exception>
    internal void FlushNewest()
    {
        if (_isNewestUnflushed)
        {
            RewriteNewestIfUnflushed();
            _file.Flush();
            _isNewestUnflushed = false;
        }
    }

    /// <summary>Writes the newest state over the older one, whose pages nobody needs then.</summary>
    internal void ReplaceOlder()
    {
        if (Older is not null && Older.TxId != Newest.TxId)
        {
            Repeat();
        }
    }

    private void Repeat()
    {
        FlushNewest();
        if (_isOtherUnreadable)
        {
            // To write a part of a block the system reads the rest of it first, which would fail.
            _file.Write((1L - _newestSlot) * _file.PageSizeBytes, new byte[_file.PageSizeBytes]);
            _isOtherUnreadable = false;
        }

        MetaPage confirmed = Newest with { Listed = [] };
        WriteMeta(confirmed, 1 - _newestSlot);
        _file.Flush();
        _isOtherTakenBack = false;
        lock (_stateLock)
        {
            Older = Newest;
            Newest = confirmed;
            _newestSlot = 1 - _newestSlot;
        }
    }

    /// <returns>The pages as the meta page is to list them, if it is to and they are few enough.</returns>
    private List<WrittenPage>? WritePages(DurableStep step, bool lists)
    {
        lock (PageWriting)
        {
            // Meanwhile a commit that found too much in memory may have written some.
            ReadOnlySpan<ulong> pages;
            lock (_stateLock)
            {
                pages = _freelist.TakeUnwritten(step.Unwritten);
            }

            PageWriter.Write(_file, step.State.Mapping, pages);
            List<WrittenPage>? listed = lists && pages.Length + step.Map.Written.Count <= MetaPage.ListedMaximum
                ? [.. PageWriter.List(step.State.Mapping, pages), .. step.Map.Written]
                : null;
            lock (_stateLock)
            {
                _freelist.NoteWritten(pages);
            }

            return listed;
        }
    }

    /// <summary>
    /// What a process before this one wrote may have failed to reach the disk and yet count as clean in the system's
    /// cache, so that flushing it again would do nothing (W8). Written again, it is dirty again.
    /// </summary>
    private void RewriteNewestIfUnflushed()
    {
        if (!_isNewestUnflushed)
        {
            return;
        }

        // Not from the mapping: the writer may replace it meanwhile.
        byte[] page = new byte[_file.PageSizeBytes];
        foreach (WrittenPage listed in Newest.Listed)
        {
            long offset = (long)listed.Page * page.Length;
            if (_file.Read(offset, page) < page.Length
                || Crc32C.Compute(page.AsSpan(PageHeader.TypeOffset)) != listed.Checksum)
            {
                throw new StoreDamagedException(_file.Path, new PageId(listed.Page), "its checksum does not match");
            }

            _file.Write(offset, page);
        }

        Span<byte> meta = stackalloc byte[MetaPage.SizeBytes];
        _file.Write((long)_newestSlot * page.Length, meta[..Newest.Write(meta, _newestSlot)]);
    }

    private MetaPage CreateMeta(DurableStep step, List<WrittenPage> listed) => Newest with
    {
        TxId = step.State.TxId,
        Mark = step.State.Mark,
        Root = step.State.Root,
        TreeCount = step.State.TreeCount,
        PageCount = step.PageCount,
        MapRoot = step.Map.Map.Root.Page,
        MapTxId = step.Map.Map.Root.Transaction,
        HasLongKeys = step.State.HasLongKeys,
        Listed = listed,
    };

    private void WriteMeta(MetaPage meta, int slot)
    {
        Span<byte> page = stackalloc byte[MetaPage.SizeBytes];
        int lengthBytes = meta.Write(page, slot);
        try
        {
            _file.Write((long)slot * _file.PageSizeBytes, page[..lengthBytes]);
        }
        catch (DiskFullException exception)
        {
            // Both metas lie in allocated blocks. A system that has no room for them leaves it open what they hold.
            throw new StoreFailedException(_file.Path, exception);
        }
    }

    private void Advance(MetaPage meta, int slot, DurableStep step)
    {
        lock (_stateLock)
        {
            _freelist.Retire(meta.TxId, step.Map.Retired);
            Older = Newest;
            Newest = meta;
            _newestSlot = slot;
            _map = step.Map.Map;
        }
    }
}
