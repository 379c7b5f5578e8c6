using System.CommandLine;
using System.IO.Compression;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Cli.Commands.StoreTools;

/// <summary>The output file of the commands that export.</summary>
internal static class ExportFile
{
    /// <summary>Creates the option that names the file.</summary>
    public static Option<string?> NewOption()
    {
        var option = new Option<string?>("--output", "-o")
        {
            Description = "Write to this new file instead of standard output. A name that ends in .gz is compressed.",
            HelpName = "FILE",
        };
        option.Refuse(file => file is "", "--output is empty.");
        return option;
    }

    /// <summary>Whether a file with this name is compressed.</summary>
    public static bool IsGzip(string file) => file.EndsWith(".gz", StringComparison.OrdinalIgnoreCase);

    /// <summary>Writes a new file durably, with mode 0600. It gets its name when it is complete.</summary>
    public static Task<T> WriteAsync<T>(string file, Func<Stream, Task<T>> write)
    {
        var disk = new SystemDisk();
        return StoreReplacement.WriteAsync(disk, NewFile.FullPath(file), async temporary =>
        {
            await using var stream = new DiskFileStream(disk, temporary);
            await using GZipStream? gzip =
                IsGzip(file) ? new GZipStream(stream, CompressionLevel.Optimal, leaveOpen: true) : null;
            T result = await write((Stream?)gzip ?? stream);
            gzip?.Dispose();
            stream.FlushToDevice();
            return result;
        });
    }
}
