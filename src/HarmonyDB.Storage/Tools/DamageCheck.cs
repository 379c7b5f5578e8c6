using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Storage.Tools;

/// <summary>Tells a damaged page from one wrong read, by reading the device again.</summary>
/// <remarks>For one thread at a time.</remarks>
internal sealed class DamageCheck(Store store)
{
    private const int MaxSuspects = 1024;

    private readonly DevicePages _device = new(store.File, retries: false);

    // Pages that the device had intact, each with the count of dropped caches after which reads saw that copy.
    private readonly Dictionary<ulong, int> _suspects = [];

    /// <summary>Whether the device reads anything. If not, a failed read says nothing about its page.</summary>
    public bool IsDeviceReading => _device.IsReadable(0) || _device.IsReadable(1);

    /// <summary>Returns the damage if the device confirms it. Otherwise the operation may be repeated.</summary>
    /// <exception cref="ObjectDisposedException">The store was disposed.</exception>
    /// <exception cref="TooManyReadersException">All readers are in use.</exception>
    public DamagedPage? Confirm(StoreDamagedException found)
    {
        using ReadTransaction reader = store.BeginRead(nameof(DamageCheck));
        (object file, int cacheDrops) = found.Origin ?? (store.File, store.File.CacheDrops);
        if (file != store.File)
        {
            return null;
        }

        var damage = new DamagedPage(found.Page.Value, found.IsUnreadable ? PageFault.Unreadable : PageFault.Corrupt);
        if (Persists(damage))
        {
            return IsDeviceReading ? damage : null;
        }

        if (found.IsUnreadable)
        {
            return null;
        }

        if (_suspects.TryGetValue(damage.Page, out int rereadFrom))
        {
            return cacheDrops >= rereadFrom ? damage with { Fault = PageFault.Misplaced } : null;
        }

        if (_suspects.Count == MaxSuspects)
        {
            ForgetSuspects();
        }

        store.File.DropCache(reader.Snapshot.Mapping);
        reader.ExpireVerified();
        _suspects[damage.Page] = store.File.CacheDrops;
        return null;
    }

    /// <summary>Whether the device still has the damage. Only a whole scrub can refute a misplaced page.</summary>
    public bool Persists(DamagedPage damage) => damage.Fault switch
    {
        PageFault.Unreadable => !_device.IsReadable(damage.Page),
        PageFault.Corrupt => !_device.IsIntact(damage.Page),
        _ => true,
    };

    /// <summary>Forgets the wrong reads so far, after a scrub that has found nothing.</summary>
    public void ForgetSuspects() => _suspects.Clear();
}

/// <summary>A page whose damage the device has confirmed.</summary>
internal sealed record DamagedPage(ulong Page, PageFault Fault)
{
    /// <summary>A sentence for the operator.</summary>
    public override string ToString() =>
        $"Page {Page} of store.hdb {(Fault == PageFault.Unreadable ? "cannot be read" : "is corrupt")}.";
}

/// <summary>What is wrong with a page.</summary>
internal enum PageFault
{
    /// <summary>It does not match its checksum.</summary>
    Corrupt,

    /// <summary>The device cannot read it.</summary>
    Unreadable,

    /// <summary>It matches its checksum, but is not the page that the tree expects, as after a lost write.</summary>
    Misplaced,
}
