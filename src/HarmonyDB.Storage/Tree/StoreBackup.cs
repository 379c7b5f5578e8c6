using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Turns what <see cref="Store.Backup(Stream, IProgress{long}, CancellationToken)"/> wrote back into a store.
/// </summary>
public static class StoreBackup
{
    /// <summary>
    /// Creates a store from a backup. Every page and the whole are verified; the file gets its name only when it is
    /// complete and flushed, so a restore that fails, or loses power, leaves none.
    /// </summary>
    /// <param name="source">The backup, read up to its end and not beyond.</param>
    /// <param name="path">The file to create.</param>
    /// <param name="progress">Called with the number of pages restored so far, periodically.</param>
    /// <param name="cancellationToken">Ends the work; no file is left.</param>
    /// <returns>What the backup holds. The store carries the identity of the one that was backed up.</returns>
    /// <exception cref="IOException">There is such a file already.</exception>
    /// <exception cref="FileLockedException">A store of that name is open.</exception>
    /// <exception cref="InvalidDataException">The stream is not a backup, or is truncated or corrupt.</exception>
    /// <exception cref="NotSupportedException">
    /// The backup has a format version that this code does not know.
    /// </exception>
    /// <exception cref="DiskFullException">No space is left.</exception>
    public static BackupSummary Restore(
        Stream source, string path, IProgress<long>? progress = null, CancellationToken cancellationToken = default) =>
        Restore(source, path, new SystemDisk(), progress, cancellationToken);

    /// <summary>The same on a given disk.</summary>
    internal static BackupSummary Restore(
        Stream source,
        string path,
        Disk disk,
        IProgress<long>? progress = null,
        CancellationToken cancellationToken = default) =>
        Restore(source, path, disk, null, progress, cancellationToken);

    /// <summary>Creates a store from a backup with a new identity, as an independent copy.</summary>
    /// <param name="source">The backup, read up to its end and not beyond.</param>
    /// <param name="path">The file to create.</param>
    /// <param name="disk">The disk it lives on.</param>
    /// <param name="storeId">Identity of the store; null for that of the one that was backed up.</param>
    /// <param name="progress">Called with the number of pages restored so far, periodically.</param>
    /// <param name="cancellationToken">Ends the work; no file is left.</param>
    /// <returns>What the backup holds, with the identity of the store that was backed up.</returns>
    /// <inheritdoc cref="Restore(Stream, string, IProgress{long}, CancellationToken)" path="/exception"/>
    internal static BackupSummary Restore(
        Stream source,
        string path,
        Disk disk,
        Guid? storeId,
        IProgress<long>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentException.ThrowIfNullOrEmpty(path);
        ArgumentNullException.ThrowIfNull(disk);
        path = Path.GetFullPath(path);
        using IDisposable fileLock = disk.Lock(path + ".lock");
        if (disk.FileExists(path))
        {
            throw new IOException($"'{path}' exists already. Restore to another name, or remove it first.");
        }

        string temporary = path + ".new";
        disk.Delete(temporary);
        BackupSummary summary;
        try
        {
            using IDiskFile file = disk.Open(temporary, DiskFileMode.CreateNew);
            var receiver = new BackupReceiver(file);
            receiver.ReadToEnd(source, progress, cancellationToken);
            summary = receiver.Finish(storeId);
        }
        catch (Exception exception) when (exception is not (DeviceFailedException or DiskStoppedException))
        {
            disk.Delete(temporary);
            throw;
        }

        disk.Rename(temporary, path);
        disk.FlushDirectory(Path.GetDirectoryName(path)!);
        return summary;
    }
}
