using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// A member's files that were restored inside the directory of a running, uninitialized node. Once they are committed,
/// the next opening moves them into place, also after a crash.
/// </summary>
internal static class StagedDirectory
{
    /// <summary>Where to restore to.</summary>
    public static string PathIn(string directory) => Path.Combine(directory, "archive-restore.new");

    /// <summary>Deletes files that are not committed.</summary>
    public static void Discard(string directory) => Delete(PathIn(directory));

    /// <summary>Commits the files, durably.</summary>
    public static void Commit(Disk disk, string directory)
    {
        Directory.Move(PathIn(directory), CommittedIn(directory));
        disk.FlushDirectory(directory);
    }

    /// <summary>
    /// Moves committed files into place, unless the node has become a member. The caller has the lock.
    /// </summary>
    public static void Install(Disk disk, string directory)
    {
        string staged = CommittedIn(directory);
        if (disk is not SystemDisk)
        {
            return;
        }

        if (Directory.Exists(staged) && IdentityFile.Read(disk, directory) is not { ClusterId: not 0 })
        {
            if (Directory.Exists(NodeFiles.LogPath(staged)))
            {
                Delete(NodeFiles.LogPath(directory));
                Directory.Move(NodeFiles.LogPath(staged), NodeFiles.LogPath(directory));
            }

            // The identity is last: it ends the repetition.
            foreach (string file in (string[])[NodeFiles.StorePath(staged), Path.Combine(staged, "identity")])
            {
                if (File.Exists(file))
                {
                    disk.Rename(file, Path.Combine(directory, Path.GetFileName(file)));
                }

                disk.FlushDirectory(directory);
                disk.FlushDirectory(staged);
            }
        }

        Delete(staged);
        Discard(directory);
    }

    private static string CommittedIn(string directory) => Path.Combine(directory, "archive-restore.done");

    private static void Delete(string path)
    {
        if (Directory.Exists(path))
        {
            Directory.Delete(path, recursive: true);
        }
    }
}

/// <summary>The node reopens its data directory, to install a <see cref="StagedDirectory"/>.</summary>
internal sealed class RestoredException(string reason) : Exception(reason);
