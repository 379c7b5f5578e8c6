using HarmonyDB.Testing;

namespace HarmonyDB.Faults.DiskStall;

/// <summary>
/// A file system of its own for the data directory of each node, which can be frozen. Needs root. Disposing it removes
/// them; the nodes must have ended.
/// </summary>
internal sealed class NodeFileSystems : IDisposable
{
    private const long ImageBytes = 4L << 30;
    private static readonly string[] MakeFileSystem = ["mkfs.ext4", "-q", "-F"];

    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-stall-").FullName;
    private readonly Dictionary<string, LoopFileSystem> _disks = [];

    /// <summary>Makes them.</summary>
    /// <exception cref="InvalidOperationException">The system refused.</exception>
    public NodeFileSystems(params string[] names)
    {
        try
        {
            foreach (var name in names)
            {
                _disks[name] = LoopFileSystem.Create(
                    Path.Combine(_folder, $"{name}.img"), Path.Combine(_folder, name), ImageBytes, MakeFileSystem);
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Why this machine cannot make them; null if it can.</summary>
    public static string? Obstacle => LoopFileSystem.Obstacle(MakeFileSystem);

    /// <summary>The file system of a node.</summary>
    public LoopFileSystem this[string name] => _disks[name];

    /// <summary>The data directory of a node.</summary>
    public string DataFolder(string name) => Path.Combine(_disks[name].MountPoint, "data");

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var disk in _disks.Values)
        {
            disk.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }
}
