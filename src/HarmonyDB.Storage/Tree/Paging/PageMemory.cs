using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Memory for pages that are not in the file yet. It is reused: fresh memory costs a page fault for each page, which
/// takes longer than most operations on a page.
/// </summary>
/// <remarks>
/// Readers find a page's memory by its number and may hold its address until they end. So the memory of a page that was
/// written is used again only when no reader is left that was open while the page was here. Thread-safe.
/// </remarks>
internal sealed unsafe class PageMemory(int pageSizeBytes) : IDisposable
{
    private const int ChunkBytesMinimum = 64 << 10;
    private const int ChunkBytesMaximum = 1 << 20;

    /// <summary>How many pages that were returned to the OS are reacquired at once.</summary>
    private const int TakenTogetherMaximum = 64;

    /// <summary>How much is returned to the OS at once, while the writer waits.</summary>
    private const int MaxReturnedAtOnce = 1024;

    /// <summary>The spare memory for future pages, as a divisor of the limit on unwritten pages.</summary>
    private const int SparePart = 4;

    private readonly Lock _lock = new();
    private readonly List<nint> _chunks = [];

    /// <summary>
    /// Free memory. The most recently used block, which may still be in the CPU's caches, is taken first, from the end.
    /// </summary>
    private readonly List<nint> _free = [];

    /// <summary>Free memory that was returned to the OS. Its addresses are still reserved.</summary>
    private readonly Stack<nint> _returned = new();

    /// <summary>Memory of pages that were written since the last <see cref="Reclaim"/>.</summary>
    private readonly List<LeftPage> _left = [];

    /// <summary>Memory that a reader may be looking at, by the state of the oldest such reader.</summary>
    private readonly Dictionary<ulong, List<LeftPage>> _held = [];

    private long _pageCount;

    /// <summary>What <see cref="Rent"/> is likely to return next, or 0. Only a hint, so it needs no lock.</summary>
    private nint _next;

    /// <summary>Whether the OS does not support returning memory.</summary>
    private bool _keepsAll;

    /// <summary>Bytes that pages take, or are kept for the next ones.</summary>
    internal long Bytes
    {
        get
        {
            lock (_lock)
            {
                return (_pageCount - _returned.Count) * pageSizeBytes;
            }
        }
    }

    /// <summary>Memory for a page, with undefined contents.</summary>
    internal byte* Rent()
    {
        lock (_lock)
        {
            if (_free.Count == 0)
            {
                AddFree();
            }

            nint page = _free[^1];
            _free.RemoveAt(_free.Count - 1);
            _next = _free.Count > 0 ? _free[^1] : 0;
            return (byte*)page;
        }
    }

    /// <summary>Begins to fetch the start of the next page's memory into the CPU's cache, once.</summary>
    internal void PrefetchNext()
    {
        const int LineBytes = 64;
        byte* next = (byte*)_next;
        if (Sse.IsSupported && next != null)
        {
            _next = 0;
            for (int at = 0; at < StoreLimits.PageBytesMinimum; at += LineBytes)
            {
                Sse.Prefetch1(next + at);
            }
        }
    }

    /// <summary>Frees the memory of a page that no reader can have seen, or whose readers have ended.</summary>
    internal void Return(byte* page)
    {
        lock (_lock)
        {
            _free.Add((nint)page);
        }
    }

    /// <summary>Retires the memory of a page that readers find in the file from now on.</summary>
    /// <param name="page">The memory.</param>
    /// <param name="birth">The transaction that made the page: readers of older states cannot have it.</param>
    internal void Leave(byte* page, ulong birth)
    {
        lock (_lock)
        {
            _left.Add(new LeftPage((nint)page, birth, ulong.MaxValue));
        }
    }

    /// <summary>
    /// Frees the memory of written pages that no reader can still reference, and returns free memory beyond the
    /// expected need to the OS.
    /// </summary>
    /// <param name="readers">The states that readers are open on, ascending.</param>
    /// <param name="newest">
    /// The newest state. Later readers cannot have seen any memory that was retired by now.
    /// </param>
    /// <param name="maximumUnwrittenBytes">How much the pages that are not in the file may take.</param>
    internal void Reclaim(ReadOnlySpan<ulong> readers, ulong newest, long maximumUnwrittenBytes)
    {
        lock (_lock)
        {
            foreach (LeftPage page in _left)
            {
                Settle(page with { Until = newest }, readers);
            }

            _left.Clear();
            if (_held.Count > 0)
            {
                ReleaseHeld(readers);
            }

            // While long readers hold memory there is more than the limit, and yet the next pages need some that is
            // free.
            long maximum = maximumUnwrittenBytes / pageSizeBytes;
            long spare = maximum / SparePart;
            long surplus = Math.Min(_free.Count - spare, _pageCount - _returned.Count - maximum - spare);
            if (surplus > 0 && !_keepsAll)
            {
                GiveBack((int)Math.Min(surplus, MaxReturnedAtOnce));
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (nint chunk in _chunks)
        {
            NativeMemory.AlignedFree((void*)chunk);
        }

        _chunks.Clear();
        _free.Clear();
        _returned.Clear();
    }

    private void ReleaseHeld(ReadOnlySpan<ulong> readers)
    {
        foreach (ulong state in _held.Keys)
        {
            // Removal is the only change allowed while the keys are enumerated. Memory that stays held is recorded
            // below.
            if (readers.BinarySearch(state) < 0 && _held.Remove(state, out List<LeftPage>? pages))
            {
                _left.AddRange(pages);
            }
        }

        foreach (LeftPage page in _left)
        {
            Settle(page, readers);
        }

        _left.Clear();
    }

    private void Settle(LeftPage page, ReadOnlySpan<ulong> readers)
    {
        int first = readers.BinarySearch(page.Birth);
        first = first < 0 ? ~first : first;
        if (first == readers.Length || readers[first] > page.Until)
        {
            _free.Add(page.Page);
            return;
        }

        if (!_held.TryGetValue(readers[first], out List<LeftPage>? held))
        {
            _held[readers[first]] = held = [];
        }

        held.Add(page);
    }

    private void AddFree()
    {
        if (_returned.Count == 0)
        {
            AddChunk();
            return;
        }

        Span<nint> pages = stackalloc nint[Math.Min(_returned.Count, TakenTogetherMaximum)];
        for (int i = 0; i < pages.Length; i++)
        {
            pages[i] = _returned.Pop();
            _free.Add(pages[i]);
        }

        SystemCalls.TryPopulate(pages, pageSizeBytes);
    }

    private void AddChunk()
    {
        long bytes = Math.Max(
            pageSizeBytes, Math.Clamp(_pageCount * pageSizeBytes / 2, ChunkBytesMinimum, ChunkBytesMaximum));
        int count = (int)(bytes / pageSizeBytes);
        nint chunk = (nint)NativeMemory.AlignedAlloc(
            (nuint)(count * (long)pageSizeBytes), StoreLimits.PageBytesMinimum);
        _chunks.Add(chunk);
        _pageCount += count;
        for (int i = count - 1; i >= 0; i--)
        {
            _free.Add(chunk + (nint)(i * (long)pageSizeBytes));
        }

        if (bytes == ChunkBytesMaximum)
        {
            SystemCalls.TryPopulate([chunk], (int)bytes);
        }
    }

    private void GiveBack(int count)
    {
        Span<nint> pages = CollectionsMarshal.AsSpan(_free)[..count];
        _keepsAll = !SystemCalls.TryReturnMemory(pages, pageSizeBytes);
        if (!_keepsAll)
        {
            foreach (nint page in pages)
            {
                _returned.Push(page);
            }

            _free.RemoveRange(0, count);
        }
    }

    /// <summary>Memory of a page that is in the file now.</summary>
    /// <param name="Page">Its address.</param>
    /// <param name="Birth">The first state that has the page.</param>
    /// <param name="Until">The last state whose readers may have found it here.</param>
    private readonly record struct LeftPage(nint Page, ulong Birth, ulong Until);
}
