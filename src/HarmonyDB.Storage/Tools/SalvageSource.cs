using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Storage.Tools;

/// <summary>
/// A store file that need not open as a store. A page is accepted if its checksum, number and layout are valid.
/// </summary>
internal sealed unsafe class SalvageSource : IDisposable
{
    /// <summary>Pages that are looked at to find out the page size of a file without a meta page.</summary>
    private const ulong SamplePagesMaximum = 4096;

    private readonly MappedPages _pages;

    private SalvageSource(StoreFile file, MetaPage? meta, MetaPage? older)
    {
        File = file;
        Meta = meta;
        OlderMeta = older;
        _pages = new MappedPages(file);
        _pages.Attach(file.Mapping, file.PageCapacity);
    }

    internal StoreFile File { get; }

    /// <summary>The newest meta page, null if neither is valid.</summary>
    internal MetaPage? Meta { get; }

    internal MetaPage? OlderMeta { get; }

    internal int PageSizeBytes => File.PageSizeBytes;

    /// <summary>Whole pages in the file.</summary>
    internal ulong PageCount => File.PageCapacity;

    internal MappedPages Pages => _pages;

    /// <summary>Opens a file; null if it holds no page of a store.</summary>
    internal static SalvageSource? TryOpen(string path, Disk disk)
    {
        IDiskFile file = disk.Open(path, DiskFileMode.ReadOnly);
        try
        {
            (MetaPage? newest, MetaPage? older) = ReadMetas(file);
            int pageSizeBytes = newest?.PageSizeBytes ?? GuessPageSize(file);
            if (pageSizeBytes != 0 && file.LengthBytes >= pageSizeBytes)
            {
                var source = new SalvageSource(new StoreFile(file, pageSizeBytes, isReadOnly: true), newest, older);
                file = null!;
                return source;
            }

            return null;
        }
        finally
        {
            file?.Dispose();
        }
    }

    /// <summary>The size of a file's pages in bytes; 0 if it holds no page of a store.</summary>
    internal static int FindPageSize(IDiskFile file) => ReadMetas(file).Newest?.PageSizeBytes ?? GuessPageSize(file);

    /// <summary>The state that a meta page describes, as far as the file reaches.</summary>
    internal Snapshot StateOf(MetaPage meta) => new()
    {
        TxId = meta.TxId,
        Mark = meta.Mark,
        Root = meta.Root,
        TreeCount = meta.TreeCount,
        PageCount = Math.Min(meta.PageCount, PageCount),
        Mapping = File.Mapping,
        HasLongKeys = meta.HasLongKeys,
    };

    /// <summary>The node on a page, if there is a valid one.</summary>
    internal bool TryGetNode(ulong pageId, int level, out NodePage node)
    {
        node = default;
        try
        {
            node = _pages.GetNode(pageId, level);
            return true;
        }
        catch (StoreDamagedException)
        {
            return false;
        }
    }

    /// <summary>The key of a slot.</summary>
    /// <param name="node">The node.</param>
    /// <param name="index">The slot.</param>
    /// <param name="low">The key. For a long key with a corrupt run, the prefix that the node holds.</param>
    /// <param name="high">
    /// The key. For such a long key, the first key after all those with its prefix, if there is one.
    /// </param>
    /// <returns>Whether the key is known.</returns>
    internal bool TryGetKey(NodePage node, int index, out byte[] low, out byte[]? high)
    {
        try
        {
            high = low = _pages.KeyToArray(node, index);
            return true;
        }
        catch (StoreDamagedException)
        {
            low = node.StoredKeyToArray(index)[.._pages.MaxInlineKeyBytes];
            int last = low.AsSpan().LastIndexOfAnyExcept(byte.MaxValue);
            high = last < 0 ? null : [.. low.AsSpan(0, last), (byte)(low[last] + 1)];
            return false;
        }
    }

    /// <summary>
    /// Whether the device can read a page. Call it before touching a page that has not been verified.
    /// </summary>
    internal bool IsReadable(ulong pageId) => File.TryFetch(File.Mapping, pageId, 1, out _);

    /// <summary>
    /// Whether a page is a valid node. It throws nothing, since most pages of a file may not be nodes.
    /// </summary>
    internal bool IsNode(ulong pageId)
    {
        if (File.Mapping.IsVerified(pageId))
        {
            return true;
        }

        if (!IsReadable(pageId))
        {
            return false;
        }

        byte* page = File.Mapping.Page(pageId);
        return PageHeader.Id(page) == pageId
            && PageHeader.Kind(page) == PageHeader.NodeKind(page[PageHeader.LevelOffset])
            && PageHeader.ComputeChecksum(page, PageSizeBytes) == PageHeader.Checksum(page)
            && new NodePage(page, PageSizeBytes).FindFault() is null;
    }

    /// <inheritdoc/>
    public void Dispose() => File.Dispose();

    private static (MetaPage? Newest, MetaPage? Older) ReadMetas(IDiskFile file)
    {
        try
        {
            RecoveredMetas metas = RecoveredMetas.Read(file);
            return (metas.Newest, metas.Older);
        }
        catch (StoreDamagedException)
        {
            return ReadContradictingMetas(file);
        }
    }

    private static (MetaPage? Newest, MetaPage? Older) ReadContradictingMetas(IDiskFile file)
    {
        try
        {
            MetaPage?[] metas = RecoveredMetas.ReadBoth(file, out _);
            return metas[1] is { } second && (metas[0] is null || second.TxId > metas[0]!.TxId)
                ? (second, metas[0])
                : (metas[0], metas[1]);
        }
        catch (StoreDamagedException)
        {
            // Two meta pages that contradict each other are as good as none.
            return (null, null);
        }
    }

    private static int GuessPageSize(IDiskFile file)
    {
        for (int size = StoreLimits.PageBytesMinimum; size <= StoreLimits.PageBytesMaximum; size *= 2)
        {
            byte[] buffer = new byte[size];
            ulong count = Math.Min((ulong)(file.LengthBytes / size), SamplePagesMaximum);
            for (ulong id = PageHeader.FirstPageId; id < count; id++)
            {
                if (!SectorReader.TryRead(file, (long)id * size, buffer, out _, out _))
                {
                    continue;
                }

                fixed (byte* page = buffer)
                {
                    // The checksum covers the whole page, so only the right size gives the right one.
                    if (PageHeader.Id(page) == id
                        && PageHeader.ComputeChecksum(page, size) == PageHeader.Checksum(page))
                    {
                        return size;
                    }
                }
            }
        }

        return 0;
    }
}
