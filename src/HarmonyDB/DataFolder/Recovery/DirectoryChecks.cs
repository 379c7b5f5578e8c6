using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The checks before a data directory is used. Each rejection names the file and the remedy, and changes nothing.
/// </summary>
internal static class DirectoryChecks
{
    /// <summary>
    /// The remedy for an incomplete directory. With an older copy the member would forget what it acknowledged.
    /// </summary>
    public const string RemedyForLoss = "Put the whole directory back as it was when this node stopped, never an "
        + "older copy: the cluster could lose acknowledged writes. If that is impossible, run on another node, while "
        + "there is a leader: harmony member remove ID; harmony member add ADDRESS. Then empty the directory and "
        + "start this node with harmony.cluster.join = on. Only a cluster of one can go back to an older copy.";

    /// <summary>
    /// Rejects a removed member's directory. The cluster no longer accounts for its votes and acknowledgements, and
    /// must not rely on them again (R5, R9).
    /// </summary>
    public static void RefuseRemoved(StoredIdentity identity, NodeSettings settings)
    {
        // With members from Akka.Cluster the files are quarantined instead.
        if (identity.IsRemoved && !settings.Discovery.IsOn)
        {
            throw new DataFolderException(
                $"'{settings.DataDirectory}' belongs to member {identity.MemberId:x}, which was removed from cluster "
                    + $"{identity.ClusterId:x16} and cannot rejoin. To add this machine again, empty the directory, "
                    + $"run: harmony member add {settings.Self.RaftAddress}, and start it with harmony.cluster.join = "
                    + "on.");
        }
    }

    /// <summary>Rejects the directory of another cluster than the one that the settings pin.</summary>
    public static void RefuseOtherCluster(StoredIdentity identity, NodeSettings settings)
    {
        if (settings.ClusterId != 0 && identity.ClusterId != 0 && identity.ClusterId != settings.ClusterId)
        {
            throw new DataFolderException(
                $"'{settings.DataDirectory}' belongs to cluster {identity.ClusterId:x16}, but harmony.cluster.id is "
                + $"{settings.ClusterId:x16}. Nothing was changed. Mount the right volume, or an empty one. After a "
                + "restore, set the new id.");
        }
    }

    /// <summary>Rejects another node's directory. With members from Akka.Cluster a node has no lasting name.</summary>
    public static void RefuseOtherName(StoredIdentity identity, NodeSettings settings)
    {
        if (identity.Name != settings.Name && !settings.Discovery.IsOn)
        {
            throw new DataFolderException(
                $"'{settings.DataDirectory}' belongs to the node \"{identity.Name}\", but harmony.name is "
                + $"\"{settings.Name}\". If that node belongs to a cluster, start it with that cluster's settings. "
                + "Otherwise set harmony.name back, or give this node its own harmony.data-dir. "
                + "If it was just restored from an archive, move it away and restore again with this node's "
                + "configuration: harmony archive restore --config FILE");
        }
    }

    /// <summary>Rejects a path that is a file instead of a directory.</summary>
    public static void RefuseFile(Disk disk, string directory)
    {
        for (string? path = directory; path is not null; path = Path.GetDirectoryName(path))
        {
            if (disk.FileExists(path))
            {
                throw new DataFolderException($"The data directory '{directory}' cannot be used: '{path}' is a file. "
                    + "Set harmony.data-dir to a directory.");
            }
        }
    }

    /// <summary>Rejects another user's directory unless it is shared; warns if others have access.</summary>
    public static void CheckAccess(Disk disk, string directory, Action<string> warn)
    {
        const UnixFileMode Others = UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute
            | UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;
        if (disk is not SystemDisk || OperatingSystem.IsWindows())
        {
            return;
        }

        // A volume with Kubernetes' fsGroup belongs to root, and the node writes to it through its group.
        UnixFileMode mode = File.GetUnixFileMode(directory);
        bool isShared = (mode & (UnixFileMode.GroupWrite | UnixFileMode.OtherWrite)) != 0;
        if (SystemDisk.FindForeignOwner(directory) is (uint owner, uint self) && !isShared)
        {
            throw new DataFolderException(
                $"The data directory '{directory}' belongs to user {owner}, but this node runs as user {self}: one of "
                    + $"them could lock the other out of it. Run the node as user {owner}, or: chown -R {self} "
                    + $"'{directory}'");
        }

        if ((mode & Others) != 0)
        {
            string octal = Convert.ToString((int)mode, 8);
            warn($"Other users have access to the data directory '{directory}' (mode {octal}). "
                + $"If that is not intended, run: chmod 700 '{directory}'");
        }
    }

    /// <summary>Rejects a file system whose locks or flushes do not work. The caller holds the lock.</summary>
    public static void RefuseUnreliableFileSystem(Disk disk, string directory, string lockPath)
    {
        if ((DiskSelfTest.FindLockProblem(disk, lockPath)
            ?? DiskSelfTest.FindFlushProblem(disk, directory)) is { } problem)
        {
            throw new DataFolderException(
                $"The file system ({disk.FileSystemOf(directory)}) of the data directory '{directory}' failed the "
                    + $"self-test: {problem}. Acknowledged writes could be lost on it. Set harmony.data-dir to a "
                    + "directory on a local disk with ext4, xfs or btrfs, or have the disk checked.",
                disk.Failure);
        }
    }

    /// <summary>The rejection of a log or store that is intact, but of another format.</summary>
    public static DataFolderException OtherFormat(string path, Exception cause) => new(
        $"'{path}' is intact, but cannot be used: {cause.Message} Nothing was changed. Start the release of HarmonyDB "
            + "that wrote it, or a later one. To go back to this release, run harmony snapshot restore with a "
            + "snapshot from before the upgrade.",
        cause);

    /// <summary>Rejects a store that was created for another directory.</summary>
    public static void RefuseForeignStore(Store store, StoredIdentity identity, string directory)
    {
        if (store.StoreId != identity.BirthId)
        {
            throw new DataFolderException(
                $"'{NodeFiles.StorePath(directory)}' is the store of another directory (it was made for "
                    + $"{store.StoreId:n}, this directory is {identity.BirthId:n}). Put the original files back.");
        }
    }

    /// <summary>Rejects an identity that differs from the one recorded in the log or the store.</summary>
    public static void RefuseForeignIdentity(
        StoredIdentity identity, ClusterConfiguration configuration, string directory)
    {
        if (configuration.ClusterId != identity.ClusterId)
        {
            throw new DataFolderException(
                $"'{Path.Combine(directory, "identity")}' says cluster {identity.ClusterId:x16}, but the log belongs "
                    + $"to cluster {configuration.ClusterId:x16}: files of two directories were mixed. Put the "
                    + "original files back, or empty the directory and replace this member.");
        }

        if (configuration.Find(identity.BirthId) is { } member && member.Id.Value != identity.MemberId)
        {
            throw new DataFolderException(
                $"'{Path.Combine(directory, "identity")}' says member {identity.MemberId:x}, but the log knows this "
                    + $"directory as member {member.Id}: files of two directories were mixed. Put the original files "
                    + "back, or empty the directory and replace this member.");
        }
    }
}
