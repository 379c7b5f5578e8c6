using System.Text;
using HarmonyDB.Configuration;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The file <c>refused</c>: a quorum has refused this data directory. Without it, a supervisor would restart the node
/// until it meets no quorum, and serves. UTF-8: the refusing cluster's id on one line, and then the reason.
/// </summary>
internal static class RefusalMark
{
    private const int MaxBytes = 16 << 10;

    /// <summary>Records a refusal durably. An empty file counts too, so a full disk costs only the reason.</summary>
    public static void Write(Disk disk, string directory, ulong refusedBy, string reason)
    {
        using IDiskFile file = disk.Open(PathIn(directory), DiskFileMode.OpenOrCreate);
        disk.FlushDirectory(directory);
        file.Write(0, Encoding.UTF8.GetBytes($"{refusedBy:x16}\n{reason}\n"));
        file.Flush();
    }

    /// <summary>Rejects a refused directory, unless an operator has chosen its cluster over the other.</summary>
    /// <exception cref="DataFolderException">It was refused.</exception>
    public static void Check(Disk disk, StoredIdentity identity, NodeSettings settings)
    {
        string path = PathIn(settings.DataDirectory);
        if (identity.ClusterId == 0 || !disk.FileExists(path))
        {
            Clear(disk, settings.DataDirectory);
            return;
        }

        string[] lines;
        using (IDiskFile file = disk.Open(path, DiskFileMode.ReadOnly))
        {
            byte[] bytes = new byte[Math.Min(file.LengthBytes, MaxBytes)];
            lines = Encoding.UTF8.GetString(bytes, 0, file.Read(0, bytes)).Split('\n', 2);
        }

        bool isByOtherCluster = lines.Length == 2 && lines[0].Trim('\r', '\uFEFF') != $"{identity.ClusterId:x16}";
        if (!isByOtherCluster || settings.ClusterId != identity.ClusterId)
        {
            throw new DataFolderException($"The data directory '{settings.DataDirectory}' was refused when it last "
                + $"ran. {lines[^1].Trim()} To start it as it is, delete '{path}'.");
        }

        Clear(disk, settings.DataDirectory);
    }

    /// <summary>Forgets a refusal, if there is one.</summary>
    public static void Clear(Disk disk, string directory)
    {
        if (disk.FileExists(PathIn(directory)))
        {
            disk.Delete(PathIn(directory));
            disk.FlushDirectory(directory);
        }
    }

    private static string PathIn(string directory) => Path.Combine(directory, "refused");
}

/// <summary>The failure of a node whose data directory a quorum has refused.</summary>
internal sealed class DirectoryRefusedException(ulong refusedBy, string reason) : Exception(reason)
{
    /// <summary>The refusing cluster.</summary>
    public ulong RefusedBy => refusedBy;
}
