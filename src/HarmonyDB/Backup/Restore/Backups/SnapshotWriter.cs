using System.IO.Compression;
using HarmonyDB.Client;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Saves a snapshot in a file, which gets its name only after it was flushed, read back and verified.
/// </summary>
internal static class SnapshotWriter
{
    /// <summary>A file whose name ends like this is written with gzip.</summary>
    public const string CompressedExtension = ".gz";

    /// <summary>Saves it on a thread of its own, since compressing and flushing would block the thread pool.</summary>
    /// <param name="parts">The snapshot.</param>
    /// <param name="path">The full path of the file.</param>
    /// <param name="scratch">A directory beside it, which is emptied first and deleted afterwards.</param>
    /// <param name="cancellationToken">Ends the work; no file is left.</param>
    /// <exception cref="InvalidDataException">What was written is not a valid snapshot.</exception>
    public static Task<SnapshotContent> SaveAsync(
        IAsyncEnumerable<SnapshotPart> parts, string path, string scratch, CancellationToken cancellationToken) =>
        Task.Factory.StartNew(
            () => Save(parts.ToBlockingEnumerable(cancellationToken), path, scratch, cancellationToken),
            cancellationToken,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);

    private static SnapshotContent Save(
        IEnumerable<SnapshotPart> parts, string path, string scratch, CancellationToken cancellationToken)
    {
        // Not the node's disk: a failed flush here must not latch that one, nor the next attempt.
        var disk = new SystemDisk();
        string temporary = Path.Combine(scratch, "snapshot");
        Delete(scratch);
        try
        {
            disk.CreateDirectory(scratch);
            using (IDiskFile file = disk.Open(temporary, DiskFileMode.CreateNew))
            {
                Write(parts, file, path.EndsWith(CompressedExtension, StringComparison.OrdinalIgnoreCase));
            }

            SnapshotContent content = SnapshotFile.Inspect(temporary, scratch, cancellationToken);
            disk.Rename(temporary, path);
            disk.FlushDirectory(Path.GetDirectoryName(path)!);
            return content;
        }
        finally
        {
            Delete(scratch);
        }
    }

    private static void Write(IEnumerable<SnapshotPart> parts, IDiskFile file, bool compresses)
    {
        var writer = new SteadyWriter(file);
        long offset = 0;
        using var pending = new MemoryStream();
        using (GZipStream? gzip = compresses ? new(pending, CompressionLevel.Fastest, leaveOpen: true) : null)
        {
            foreach (SnapshotPart part in parts)
            {
                (gzip ?? (Stream)pending).Write(part.Data.Span);
                WritePending();
            }
        }

        WritePending();
        file.Flush();

        void WritePending()
        {
            writer.Write(offset, pending.GetBuffer().AsSpan(0, (int)pending.Length));
            offset += pending.Length;
            pending.SetLength(0);
        }
    }

    private static void Delete(string directory)
    {
        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
