using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The file <c>majority-CLUSTER.pending</c>, which stays from a restore until a majority has the data. It names the
/// cluster, so it does not apply after a recovery or another restore.
/// </summary>
internal sealed class MajorityMark(Disk disk, string directory, ulong clusterId)
{
    private readonly string _path = Path.Combine(directory, $"majority-{clusterId:x16}.pending");

    /// <summary>Whether the file exists.</summary>
    public bool IsSet => disk.FileExists(_path);

    /// <summary>The names of such files in a directory, of any cluster.</summary>
    public static string[] NamesIn(string directory) =>
        [.. new DirectoryInfo(directory).EnumerateFiles("majority-*.pending").Select(file => file.Name)];

    /// <summary>Creates the file, durably.</summary>
    public void Set()
    {
        disk.Open(_path, DiskFileMode.OpenOrCreate).Dispose();
        disk.FlushDirectory(directory);
    }

    /// <summary>Deletes the file if it exists, durably.</summary>
    public void Clear()
    {
        if (IsSet)
        {
            disk.Delete(_path);
            disk.FlushDirectory(directory);
        }
    }
}
