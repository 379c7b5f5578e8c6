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
    private bool _isOtherRolledBack;

    // To write part of a block, the OS first reads the rest of it, which fails on a bad sector.
    private bool _writesWholeMetaPages;

    /// <summary>
    /// Whether the newest meta page and the pages it lists may be only in the page cache, because no flush of them is
    /// known to have succeeded.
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
        _isOtherRolledBack = metas.DiscardedTxId != 0;
        _isNewestUnflushed = !metas.IsFlushed;
        Newest = metas.Newest;
        Older = metas.Older;
    }

    /// <summary>
    /// Held while pages are written from memory to the file, until that is recorded and their memory can be reused. Not
    /// held while waiting for a flush.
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
    /// Writes a state's unwritten pages, and makes it durable. On return it survives power loss; until then the older
    /// two do.
    /// </summary>
    /// <param name="step">What <see cref="Prepare"/> noted.</param>
    /// <param name="isAllUnwritten">
    /// Whether the step's unwritten pages are all the changes since the newest durable state. If they are also few,
    /// they are flushed together with the meta page; otherwise before it.
    /// </param>
    /// <param name="rest">Pauses, to leave the disk idle most of the time; null for full speed.</param>
    /// <exception cref="DiskFullException">No space for the space map. Nothing has changed.</exception>
    /// <exception cref="StoreSizeLimitException">The same, because of the store's own limit.</exception>
    internal void MakeDurable(DurableStep step, bool isAllUnwritten, Action<TimeSpan>? rest = null)
    {
        try
        {
            // 1. The state's pages, and a record of which pages it uses, are written to pages that no durable state
            // uses.
            _file.EnsureLength(step.PageCount);
            List<WrittenPage>? listed = WritePages(step, lists: !_isNewestUnflushed && isAllUnwritten);
            step.Map.Write(_file);

            // 2. Unless the meta page can verify that they arrived, the state's pages, its space map and the file's
            // length must be durable before anything points to them (W15).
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
    /// Records in the other meta page too that the newest state is complete. From then on a checksum mismatch in its
    /// pages is corruption, not a commit that a power cut interrupted. It also keeps a state that opening rejected from
    /// being found again.
    /// </summary>
    internal void Confirm()
    {
        if (Newest.Listed.Count > 0 || _isOtherUnreadable || _isOtherRolledBack)
        {
            Repeat();
        }
    }

    /// <summary>
    /// Flushes the newest state, which an earlier process may have written and not flushed before it was killed.
    /// </summary>
    /// <exception cref="DiskFullException">No space to rewrite existing data. Nothing has changed.</exception>
    internal void FlushNewest()
    {
        if (_isNewestUnflushed)
        {
            RewriteNewestIfUnflushed();
            _file.Flush();
            _isNewestUnflushed = false;
        }
    }

    /// <summary>Writes the newest state over the older one, whose pages are then no longer needed.</summary>
    internal void ReplaceOlder()
    {
        if (Older is not null && Older.TxId != Newest.TxId)
        {
            Repeat();
        }
    }

    /// <summary>Whether the device has both meta pages and the newest space map intact.</summary>
    internal unsafe bool AreIntactOnDevice()
    {
        byte[] page = new byte[_file.PageSizeBytes];
        return MapPages.Concat([0ul, 1ul]).All(id => IsIntact(id) || IsIntact(id));

        bool IsIntact(ulong id)
        {
            fixed (byte* bytes = page)
            {
                return _file.TryReadFromDevice(id, page, retries: false) && (id < PageHeader.FirstPageId
                    ? MetaPage.TryRead(page.AsSpan(0, MetaPage.SizeBytes), (int)id, out _)
                    : PageHeader.FindFault(bytes, page.Length, id) is null);
            }
        }
    }

    /// <summary>Has the next durable state write its whole space map. The caller holds the state lock.</summary>
    internal void PrepareRewrite()
    {
        _freelist.RewriteMap(_map);
        _writesWholeMetaPages = true;
    }

    private void Repeat()
    {
        FlushNewest();
        if (_isOtherUnreadable)
        {
            // To write part of a block, the OS first reads the rest of it, which would fail.
            _file.Write((1L - _newestSlot) * _file.PageSizeBytes, new byte[_file.PageSizeBytes]);
            _isOtherUnreadable = false;
        }

        MetaPage confirmed = Newest with { Listed = [] };
        WriteMeta(confirmed, 1 - _newestSlot);
        _file.Flush();
        _isOtherRolledBack = false;
        lock (_stateLock)
        {
            Older = Newest;
            Newest = confirmed;
            _newestSlot = 1 - _newestSlot;
        }
    }

    /// <returns>The pages for the meta page's list, if a list is wanted and they are few enough.</returns>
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
    /// An earlier process's writes may have failed to reach the disk and still be marked clean in the page cache, so
    /// another flush would do nothing (W8). Rewriting them makes them dirty again.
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
        Span<byte> page = _writesWholeMetaPages ? new byte[_file.PageSizeBytes] : stackalloc byte[MetaPage.SizeBytes];
        int lengthBytes = meta.Write(page[..MetaPage.SizeBytes], slot);
        try
        {
            _file.Write((long)slot * _file.PageSizeBytes, _writesWholeMetaPages ? page : page[..lengthBytes]);
        }
        catch (DiskFullException exception)
        {
            // Both meta pages are in allocated blocks. If the OS has no space for them, their content is unknown.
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
