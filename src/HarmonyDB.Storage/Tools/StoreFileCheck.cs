using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Storage.Tools;

/// <summary>Checks a closed store file, whatever state it is in.</summary>
internal static class StoreFileCheck
{
    /// <summary>Verifies the newest durable state of a file. Writes nothing.</summary>
    /// <param name="path">
    /// The file. It must not be open for writing elsewhere meanwhile; the caller holds its lock.
    /// </param>
    /// <param name="disk">The disk it lives on.</param>
    /// <param name="progress">Called periodically with the progress, on the calling thread.</param>
    /// <param name="cancellationToken">Ends the check.</param>
    /// <returns>The findings. Corruption is reported here, not thrown, even if the store cannot be opened.</returns>
    /// <exception cref="FileNotFoundException">There is no such file.</exception>
    /// <exception cref="NotSupportedException">The file has a format version that this code does not know.</exception>
    /// <exception cref="OperationCanceledException">It was ended.</exception>
    public static CheckReport Run(
        string path, Disk disk, Action<CheckProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(disk);
        try
        {
            using var store = Store.Open(path, new StoreOptions { Disk = disk, ReadOnly = true, MaximumReaders = 2 });
            return store.Check(progress, cancellationToken);
        }
        catch (StoreDamagedException damage)
        {
            return CheckWithoutOpening(path, disk, damage, progress, cancellationToken);
        }
    }

    /// <summary>
    /// Whether the device can read a page of a file again, which it could not while the store was open
    /// (<see cref="StoreDamagedException.IsUnreadable"/>). What it cannot read while it reads other parts of the file
    /// is corruption.
    /// </summary>
    /// <param name="path">The file. It must be closed, or the page cache could hide the device's error.</param>
    /// <param name="disk">The disk it lives on.</param>
    /// <param name="page">The page.</param>
    /// <exception cref="DeviceFailedException">
    /// The device has read nothing of the file for some seconds, which says nothing about its content.
    /// </exception>
    /// <exception cref="FileNotFoundException">There is no such file.</exception>
    public static bool IsReadable(string path, Disk disk, PageId page)
    {
        ArgumentNullException.ThrowIfNull(disk);
        using IDiskFile file = disk.Open(path, DiskFileMode.ReadOnly);
        file.DropCache();
        byte[] bytes = new byte[SalvageSource.FindPageSize(file)];
        return bytes.Length > 0
            && SectorReader.TryRead(file, (long)page.Value * bytes.Length, bytes, out int count, out _)
            && count == bytes.Length;
    }

    /// <summary>The store does not open. Walks its trees anyway, if a meta page locates them.</summary>
    private static CheckReport CheckWithoutOpening(
        string path,
        Disk disk,
        StoreDamagedException damage,
        Action<CheckProgress>? progress,
        CancellationToken cancellationToken)
    {
        string problem = $"Page {damage.Page}: {damage.Reason}. The store does not open.";
        using SalvageSource? source = SalvageSource.TryOpen(path, disk);
        if (source?.Meta is not { } meta)
        {
            return Unreadable(problem);
        }

        var checker = new Checker(
            source.File, source.StateOf(meta), free: null, new RetiredList(), meta.PageCount, progress,
            cancellationToken);
        checker.AddProblem(problem);
        return checker.Run();
    }

    private static CheckReport Unreadable(string problem) => new()
    {
        Problems = [problem],
        TxId = default,
        TreeCount = 0,
        EntryCount = 0,
        UsedPageCount = 0,
        FreePageCount = 0,
        PendingPageCount = 0,
        Trees = [],
    };
}
