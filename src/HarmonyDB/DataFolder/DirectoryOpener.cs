using HarmonyDB.Configuration;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>Locks and checks a data directory, and opens its files.</summary>
internal static class DirectoryOpener
{
    /// <summary>Opens the directory, and creates the files that a new one lacks.</summary>
    /// <param name="settings">Names the directory and the node.</param>
    /// <param name="disk">The disk.</param>
    /// <param name="newBirthId">Creates a birth id for a new directory.</param>
    /// <param name="tell">
    /// Receives messages for the operator about truncation, quarantine and slow progress. Deletions from the quarantine
    /// are reported for as long as the directory is open, on any thread. May be null.
    /// </param>
    /// <exception cref="DataFolderException">
    /// It belongs to another node, is corrupt, is open to other users, or cannot be read.
    /// </exception>
    /// <exception cref="FileLockedException">Another process has locked it.</exception>
    /// <exception cref="DiskFullException">There is no space for a new directory's files, or for a repair.</exception>
    public static NodeFiles Open(
        NodeSettings settings, Disk disk, Func<Guid> newBirthId, Action<string>? tell = null)
    {
        tell ??= _ => { };
        try
        {
            return TryOpen(settings, disk, newBirthId, tell);
        }
        catch (DiskFullException) when (SpaceReserve.GiveUp(disk, settings.DataDirectory))
        {
            // This is what the reserve is for: starting and repairing on a full disk (W22).
            return TryOpen(settings, disk, newBirthId, tell);
        }
    }

    private static NodeFiles TryOpen(NodeSettings settings, Disk disk, Func<Guid> newBirthId, Action<string> tell)
    {
        string directory = settings.DataDirectory;
        IDisposable? @lock = null;
        IDisposable? storeLock = null;
        SegmentedLog? log = null;
        OpenStore? open = null;
        SpaceReserve? reserve = null;
        try
        {
            DirectoryChecks.RefuseFile(disk, directory);
            disk.CreateDirectory(directory);
            DirectoryChecks.CheckAccess(disk, directory, tell);
            string lockPath = Path.Combine(directory, "lock");
            @lock = disk.Lock(lockPath);
            DirectoryChecks.RefuseUnreliableFileSystem(disk, directory, lockPath);
            StagedDirectory.Install(disk, directory);
            StoredIdentity identity = OpenIdentity(settings, disk, directory, newBirthId);
            DirectoryChecks.RefuseOtherCluster(identity, settings);
            DirectoryChecks.RefuseRemoved(identity, settings);
            RefusalMark.Check(disk, identity, settings);

            // The lock has the name that tools look for, but the directory holds it: a snapshot that replaces the store
            // must not wait for readers.
            storeLock = disk.Lock(NodeFiles.StorePath(directory) + ".lock");
            var recovery = new StartupRecovery(settings, disk, newBirthId, tell);
            (log, open) = recovery.Open(ref identity);
            if (identity.ClusterId != 0 && open.Keyspace.AppliedIndex == 0)
            {
                // The store was rebuilt, or was never durable. It will hold an old state at first.
                new CatchUpMark(disk, directory).Set();
            }

            GitIgnoreFile.Add(disk, directory);
            var sizes = SegmentSizes.Of(settings);
            reserve = new SpaceReserve(disk, directory, sizes.MinBytes);
            StoreOptions options = recovery.StoreOptions(identity);
            var files = new NodeFiles(
                disk, directory, (@lock, storeLock), identity, log, open, options, reserve, sizes, tell);
            files.BoundQuarantine();
            files.TakeReserve();
            reserve.Trim(files.SegmentSizes.MaxBytes);
            return files;
        }
        catch (Exception e)
        {
            reserve?.Dispose();
            open?.Dispose();
            log?.Dispose();
            storeLock?.Dispose();
            @lock?.Dispose();
            if (e is UnauthorizedAccessException or DirectoryNotFoundException or FileNotFoundException)
            {
                throw new DataFolderException($"The data directory '{directory}' cannot be used: {e.Message} Check "
                    + "that it belongs to the user who runs this node.", e);
            }

            throw;
        }
    }

    private static StoredIdentity OpenIdentity(
        NodeSettings settings, Disk disk, string directory, Func<Guid> newBirthId)
    {
        StoredIdentity? identity = IdentityFile.Read(disk, directory);
        if (identity is null && disk.FileExists(UnfinishedMarks.RestorePath(directory)))
        {
            throw new DataFolderException($"A snapshot restore to '{directory}' was interrupted. Empty the directory, "
                + "and restore it again.");
        }

        if (identity is null)
        {
            // The identity is the first file of a new directory, so any other file was created after it.
            string log = NodeFiles.LogPath(directory);
            if (disk.FileExists(NodeFiles.StorePath(directory))
                || (disk.DirectoryExists(log) && disk.ListFiles(log).Count > 0))
            {
                throw new DataFolderException(
                    $"'{directory}' has a store or a log but no identity: part of the directory was lost. "
                    + DirectoryChecks.RemedyForLoss);
            }

            identity = new StoredIdentity(settings.Name, newBirthId(), 0, 0);
            IdentityFile.Write(disk, directory, identity);
        }

        DirectoryChecks.RefuseOtherName(identity, settings);
        return identity;
    }
}
