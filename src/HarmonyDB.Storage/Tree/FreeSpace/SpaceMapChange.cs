namespace HarmonyDB.Storage.Tree;

/// <summary>
/// The difference between the space maps of two durable states: pages to write, and pages that the newer one drops.
/// </summary>
internal sealed class SpaceMapChange
{
    private readonly List<(ulong Page, byte[] Image)> _images = [];
    private readonly List<WrittenPage> _written = [];

    /// <summary>The newer map.</summary>
    internal SpaceMap Map { get; set; } = null!;

    /// <summary>The chunks that had changed.</summary>
    internal IReadOnlyList<int> Chunks { get; set; } = [];

    /// <summary>Its new pages with their contents.</summary>
    internal IReadOnlyList<(ulong Page, byte[] Image)> Images => _images;

    /// <summary>Its new pages.</summary>
    internal IReadOnlyList<WrittenPage> Written => _written;

    /// <summary>Pages of the older map that are not part of the newer one.</summary>
    internal RetiredList Retired { get; } = new();

    internal void Add(ulong page, byte[] image, uint checksum)
    {
        _images.Add((page, image));
        _written.Add(new WrittenPage(page, checksum));
    }

    internal void Retire(SpaceMap.Entry entry)
    {
        if (entry.Page != 0)
        {
            Retired.Add(entry.Page, 1, entry.Transaction);
        }
    }

    internal void Write(StoreFile file)
    {
        foreach ((ulong page, byte[] image) in _images)
        {
            file.Write((long)page * file.PageSizeBytes, image);
        }
    }
}
