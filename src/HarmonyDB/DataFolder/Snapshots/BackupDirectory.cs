using System.Globalization;
using HarmonyDB.Client;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// One node's backups of one cluster, named <c>NODE-CLUSTER-TIME.snapshot</c>. Other files in the directory are never
/// touched, so a node that starts over with an empty cluster cannot displace the backups of the old one.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class BackupDirectory(string directory, string node, ulong clusterId)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";
    private const string Extension = ".snapshot";

    private readonly string _prefix = $"{Uri.EscapeDataString(node)}-{clusterId:x16}-";

    /// <summary>The start times of the backups, newest first.</summary>
    public IReadOnlyList<DateTimeOffset> List() => Directory.Exists(directory)
        ? [.. Directory.EnumerateFiles(directory).Select(TimeOf).OfType<DateTimeOffset>().OrderDescending()]
        : [];

    /// <summary>The file of the backup that started at a time.</summary>
    public string PathOf(DateTimeOffset time) =>
        Path.Combine(
            directory, _prefix + time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture) + Extension);

    /// <summary>
    /// Writes a backup. It gets its name only after it was flushed, read back and restored as a test.
    /// </summary>
    /// <exception cref="InvalidDataException">What was written is not a valid snapshot.</exception>
    public async Task<SnapshotContent> WriteAsync(
        DateTimeOffset time, IAsyncEnumerable<SnapshotPart> parts, CancellationToken cancellationToken)
    {
        // Not the node's disk: a failed flush here must not latch that one, nor the next attempt.
        var disk = new SystemDisk();
        string scratch = Path.Combine(directory, $".{_prefix}partial");
        string temporary = Path.Combine(scratch, "snapshot");
        DeleteScratch();
        try
        {
            disk.CreateDirectory(scratch);
            using IDiskFile file = disk.Open(temporary, DiskFileMode.CreateNew);
            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(temporary, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            }

            long offset = 0;
            await foreach (SnapshotPart part in parts.WithCancellation(cancellationToken).ConfigureAwait(false))
            {
                file.Write(offset, part.Data.Span);
                offset += part.Data.Length;
            }

            return await Task.Factory
                .StartNew(() => Finish(file), cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
        }
        finally
        {
            DeleteScratch();
        }

        SnapshotContent Finish(IDiskFile file)
        {
            file.Flush();
            file.Dispose();
            SnapshotContent content = SnapshotFile.Inspect(temporary, scratch, cancellationToken);
            disk.Rename(temporary, PathOf(time));
            disk.FlushDirectory(directory);
            return content;
        }

        void DeleteScratch()
        {
            if (Directory.Exists(scratch))
            {
                Directory.Delete(scratch, recursive: true);
            }
        }
    }

    /// <summary>
    /// Deletes all but the latest backups. Those dated after the newest stay until their time has come.
    /// </summary>
    public void Prune(DateTimeOffset newest, int keep)
    {
        foreach (DateTimeOffset time in List().Where(time => time <= newest).Skip(keep))
        {
            File.Delete(PathOf(time));
        }
    }

    private DateTimeOffset? TimeOf(string path)
    {
        string name = Path.GetFileName(path);
        return name.StartsWith(_prefix, StringComparison.Ordinal)
            && DateTimeOffset.TryParseExact(
                name[_prefix.Length..],
                $"{TimeFormat}'{Extension}'",
                CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal,
                out DateTimeOffset time)
            ? time
            : null;
    }
}
