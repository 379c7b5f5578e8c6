using System.IO.Compression;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Commands;

/// <summary>Checks the name of a file that a command is to create.</summary>
internal static class NewFile
{
    /// <summary>Returns the absolute path.</summary>
    /// <exception cref="CommandException">The file exists, or its directory does not.</exception>
    public static string FullPath(string path)
    {
        path = Path.GetFullPath(path.Length > 0 ? path : ".");
        if (Path.Exists(path))
        {
            throw new CommandException(ExitCode.Usage, $"{path} exists already", "choose another name, or delete it");
        }

        string directory = Path.GetDirectoryName(path)!;
        return Directory.Exists(directory)
            ? path
            : throw new CommandException(
                ExitCode.Failed, $"the directory {directory} does not exist", "create it first");
    }

    /// <summary>A stream that compresses a backup into a file whose name ends in <c>.gz</c>; otherwise null.</summary>
    public static Stream? Compress(string path, Stream file) => path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase)
        ? new GZipStream(file, CompressionLevel.Fastest, leaveOpen: true)
        : null;
}
