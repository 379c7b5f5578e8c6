using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The directory <c>quarantine/</c>. Corrupt files are moved there, and the node continues without them.
/// <see cref="QuarantineBudget"/> deletes them once they are replaced.
/// After a crash at any point the same steps are repeated.
/// </summary>
/// <remarks>
/// A corrupt log invalidates the whole directory, since the member may have acknowledged the lost entries, and voted.
/// So the directory first gets a new identity, which has never voted or acknowledged anything, and then the old files
/// are moved. A marker records the decision in between.
/// </remarks>
internal static partial class Quarantine
{
    private const string DirectoryName = "quarantine";
    private const string StoreMark = "store.damaged";
    private const string RejoinMarker = "rejoin.pending";
    private const string RemovedTag = "removed-";
    private const string FindingName = "damage.txt";
    private const int FindingBytesMaximum = 64 << 10;

    [GeneratedRegex(@"^([0-9]{1,9})-(removed-)?(store\.hdb|identity|damage\.txt|[0-9a-f-]{33}\.log(\.new)?)$")]
    private static partial Regex OwnName { get; }

    /// <summary>The quarantine of a data directory.</summary>
    public static string PathIn(string directory) => Path.Combine(directory, DirectoryName);

    /// <summary>Records that the store has diverged, so that nothing of it may be read.</summary>
    /// <remarks>Releases before 0.8.0 also mark a corrupt store, and name the page if it was unreadable.</remarks>
    public static void MarkStore(Disk disk, string directory) => Mark(disk, directory, StoreMark);

    /// <summary>Whether the running node found the store corrupt, and it still is.</summary>
    /// <exception cref="DeviceFailedException">
    /// The device can read no part of the store, so its state is unknown.
    /// </exception>
    public static bool IsStoreMarked(Disk disk, string directory)
    {
        string mark = Path.Combine(directory, StoreMark);
        if (!disk.FileExists(mark))
        {
            return false;
        }

        string store = NodeFiles.StorePath(directory);
        if (ReadPage(disk, mark) is not { } unreadable || !disk.FileExists(store)
            || !StoreFileCheck.IsReadable(store, disk, unreadable))
        {
            return true;
        }

        Unmark(disk, directory, StoreMark);
        return false;
    }

    /// <summary>Forgets that the store was found corrupt, because an operator has accepted it.</summary>
    public static void UnmarkStore(Disk disk, string directory) => Unmark(disk, directory, StoreMark);

    /// <summary>Quarantines the store.</summary>
    /// <returns>Its new path; null if it was missing.</returns>
    public static string? TakeStore(Disk disk, string directory, string tag = "")
    {
        string path = NodeFiles.StorePath(directory);
        string? taken = null;
        if (disk.FileExists(path))
        {
            string folder = Create(disk, directory);
            taken = NewPath(disk, folder, tag + "store.hdb");
            disk.Rename(path, taken);
            disk.FlushDirectory(folder);
            disk.FlushDirectory(directory);
        }

        Unmark(disk, directory, StoreMark);
        FindingMark.Clear(disk, directory);
        return taken;
    }

    /// <summary>Records that the directory is to be reinitialized, and the reason if there is a new one.</summary>
    public static void MarkForRejoin(Disk disk, string directory, string? finding)
    {
        string folder = Create(disk, directory);
        if (finding is not null)
        {
            WriteFinding(disk, folder, finding);
        }

        Mark(disk, directory, RejoinMarker);
    }

    /// <summary>Whether a reinitialization of the directory was decided and is not finished.</summary>
    public static bool HasRejoinMarker(Disk disk, string directory) =>
        disk.FileExists(Path.Combine(directory, RejoinMarker));

    /// <summary>
    /// Quarantines all files and a copy of the identity, and reinitializes the directory so that it asks to replace its
    /// former member.
    /// </summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">The data directory, which the caller has locked.</param>
    /// <param name="identity">The directory's identity: a member's, or the new one if this was interrupted.</param>
    /// <param name="newBirthId">Creates the new birth id.</param>
    /// <param name="finding">
    /// The corruption that was found; null when an interrupted run resumes, which has recorded it.
    /// </param>
    /// <param name="tag">A prefix for each file name.</param>
    /// <returns>The new identity.</returns>
    public static StoredIdentity ClaimDirectory(
        Disk disk, string directory, StoredIdentity identity, Func<Guid> newBirthId, string? finding, string tag = "")
    {
        MarkForRejoin(disk, directory, finding);
        string folder = PathIn(directory);
        if (identity.ClusterId != 0)
        {
            IdentityFile.WriteTo(disk, NewPath(disk, folder, tag + "identity"), identity);
            disk.FlushDirectory(folder);
            identity = new StoredIdentity(
                identity.Name, newBirthId(), 0, 0)
            { Replaces = (identity.ClusterId, identity.MemberId) };
            IdentityFile.Write(disk, directory, identity);
        }

        string log = NodeFiles.LogPath(directory);
        if (disk.DirectoryExists(log))
        {
            foreach (string name in disk.ListFiles(log))
            {
                disk.Rename(Path.Combine(log, name), NewPath(disk, folder, tag + name));
            }

            disk.FlushDirectory(folder);
            disk.FlushDirectory(log);
        }

        TakeStore(disk, directory, tag);
        IncomingSnapshot.DiscardAll(disk, directory);
        Unmark(disk, directory, RejoinMarker);
        return identity;
    }

    /// <summary>
    /// Quarantines the files of a removed member. They replace those of an earlier removal, so that scaling in and out
    /// does not fill the disk.
    /// </summary>
    /// <returns>The new identity.</returns>
    public static StoredIdentity TakeRemoved(
        Disk disk, string directory, StoredIdentity identity, Func<Guid> newBirthId, Action<string> tell)
    {
        string folder = Create(disk, directory);
        foreach (string name in disk.ListFiles(folder).Where(n => n.Contains(RemovedTag, StringComparison.Ordinal)))
        {
            Delete(disk, Path.Combine(folder, name), "only the files of the last removal are kept", tell);
        }

        return ClaimDirectory(disk, directory, identity, newBirthId, finding: null, RemovedTag);
    }

    /// <summary>Deletes a quarantined file, and tells the operator why. Every deletion goes through here.</summary>
    public static void Delete(Disk disk, string path, string reason, Action<string> tell)
    {
        disk.Delete(path);
        tell($"Deleted the quarantined file '{path}': {reason}.");
    }

    /// <summary>The corruption that caused the last quarantine of the directory, and where its files are now.</summary>
    public static string ReadFinding(Disk disk, string directory)
    {
        string folder = Path.Combine(directory, DirectoryName);
        string where = $"All files of the directory are in '{folder}'; if no other member has the data, run "
            + "harmony recover --salvage-to.";
        string? newest = !disk.DirectoryExists(folder) ? null
            : disk.ListFiles(folder)
                .Where(name => name.EndsWith("-" + FindingName, StringComparison.Ordinal))
                .MaxBy(NumberOf);
        if (newest is null)
        {
            return where;
        }

        using IDiskFile file = disk.Open(Path.Combine(folder, newest), DiskFileMode.ReadOnly);
        byte[] bytes = new byte[(int)Math.Min(file.LengthBytes, FindingBytesMaximum)];
        int read = file.Read(0, bytes);
        return $"{Encoding.UTF8.GetString(bytes, 0, read)} {where}";
    }

    /// <summary>The number of a file's incident; 0 if the node has not given the file its name.</summary>
    public static int NumberOf(string name) => OwnName.Match(name) is { Success: true } match
        ? int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture)
        : 0;

    private static PageId? ReadPage(Disk disk, string mark)
    {
        using IDiskFile file = disk.Open(mark, DiskFileMode.ReadOnly);
        Span<byte> digits = stackalloc byte[20];
        return ulong.TryParse(digits[..file.Read(0, digits)], CultureInfo.InvariantCulture, out ulong page)
            ? new PageId(page)
            : null;
    }

    // For the operator, and for this node's message if it must stop in the end. Flushed before the marker, so that it
    // is complete once the directory is reinitialized.
    private static void WriteFinding(Disk disk, string folder, string finding)
    {
        using (IDiskFile file = disk.Open(NewPath(disk, folder, FindingName), DiskFileMode.OpenOrCreate))
        {
            file.Write(0, Encoding.UTF8.GetBytes(finding));
            file.Flush();
        }

        disk.FlushDirectory(folder);
    }

    private static string Create(Disk disk, string directory)
    {
        string folder = Path.Combine(directory, DirectoryName);
        disk.CreateDirectory(folder);
        return folder;
    }

    private static string NewPath(Disk disk, string folder, string name)
    {
        // Numbers rise, also after the oldest files were deleted.
        for (int number = disk.ListFiles(folder).Select(NumberOf).Append(1).Max(); ; number++)
        {
            string path = Path.Combine(folder, $"{number}-{name}");
            if (!disk.FileExists(path))
            {
                return path;
            }
        }
    }

    private static void Mark(Disk disk, string directory, string name)
    {
        disk.Open(Path.Combine(directory, name), DiskFileMode.OpenOrCreate).Dispose();
        disk.FlushDirectory(directory);
    }

    private static void Unmark(Disk disk, string directory, string name)
    {
        disk.Delete(Path.Combine(directory, name));
        disk.FlushDirectory(directory);
    }
}

/// <summary>The reason for a rebuild that quarantines all files of the data directory.</summary>
internal sealed class RejoinException(string reason) : Exception(reason);
