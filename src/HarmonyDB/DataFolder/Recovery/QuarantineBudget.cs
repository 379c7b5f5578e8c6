using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>Deletes quarantined files, oldest first. The caller knows that the member has replaced them.</summary>
/// <remarks>Thread-safe. Files that an operator has put there or renamed stay.</remarks>
/// <param name="disk">The disk.</param>
/// <param name="directory">The data directory.</param>
/// <param name="tell">Receives a message for each deleted file, on the thread that deletes it.</param>
internal sealed class QuarantineBudget(Disk disk, string directory, Action<string> tell)
{
    /// <summary>The most incidents whose files are kept.</summary>
    public const int MaxIncidents = 10;

    private const string ForNewStore = "a new store needs the space";

    private readonly Lock _gate = new();

    /// <summary>The size of the files that could be deleted.</summary>
    public long MeasureBytes()
    {
        lock (_gate)
        {
            return List().Sum(file => LengthOf(disk, file.Path));
        }
    }

    /// <summary>Keeps the files of the last incidents, and no more than the volume has free.</summary>
    public void Enforce()
    {
        DeleteWhile(
            () => List().DistinctBy(file => file.Number).Count() > MaxIncidents,
            $"only the last {MaxIncidents} incidents are kept");
        DeleteWhile(
            () => MeasureBytes() > disk.FreeBytesOf(directory), "the quarantine took more space than is free");
    }

    /// <summary>Deletes files until so many bytes are free, or none is left.</summary>
    public void MakeRoom(long bytes) => DeleteWhile(() => disk.FreeBytesOf(directory) < bytes, ForNewStore);

    /// <summary>Deletes all files.</summary>
    public void Clear() => DeleteWhile(() => true, ForNewStore);

    /// <summary>A file's length; 0 if it is gone or cannot be opened.</summary>
    public static long LengthOf(Disk disk, string path)
    {
        try
        {
            using IDiskFile file = disk.Open(path, DiskFileMode.ReadOnly);
            return file.LengthBytes;
        }
        catch (Exception e) when (IsTransient(e))
        {
            return 0;
        }
    }

    // An operator may delete or hold the files at any time, and a reader may still have the store mapped.
    private static bool IsTransient(Exception e) =>
        e is (IOException and not (DeviceFailedException or DiskStoppedException)) or UnauthorizedAccessException;

    private void DeleteWhile(Func<bool> condition, string reason)
    {
        lock (_gate)
        {
            foreach ((int _, string path) in List().TakeWhile(_ => condition()))
            {
                try
                {
                    Quarantine.Delete(disk, path, reason, tell);
                }
                catch (Exception e) when (IsTransient(e))
                {
                    // The next call tries again.
                }
            }
        }
    }

    private (int Number, string Path)[] List()
    {
        string folder = Quarantine.PathIn(directory);
        try
        {
            return !disk.DirectoryExists(folder) ? [] : [.. disk.ListFiles(folder)
                .Select(name => (Number: Quarantine.NumberOf(name), Path: Path.Combine(folder, name)))
                .Where(file => file.Number > 0)
                .OrderBy(file => file.Number)];
        }
        catch (Exception e) when (IsTransient(e))
        {
            return [];
        }
    }
}
