using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Stores that a snapshot has replaced, on a disk that neither replaces nor deletes a mapped file. Each is renamed out
/// of the way, and deleted when its last reader has ended.
/// </summary>
internal static class ReplacedStores
{
    private const string Prefix = "store.replaced.";

    /// <summary>
    /// Frees the store's name. After a crash from here on, recovery installs the snapshot that waits.
    /// </summary>
    public static void MoveAside(Disk disk, string directory)
    {
        string store = NodeFiles.StorePath(directory);
        if (disk.ProtectsOpenFiles && disk.FileExists(store))
        {
            IEnumerable<string> paths = Enumerable.Range(1, int.MaxValue)
                .Select(n => Path.Combine(directory, Prefix + n));
            disk.Rename(store, paths.First(path => !disk.FileExists(path)));
        }
    }

    /// <summary>Deletes those that nothing reads any more.</summary>
    /// <returns>Whether none is left.</returns>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public static bool TryDeleteAll(Disk disk, string directory)
    {
        bool isDone = true;
        foreach (string name in disk.ListFiles(directory)
            .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            try
            {
                disk.Delete(Path.Combine(directory, name));
            }
            catch (Exception e) when (e is UnauthorizedAccessException or DiskFullException)
            {
                isDone = false;
            }
        }

        return isDone;
    }
}
