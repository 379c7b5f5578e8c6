using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Writes a backup straight into a store file while it arrives, and verifies it in the same pass. After a crash,
/// <see cref="Resume"/> continues with what the file has.
/// </summary>
/// <remarks>
/// For one thread at a time, and not to be used after it has thrown. Until <see cref="Finish"/>, the file has the
/// backup's header in place of the meta pages, so it does not open as a store.
/// </remarks>
internal sealed class BackupReceiver
{
    // Larger writes would make later writes of single pages slow; see PageWriter.
    private const int WriteBytes = 16 << 10;
    private const int ReadBytes = 1 << 20;

    private readonly IDiskFile _file;
    private readonly int _flushEveryBytes;
    private readonly SteadyWriter _writer;
    private readonly BackupReader _reader;
    private readonly MemoryStream _unwritten = new();
    private long _fileBytes;

    /// <summary>Creates it for an empty file, or for one to <see cref="Resume"/>.</summary>
    /// <param name="file">The file, which stays its owner's.</param>
    /// <param name="flushEveryBytes">
    /// How many bytes it writes between flushes. A crash costs up to twice as many. It must not shrink between the run
    /// that wrote a file and the run that resumes it.
    /// </param>
    public BackupReceiver(IDiskFile file, int flushEveryBytes = SteadyWriter.StepBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(flushEveryBytes);
        _file = file;
        _flushEveryBytes = flushEveryBytes;
        _writer = new SteadyWriter(file, flushEveryBytes);
        _reader = new BackupReader(TakePage);
    }

    /// <summary>How many bytes of the backup it has taken.</summary>
    public long LengthBytes => _reader.LengthBytes;

    private long FirstPageOffset => (long)PageHeader.FirstPageId * _reader.PageSizeBytes;

    /// <summary>Takes the next bytes of the backup.</summary>
    /// <exception cref="InvalidDataException">They are corrupt, or follow the end of the backup.</exception>
    /// <exception cref="NotSupportedException">The backup has an unknown format version.</exception>
    /// <exception cref="DiskFullException">No space is left.</exception>
    public void Append(ReadOnlySpan<byte> data) => _reader.Append(data);

    /// <summary>
    /// Reads and verifies what an earlier receiver left in the file, and truncates the end, which may not have been
    /// flushed. The backup then continues at <see cref="LengthBytes"/>. Call it before anything else.
    /// </summary>
    /// <exception cref="InvalidDataException">The file is corrupt, or holds no unfinished backup.</exception>
    /// <inheritdoc cref="Append" path="/exception"/>
    public void Resume(CancellationToken cancellationToken = default)
    {
        _file.ResetCache();
        byte[] buffer = new byte[ReadBytes];
        _reader.Append(buffer.AsSpan(0, _file.Read(0, buffer.AsSpan(0, BackupFormat.HeaderBytes))));
        if (_reader.Header.Length == 0)
        {
            BackupReader.Reject("it ends early");
        }

        long flushed = _file.LengthBytes - _flushEveryBytes - Math.Max(WriteBytes, _reader.PageSizeBytes);
        _fileBytes = Math.Max(FirstPageOffset, flushed - (flushed % _reader.PageSizeBytes));
        for (long offset = FirstPageOffset; offset < _fileBytes; offset += ReadBytes)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Span<byte> part = buffer.AsSpan(0, (int)Math.Min(ReadBytes, _fileBytes - offset));
            _reader.Append(part[.._file.Read(offset, part)]);
        }

        _file.SetLength(_fileBytes);
        _file.Flush();
    }

    /// <summary>Makes the file a store, and flushes it.</summary>
    /// <param name="storeId">Identity of the store; null for that of the one that was backed up.</param>
    /// <returns>What the backup holds, with the identity of the store that was backed up.</returns>
    /// <exception cref="InvalidDataException">The backup is not complete.</exception>
    /// <exception cref="DiskFullException">No space is left.</exception>
    public BackupSummary Finish(Guid? storeId)
    {
        BackupSummary summary = _reader.Summarize();
        WritePages();
        int pageSizeBytes = _reader.PageSizeBytes;
        var used = new PageBitmap();
        for (ulong page = PageHeader.FirstPageId; page < _reader.PageCount; page++)
        {
            used.Add(page);
        }

        (SpaceMapChange map, ulong allPages) = SpaceMap.Create(pageSizeBytes, _reader.TxId, used, _reader.PageCount);
        foreach ((ulong page, byte[] image) in map.Images)
        {
            _writer.Write((long)page * pageSizeBytes, image);
        }

        // Allocate the reserve now, since the disk may be full by the store's first delete.
        long kept = Freelist.KeptCount(allPages, used.Count, pageSizeBytes, addsEntries: true);
        _file.Allocate(((long)allPages + kept) * pageSizeBytes);
        var meta = new MetaPage
        {
            PageSizeBytes = pageSizeBytes,
            StoreId = storeId ?? summary.StoreId,
            TxId = _reader.TxId,
            Mark = summary.Mark,
            Root = _reader.Root,
            TreeCount = _reader.TreeCount,
            PageCount = allPages,
            MapRoot = map.Map.Root.Page,
            MapTxId = map.Map.Root.Transaction,
            HasLongKeys = _reader.HasLongKeys,
        };
        Span<byte> metaPage = stackalloc byte[MetaPage.SizeBytes];
        for (int slot = 0; slot < 2; slot++)
        {
            meta.Write(metaPage, slot);
            _writer.Write((long)slot * pageSizeBytes, metaPage);
        }

        _file.Flush();
        _file.MarkClean();
        return summary;
    }

    /// <summary>At most how long the finished file is, with its meta pages, space map and reserve.</summary>
    /// <param name="start">The backup's first bytes, which have its page size.</param>
    /// <param name="backupBytes">The backup's length.</param>
    /// <inheritdoc cref="Append" path="/exception"/>
    internal static long EstimateFileBytes(ReadOnlySpan<byte> start, long backupBytes)
    {
        if (start.Length < BackupFormat.HeaderBytes)
        {
            return backupBytes;
        }

        var reader = new BackupReader(_ => { });
        reader.Append(start[..BackupFormat.HeaderBytes]);
        int pageSizeBytes = reader.PageSizeBytes;
        long pages = (long)PageHeader.FirstPageId + (backupBytes / pageSizeBytes);
        pages += SpaceMap.PageCountMaximum((ulong)pages, pageSizeBytes);
        return (pages + Freelist.KeptCount((ulong)pages, pages, pageSizeBytes, addsEntries: true)) * pageSizeBytes;
    }

    /// <inheritdoc cref="BackupReader.ReadToEnd"/>
    internal void ReadToEnd(Stream source, IProgress<long>? progress, CancellationToken cancellationToken) =>
        _reader.ReadToEnd(source, progress, cancellationToken);

    private void TakePage(byte[] page)
    {
        // Resume reads pages that the file has already.
        if ((long)_reader.PageCount * page.Length < _fileBytes)
        {
            return;
        }

        _unwritten.Write(page);
        if (_unwritten.Length >= WriteBytes)
        {
            WritePages();
        }
    }

    private void WritePages()
    {
        if (_fileBytes == 0)
        {
            _fileBytes = FirstPageOffset;
            _file.Allocate(_fileBytes);
            _file.Write(0, _reader.Header);
        }

        if (_unwritten.Length > 0)
        {
            _writer.Write(_fileBytes, _unwritten.GetBuffer().AsSpan(0, (int)_unwritten.Length));
            _fileBytes += _unwritten.Length;
            _unwritten.SetLength(0);
        }
    }
}
