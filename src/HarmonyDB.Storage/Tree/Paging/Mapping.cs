using System.Runtime.InteropServices;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Where pages are: in the mapping of the store file, or, while they are not written yet, in memory of this process.
/// </summary>
/// <remarks>
/// Outgrowing it makes a new mapping; the old one stays until no reader uses it (B18). Bits that readers set in an old
/// mapping while it is copied may be lost; the pages are then verified once more.
/// </remarks>
internal sealed unsafe class Mapping : IDisposable
{
    private const int PagesPerBlock = 4096;

    private readonly IDiskMapping _mapping;
    private readonly int _pageSizeBytes;

    /// <summary>
    /// Pages of the file that were verified, or made by this process, since <see cref="VerifiedSince"/>. Never one
    /// that is not in the file yet.
    /// </summary>
    private ulong* _verified;

    /// <summary>
    /// Where the pages are that are not in the file yet; 0 for the others. In blocks that are allocated when first
    /// used: one table for the whole mapping would count 128 MiB against a limit on the process's data.
    /// </summary>
    private readonly nint* _made;

    internal Mapping(IDiskMapping mapping, int pageSizeBytes, Mapping? previous)
    {
        _mapping = mapping;
        _pageSizeBytes = pageSizeBytes;
        Pointer = mapping.Pointer;
        PageCount = (ulong)(mapping.LengthBytes / pageSizeBytes);
        _verified = (ulong*)NativeMemory.AllocZeroed((nuint)WordCount(PageCount), sizeof(ulong));
        _made = (nint*)NativeMemory.AllocZeroed((nuint)BlockCount, (nuint)sizeof(nint));
        if (previous is not null)
        {
            ulong keptBytes = Math.Min(WordCount(PageCount), WordCount(previous.PageCount)) * sizeof(ulong);
            Buffer.MemoryCopy(previous._verified, _verified, keptBytes, keptBytes);
        }
    }

    internal byte* Pointer { get; }

    /// <summary>Number of pages that have an address. Those beyond the end of the file must not be touched.</summary>
    internal ulong PageCount { get; }

    /// <summary>Whether new readers must keep off it, because it is being unmapped or has been.</summary>
    internal bool IsWithdrawn
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <inheritdoc cref="IDiskMapping.HasRecentCacheMisses"/>
    internal bool HasRecentCacheMisses => _mapping.HasRecentCacheMisses;

    /// <summary>The timestamp at which all marks of verified pages were last cleared.</summary>
    internal long VerifiedSince
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    private ulong BlockCount => (PageCount / PagesPerBlock) + 1;

    /// <summary>The address of a page in the file.</summary>
    internal byte* Page(ulong pageId) => Pointer + (pageId * (ulong)_pageSizeBytes);

    /// <summary>Prefetches pages of the file before their first access; false if they must not be touched.</summary>
    internal bool TryFetch(ulong first, ulong count) =>
        _mapping.TryFetch((long)first * _pageSizeBytes, (long)count * _pageSizeBytes);

    /// <summary>Starts reading pages of the file, and does not wait.</summary>
    internal void Request(ulong first, ulong count) =>
        _mapping.Request((long)first * _pageSizeBytes, (long)count * _pageSizeBytes);

    /// <summary>
    /// A page's address for a prefetch. The number is unverified, so the address must not be read until it has been
    /// checked.
    /// </summary>
    internal byte* Ahead(ulong pageId) => pageId < PageCount ? Node(pageId) : Pointer;

    /// <summary>Where a node is.</summary>
    internal byte* Node(ulong pageId)
    {
        byte* made = IsVerified(pageId) ? null : Made(pageId);
        return made == null ? Page(pageId) : made;
    }

    /// <summary>The memory of a page that is not in the file yet, or null.</summary>
    internal byte* Made(ulong pageId)
    {
        nint* block = (nint*)Volatile.Read(ref _made[pageId / PagesPerBlock]);
        return block == null ? null : (byte*)Volatile.Read(ref block[pageId % PagesPerBlock]);
    }

    internal bool IsVerified(ulong pageId) => (Volatile.Read(ref _verified[pageId >> 6]) & Bit(pageId)) != 0;

    internal void SetVerified(ulong pageId) => Interlocked.Or(ref _verified[pageId >> 6], Bit(pageId));

    internal void ClearVerified(ulong pageId) => Interlocked.And(ref _verified[pageId >> 6], ~Bit(pageId));

    /// <summary>Clears the marks of the first pages. Safe on any thread: a lost mark costs one verification.</summary>
    internal void ExpireVerified(ulong pageCount, long timestamp)
    {
        pageCount = Math.Min(pageCount, PageCount);
        _mapping.ForgetResidency((long)pageCount * _pageSizeBytes);
        NativeMemory.Clear(_verified, (nuint)WordCount(pageCount) * sizeof(ulong));
        VerifiedSince = timestamp;
    }

    /// <summary>Whether an address is in the file, and not in this process's memory; and of which page.</summary>
    internal bool Contains(byte* page, out ulong pageId)
    {
        pageId = (ulong)(page - Pointer) / (ulong)_pageSizeBytes;
        return pageId < PageCount;
    }

    /// <summary>Registers a new page in memory, at a page number that no reader and no durable state needs.</summary>
    internal void SetMade(ulong pageId, byte* page)
    {
        if (IsVerified(pageId))
        {
            ClearVerified(pageId);
        }

        ref nint block = ref _made[pageId / PagesPerBlock];
        if (block == 0)
        {
            Volatile.Write(ref block, (nint)NativeMemory.AllocZeroed(PagesPerBlock, (nuint)sizeof(nint)));
        }

        Volatile.Write(ref Slot(pageId), (nint)page);
    }

    /// <summary>From now on readers find the page in the file, with the same content.</summary>
    internal void SetWritten(ulong pageId)
    {
        if (pageId < PageCount && Made(pageId) != null)
        {
            SetVerified(pageId);
            Volatile.Write(ref Slot(pageId), 0);
        }
    }

    /// <summary>The page is no longer needed.</summary>
    internal void Forget(ulong pageId)
    {
        if (pageId < PageCount && Made(pageId) != null)
        {
            Volatile.Write(ref Slot(pageId), 0);
        }
    }

    /// <summary>Inherits the page tables of the previous mapping.</summary>
    internal void TakeOver(Mapping previous, ReadOnlySpan<ulong> pageIds)
    {
        foreach (ulong pageId in pageIds)
        {
            byte* page = previous.Made(pageId);
            if (page != null)
            {
                SetMade(pageId, page);
            }
        }
    }

    /// <summary>Releases the view of the file, and keeps what the next mapping takes over.</summary>
    internal void Unmap() => _mapping.Dispose();

    /// <inheritdoc cref="IDiskMapping.ReleasePages"/>
    internal void ReleasePages() => _mapping.ReleasePages();

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_verified != null)
        {
            _mapping.Dispose();
            NativeMemory.Free(_verified);
            for (ulong block = 0; block < BlockCount; block++)
            {
                NativeMemory.Free((void*)_made[block]);
            }

            NativeMemory.Free(_made);
            _verified = null;
        }
    }

    private ref nint Slot(ulong pageId) => ref ((nint*)_made[pageId / PagesPerBlock])[pageId % PagesPerBlock];

    private static ulong Bit(ulong pageId) => 1UL << (int)(pageId & 63);

    private static ulong WordCount(ulong pageCount) => (pageCount / 64) + 1;
}
