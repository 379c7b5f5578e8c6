namespace HarmonyDB.Storage.Tree;

/// <summary>A named tree within a write transaction: reads see what the transaction wrote.</summary>
/// <remarks>
/// Belongs to the thread that uses the transaction, and is invalid once that is committed or disposed (B31).
/// </remarks>
public sealed partial class TreeWriter
{
    private const int ReferenceBytes = sizeof(uint) + OverflowReference.SizeBytes;

    private readonly WriteTransaction _transaction;
    private readonly UncommittedPages _pages;
    private TreeWriterMemory? _memory;

    /// <summary>The <see cref="Version"/> at which <see cref="Path"/> led to the entry inserted last.</summary>
    private long _insertedVersion = -1;

    /// <summary>Whether the key that was sought last was above all keys of the tree.</summary>
    private bool _isAtEnd;

    /// <summary>How many keys in a row belonged directly after the one that was inserted before them.</summary>
    private long _runLength;

    /// <summary>
    /// The <see cref="Version"/> at which <see cref="Path"/> led to the key at the start of <see cref="Input"/>, of so
    /// many bytes, for <see cref="TryGetForPut"/>.
    /// </summary>
    private long _soughtVersion = -1;
    private int _soughtBytes;
    private bool _isSoughtFound;

    internal TreeWriter(WriteTransaction transaction, UncommittedPages pages, byte[] name, ulong root, long count)
    {
        _transaction = transaction;
        _pages = pages;
        Name = name;
        Root = root;
        EntryCount = count;
    }

    /// <summary>Longest key in bytes that this store accepts.</summary>
    public int KeyBytesMaximum => _transaction.MaxKeyBytes;

    /// <summary>Number of entries.</summary>
    public long Count
    {
        get
        {
            _transaction.ThrowIfEnded();
            return EntryCount;
        }
    }

    internal byte[] Name { get; }

    internal ulong Root { get; private set; }

    internal long EntryCount { get; private set; }

    /// <summary>Counts changes, so that cursors notice them.</summary>
    internal long Version { get; private set; }

    /// <summary>Whether the tree of trees must be updated.</summary>
    internal bool HasChanged { get; set; }

    internal UncommittedPages Pages => _pages;

    private TreePath Path => Memory.Path;

    private byte[] Input => Memory.Input;

    // Most trees of most transactions are only read.
    private TreeWriterMemory Memory => _memory ??= _pages.Memory.Rent();

    /// <summary>Reads a value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">
    /// The value, valid until the next change in this transaction or its end; empty if there is none.
    /// </param>
    /// <returns>Whether the key exists; an empty value is a value (B35).</returns>
    /// <exception cref="ObjectDisposedException">The transaction has ended.</exception>
    /// <exception cref="StoreDamagedException">A page on the way is corrupt.</exception>
    public bool TryGet(scoped ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        _transaction.BeginOperation();
        try
        {
            bool found = _pages.TryFind(Root, key, out NodePage leaf, out int index);
            value = found ? _pages.GetValue(leaf, index) : default;
            return found;
        }
        finally
        {
            _transaction.EndOperation();
        }
    }

    /// <summary>
    /// Reads a value that is about to be replaced: a <see cref="Put"/> of the same key, if it is the next change of
    /// this tree, needs no descent of its own then.
    /// </summary>
    /// <param name="key">From 1 to <see cref="KeyBytesMaximum"/> bytes.</param>
    /// <param name="value">
    /// The value, valid until the next change in this transaction or its end; empty if there is none.
    /// </param>
    /// <returns>Whether the key exists.</returns>
    /// <inheritdoc cref="Put" path="/exception"/>
    internal bool TryGetForPut(scoped ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        ThrowIfNotPuttable(key, default);
        _transaction.BeginOperation();
        try
        {
            if (Root == 0 || _pages.MustSpill)
            {
                // Spilling is left to the put: until then the caller may hold values that it read before.
                return TryGet(key, out value);
            }

            key = Memory.CopyKey(key);
            Prepare();
            _isSoughtFound = Seek(key);
            NoteChange();
            _soughtVersion = Version;
            _soughtBytes = key.Length;
            int last = Path.Depth - 1;
            value = _isSoughtFound ? _pages.GetValue(_pages.Edit(Path.PageId(last)).Node, Path.Index(last)) : default;
            return _isSoughtFound;
        }
        catch (Exception exception)
        {
            _transaction.Break(exception);
            throw;
        }
        finally
        {
            _transaction.EndOperation();
        }
    }

    /// <summary>Writes a value, replacing the one that exists. Key and value are copied.</summary>
    /// <remarks>
    /// Keys that come in ascending order, with no key of the tree between them, are detected and need no descent. They
    /// fill their pages: at the end of the tree always, and elsewhere once the transaction has put a page of them.
    /// </remarks>
    /// <param name="key">From 1 to <see cref="KeyBytesMaximum"/> bytes.</param>
    /// <param name="value">From 0 to <see cref="StoreLimits.ValueBytesMaximum"/> bytes.</param>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The key is empty or too long, or the value too long. Nothing has changed.
    /// </exception>
    /// <exception cref="HarmonyDB.Storage.Files.DiskFullException">
    /// No space is left to grow the file; the transaction can only be disposed.
    /// </exception>
    /// <exception cref="StoreSizeLimitException">
    /// The file may not grow any more; the transaction can only be disposed.
    /// </exception>
    /// <exception cref="MappingFailedException">
    /// The grown file cannot be mapped; the transaction can only be disposed.
    /// </exception>
    /// <exception cref="StoreFailedException">A write failed; the transaction can only be disposed.</exception>
    /// <exception cref="StoreDamagedException">
    /// A page on the way is corrupt; the transaction can only be disposed.
    /// </exception>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        ThrowIfNotPuttable(key, value);
        _transaction.BeginOperation();
        try
        {
            PutCopied(key, value);
        }
        catch (Exception exception)
        {
            _transaction.Break(exception);
            throw;
        }
        finally
        {
            _transaction.EndOperation();
        }
    }

    /// <summary>
    /// Appends an entry like <see cref="Put"/>, but rejects a key that is not above all others. Use it to load sorted
    /// input and detect keys out of order.
    /// </summary>
    /// <param name="key">From 1 to <see cref="KeyBytesMaximum"/> bytes, above every key of the tree.</param>
    /// <param name="value">From 0 to <see cref="StoreLimits.ValueBytesMaximum"/> bytes.</param>
    /// <exception cref="ArgumentException">
    /// The key is not above the last one of the tree. Nothing has changed; the transaction can continue.
    /// </exception>
    /// <inheritdoc cref="Put" path="/exception"/>
    public void Append(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        ThrowIfNotPuttable(key, value);
        _transaction.BeginOperation();
        bool isAboveAll;
        try
        {
            isAboveAll = IsAboveAll(key);
            if (isAboveAll)
            {
                PutCopied(key, value);
            }
        }
        catch (Exception exception)
        {
            _transaction.Break(exception);
            throw;
        }
        finally
        {
            _transaction.EndOperation();
        }

        if (!isAboveAll)
        {
            throw new ArgumentException("The key is not above the last key of the tree.", nameof(key));
        }
    }

    /// <summary>
    /// Opens a cursor over the tree as the transaction sees it. It stays valid while the tree changes under it (B10,
    /// B12).
    /// </summary>
    public Cursor OpenCursor()
    {
        _transaction.ThrowIfEnded();
        return new Cursor(this);
    }

    /// <summary>Enumerates a range of keys in ascending order.</summary>
    /// <param name="start">First key of the range; empty to begin with the first there is.</param>
    /// <param name="end">First key after the range; empty to go to the end.</param>
    public KeyRange Range(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        new(OpenCursor(), start, end, isDescending: false);

    /// <summary>Enumerates the same range in descending order.</summary>
    /// <param name="start">Last key to come; empty to go to the first there is.</param>
    /// <param name="end">The key before which to begin; empty to begin with the last there is.</param>
    public KeyRange RangeDescending(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        new(OpenCursor(), start, end, isDescending: true);

    /// <summary>Enumerates the keys that begin with a prefix in ascending order.</summary>
    /// <param name="prefix">The prefix; empty for all keys.</param>
    public KeyRange Prefix(ReadOnlySpan<byte> prefix) => new(OpenCursor(), prefix, isDescending: false);

    /// <summary>Enumerates the keys that begin with a prefix in descending order.</summary>
    /// <param name="prefix">The prefix; empty for all keys.</param>
    public KeyRange PrefixDescending(ReadOnlySpan<byte> prefix) => new(OpenCursor(), prefix, isDescending: true);

    /// <summary>Counts the keys of a range. Takes time in proportion to its leaves, not to its keys.</summary>
    /// <param name="start">First key of the range; empty to begin with the first there is.</param>
    /// <param name="end">First key after the range; empty to go to the end.</param>
    /// <exception cref="StoreDamagedException">A page of the range is corrupt.</exception>
    public long CountRange(scoped ReadOnlySpan<byte> start, scoped ReadOnlySpan<byte> end)
    {
        ThrowIfTransactionEnded();
        return new RangeCount(Pages, known: null).Count(Root, start, end);
    }

    /// <summary>
    /// Makes the leaf of a key, and every page above it, this transaction's own, without changing an entry.
    /// </summary>
    /// <returns>The path, until the next change.</returns>
    internal TreePath CopyPath(ReadOnlySpan<byte> key)
    {
        Prepare();
        NoteChange();
        DescendWritable(key);
        return Path;
    }

    /// <summary>The pages are about to move: cursors and the kept path must find them again.</summary>
    internal void ForgetAddresses() => Version++;

    internal void ThrowIfTransactionEnded() => _transaction.ThrowIfEnded();

    /// <summary>The transaction has ended: returns its working memory.</summary>
    internal void End()
    {
        if (_memory is not null)
        {
            _pages.Memory.Return(_memory);
            _memory = null;
        }
    }

    private void ThrowIfNotPuttable(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        _transaction.ThrowIfNotWritable();
        ThrowIfDeleted();
        ArgumentOutOfRangeException.ThrowIfZero(key.Length, nameof(key));

        // The tree of trees gets only names that were checked when their trees were created.
        if (key.Length > KeyBytesMaximum && Name.Length > 0)
        {
            throw new ArgumentOutOfRangeException(
                nameof(key), $"The key has {key.Length} bytes; a key may have at most {KeyBytesMaximum}.");
        }

        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, StoreLimits.ValueBytesMaximum, nameof(value));
        _pages.KeepsReserve |= Name.Length > 0;
    }

    private bool IsAboveAll(ReadOnlySpan<byte> key)
    {
        if (Root == 0)
        {
            return true;
        }

        if (_insertedVersion == Version && _isAtEnd)
        {
            return IsBehindLast(_pages.Edit(Path.PageId(Path.Depth - 1)).Node, key);
        }

        NodePage node = _pages.GetNode(Root, PageSource.AnyLevel);
        for (int level = node.Level; level > 0; level--)
        {
            node = _pages.GetNode(node.Child(node.Count - 1), level - 1);
        }

        return IsBehindLast(node, key);
    }

    private bool IsBehindLast(NodePage leaf, ReadOnlySpan<byte> key) =>
        _pages.LowerBound(leaf, key, Math.Max(0, leaf.Count - 1), out _) == leaf.Count;

    /// <summary>Leads the path to the slot of a key, without a descent if the key continues a run.</summary>
    /// <returns>Whether the key exists.</returns>
    private bool Seek(ReadOnlySpan<byte> key)
    {
        // Comparing a long key reads other pages, which pays only where a run is likely.
        bool continuesRun = _insertedVersion == Version
            && (_isAtEnd || key.Length <= _pages.MaxInlineKeyBytes)
            && Path.TryAdvance(_pages, key);
        _runLength = continuesRun ? _runLength + 1 : 0;
        return !continuesRun && DescendWritable(key);
    }

    private unsafe void PutCopied(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        bool isSoughtKey = _soughtVersion == Version && key.SequenceEqual(Input.AsSpan(0, _soughtBytes));

        // The caller's spans may point into pages that the insert moves.
        key = Memory.CopyKey(key);
        Span<byte> payload = Input.AsSpan(key.Length);
        uint header = (uint)value.Length;
        int inlineBytes = NodePage.LeafSlotBytes + NodePage.LeafCellBytes + key.Length + value.Length;
        if (inlineBytes <= StoreLimits.InlineCellBytesMaximum(_pages.PageSizeBytes) || value.Length <= ReferenceBytes)
        {
            value.CopyTo(payload);
            payload = payload[..value.Length];
        }
        else
        {
            header |= NodePage.OverflowFlag;
            BitConverter.TryWriteBytes(payload, value.Length);
            _pages.WriteOverflow(value).Write(payload[sizeof(uint)..]);
            payload = payload[..ReferenceBytes];
        }

        Prepare();
        if (Root == 0)
        {
            Root = _pages.AllocateRoot(level: 0);
        }

        bool isSought = isSoughtKey && _soughtVersion == Version;
        bool found = isSought ? _isSoughtFound : Seek(key);
        NoteChange();
        NodeEditor leaf = _pages.Edit(Path.PageId(Path.Depth - 1));
        int index = Path.Index(Path.Depth - 1);
        ReadOnlySpan<byte> storedKey = key;
        if (key.Length > _pages.MaxInlineKeyBytes)
        {
            storedKey = found ? leaf.Node.StoredKeyToArray(index) : _pages.WriteLongKey(key);
        }

        if (found)
        {
            _pages.FreeValue(leaf.Node, index);
            if (leaf.TryOverwrite(index, header, payload))
            {
                return;
            }

            leaf.Remove(index);
        }

        bool isOnEntry = leaf.TryInsert(index, storedKey, header, payload, _pages.LeftScratch);
        if (!isOnEntry)
        {
            Root = NodeSplitter.Insert(_pages, Path, storedKey, header, payload, _runLength);
            if (_runLength > 0)
            {
                // The entry may be in another leaf now, and the run continues there.
                bool wasAtEnd = _isAtEnd;
                isOnEntry = DescendWritable(key);
                _isAtEnd = wasAtEnd;
            }
        }

        EntryCount += found ? 0 : 1;
        _insertedVersion = isOnEntry && !found && _pages.UsesFastPaths ? Version : -1;
    }

    private void Prepare()
    {
        if (_pages.MustSpill)
        {
            _transaction.Spill();
        }

        _pages.Prepare(Root == 0 ? 0 : _pages.GetNode(Root, PageSource.AnyLevel).Level + 1);
    }

    private void NoteChange()
    {
        Version++;
        HasChanged = true;
    }

    /// <summary>Descends to the leaf of a key and makes every page on the way this transaction's own.</summary>
    private bool DescendWritable(ReadOnlySpan<byte> key)
    {
        Path.Clear();
        _isAtEnd = true;
        NodeEditor editor = _pages.EditWritableRoot(Root);
        ulong pageId = editor.Node.Id;
        Root = pageId;
        for (int level = editor.Node.Level; level > 0; level--)
        {
            int index = _pages.ChildIndex(editor.Node, key);
            _isAtEnd &= index == editor.Node.Count - 1;
            ulong child = editor.Node.Child(index);
            _pages.Prefetch(child);
            if (level == 1)
            {
                // Neither the leaf nor the memory for its copy is likely to be in the cache: wait for both at once.
                _pages.PrefetchCopyTarget();
            }

            NodeEditor writable = _pages.EditWritable(child, level - 1);
            Path.Push(pageId, index);
            pageId = writable.Node.Id;
            if (pageId != child)
            {
                editor.SetChild(index, pageId);
            }

            editor = writable;
        }

        int slot = _pages.LowerBound(editor.Node, key, 0, out bool found);
        _isAtEnd &= slot == editor.Node.Count;
        Path.Push(pageId, slot);
        return found;
    }
}
