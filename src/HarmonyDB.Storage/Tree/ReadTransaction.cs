namespace HarmonyDB.Storage.Tree;

/// <summary>A snapshot of the store: what was committed when it began, whatever is committed later.</summary>
/// <remarks>
/// May be used by several threads as long as none of them disposes it meanwhile. Pages that it can see are not reused
/// before it is disposed, so an old reader makes the file grow: keep it short, or see
/// <see cref="StoreOptions.MaximumReaderAge"/>. The object is pooled; do not touch it, nor spans read through it, after
/// disposing it.
/// </remarks>
public sealed class ReadTransaction : IDisposable
{
    private readonly Store _store;
    private readonly MappedPages _pages;
    private Snapshot? _snapshot;
    private string? _name;
    private ulong _activeTxId;
    private readonly TimeProvider _time;
    private readonly int _slot;
    private int _claimed;
    private long _startedAt;

    /// <summary>
    /// Even, and two more with each use; odd while the reader is ousted. So the check that a use has not ended notices
    /// both.
    /// </summary>
    private long _generation;

    internal ReadTransaction(Store store, StoreFile file, TimeProvider time, int slot)
    {
        _store = store;
        _time = time;
        _slot = slot;
        _pages = new MappedPages(file);
    }

    /// <summary>The transaction whose state this is.</summary>
    /// <exception cref="ReaderOustedException">The transaction was ousted.</exception>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    public TxId TxId => new(Snapshot.TxId);

    /// <summary>The application's mark in that state.</summary>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    public ulong Mark => Snapshot.Mark;

    /// <summary>The name given at opening, for statistics.</summary>
    /// <exception cref="ReaderOustedException">The transaction was ousted.</exception>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    public string? Name
    {
        get
        {
            _ = Snapshot;
            return _name;
        }
    }

    /// <inheritdoc cref="Store.HasRecentCacheMisses"/>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    internal bool HasRecentCacheMisses => Snapshot.Mapping.HasRecentCacheMisses;

    /// <summary>What statistics say about it.</summary>
    internal ReaderInfo Info => new(Id, _name, new TxId(ActiveTxId), Age, IsOusted);

    /// <summary>State that this reader pins, 0 while it is not in use. Read by the writer.</summary>
    internal ulong ActiveTxId => Volatile.Read(ref _activeTxId);

    internal Mapping? ActiveMapping => _pages.Mapping;

    internal MappedPages Pages => _pages;

    /// <summary>The tree whose keys are the names of the others.</summary>
    internal TreeReader TreeOfTrees => new(this, Snapshot.Root, (long)Snapshot.TreeCount);

    internal Store Store => _store;

    internal string Path => _store.Path;

    /// <summary>The pages of this state with verification of every page, even those verified before.</summary>
    internal MappedPages CreateVerifyingPages()
    {
        Snapshot snapshot = Snapshot;
        var pages = new MappedPages(_store.File) { AlwaysVerify = true };
        pages.Attach(snapshot.Mapping, snapshot.PageCount);
        return pages;
    }

    /// <summary>Has all readers verify each page again, if the oldest marks have reached this age.</summary>
    internal void ExpireVerified(TimeSpan lifetime = default)
    {
        if (_pages.Mapping is { } mapping
            && (lifetime == default || _time.GetElapsedTime(mapping.VerifiedSince, _startedAt) >= lifetime))
        {
            mapping.ExpireVerified(_store.File.PageCapacity, _startedAt);
        }
    }

    internal Snapshot Snapshot
    {
        get
        {
            Snapshot? snapshot = _snapshot;
            ObjectDisposedException.ThrowIf(snapshot is null, this);
            if ((Generation & 1) != 0)
            {
                throw new ReaderOustedException(_name, new TxId(snapshot.TxId));
            }

            return snapshot;
        }
    }

    /// <summary>Distinguishes the uses of this pooled object, and an ousted one from all of them.</summary>
    internal long Generation => Volatile.Read(ref _generation);

    /// <summary>Number of this use.</summary>
    internal long Id => IdOf(Generation);

    internal bool IsOusted => (Generation & 1) != 0;

    internal TimeSpan Age => _time.GetElapsedTime(Volatile.Read(ref _startedAt));

    /// <summary>The slot of the reader with a number.</summary>
    internal static int SlotOf(long id) => (int)(id & ushort.MaxValue);

    /// <summary>Opens a named tree.</summary>
    /// <param name="name">The tree's name.</param>
    /// <param name="tree">The tree, usable until this transaction is disposed.</param>
    /// <returns>Whether there is such a tree in this state.</returns>
    /// <exception cref="StoreDamagedException">A page on the way is corrupt.</exception>
    public bool TryOpenTree(scoped ReadOnlySpan<byte> name, out TreeReader tree)
    {
        if (!_pages.TryFind(Snapshot.Root, name, out NodePage leaf, out int index))
        {
            tree = default;
            return false;
        }

        TreeRecord record = TreeRecord.Read(_store.Path, leaf, _pages.GetValue(leaf, index));
        tree = new TreeReader(this, record.Root, record.Count, leaf.Id, index);
        return true;
    }

    /// <summary>The names of the top-level trees in this state, in order.</summary>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    /// <exception cref="StoreDamagedException">A page on the way is corrupt.</exception>
    public IReadOnlyList<byte[]> ListTrees() => [.. ListStoredTrees().Where(name => !NestedName.IsReserved(name))];

    /// <summary>
    /// The stored names of all trees, in order: also of nested trees, and of the tree of sequences. Each opens as a
    /// top-level tree, so a tool that copies them all copies the whole store.
    /// </summary>
    /// <inheritdoc cref="ListTrees" path="/exception"/>
    internal IReadOnlyList<byte[]> ListStoredTrees() => NestedName.List(TreeOfTrees.OpenCursor(), []);

    /// <summary>Ends the snapshot. Further calls do nothing, until the object is handed out again.</summary>
    public void Dispose()
    {
        if (_snapshot is not null)
        {
            _snapshot = null;
            long generation;
            do
            {
                generation = Generation;
            }
            while (Interlocked.CompareExchange(ref _generation, (generation | 1) + 1, generation) != generation);

            _name = null;
            Release();
        }
    }

    /// <summary>
    /// Makes the next use throw. Its pages stay pinned until it is disposed: its owner may be in the middle of a page,
    /// or hold a span of one, and no check could prevent that access.
    /// </summary>
    /// <returns>False if that use has ended.</returns>
    internal bool TryOust(long id)
    {
        long generation = Generation & ~1L;
        return IdOf(generation) == id && ActiveTxId != 0
            && (Interlocked.CompareExchange(ref _generation, generation | 1, generation) is long found
                && (found & ~1L) == generation);
    }

    /// <summary>Throws the exception that explains why this reader can no longer be used.</summary>
    internal void ThrowEnded(long generation)
    {
        if (Generation == (generation | 1))
        {
            throw new ReaderOustedException(_name, new TxId(ActiveTxId));
        }

        throw new ObjectDisposedException(nameof(ReadTransaction));
    }

    private long IdOf(long generation) => ((generation >> 1) << 16) | (long)_slot;

    internal bool TryClaim() =>
        Volatile.Read(ref _claimed) == 0 && Interlocked.CompareExchange(ref _claimed, 1, 0) == 0;

    /// <summary>Registers a claimed reader with the newest state.</summary>
    /// <returns>False if the newest state has no mapping just now; the caller then releases the reader.</returns>
    internal bool TryBegin(string? name)
    {
        Snapshot snapshot;
        _name = name;
        Volatile.Write(ref _startedAt, _time.GetTimestamp());

        // Written after the time and before the state. A thread that is about to oust the previous use, based on what
        // it read while that ended, then finds a generation that no use has.
        Volatile.Write(ref _generation, (Generation | 1) + 1);
        do
        {
            snapshot = _store.Current;
            _pages.Attach(snapshot.Mapping, snapshot.PageCount);
            Volatile.Write(ref _activeTxId, snapshot.TxId);

            // The writer publishes a state, then looks for readers of older ones; this looks again after having
            // registered. So one of the two notices the other, and nothing has been read through a state that the
            // writer did not see pinned (B6).
            Interlocked.MemoryBarrier();
        }
        while (snapshot != _store.Current);

        _snapshot = snapshot.Mapping.IsWithdrawn ? null : snapshot;
        return _snapshot is not null;
    }

    /// <summary>Releases the slot.</summary>
    internal void Release()
    {
        Volatile.Write(ref _activeTxId, 0);
        _pages.Detach();
        Volatile.Write(ref _claimed, 0);
        _store.OnReaderReleased();
    }
}
