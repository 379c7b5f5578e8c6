namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Writes one state to a stream, children before what points to them, so that each page's new number is known when it
/// is needed and nothing has to be written twice. It writes no byte of a deleted entry. Memory: two pages per level.
/// </summary>
internal sealed unsafe class BackupWriter
{
    private const int ProgressEveryPages = 4096;

    private readonly ReadTransaction _reader;
    private readonly MappedPages _pages;
    private readonly Guid _storeId;
    private readonly int _pageSizeBytes;
    private readonly Stream _destination;
    private readonly IProgress<long>? _progress;
    private readonly CancellationToken _cancellationToken;
    private readonly byte[]?[] _buffers = new byte[StoreLimits.DepthMaximum][];
    private readonly byte[] _padding;
    private readonly byte[] _scratch;
    private ulong _next = PageHeader.FirstPageId;
    private ulong _reported;
    private uint _checksum;
    private long _writtenBytes;

    internal BackupWriter(
        ReadTransaction reader,
        Guid storeId,
        int pageSizeBytes,
        Stream destination,
        IProgress<long>? progress,
        CancellationToken cancellationToken)
    {
        _reader = reader;
        _storeId = storeId;
        _pageSizeBytes = pageSizeBytes;
        _destination = destination;
        _progress = progress;
        _cancellationToken = cancellationToken;
        _pages = reader.CreateVerifyingPages();
        _padding = new byte[pageSizeBytes];
        _scratch = new byte[pageSizeBytes];
    }

    internal BackupSummary Run()
    {
        Snapshot state = _reader.Snapshot;
        Span<byte> frame = stackalloc byte[BackupFormat.HeaderBytes];
        BackupFormat.WriteHeader(frame, _storeId, _pageSizeBytes, state.TxId, state.Mark, state.HasLongKeys);
        Write(frame);

        ulong root = state.Root == 0 ? 0 : CopyNode(state.Root, PageSource.AnyLevel, isTreeOfTrees: true, out _);
        BackupFormat.WriteTrailer(frame, _next, root, state.TreeCount, _checksum);
        Write(frame);
        return new BackupSummary(_storeId, new TxId(state.TxId), state.Mark, (long)_next, _writtenBytes);
    }

    private ulong CopyNode(ulong pageId, int level, bool isTreeOfTrees, out NodePage firstLeaf)
    {
        _cancellationToken.ThrowIfCancellationRequested();

        // An ousted reader ends here; its pages are safe until it is disposed.
        _ = _reader.Snapshot;
        NodePage source = _pages.GetNode(pageId, level);
        firstLeaf = source;

        // While a page of the tree of trees waits, whole trees are copied; so those pages have buffers of their own.
        byte[] buffer = isTreeOfTrees
            ? new byte[2 * _pageSizeBytes]
            : _buffers[source.Level] ??= new byte[2 * _pageSizeBytes];
        fixed (byte* page = buffer, scratch = _scratch)
        {
            // The OS may read a mapped page again while the destination waits, so only verified copies are used.
            source = _pages.Copy(source, page + _pageSizeBytes);
            source.CopyTo(page);
            var editor = new NodeEditor(page, _pageSizeBytes);
            editor.EraseResidue(scratch);
            for (int i = 0; i < source.Count; i++)
            {
                if (source.IsLeaf)
                {
                    CopyKey(editor.Node, i);
                    CopyValue(editor.Node, i, isTreeOfTrees);
                    continue;
                }

                _pages.ReadAheadAt(source, i);
                editor.SetChild(i, CopyNode(source.Child(i), source.Level - 1, isTreeOfTrees, out NodePage leaf));
                if (i == 0)
                {
                    firstLeaf = leaf;
                }
                else if (Separators.Renew(_pages, source, i, _pages.Copy(leaf, scratch)) is { } separator)
                {
                    editor.ReplaceSeparator(i, StoreKey(source.Transaction, separator), scratch);
                }
                else
                {
                    CopyKey(editor.Node, i);
                }
            }

            ulong copyId = _next++;
            PageHeader.Write(page, (PageType)page[PageHeader.TypeOffset], source.Level, copyId, source.Transaction);
            PageHeader.Seal(page, _pageSizeBytes);
            Write(buffer.AsSpan(0, _pageSizeBytes));
            return copyId;
        }
    }

    private byte[] StoreKey(ulong txId, byte[] key) =>
        key.Length > _pages.MaxInlineKeyBytes ? LongKey.CreateStub(key, CopyRun(txId, key), _pageSizeBytes) : key;

    private void CopyKey(NodePage node, int index)
    {
        if (node.TryGetLongKey(index, out OverflowReference run, out int keyBytes))
        {
            OverflowReference copy = CopyRun(run.Transaction, _pages.GetOverflow(run, keyBytes), isCopy: true);
            copy.Write(new Span<byte>(node.KeyReference(index), OverflowReference.SizeBytes));
        }
    }

    private void CopyValue(NodePage leaf, int index, bool isTreeOfTrees)
    {
        uint header = leaf.ValueHeader(index);
        bool isLarge = (header & NodePage.OverflowFlag) != 0;
        if (!isLarge && !isTreeOfTrees)
        {
            return;
        }

        Span<byte> payload = new(leaf.Payload(index), NodePage.PayloadBytes(header));
        ReadOnlySpan<byte> value = _pages.GetValue(leaf, index);
        if (isTreeOfTrees)
        {
            TreeRecord record = TreeRecord.Read(_reader.Path, leaf, value);
            byte[] copied = new byte[TreeRecord.SizeBytes];
            ulong root = record.Root == 0 ? 0 : CopyNode(record.Root, PageSource.AnyLevel, isTreeOfTrees: false, out _);
            (record with { Root = root }).Write(copied);
            value = copied;
            if (!isLarge)
            {
                value.CopyTo(payload);
                return;
            }
        }

        CopyRun(OverflowReference.Read(leaf.Payload(index)).Transaction, value, isCopy: !isTreeOfTrees).Write(payload);
    }

    private OverflowReference CopyRun(ulong txId, ReadOnlySpan<byte> value, bool isCopy = false)
    {
        ulong first = _next;
        int pageCount = OverflowRun.PageCount(value.Length, _pageSizeBytes);
        byte[] header = new byte[OverflowRun.ValueOffset(value.Length)];
        OverflowRun.WriteHeader(header, first, txId, value, isCopy);
        Write(header);
        Write(value);
        Write(_padding.AsSpan(0, OverflowRun.TailBytes(value.Length, _pageSizeBytes)));
        _next += (ulong)pageCount;
        return new OverflowReference(first, txId);
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        _destination.Write(bytes);
        _checksum = Crc32C.Compute(bytes, _checksum);
        _writtenBytes += bytes.Length;
        if (_next - _reported >= ProgressEveryPages)
        {
            _reported = _next;
            _progress?.Report((long)_next);
        }
    }
}
