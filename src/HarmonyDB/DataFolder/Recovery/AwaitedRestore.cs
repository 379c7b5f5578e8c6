using System.Globalization;
using System.Text;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The file <c>restore.awaited</c>: this directory was restored for one of several members, and gets its data from the
/// first of them. It holds the index and the hash in hexadecimal, and that member's name, on three lines.
/// </summary>
/// <param name="Member">The name of the member that has the data.</param>
/// <param name="Index">The log index at which the restored cluster begins.</param>
/// <param name="Hash">The state hash that it begins with.</param>
internal sealed record AwaitedRestore(string Member, ulong Index, ulong Hash)
{
    /// <summary>The file's name.</summary>
    public const string FileName = "restore.awaited";

    /// <summary>Reads the file; null if there is none.</summary>
    /// <exception cref="DataFolderException">It is corrupt.</exception>
    public static AwaitedRestore? Read(string directory)
    {
        string path = Path.Combine(directory, FileName);
        if (!File.Exists(path))
        {
            return null;
        }

        return File.ReadAllText(path).Split('\n', 3) is [var index, var hash, var member]
            && TryParse(index, out ulong restoredIndex) && TryParse(hash, out ulong restoredHash)
            ? new AwaitedRestore(member, restoredIndex, restoredHash)
            : throw new DataFolderException($"'{path}' is corrupt. Empty the directory, and restore it again.");
    }

    /// <summary>Deletes the file if it exists.</summary>
    public static void Clear(string directory) => File.Delete(Path.Combine(directory, FileName));

    /// <summary>Writes the file, durably.</summary>
    public void Write(Disk disk, string directory)
    {
        using IDiskFile file = disk.Open(Path.Combine(directory, FileName), DiskFileMode.OpenOrCreate);
        file.Write(0, Encoding.UTF8.GetBytes($"{Index:x}\n{Hash:x}\n{Member}"));
        file.Flush();
        disk.FlushDirectory(directory);
    }

    private static bool TryParse(string text, out ulong value) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out value);
}
