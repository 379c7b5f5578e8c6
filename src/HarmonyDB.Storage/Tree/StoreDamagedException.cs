namespace HarmonyDB.Storage.Tree;

/// <summary>
/// The store file does not hold what was written to it. Nothing that was read from the corrupt page has been returned.
/// </summary>
public sealed class StoreDamagedException : IOException
{
    internal const string UnreadableReason = "the device cannot read it";

    /// <summary>Creates the exception.</summary>
    /// <param name="path">The store file.</param>
    /// <param name="page">The corrupt page, or the page that was pointed at wrongly.</param>
    /// <param name="reason">What is wrong with it.</param>
    public StoreDamagedException(string path, PageId page, string reason)
        : base($"Page {page} of the store '{path}' is corrupt: {reason}. Restore the store from a backup or from "
            + "another node.")
    {
        Path = path;
        Page = page;
        Reason = reason;
    }

    /// <summary>The store file.</summary>
    public string Path { get; }

    /// <summary>The corrupt page.</summary>
    public PageId Page { get; }

    /// <summary>What is wrong with it.</summary>
    public string Reason { get; }

    /// <summary>
    /// Whether the device failed to read the page for some seconds. Whether it can read others is known only after the
    /// store is closed: see <see cref="Tools.StoreFileCheck.IsReadable"/>.
    /// </summary>
    public bool IsUnreadable => Reason == UnreadableReason;

    /// <summary>The open file in which it was found, and its count of dropped caches at that time.</summary>
    internal (object File, int CacheDrops)? Origin { get; init; }
}
