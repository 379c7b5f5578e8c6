using System.IO.Enumeration;
using System.Text;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>The file <c>.gitignore</c>, which keeps a data directory out of git.</summary>
internal static class GitIgnoreFile
{
    /// <summary>The file's name.</summary>
    public const string Name = ".gitignore";

    // Not "*", which would also hide what the user puts here later.
    private static readonly string[] Patterns =
    [
        Name, "*.pending", "*.pending.new", "archive-restore.*", "identity", "identity.new", "incoming", "lock", "log",
        "quarantine", "refused", "refused.new", "reserve", DiskSelfTest.ProbeName, "store.damaged*", "store.hdb*",
        "store.replaced.*",
    ];

    /// <summary>Writes the file, unless there is one or the directory also holds the user's files.</summary>
    /// <remarks>It is not flushed. If a crash or a full disk leaves it empty, the next start writes it.</remarks>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public static void Add(Disk disk, string directory)
    {
        string path = Path.Combine(directory, Name);
        if (disk is not SystemDisk
            || new FileInfo(path) is { Exists: true, Length: > 0 }
            || !Directory.EnumerateFileSystemEntries(directory).All(IsOwn))
        {
            return;
        }

        try
        {
            using IDiskFile file = disk.Open(path, DiskFileMode.OpenOrCreate);
            file.Write(0, Encoding.UTF8.GetBytes($"# HarmonyDB's files.\n/{string.Join("\n/", Patterns)}\n"));
        }
        catch (Exception e) when (e is DiskFullException or UnauthorizedAccessException)
        {
            // The node works without it.
        }
    }

    private static bool IsOwn(string path) =>
        Patterns.Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, Path.GetFileName(path.AsSpan())));
}
