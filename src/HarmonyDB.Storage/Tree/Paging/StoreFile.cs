using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// The store's file with its current mapping. Grows in steps; everything the store writes passes through here.
/// </summary>
internal sealed class StoreFile : IDisposable
{
    private const long GrowthBytesMinimum = 64 * 1024;
    private const long GrowthBytesMaximum = 256L << 20;

    /// <summary>The address space to request where that is free. Hardly any store outgrows it.</summary>
    private const long MappedBytesWanted = 64L << 30;

    /// <summary>The growth step of a mapping where the OS does not grant that much.</summary>
    private const long MappedStepBytes = 256L << 20;

    /// <summary>The file grows by this fraction of its length: more saves calls, less saves space.</summary>
    private const int GrowthPart = 32;

    /// <summary>Writeback starts after this many bytes that will not change again.</summary>
    private const long MaxStableBytes = 1 << 20;

    private const long MinStableBytes = 64 << 10;

    /// <summary>The device writes this much in a few milliseconds.</summary>
    private const int SteadyBytes = 1 << 20;

    private const int RestPerWriting = 3;

    private const int UnreadablePagesAwaited = 3;

    private static readonly TimeSpan RestMaximum = TimeSpan.FromMilliseconds(100);

    private readonly IDiskFile _file;
    private readonly long _maximumBytes;
    private readonly bool _isReadOnly;
    private readonly Lock _writing = new();

    /// <summary>
    /// Guards the mappings and what they know of pages that are not in the file yet, so that all of them know the same.
    /// </summary>
    private readonly Lock _mappings = new();
    private readonly List<Mapping> _retired = [];
    private Mapping _mapping;
    private ulong _pageCapacity;
    private long _stableFrom;
    private long _stableTo;
    private int _unreadablePages;
    private byte[]? _zeros;

    internal StoreFile(IDiskFile file, int pageSizeBytes, long maximumBytes = long.MaxValue, bool isReadOnly = false)
    {
        _file = file;
        _maximumBytes = maximumBytes;
        _isReadOnly = isReadOnly;
        PageSizeBytes = pageSizeBytes;
        Memory = new PageMemory(pageSizeBytes);
        _pageCapacity = (ulong)(file.LengthBytes / pageSizeBytes);
        _mapping = new Mapping(Map(_pageCapacity), PageSizeBytes, null);
    }

    /// <summary>Memory for the pages that are not in the file yet.</summary>
    internal PageMemory Memory { get; }

    internal int PageSizeBytes { get; }

    /// <summary>Set during a compaction: a new overflow run must not keep old bytes in its last page.</summary>
    internal bool ErasesTails { get; set; }

    /// <inheritdoc cref="Store.HasFoundDamage"/>
    internal bool HasFoundDamage { get; private set; }

    /// <summary>How often <see cref="DropCache"/> has run.</summary>
    internal int CacheDrops { get; private set; }

    internal string Path => _file.Path;

    internal long LengthBytes => _file.LengthBytes;

    internal Mapping Mapping => Volatile.Read(ref _mapping);

    /// <summary>Number of pages that the file holds, of which those in the mapping may be touched.</summary>
    internal ulong PageCapacity => Math.Min(Volatile.Read(ref _pageCapacity), Mapping.PageCount);

    internal void Write(long offset, ReadOnlySpan<byte> source)
    {
        // A checkpoint writes while the writer writes a large value: the seam allows one writer at a time.
        lock (_writing)
        {
            _file.Write(offset, source);
        }
    }

    /// <summary>Zeroes at most a page.</summary>
    internal void WriteZeros(long offset, int count)
    {
        if (count > 0)
        {
            Write(offset, (_zeros ??= new byte[PageSizeBytes]).AsSpan(0, count));
        }
    }

    /// <summary>
    /// Writes data that will not change again, such as large values. The OS starts its writeback soon, instead of at
    /// the next checkpoint, when the log's flushes would have to wait for all of it. Only the writer calls this.
    /// </summary>
    internal void WriteLasting(long offset, ReadOnlySpan<byte> source)
    {
        if (offset < _stableTo || offset > _stableTo + MaxStableBytes)
        {
            // The write is not contiguous with the last, and the pages in between may change again. A few pages are
            // left to the checkpoint, since they may be reused before it.
            if (_stableTo - _stableFrom >= MinStableBytes)
            {
                StartStableWriteback();
            }

            _stableFrom = _stableTo = offset;
        }

        Write(offset, source);
        _stableTo = offset + source.Length;
        if (_stableTo - _stableFrom >= MaxStableBytes)
        {
            StartStableWriteback();
        }
    }

    /// <summary>Notes a corrupt page, and returns the exception for it.</summary>
    internal StoreDamagedException Damaged(ulong pageId, string reason)
    {
        HasFoundDamage = true;
        return new StoreDamagedException(Path, new PageId(pageId), reason) { Origin = (this, CacheDrops) };
    }

    /// <summary>Makes later reads come from the device. The caller keeps the mapping alive.</summary>
    internal void DropCache(Mapping mapping)
    {
        mapping.ReleasePages();
        _file.DropCache();
        CacheDrops++;
    }

    internal int Read(long offset, Span<byte> destination) => _file.Read(offset, destination);

    /// <summary>
    /// Prefetches pages before their first access, so that an unreadable page is reported as corruption instead of
    /// ending the process.
    /// </summary>
    /// <param name="mapping">Where they are to be touched.</param>
    /// <param name="first">The first page.</param>
    /// <param name="count">How many.</param>
    /// <param name="unreadable">The first page that must not be touched.</param>
    /// <returns>Whether all of them may be touched.</returns>
    internal bool TryFetch(Mapping mapping, ulong first, ulong count, out ulong unreadable)
    {
        if (mapping.TryFetch(first, count))
        {
            unreadable = 0;
            return true;
        }

        for (unreadable = first; unreadable < first + count; unreadable++)
        {
            if (!TryFetchWithRetries(mapping, unreadable))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Reads a page past the page cache; false if the device cannot, or the file ends before it.</summary>
    internal bool TryReadFromDevice(ulong pageId, byte[] page, bool retries = true) => retries
        ? TryWithRetries(() => TryReadFromDevice(pageId, page, retries: false))
        : SectorReader.TryReadFromDevice(_file, (long)pageId * PageSizeBytes, page);

    internal void Flush() => _file.Flush();

    /// <inheritdoc cref="IDiskFile.CheckWriteBack"/>
    internal void CheckWriteBack() => _file.CheckWriteBack();

    /// <inheritdoc cref="IDiskFile.MarkClean"/>
    internal void MarkClean() => _file.MarkClean();

    /// <summary>
    /// Writes the dirty data to the device in steps, and leaves the device idle for most of the time, so that no other
    /// flush waits for all of it.
    /// </summary>
    /// <param name="rest">Waits.</param>
    internal void WriteOut(Action<TimeSpan> rest)
    {
        long lengthBytes = (long)Volatile.Read(ref _pageCapacity) * PageSizeBytes;
        for (long offset = 0; offset < lengthBytes; offset += SteadyBytes)
        {
            TimeSpan took = _file.WriteOut(offset, Math.Min(SteadyBytes, lengthBytes - offset));
            if (took > TimeSpan.Zero)
            {
                rest(took < RestMaximum / RestPerWriting ? took * RestPerWriting : RestMaximum);
            }
        }
    }

    /// <summary>
    /// Makes the file hold at least this many pages. Blocks are allocated before anything is written to them (B24).
    /// </summary>
    /// <exception cref="DiskFullException">No space is left.</exception>
    /// <exception cref="StoreSizeLimitException">The store's own limit is reached.</exception>
    internal void EnsureLength(ulong pageCount)
    {
        if (pageCount <= Volatile.Read(ref _pageCapacity))
        {
            return;
        }

        lock (_writing)
        {
            long neededBytes = checked((long)pageCount * PageSizeBytes);
            if (neededBytes > _maximumBytes)
            {
                throw new StoreSizeLimitException(Path, neededBytes, _maximumBytes);
            }

            Grow(neededBytes);
            Volatile.Write(ref _pageCapacity, (ulong)(_file.LengthBytes / PageSizeBytes));
        }
    }

    /// <summary>
    /// Makes file and mapping hold at least so many pages. Only the writer calls this, while it holds no address of a
    /// page.
    /// </summary>
    /// <param name="mappedCount">How many pages need an address.</param>
    /// <param name="pageCount">How many the file has to hold, no fewer.</param>
    /// <param name="unwritten">
    /// Identifies the pages that are only in memory, in case the mapping has to be replaced.
    /// </param>
    /// <exception cref="DiskFullException">No space is left.</exception>
    /// <exception cref="StoreSizeLimitException">The store's own limit is reached.</exception>
    /// <exception cref="MappingFailedException">The OS has no address space for it.</exception>
    internal void EnsureCapacity(ulong mappedCount, ulong pageCount, Func<ReadOnlyMemory<ulong>> unwritten)
    {
        if (mappedCount <= _mapping.PageCount)
        {
            EnsureLength(pageCount);
            return;
        }

        ReadOnlyMemory<ulong> pages = unwritten();

        // Both at once: in between the file could be truncated to where the mapping ended.
        lock (_writing)
        {
            EnsureLength(pageCount);
            Replace(Map(Math.Max(mappedCount, _pageCapacity)), pages.Span);
        }
    }

    /// <summary>
    /// Replaces the mapping with a shorter one. The file can be truncated once no reader uses a longer one.
    /// </summary>
    internal void ShrinkMapping(ulong pageCount, ReadOnlySpan<ulong> unwritten)
    {
        if (pageCount < _mapping.PageCount)
        {
            Replace(MapBytes((long)pageCount * PageSizeBytes), unwritten);
        }
    }

    /// <summary>
    /// Truncates the file after a page, unless an older mapping remains: a reader must never touch memory beyond the
    /// end of the file.
    /// </summary>
    /// <returns>Whether the file ends there now.</returns>
    internal bool TryTruncate(ulong pageCount)
    {
        lock (_writing)
        {
            lock (_mappings)
            {
                long lengthBytes = (long)pageCount * PageSizeBytes;
                bool isLonger = _file.LengthBytes > lengthBytes;

                // A writer may have begun to use the range to be truncated.
                if (_retired.Count > 0 || (isLonger && _mapping.PageCount > pageCount))
                {
                    return false;
                }

                if (isLonger)
                {
                    _file.SetLength(lengthBytes);
                    Volatile.Write(ref _pageCapacity, pageCount);
                }

                return true;
            }
        }
    }

    /// <summary>
    /// Truncates the file where that needs it unmapped, and maps it again. No reader or writer may be open, and no
    /// older mapping left.
    /// </summary>
    /// <returns>False if another process has the file mapped.</returns>
    internal bool TryTruncateUnmapped(ulong pageCount, ReadOnlySpan<ulong> unwritten)
    {
        lock (_writing)
        {
            _mapping.Unmap();
            try
            {
                _file.SetLength((long)pageCount * PageSizeBytes);
                Volatile.Write(ref _pageCapacity, pageCount);
                return true;
            }
            catch (UnauthorizedAccessException)
            {
                return false;
            }
            finally
            {
                Replace(MapBytes((long)pageCount * PageSizeBytes), unwritten);
            }
        }
    }

    /// <inheritdoc cref="IDiskFile.Pause"/>
    internal void Pause(TimeSpan duration) => _file.Pause(duration);

    /// <summary>
    /// Memory for a new page of the writer, at a page number that no reader and no durable state needs.
    /// </summary>
    internal unsafe byte* MakePage(ulong pageId)
    {
        byte* page = Memory.Rent();
        _mapping.SetMade(pageId, page);
        return page;
    }

    /// <summary>Notes that a page which was made here is in the file now.</summary>
    internal unsafe void NoteWritten(ulong pageId)
    {
        byte* page = SetWritten(pageId);
        Memory.Leave(page, PageHeader.Transaction(page));
    }

    /// <summary>The same for uncommitted pages: no reader can have seen their memory, so it is free at once.</summary>
    internal unsafe void NoteSpilled(ReadOnlySpan<ulong> pageIds)
    {
        foreach (ulong pageId in pageIds)
        {
            Memory.Return(SetWritten(pageId));
        }
    }

    /// <summary>Notes that a page is no longer needed. This process may never have written it.</summary>
    internal unsafe void Forget(ulong pageId)
    {
        byte* page;
        lock (_mappings)
        {
            page = pageId < _mapping.PageCount ? _mapping.Made(pageId) : null;
            if (page == null)
            {
                return;
            }

            _mapping.Forget(pageId);
            foreach (Mapping outgrown in _retired)
            {
                outgrown.Forget(pageId);
            }
        }

        Memory.Return(page);
    }

    /// <summary>Releases outgrown mappings that no reader uses.</summary>
    internal void ReleaseRetired(Func<Mapping, bool> isInUse)
    {
        lock (_mappings)
        {
            if (_retired.Count == 0)
            {
                return;
            }

            _retired.RemoveAll(mapping =>
            {
                if (isInUse(mapping))
                {
                    return false;
                }

                mapping.Dispose();
                return true;
            });
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        ReleaseRetired(static _ => false);
        _mapping.Dispose();
        Memory.Dispose();
        _file.Dispose();
    }

    /// <returns>The memory that the page had.</returns>
    private unsafe byte* SetWritten(ulong pageId)
    {
        lock (_mappings)
        {
            byte* page = _mapping.Made(pageId);
            _mapping.SetWritten(pageId);
            foreach (Mapping outgrown in _retired)
            {
                outgrown.SetWritten(pageId);
            }

            return page;
        }
    }

    private void StartStableWriteback()
    {
        _file.StartWriting(_stableFrom, _stableTo - _stableFrom);
        _stableFrom = _stableTo;
    }

    private bool TryFetchWithRetries(Mapping mapping, ulong pageId) =>
        TryWithRetries(() => mapping.TryFetch(pageId, 1));

    // A transient failure is not corruption. But a device may have lost many pages, so after a few permanent failures
    // the rest are accepted without retries.
    private bool TryWithRetries(Func<bool> read)
    {
        if (Volatile.Read(ref _unreadablePages) < UnreadablePagesAwaited)
        {
            foreach (TimeSpan pause in SectorReader.Pauses)
            {
                if (read())
                {
                    return true;
                }

                _file.Pause(pause);
            }
        }

        if (read())
        {
            return true;
        }

        Interlocked.Increment(ref _unreadablePages);
        return false;
    }

    /// <summary>
    /// Maps the file. Where the OS allows it, the mapping is longer than the file, since replacing it means copying all
    /// unwritten pages while commits wait.
    /// </summary>
    private IDiskMapping Map(ulong pageCount)
    {
        long neededBytes = checked((long)pageCount * PageSizeBytes);
        if (_isReadOnly || !_file.MapsBeyondEnd)
        {
            return MapBytes((long)_pageCapacity * PageSizeBytes);
        }

        try
        {
            return MapBytes(Math.Max(MappedBytesWanted, checked(2 * neededBytes)));
        }
        catch (MappingFailedException)
        {
            // A limit on address space, or a system that counts all of it against its memory.
            return MapBytes(checked((neededBytes / MappedStepBytes) + 1) * MappedStepBytes);
        }
    }

    private void Replace(IDiskMapping longerOrShorter, ReadOnlySpan<ulong> unwritten)
    {
        lock (_mappings)
        {
            Mapping previous = _mapping;
            var mapping = new Mapping(longerOrShorter, PageSizeBytes, previous);
            mapping.TakeOver(previous, unwritten);
            Volatile.Write(ref _mapping, mapping);
            _retired.Add(previous);
        }
    }

    /// <summary>
    /// Extends the file by a step, or by no more than what is needed where there is no space for a step.
    /// </summary>
    private void Grow(long neededBytes)
    {
        long lengthBytes = _file.LengthBytes;
        if (neededBytes <= lengthBytes)
        {
            return;
        }

        long stepBytes = Math.Clamp(
            lengthBytes / GrowthPart, Math.Max(GrowthBytesMinimum, PageSizeBytes), GrowthBytesMaximum);
        stepBytes -= stepBytes % PageSizeBytes;
        long grownBytes = (lengthBytes / PageSizeBytes * PageSizeBytes) + stepBytes;
        grownBytes = Math.Max(neededBytes, Math.Min(grownBytes, _maximumBytes / PageSizeBytes * PageSizeBytes));
        try
        {
            _file.Allocate(grownBytes);
        }
        catch (DiskFullException) when (grownBytes > neededBytes)
        {
            _file.Allocate(neededBytes);
        }
    }

    private IDiskMapping MapBytes(long lengthBytes)
    {
        try
        {
            return _file.Map(lengthBytes);
        }
        catch (IOException exception)
        {
            // Nothing was written, so nothing is in doubt: an error of this commit, not of the store (B25).
            throw new MappingFailedException(Path, lengthBytes, exception);
        }
    }
}
