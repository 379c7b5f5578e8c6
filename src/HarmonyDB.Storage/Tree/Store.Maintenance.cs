using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <content>What is done to a store while it is in use: checks, compaction, backups, readers that stay too
/// long.</content>
public sealed partial class Store
{
    /// <summary>The oldest state whose pages were kept when the open write transaction began.</summary>
    internal ulong OldestPin
    {
        get
        {
            lock (StateLock)
            {
                return _freelist.Pins[0];
            }
        }
    }

    /// <summary>Whether a reader keeps pages that neither durable state needs.</summary>
    internal bool HasOldReader => OldestPin < (_durable.Older ?? _durable.Newest).TxId;

    /// <summary>
    /// Verifies the newest committed state and the free list: checksums, order, separators, counts, and that every page
    /// is exactly one of in use, free, or pending. Writes nothing; the writer may continue.
    /// </summary>
    /// <param name="progress">Called periodically with the progress, on the calling thread.</param>
    /// <param name="cancellationToken">Ends the check.</param>
    /// <returns>What was found. Corruption is in the report, not an exception.</returns>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    /// <exception cref="OperationCanceledException">It was ended.</exception>
    public CheckReport Check(Action<CheckProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        ReadTransaction reader;
        Checker checker;
        using (EnterDurability())
        {
            lock (StateLock)
            {
                reader = BeginRead(nameof(Check));
                (PageBitmap free, RetiredList pending) = _freelist.Copy();
                foreach (ulong page in _durable.MapPages)
                {
                    pending.Add(page, 1, 0);
                }
                checker = new Checker(
                    _file, reader.Snapshot, free, pending, _freelist.PageCount, progress, cancellationToken);
            }
        }

        using (reader)
        {
            return checker.Run();
        }
    }

    /// <summary>
    /// Like <see cref="Checkpoint()"/>, but uses only a quarter of the disk's time and so takes four times as long,
    /// which lets other files flush in between. It speeds up while another thread waits to checkpoint or dispose the
    /// store.
    /// </summary>
    /// <param name="rest">
    /// Blocks the calling thread for the given time, like <see cref="Thread.Sleep(TimeSpan)"/>.
    /// </param>
    /// <param name="restMaximum">
    /// How long it may pause in total, since the log cannot be truncated while the store lags behind it.
    /// </param>
    /// <exception cref="DiskFullException">
    /// No space is left. Nothing has changed and the store stays usable.
    /// </exception>
    /// <exception cref="StoreFailedException">A write or flush failed, now or earlier.</exception>
    /// <exception cref="StoreDamagedException">
    /// A page of the commit that the store was opened with is corrupt.
    /// </exception>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    public void CheckpointSteadily(Action<TimeSpan> rest, TimeSpan restMaximum)
    {
        ArgumentNullException.ThrowIfNull(rest);
        Checkpoint(duration =>
        {
            if (Volatile.Read(ref _durabilityAwaited) == 0 && duration <= restMaximum)
            {
                restMaximum -= duration;
                rest(duration);
            }
        });
    }

    /// <summary>
    /// Makes the next use of a reader throw <see cref="ReaderOustedException"/>. The pages it kept come back when it is
    /// disposed, which a <c>using</c> does as the exception passes: not earlier, because its owner may still hold spans
    /// of them.
    /// </summary>
    /// <param name="id">The reader, as <see cref="Statistics"/> lists it.</param>
    /// <returns>False if it has ended.</returns>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    public bool OustReader(long id)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed), this);
        return _readers.Oust(id);
    }

    /// <summary>
    /// Moves some pages from the end of the file into free pages, and truncates the file if its end is unused, in one
    /// flushed write transaction. Readers continue, and so does the writer between steps. Once it has finished, the
    /// file has no byte of an entry that was deleted before the first step.
    /// </summary>
    /// <param name="maximumPages">
    /// About how many pages to move at most, at least 1. Besides those, a step reads about 1,024 pages at most.
    /// A large value is always read whole.
    /// </param>
    /// <param name="isFirst">
    /// Whether this step begins a compaction, which discards the state of an earlier, abandoned one.
    /// </param>
    /// <returns>The progress so far. Call again until <see cref="CompactionProgress.IsFinished"/>.</returns>
    /// <exception cref="InvalidOperationException">
    /// A write transaction is open, or the store was opened read-only.
    /// </exception>
    /// <exception cref="DiskFullException">No space is left, not even to move pages. Nothing has changed.</exception>
    /// <exception cref="StoreFailedException">A write or flush failed, now or earlier.</exception>
    /// <exception cref="StoreDamagedException">A page is corrupt. Nothing has changed.</exception>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    public CompactionProgress CompactStep(int maximumPages, bool isFirst = false)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maximumPages, 1);
        lock (_compaction.Gate)
        {
            return _compaction.Step(maximumPages, isFirst);
        }
    }

    /// <summary>Compacts the file step by step, until it is as short as readers allow.</summary>
    /// <param name="maximumPagesPerStep">
    /// Most pages that one step moves; between steps other writers get their turn.
    /// </param>
    /// <param name="progress">Called after each step.</param>
    /// <param name="cancellationToken">Ends the work between two steps.</param>
    /// <returns>
    /// The last progress. <see cref="CompactionProgress.IsFinished"/> is false if readers still keep the end of the
    /// file.
    /// </returns>
    /// <inheritdoc cref="CompactStep" path="/exception"/>
    /// <exception cref="OperationCanceledException">The work was cancelled; the store is intact.</exception>
    public CompactionProgress Compact(
        int maximumPagesPerStep = 1024,
        IProgress<CompactionProgress>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maximumPagesPerStep, 1);
        lock (_compaction.Gate)
        {
            return _compaction.Run(maximumPagesPerStep, progress, cancellationToken);
        }
    }

    /// <summary>
    /// Writes the newest committed state to a stream: consistent, without deleted data, checksummed by page and as a
    /// whole. Readers and the writer continue, and nothing that happens to the file meanwhile, a compaction included,
    /// shows in the copy (B8).
    /// </summary>
    /// <param name="destination">Receives the copy; need not seek. Neither flushed to a device nor closed.</param>
    /// <param name="progress">Called with the number of pages written so far, periodically.</param>
    /// <param name="cancellationToken">Cancels the work; <see cref="StoreBackup"/> rejects the partial output.</param>
    /// <exception cref="StoreDamagedException">A page is corrupt.</exception>
    /// <exception cref="ReaderOustedException">The backup's reader was ousted.</exception>
    /// <exception cref="TooManyReadersException">All readers are in use.</exception>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    public BackupSummary Backup(
        Stream destination, IProgress<long>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        using ReadTransaction reader = BeginRead(nameof(Backup));
        return Backup(reader, destination, progress, cancellationToken);
    }

    /// <summary>
    /// Writes the state that a reader sees to a stream, as
    /// <see cref="Backup(Stream, IProgress{long}, CancellationToken)"/> does with the newest. The same state gives the
    /// same bytes each time, whether it is in the file yet or waits in memory, so an interrupted copy can be resumed.
    /// </summary>
    /// <param name="state">The state to back up. The caller owns it, and keeps it open until the end.</param>
    /// <param name="destination">Receives the copy; need not seek. Neither flushed to a device nor closed.</param>
    /// <param name="progress">Called with the number of pages written so far, periodically.</param>
    /// <param name="cancellationToken">Ends the work; what was written by then is no backup.</param>
    /// <exception cref="ArgumentException">The reader is another store's.</exception>
    /// <exception cref="StoreDamagedException">A page is corrupt.</exception>
    /// <exception cref="ReaderOustedException">The reader was ousted.</exception>
    /// <exception cref="ObjectDisposedException">The reader or the store was disposed.</exception>
    public BackupSummary Backup(
        ReadTransaction state,
        Stream destination,
        IProgress<long>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(destination);
        if (state.Store != this)
        {
            throw new ArgumentException("The reader belongs to another store.", nameof(state));
        }

        return new BackupWriter(state, StoreId, PageSizeBytes, destination, progress, cancellationToken).Run();
    }

    /// <summary>
    /// For the compaction: the highest page in use, the page count of a file without gaps, and the number of free
    /// pages.
    /// </summary>
    internal (ulong Highest, ulong Target, long Free) MeasureTail()
    {
        lock (StateLock)
        {
            // The maps of both durable states, and one to come.
            ulong mapPages = 3 * (ulong)_durable.MapPages.Count();
            return (
                _freelist.HighestUsed,
                PageHeader.FirstPageId + (ulong)_freelist.UsedCount + mapPages,
                _freelist.FreeCount);
        }
    }

    /// <inheritdoc cref="DurableStates.AreIntactOnDevice"/>
    internal bool IsMetadataIntact()
    {
        using (EnterDurability())
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _durable.AreIntactOnDevice();
        }
    }

    /// <summary>Writes the space map and both meta pages again, for the newest state. For the writer.</summary>
    internal void RewriteMetadata()
    {
        using (EnterDurability())
        {
            lock (StateLock)
            {
                _durable.PrepareRewrite();
            }
        }

        for (int slot = 0; slot < 2; slot++)
        {
            using WriteTransaction write = BeginWrite();
            write.Commit(Durability.Flushed);
        }
    }

    /// <inheritdoc cref="Freelist.TryMoveMap"/>
    internal bool TryMoveMap(ulong target)
    {
        lock (StateLock)
        {
            return _durable.TryMoveMap(target);
        }
    }

    /// <summary>
    /// Truncates the file after the last page that a durable state counts, plus the reserve for deletions on a full
    /// disk, once no reader can reach beyond that.
    /// </summary>
    /// <returns>Whether nothing is left to truncate.</returns>
    internal bool TryShrink()
    {
        using (EnterDurability())
        {
            ulong pageCount;
            lock (StateLock)
            {
                ThrowIfNotWritable();
                long kept = Math.Max(_options.ReserveBytes / PageSizeBytes, _freelist.KeptCount(addsEntries: true));
                pageCount = _freelist.PageCount + (ulong)Math.Max(0, kept - _freelist.FreeCount);
                pageCount = Math.Max(pageCount, Math.Max(_durable.Newest.PageCount, _durable.Older?.PageCount ?? 0));
                if (_writer is not null)
                {
                    return false;
                }

                if (_options.Disk.ProtectsOpenFiles)
                {
                    return _file.LengthBytes <= (long)pageCount * PageSizeBytes || TryTruncateUnmapped(pageCount);
                }

                if (pageCount < _file.PageCapacity)
                {
                    _file.ShrinkMapping(pageCount, _freelist.Unwritten.List());
                    Volatile.Write(ref _current, _current.Remap(_file.Mapping));
                }

                Interlocked.MemoryBarrier();
                ReleaseMappings();
            }

            try
            {
                return _file.TryTruncate(pageCount);
            }
            catch (Exception exception)
            {
                Latch(exception);
                throw;
            }
        }
    }

    /// <summary>
    /// Zeroes pages whose bytes in the file no state needs. The caller has a write transaction that has allocated
    /// nothing yet, and flushes.
    /// </summary>
    /// <returns>The page to continue at; null at the end of the file.</returns>
    internal ulong? ZeroUnusedPages(ulong first, int maximumPages)
    {
        const int MaxExaminedPages = 1 << 16;

        // A checkpoint writes pages, and allocates some for its space map.
        using (EnterDurability())
        {
            List<ulong> unused = [];
            ulong next = first;
            ulong end;
            lock (StateLock)
            {
                ThrowIfNotWritable();
                end = (ulong)(_file.LengthBytes / PageSizeBytes);
                for (; next < Math.Min(end, first + MaxExaminedPages) && unused.Count < maximumPages; next++)
                {
                    // A page in memory may be freed without ever being written.
                    if (next >= _freelist.PageCount || _freelist.Free.Contains(next)
                        || _freelist.Unwritten.Set.Contains(next))
                    {
                        unused.Add(next);
                    }
                }
            }

            unused.ForEach(page => _file.WriteZeros((long)page * PageSizeBytes, PageSizeBytes));
            return next < end ? next : null;
        }
    }

    /// <summary>Pages that could be written at once, those of an open write transaction included.</summary>
    internal IReadOnlyList<ulong> ListFreePages()
    {
        lock (StateLock)
        {
            var pages = new List<ulong>();
            foreach (ulong page in _freelist.Copy().Free)
            {
                pages.Add(page);
            }

            return pages;
        }
    }

    // Windows truncates no file that has any mapping. So new readers wait for StateLock, which the caller holds, while
    // those that are open end. A reader that has been open for long is not waited for.
    private bool TryTruncateUnmapped(ulong pageCount)
    {
        const int MaxPauses = 10;
        TimeSpan pause = TimeSpan.FromMilliseconds(2);
        if (_readers.List().Exists(static reader => reader.Age > TimeSpan.FromMilliseconds(100)))
        {
            return false;
        }

        Mapping mapping = _current.Mapping;
        mapping.IsWithdrawn = true;
        Interlocked.MemoryBarrier();
        for (int pauses = 0; _readers.List().Count > 0; pauses++)
        {
            if (pauses == MaxPauses)
            {
                mapping.IsWithdrawn = false;
                return false;
            }

            _file.Pause(pause);
        }

        // A transaction that grew the file and was then aborted leaves the newest state on an older mapping.
        _file.ReleaseRetired(retired => retired == mapping);
        mapping.Unmap();
        try
        {
            return _file.TryTruncateUnmapped(pageCount, _freelist.Unwritten.List());
        }
        catch (MappingFailedException exception)
        {
            // The state stays on the withdrawn mapping, so readers get this failure, too.
            Interlocked.CompareExchange(ref _failure, exception, null);
            throw new StoreFailedException(Path, exception);
        }
        catch (IOException exception)
        {
            Latch(exception);
            throw;
        }
        finally
        {
            if (_failure is not MappingFailedException)
            {
                Volatile.Write(ref _current, _current.Remap(_file.Mapping));
            }
        }
    }

    private void CheckBeforeDispose()
    {
        if (_checksOnDispose && !_isDisposed)
        {
            CheckReport report = Check();
            if (!report.IsHealthy)
            {
                throw new InvalidOperationException($"The store is inconsistent: {string.Join(' ', report.Problems)}");
            }
        }
    }

    // Entering makes a paced checkpoint finish at full speed.
    private Lock.Scope EnterDurability()
    {
        Interlocked.Increment(ref _durabilityAwaited);
        try
        {
            return _durability.EnterScope();
        }
        finally
        {
            Interlocked.Decrement(ref _durabilityAwaited);
        }
    }

    /// <summary>
    /// For a full disk. Makes the newest commit durable in both meta pages, which frees the pages of earlier states and
    /// those that every commit replaces. The store can then no longer fall back to an earlier state. For the writer's
    /// thread.
    /// </summary>
    /// <inheritdoc cref="Checkpoint()" path="/exception"/>
    public void MakeRoom()
    {
        using (EnterDurability())
        {
            Checkpoint(rest: null);
            try
            {
                ReplaceOlder();
            }
            catch (Exception exception)
            {
                Latch(exception);
                throw;
            }
        }
    }

    /// <summary>
    /// Transactions leave pages free for the space map. An earlier checkpoint may have used them, while those of older
    /// maps are not free yet.
    /// </summary>
    private void MakeRoomForMap()
    {
        ulong pageCount;
        lock (StateLock)
        {
            pageCount = _freelist.PageCount
                + (ulong)Math.Max(0, _freelist.KeptCount(addsEntries: false) - _freelist.FreeCount);
        }

        try
        {
            _file.EnsureLength(pageCount);
        }
        catch (IOException exception) when (exception is DiskFullException or StoreSizeLimitException)
        {
            ReplaceOlder();
        }
    }

    private void ReplaceOlder()
    {
        _durable.ReplaceOlder();
        lock (StateLock)
        {
            _freelist.UsesWindow = false;
            ReclaimPages();
        }
    }

    private void Checkpoint(Action<TimeSpan>? rest)
    {
        using (EnterDurability())
        {
            bool isDurable;
            lock (StateLock)
            {
                ThrowIfNotWritable();
                isDurable = _current.TxId == _durable.Newest.TxId;
            }

            try
            {
                if (isDurable)
                {
                    _durable.FlushNewest();
                    return;
                }

                MakeRoomForMap();
                DurableStep step;
                lock (StateLock)
                {
                    _checkpointing = _current;
                    step = _durable.Prepare(_current);
                }

                _durable.MakeDurable(step, isAllUnwritten: false, rest);
            }
            catch (Exception exception)
            {
                Latch(exception);
                throw;
            }
            finally
            {
                lock (StateLock)
                {
                    _checkpointing = null;
                }
            }
        }
    }
}
