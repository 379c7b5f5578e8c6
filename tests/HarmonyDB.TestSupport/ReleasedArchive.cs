using System.Formats.Tar;
using System.IO.Compression;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Testing;

/// <summary>The files that a release wrote by its <c>make.sh</c> in <c>tests/Fixtures</c>.</summary>
public static class ReleasedArchive
{
    /// <summary>All files, by their paths in the archive.</summary>
    public static IEnumerable<(string Path, byte[] Bytes)> Read(string release)
    {
        using var reader = new TarReader(Open(release));
        while (reader.GetNextEntry() is { } entry)
        {
            if (entry.EntryType != TarEntryType.Directory)
            {
                using var bytes = new MemoryStream();
                entry.DataStream?.CopyTo(bytes);
                yield return (entry.Name, bytes.ToArray());
            }
        }
    }

    /// <summary>Writes all files, with their times, into a directory. The data directory is <c>data</c>.</summary>
    public static void Extract(string release, string directory)
    {
        new SystemDisk().CreateDirectory(Path.Combine(directory, "data"));
        using GZipStream archive = Open(release);
        TarFile.ExtractToDirectory(archive, directory, overwriteFiles: true);
    }

    private static GZipStream Open(string release) => new(
        typeof(ReleasedArchive).Assembly.GetManifestResourceStream(Path.Combine(release, "files.tar.gz"))!,
        CompressionMode.Decompress);
}
