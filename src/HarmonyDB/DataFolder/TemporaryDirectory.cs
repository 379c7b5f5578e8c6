using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>The directory of a temporary database. Disposing deletes it.</summary>
/// <remarks>
/// No setting names its path, so only directories that this class has made are ever deleted. The owner holds a lock in
/// it. If the owner is killed, the next temporary database finds the lock free, and deletes the directory.
/// </remarks>
internal sealed class TemporaryDirectory : IDisposable
{
    private const string Prefix = "harmony-temporary-";
    private const string LockName = "deleted-when-unlocked";
    private const string DataName = "data";

    private readonly string _root;
    private readonly IDisposable _lock;

    private TemporaryDirectory(string root)
    {
        _root = root;
        _lock = new SystemDisk().Lock(Path.Combine(root, LockName));
    }

    /// <summary>The path of the data directory, which the node creates.</summary>
    public string DataDirectory => Path.Combine(_root, DataName);

    /// <summary>Deletes what killed processes have left, and makes a new directory.</summary>
    public static TemporaryDirectory Create()
    {
        TryTo(() => Array.ForEach(
            Directory.GetDirectories(Path.GetTempPath(), $"{Prefix}*"), root => TryTo(() => DeleteIfAbandoned(root))));
        return new TemporaryDirectory(Directory.CreateTempSubdirectory(Prefix).FullName);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // The lock file goes last, so that a later start finishes an interrupted deletion.
        TryTo(() => Directory.Delete(DataDirectory, recursive: true));
        _lock.Dispose();
        if (!Directory.Exists(DataDirectory))
        {
            TryTo(() => File.Delete(Path.Combine(_root, LockName)));
            TryTo(() => Directory.Delete(_root));
        }
    }

    private static void DeleteIfAbandoned(string root)
    {
        bool isOurs = new DirectoryInfo(root).LinkTarget is null && SystemDisk.FindForeignOwner(root) is null
            && File.Exists(Path.Combine(root, LockName));

        // Until there is a data directory, the owner may be about to take its lock.
        if (isOurs && Directory.Exists(Path.Combine(root, DataName)))
        {
            new TemporaryDirectory(root).Dispose();
        }
    }

    private static void TryTo(Action delete)
    {
        try
        {
            delete();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It is in use, or gone already. The next temporary database tries again.
        }
    }
}
