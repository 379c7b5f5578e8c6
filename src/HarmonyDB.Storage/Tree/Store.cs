using System.Runtime.InteropServices;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// An embedded, ordered, transactional key-value store in one memory-mapped file: named copy-on-write B+ trees, one
/// writer, any number of readers that neither wait nor block the writer.
/// </summary>
/// <remarks>
/// Thread-safe. After a failed write or flush writes are rejected with <see cref="StoreFailedException"/> until the
/// store is reopened, and reads continue.
/// </remarks>
public sealed class Store : IDisposable
{
    private readonly StoreFile _file;
    private readonly Freelist _freelist;
    private readonly DurableStates _durable;
    private readonly ReaderTable _readers;
    private readonly WriterMemory _writerMemory;
    private readonly IDisposable? _lock;
    private readonly bool _checksOnDispose;
    private readonly StoreOptions _options;
    private readonly DurabilityLock _durability = new();
    private readonly Lock _ending = new();
    private readonly List<ulong> _pins = [];
    private readonly Checkpointer _checkpoints;
    private readonly Compactor _compaction;
    private readonly Action _makeRoom;
    private Snapshot _current;
    private WriteTransaction? _writer;
    private Exception? _failure;
    private bool _isClosing;
    private bool _isDisposed;
    private bool _isReleased;

    internal Store(StoreFile file, RecoveredMetas metas, IDisposable? fileLock, StoreOptions options)
    {
        _file = file;
        _lock = fileLock;
        _options = options;
        _checksOnDispose = options.ChecksOnDispose;
        MetaPage newest = metas.Newest;
        MetaPage? older = metas.Older?.TxId == newest.TxId ? null : metas.Older;
        var used = new PageBitmap();
        var olderUsed = new PageBitmap();
        SpaceMap map = SpaceMap.Read(file, newest, used);
        SpaceMap? olderMap = TryReadOlder(file, older, ref olderUsed);
        if (olderMap is null)
        {
            older = null;
            metas = metas with { Older = metas.Older?.TxId == newest.TxId ? metas.Older : null };
        }

        _freelist = new Freelist(newest.PageCount, file.PageSizeBytes)
        {
            Written = file.NoteWritten,
            Released = file.Forget,
            Capacity = () => file.PageCapacity,
        };
        _freelist.Load(used, map, newest.TxId, olderUsed, olderMap, older?.TxId ?? newest.TxId);
        _durable = new DurableStates(file, _freelist, StateLock, metas, map);
        _readers = new ReaderTable(this, file, options);
        _writerMemory = new WriterMemory(file.PageSizeBytes);
        _checkpoints = new Checkpointer(this, file, _freelist, _durable, _durability);
        _compaction = new Compactor(
            this, new UnusedSpace(this, file, _freelist, _durable, _durability, _readers, options));
        _makeRoom = MakeRoom;
        DiscardedTxId = metas.DiscardedTxId == 0 ? null : new TxId(metas.DiscardedTxId);
        _current = new Snapshot
        {
            TxId = newest.TxId,
            Mark = newest.Mark,
            Root = newest.Root,
            TreeCount = newest.TreeCount,
            PageCount = newest.PageCount,
            Mapping = file.Mapping,
            HasLongKeys = newest.HasLongKeys,
        };
        if ((metas.IsOtherUnreadable || metas.DiscardedTxId != 0) && !options.ReadOnly)
        {
            // Do this before writing any page that the rejected state may use, since that state could be readable and
            // trusted next time. A rolled-back commit would become complete if its one missing page equalled a page
            // that the next commit, which has the same number, writes there. That can happen with the space map.
            _durable.Confirm();
        }
    }

    /// <summary>Full path of the file.</summary>
    public string Path => _file.Path;

    /// <summary>Identity given to the store when it was created.</summary>
    internal Guid StoreId => _durable.Newest.StoreId;

    /// <summary>Page size in bytes.</summary>
    public int PageSizeBytes => _file.PageSizeBytes;

    /// <summary>Longest key in bytes that can be written: <see cref="StoreOptions.MaxKeyBytes"/>.</summary>
    public int KeyBytesMaximum => _options.MaxKeyBytes;

    /// <summary>
    /// The mark of the newest state that survives power loss. After opening it is that of the state found, which a
    /// process that was killed may have left in the page cache only: a checkpoint makes sure of it.
    /// </summary>
    internal ulong DurableMark => _durable.Newest.Mark;

    /// <summary>
    /// Whether this process has lately read mapped pages from a disk, a sign that the file is not all in memory.
    /// Always false outside Linux and on a simulated disk. Cheap, and safe on any thread.
    /// </summary>
    internal bool HasRecentCacheMisses => Current.Mapping.HasRecentCacheMisses;

    /// <summary>
    /// The mark of the second-newest durable state, to which the store falls back if its newest meta page is lost. A
    /// write-ahead log must be kept back to here. Equals the newest mark if only one meta page was valid.
    /// </summary>
    internal ulong OlderDurableMark => (_durable.Older ?? _durable.Newest).Mark;

    /// <summary>
    /// The commit that opening rolled back because power was lost before it returned, or null. Corruption in the very
    /// last commit looks the same, unless the store was disposed after it.
    /// </summary>
    internal TxId? DiscardedTxId { get; }

    /// <summary>What readers have counted. It must not outlive this object: a reopened file can repeat an id.</summary>
    internal SubtreeCounts SubtreeCounts { get; } = new();

    /// <summary>
    /// Whether the last process that could write the file may have crashed, or had a write fail. Opening has then
    /// dropped the file's cached pages. Always true for an existing file outside Linux or without extended attributes,
    /// unless it was opened read-only.
    /// </summary>
    internal bool WasInterrupted { get; init; }

    /// <summary>Whether a read, a write or a scrub has found a corrupt page since the store was opened.</summary>
    internal bool HasFoundDamage => _file.HasFoundDamage;

    /// <summary>The store's current statistics.</summary>
    public StoreStatistics Statistics
    {
        get
        {
            lock (StateLock)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                return new StoreStatistics
                {
                    PageSizeBytes = PageSizeBytes,
                    FileBytes = _file.LengthBytes,
                    PageCount = (long)_freelist.PageCount,
                    FreePageCount = _freelist.FreeCount,
                    PendingPageCount = _freelist.PendingCount + _durable.MapPages.Count(),
                    TxId = new TxId(_current.TxId),
                    DurableTxId = new TxId(_durable.Newest.TxId),
                    UsedPageCount = _freelist.UsedCount,
                    Readers = _readers.List(),
                };
            }
        }
    }

    /// <summary>The newest committed state.</summary>
    internal Snapshot Current => Volatile.Read(ref _current);

    /// <summary>Guards the free list and the publishing of states. Never held across a write or a flush.</summary>
    internal Lock StateLock { get; } = new();

    internal StoreFile File => _file;

    /// <summary>Whether a write transaction is open. The caller holds the state lock.</summary>
    internal bool HasWriter => _writer is not null;

    /// <summary>Opens a store at its newest durable state, or creates an empty one.</summary>
    /// <param name="path">The file. A lock file of the same name with <c>.lock</c> appended stays beside it.</param>
    /// <param name="options">How to open it.</param>
    /// <exception cref="FileLockedException">The store is open elsewhere.</exception>
    /// <exception cref="FileNotFoundException">There is no such file, and it was to be opened read-only.</exception>
    /// <exception cref="StoreDamagedException">
    /// Neither meta page is valid, the file is shorter than it says, or its free list is corrupt.
    /// </exception>
    /// <exception cref="NotSupportedException">The file has a format version that this code does not know.</exception>
    public static Store Open(string path, StoreOptions options) => StoreOpener.Open(path, options);

    /// <summary>
    /// Begins to read the newest committed state. Lock-free; allocates nothing once as many readers were open before.
    /// </summary>
    /// <param name="name">The reader's name in the statistics.</param>
    /// <exception cref="TooManyReadersException">All readers are in use.</exception>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    public ReadTransaction BeginRead(string? name = null)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed), this);
        ReadTransaction reader = _readers.Claim();
        while (!reader.TryBegin(name))
        {
            reader.Release();
            AwaitMapping();
            reader = _readers.Claim();
        }

        if (Volatile.Read(ref _isDisposed))
        {
            reader.Dispose();
            throw new ObjectDisposedException(nameof(Store));
        }

        if (_options.ReverifyAfter != TimeSpan.MaxValue)
        {
            reader.ExpireVerified(_options.ReverifyAfter);
        }

        return reader;
    }

    /// <summary>
    /// Asks Linux whether it has failed to write pages of deferred commits in the background. Reads could return older
    /// pages from then on, and otherwise only the next flush tells. It costs one system call, and does not wait.
    /// </summary>
    /// <exception cref="DeviceFailedException">It has failed. Stop reading, and reopen the store.</exception>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    internal void CheckWriteBack()
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed), this);
        _file.CheckWriteBack();
    }

    /// <summary>Begins the one write transaction.</summary>
    /// <exception cref="InvalidOperationException">One is open already, or the store was opened read-only.</exception>
    /// <exception cref="StoreFailedException">A write failed earlier.</exception>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    public WriteTransaction BeginWrite() => BeginWrite(trimsTail: false);

    /// <inheritdoc cref="BeginWrite()"/>
    /// <param name="trimsTail">Whether the committed state does without the free pages at the end of the file.</param>
    internal WriteTransaction BeginWrite(bool trimsTail)
    {
        lock (StateLock)
        {
            ThrowIfNotWritable();
            if (_writer is not null)
            {
                throw new InvalidOperationException(
                    "A write transaction is open already; a store has one at a time, and they do not nest.");
            }

            ReclaimPages();
            _readers.OustOverdue(_freelist, PageSizeBytes);
            ReleaseMappings();
            _freelist.UsesWindow = !trimsTail;
            if (trimsTail)
            {
                _freelist.TrimTail(PageHeader.FirstPageId);
            }

            var pages = new UncommittedPages(
                _file, _freelist, StateLock, _writerMemory, _current.TxId + 1, _options, _makeRoom);
            _writer = new WriteTransaction(this, _current, pages);
            return _writer;
        }
    }

    /// <summary>
    /// Makes the newest deferred commit, and all before it, survive power loss. The writer may continue meanwhile.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// No space is left. Nothing has changed and the store stays usable.
    /// </exception>
    /// <exception cref="StoreFailedException">A write or flush failed, now or earlier.</exception>
    /// <exception cref="StoreDamagedException">
    /// A page of the commit that the store was opened with is corrupt.
    /// </exception>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    public void Checkpoint() => _checkpoints.Checkpoint(rest: null);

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
    internal void CheckpointSteadily(Action<TimeSpan> rest, TimeSpan restMaximum)
    {
        ArgumentNullException.ThrowIfNull(rest);
        _checkpoints.CheckpointSteadily(rest, restMaximum);
    }

    /// <summary>
    /// For a full disk. Makes the newest commit durable in both meta pages, which frees the pages of earlier states and
    /// those that every commit replaces. The store can then no longer fall back to an earlier state. For the writer's
    /// thread.
    /// </summary>
    /// <inheritdoc cref="Checkpoint()" path="/exception"/>
    internal void MakeRoom() => _checkpoints.MakeRoom();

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
        using (_durability.Enter())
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
    /// Makes the next use of a reader throw <see cref="ReaderOustedException"/>. The pages it kept come back when it is
    /// disposed, which a <c>using</c> does as the exception passes: not earlier, because its owner may still hold spans
    /// of them.
    /// </summary>
    /// <param name="id">The reader, as <see cref="Statistics"/> lists it.</param>
    /// <returns>False if it has ended.</returns>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    internal bool OustReader(long id)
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
    /// Closes the store without making deferred commits durable. Open readers stay valid; the file is released with the
    /// last of them.
    /// </summary>
    /// <remarks>
    /// Also notes in the file that the last flushed commit is complete, so that later corruption of it is not mistaken
    /// for an interrupted commit. An open write transaction ends, after the change or commit that another thread may be
    /// running; what was read through it, cursors included, must not be used any more.
    /// </remarks>
    public void Dispose()
    {
        WriteTransaction? writer;
        lock (StateLock)
        {
            _isClosing = true;
            writer = _writer;
        }

        // Before the lock that a commit may be waiting for.
        lock (_ending)
        {
            writer?.EndWithStore();
        }

        using (_durability.Enter())
        {
            CheckBeforeDispose();
            Confirm();
            Volatile.Write(ref _isDisposed, true);
            Interlocked.MemoryBarrier();
            ReleaseWhenUnused();
        }
    }

    internal Snapshot CreateSnapshot(Snapshot previous, TreeWriter treeOfTrees, ulong mark)
    {
        lock (StateLock)
        {
            Mapping mapping = _file.Mapping;
            return new Snapshot
            {
                TxId = previous.TxId + 1,
                Mark = mark,
                Root = treeOfTrees.Root,
                TreeCount = (ulong)treeOfTrees.EntryCount,
                PageCount = Math.Min(_freelist.PageCount, _file.PageCapacity),
                Mapping = mapping,
                HasLongKeys = previous.HasLongKeys || treeOfTrees.Pages.HasWrittenLongKey,
            };
        }
    }

    /// <summary>
    /// Publishes a state. It writes neither pages nor a meta page; a checkpoint or <see cref="WriteBack"/> does.
    /// </summary>
    internal void PublishDeferred(Snapshot state, UncommittedPages pages)
    {
        lock (StateLock)
        {
            _freelist.Apply(state.TxId, pages.Nodes, pages.Retired);
            Publish(state);
        }
    }

    /// <summary>
    /// Writes pages that earlier commits left in memory, if they are too many, without making them durable. Those that
    /// were not changed for longest: others are likely to change again before a checkpoint. Waits while a checkpoint
    /// writes pages, but not for its flushes.
    /// </summary>
    internal void WriteBack()
    {
        lock (StateLock)
        {
            if (_freelist.Unwritten.Count * PageSizeBytes <= _options.MaximumUnwrittenBytes)
            {
                return;
            }
        }

        lock (_durable.PageWriting)
        {
            ulong[] pages;
            lock (StateLock)
            {
                pages = _freelist.ListUnwritten();
            }

            if (pages.Length * (long)PageSizeBytes <= _options.MaximumUnwrittenBytes)
            {
                // A checkpoint has just written them, or the others are unlinked, and only readers have them.
                return;
            }

            ReadOnlySpan<ulong> oldest = PageWriter.TakeOldest(_file.Mapping, pages);
            PageWriter.Write(_file, _file.Mapping, oldest);
            lock (StateLock)
            {
                _freelist.NoteWritten(oldest);
            }
        }
    }

    /// <summary>Makes a state durable, then publishes it.</summary>
    /// <param name="state">The state.</param>
    /// <param name="previous">The state it is based on.</param>
    /// <param name="pages">What the transaction changed.</param>
    internal void PublishFlushed(Snapshot state, Snapshot previous, UncommittedPages pages)
    {
        using (_durability.Enter())
        {
            _checkpoints.MakeRoomForMap();
            DurableStep step;
            lock (StateLock)
            {
                _freelist.Apply(state.TxId, pages.Nodes, pages.Retired);
                step = _durable.Prepare(state);
            }

            try
            {
                // Some pages of the deferred commits in between may be written already, and large values and spilled
                // pages are not in the list.
                _durable.MakeDurable(step, previous.TxId == _durable.Newest.TxId && !pages.HasWrittenToFile);
            }
            catch (Exception)
            {
                lock (StateLock)
                {
                    _freelist.Undo(state.TxId, pages.Retired);
                }

                throw;
            }

            lock (StateLock)
            {
                Publish(state);
            }
        }
    }

    /// <summary>Rejects all further writes if the exception leaves the disk's content unknown.</summary>
    /// <exception cref="StoreFailedException">It does.</exception>
    internal void Latch(Exception exception)
    {
        if (exception is StoreFailedException failed)
        {
            Interlocked.CompareExchange(ref _failure, failed.InnerException, null);
        }
        else if (exception is IOException
            and not (DiskFullException or StoreSizeLimitException or MappingFailedException or StoreDamagedException))
        {
            Interlocked.CompareExchange(ref _failure, exception, null);
            throw new StoreFailedException(Path, exception);
        }
    }

    internal void ThrowIfFailed()
    {
        if (Volatile.Read(ref _failure) is { } failure)
        {
            throw new StoreFailedException(Path, failure);
        }
    }

    internal void OnWriterEnded()
    {
        lock (StateLock)
        {
            _writer = null;
        }
    }

    internal void OnReaderReleased()
    {
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _isDisposed))
        {
            ReleaseWhenUnused();
        }
    }

    /// <summary>Frees the pages that no state needs any more. The caller holds the state lock.</summary>
    internal void ReclaimPages()
    {
        Interlocked.MemoryBarrier();
        _pins.Clear();
        _readers.AddPins(_pins);
        if (_writer is null)
        {
            // A writer, too, may be looking at the memory of a page that was written meanwhile.
            _pins.Sort();
            _file.Memory.Reclaim(CollectionsMarshal.AsSpan(_pins), _current.TxId, _options.MaximumUnwrittenBytes);
        }

        _pins.Add(_durable.Newest.TxId);
        if (_durable.Older is { } older)
        {
            _pins.Add(older.TxId);
        }

        if (_checkpoints.InProgress is { } checkpoint)
        {
            _pins.Add(checkpoint.TxId);
        }

        _pins.Sort();
        _freelist.Reclaim(CollectionsMarshal.AsSpan(_pins));
    }

    /// <summary>Unmaps the mappings that no state uses any more. The caller holds the state lock.</summary>
    internal void ReleaseMappings() =>
        _file.ReleaseRetired(mapping =>
            mapping == _current.Mapping || mapping == _checkpoints.InProgress?.Mapping || _readers.IsInUse(mapping));

    internal void ThrowIfNotWritable()
    {
        ObjectDisposedException.ThrowIf(_isClosing, this);
        ThrowIfFailed();
        if (_options.ReadOnly)
        {
            throw new InvalidOperationException("The store was opened read-only.");
        }
    }

    /// <summary>
    /// Moves the newest state to the file's present mapping, unless the file could not be mapped again. The caller
    /// holds the state lock.
    /// </summary>
    internal void PublishMapping()
    {
        if (_failure is not MappingFailedException)
        {
            Volatile.Write(ref _current, _current.Remap(_file.Mapping));
        }
    }

    /// <inheritdoc cref="DurableStates.AreIntactOnDevice"/>
    internal bool IsMetadataIntact()
    {
        using (_durability.Enter())
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _durable.AreIntactOnDevice();
        }
    }

    /// <inheritdoc cref="Checkpointer.RewriteMetadata"/>
    internal void RewriteMetadata() => _checkpoints.RewriteMetadata();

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

    // The file is being truncated, under the lock.
    private void AwaitMapping()
    {
        lock (StateLock)
        {
            if (_current.Mapping.IsWithdrawn)
            {
                ThrowIfFailed();
            }
        }
    }

    private void Publish(Snapshot state)
    {
        _freelist.Commit();
        Volatile.Write(ref _current, state);
    }

    /// <summary>
    /// Reads which pages the older state needs; null if that state is corrupt. That can happen if a process was killed
    /// after a commit had reached only the page cache, its successor continued from that commit, and power was then
    /// lost: an old meta page reappears whose pages have been reused (W17).
    /// </summary>
    private static SpaceMap? TryReadOlder(StoreFile file, MetaPage? older, ref PageBitmap used)
    {
        if (older is null)
        {
            return null;
        }

        try
        {
            return older.PageCount <= file.PageCapacity ? SpaceMap.Read(file, older, used) : null;
        }
        catch (StoreDamagedException)
        {
            used = new PageBitmap();
            return null;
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

    private void Confirm()
    {
        if (_isDisposed || _options.ReadOnly || _failure is not null)
        {
            return;
        }

        try
        {
            _durable.Confirm();
            _file.CheckWriteBack();
            _file.MarkClean();
        }
        catch (IOException exception)
        {
            // Dispose must not throw while another exception propagates, and need not: both states are on the disk as
            // they were.
            _failure = exception;
        }
    }

    private void ReleaseWhenUnused()
    {
        lock (StateLock)
        {
            if (_isReleased || _readers.List().Count > 0)
            {
                return;
            }

            _isReleased = true;
            _file.Dispose();
            _writerMemory.Dispose();
            _lock?.Dispose();
        }
    }
}
