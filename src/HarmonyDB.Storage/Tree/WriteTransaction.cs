using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <summary>The one open write transaction of a store. Readers see nothing of it before <see cref="Commit"/>.</summary>
/// <remarks>
/// Not thread-safe. Changed pages stay in memory up to <see cref="StoreOptions.MaxDirtyBytes"/>; the rest, and large
/// values, go to free space in the file before the commit.
/// </remarks>
public sealed class WriteTransaction : IDisposable
{
    private readonly Store _store;
    private readonly Snapshot _base;
    private readonly UncommittedPages _pages;
    private readonly TreeWriter _treeOfTrees;
    private readonly OpenTrees _trees = new();
    private ulong _mark;
    private bool _isEnded;
    private bool _isReleased;
    private Exception? _broken;

    /// <summary>The depth of nested operations in progress. Only the transaction's own thread changes it.</summary>
    private int _operations;

    internal WriteTransaction(Store store, Snapshot state, UncommittedPages pages)
    {
        _store = store;
        _base = state;
        _pages = pages;
        _treeOfTrees = new TreeWriter(this, pages, [], state.Root, (long)state.TreeCount);
        _mark = state.Mark;
        MaxKeyBytes = store.KeyBytesMaximum;
    }

    /// <summary>
    /// The application's mark, stored with the commit: HarmonyDB keeps the index of the last applied log entry here.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The transaction has ended.</exception>
    public ulong Mark
    {
        get
        {
            ThrowIfEnded();
            return _mark;
        }

        set
        {
            ThrowIfEnded();
            _mark = value;
        }
    }

    /// <summary>
    /// Longest key that may be written. Tools that copy another store raise it to what a file can hold.
    /// </summary>
    internal int MaxKeyBytes { get; set; }

    internal TreeWriter TreeOfTrees => _treeOfTrees;

    internal UncommittedPages Pages => _pages;

    /// <summary>Opens a named tree, creating it if it is missing. The same name gives the same object.</summary>
    /// <param name="name">From 1 byte to the longest key. The prefix "\0harmony.nested\0" is reserved.</param>
    /// <exception cref="ObjectDisposedException">The transaction has ended.</exception>
    /// <exception cref="StoreDamagedException">A page on the way is corrupt.</exception>
    public TreeWriter OpenTree(ReadOnlySpan<byte> name)
    {
        ThrowIfNotWritable();
        ArgumentOutOfRangeException.ThrowIfZero(name.Length, nameof(name));
        return _trees.Find(name) ?? FindTree(name, creates: true)!;
    }

    /// <summary>Deletes a tree with its entries, its sequence and all trees nested below it.</summary>
    /// <remarks>Objects that were opened for these trees read as empty afterwards, and reject writes.</remarks>
    /// <param name="name">The tree's name.</param>
    /// <returns>Whether there was such a tree.</returns>
    /// <exception cref="ObjectDisposedException">The transaction has ended.</exception>
    /// <exception cref="StoreDamagedException">A page is corrupt; the transaction can only be disposed.</exception>
    /// <exception cref="DiskFullException">No space is left; the transaction can only be disposed.</exception>
    public bool DeleteTree(ReadOnlySpan<byte> name)
    {
        ThrowIfNotWritable();
        ArgumentOutOfRangeException.ThrowIfZero(name.Length, nameof(name));
        if (TryOpenTree(name) is not { } top)
        {
            return false;
        }

        byte[] below = NestedName.Descendants(top.Name);
        List<byte[]> nested = NamesAfter(below);
        BeginOperation();
        try
        {
            nested.ForEach(rest => Remove(TryOpenTree([.. below, .. rest])!));
            Remove(top);
            return true;
        }
        catch (Exception exception)
        {
            Break(exception);
            throw;
        }
        finally
        {
            EndOperation();
        }
    }

    /// <summary>The names of the top-level trees, in order, with this transaction's changes.</summary>
    /// <exception cref="ObjectDisposedException">The transaction has ended.</exception>
    /// <exception cref="StoreDamagedException">A page on the way is corrupt.</exception>
    public IReadOnlyList<byte[]> ListTrees() => NamesAfter([]).FindAll(name => !NestedName.IsReserved(name));

    /// <summary>
    /// Makes the changes visible to new readers, all or nothing, and ends the transaction whatever happens.
    /// </summary>
    /// <param name="durability">When they survive power loss.</param>
    /// <exception cref="DiskFullException">
    /// No space is left. Nothing has changed and the store stays usable.
    /// </exception>
    /// <exception cref="StoreSizeLimitException">
    /// The store's own limit is reached. Nothing has changed and the store stays usable.
    /// </exception>
    /// <exception cref="MappingFailedException">
    /// The grown file cannot be mapped. Nothing has changed and the store stays usable.
    /// </exception>
    /// <exception cref="StoreFailedException">
    /// A write or flush failed. Whether a flushed commit is durable is known only after reopening.
    /// </exception>
    /// <exception cref="InvalidOperationException">An earlier operation of this transaction failed (B27).</exception>
    /// <exception cref="ObjectDisposedException">The transaction has ended.</exception>
    public void Commit(Durability durability)
    {
        ThrowIfNotWritable();
        _store.ThrowIfFailed();
        BeginOperation();
        try
        {
            CommitAndEnd(durability);
        }
        finally
        {
            EndOperation();
        }
    }

    /// <summary>Discards the changes if they were not committed: the store is exactly as before.</summary>
    public void Dispose()
    {
        Volatile.Write(ref _operations, _operations + 1);
        try
        {
            if (!Volatile.Read(ref _isEnded))
            {
                End(isCommitted: false);
            }
        }
        finally
        {
            EndOperation();
        }
    }

    /// <summary>
    /// Ends the transaction because the store is disposed, perhaps by another thread: after the change or commit in
    /// progress.
    /// </summary>
    internal void EndWithStore()
    {
        Volatile.Write(ref _isEnded, true);

        // This replaces a barrier in each operation: an operation has either begun and is waited for, or sees that the
        // transaction has ended.
        Interlocked.MemoryBarrierProcessWide();
        SpinWait.SpinUntil(() => Volatile.Read(ref _operations) == 0);
        End(isCommitted: false);
    }

    /// <summary>Begins an operation that a disposing store must wait for.</summary>
    /// <exception cref="ObjectDisposedException">The transaction has ended.</exception>
    internal void BeginOperation()
    {
        Volatile.Write(ref _operations, _operations + 1);
        if (Volatile.Read(ref _isEnded))
        {
            EndOperation();
            ThrowIfEnded();
        }
    }

    /// <summary>Opens a tree by its stored name; null if it does not exist.</summary>
    internal TreeWriter? TryOpenTree(ReadOnlySpan<byte> name)
    {
        ThrowIfEnded();
        return _trees.Find(name) ?? FindTree(name, creates: false);
    }

    /// <summary>The stored names that start with a prefix, without it, in order.</summary>
    internal List<byte[]> NamesAfter(byte[] prefix)
    {
        List<byte[]> names = NestedName.List(_treeOfTrees.OpenCursor(), prefix);

        // The tree of trees learns of a new tree only at the commit.
        names.AddRange(
            from tree in _trees.All
            where tree.Name.AsSpan().StartsWith(prefix) && !_treeOfTrees.TryGet(tree.Name, out _)
            select tree.Name[prefix.Length..]);
        names.Sort(static (a, b) => a.AsSpan().SequenceCompareTo(b));
        return names;
    }

    internal void EndOperation() => Volatile.Write(ref _operations, _operations - 1);

    /// <summary>Moves the changed pages to the file. Only between two operations on a tree.</summary>
    internal void Spill()
    {
        _treeOfTrees.ForgetAddresses();
        _trees.All.ForEach(static tree => tree.ForgetAddresses());
        _pages.Spill();
    }

    internal void ThrowIfEnded() => ObjectDisposedException.ThrowIf(_isEnded, this);

    internal void ThrowIfNotWritable()
    {
        ThrowIfEnded();
        if (_broken is not null)
        {
            throw new InvalidOperationException(
                "An earlier operation of this transaction failed; it can only be disposed.", _broken);
        }
    }

    /// <summary>Notes that the transaction failed in the middle of an operation.</summary>
    /// <exception cref="StoreFailedException">
    /// The reason is a failed write, so the store has failed with it.
    /// </exception>
    internal void Break(Exception exception)
    {
        _broken ??= exception;
        _store.Latch(exception);
    }

    private void CommitAndEnd(Durability durability)
    {
        bool isCommitted = false;
        try
        {
            WriteTreeRecords();
            _pages.ReleaseReserved();
            _store.WriteBack();
            Snapshot state = _store.CreateSnapshot(_base, _treeOfTrees, Mark);
            if (durability == Durability.Flushed)
            {
                _store.PublishFlushed(state, _base, _pages);
            }
            else
            {
                _store.PublishDeferred(state, _pages);
            }

            isCommitted = true;
        }
        catch (Exception exception)
        {
            Break(exception);
            throw;
        }
        finally
        {
            End(isCommitted);
        }
    }

    private TreeWriter? FindTree(ReadOnlySpan<byte> name, bool creates)
    {
        BeginOperation();
        try
        {
            TreeRecord record = default;
            bool exists = _pages.TryFind(_treeOfTrees.Root, name, out NodePage leaf, out int index);
            if (exists)
            {
                record = TreeRecord.Read(_store.Path, leaf, _pages.GetValue(leaf, index));
            }
            else if (creates)
            {
                ArgumentOutOfRangeException.ThrowIfGreaterThan(name.Length, MaxKeyBytes, nameof(name));
            }
            else
            {
                return null;
            }

            _pages.KeepsReserve |= !exists;
            var tree = new TreeWriter(this, _pages, name.ToArray(), record.Root, record.Count) { HasChanged = !exists };
            _trees.Add(tree);
            return tree;
        }
        finally
        {
            EndOperation();
        }
    }

    private void Remove(TreeWriter tree)
    {
        tree.DeleteRange([], []);
        tree.IsDeleted = true;
        _trees.Remove(tree);
        _treeOfTrees.Delete(tree.Name);
        TryOpenTree(NestedName.Sequences)?.Delete(tree.Name);
    }

    private void WriteTreeRecords()
    {
        Span<byte> record = stackalloc byte[TreeRecord.SizeBytes];
        foreach (TreeWriter tree in _trees.All)
        {
            if (tree.HasChanged)
            {
                new TreeRecord(tree.Root, tree.EntryCount).Write(record);
                _treeOfTrees.Put(tree.Name, record);
                tree.HasChanged = false;
            }
        }
    }

    private void End(bool isCommitted)
    {
        if (_isReleased)
        {
            return;
        }

        _isEnded = true;
        _isReleased = true;
        if (!isCommitted)
        {
            _pages.Abort();
        }

        _treeOfTrees.End();
        foreach (TreeWriter tree in _trees.All)
        {
            tree.End();
        }

        _pages.Dispose();
        _store.OnWriterEnded();
    }
}
