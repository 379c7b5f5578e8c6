using System.Globalization;
using HarmonyDB.Client;

namespace HarmonyDB.DataFolder;

/// <summary>
/// One node's backups of one cluster, named <c>NODE-CLUSTER-TIME.snapshot</c>. Other files in the directory are never
/// touched, so a node that starts over with an empty cluster cannot displace the backups of the old one.
/// </summary>
/// <remarks>
/// Not thread-safe. Such names with <c>.gz</c> count as backups only while it compresses, since otherwise they are an
/// operator's copies.
/// </remarks>
internal sealed class BackupDirectory(string directory, string node, ulong clusterId, bool compresses)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";
    private const string Extension = ".snapshot";

    private readonly string _prefix = $"{Uri.EscapeDataString(node)}-{clusterId:x16}-";

    private string Suffix => compresses ? SnapshotWriter.CompressedExtension : "";

    /// <summary>A node's last backup of any cluster; null if it has none, or the directory cannot be read.</summary>
    public static string? NewestOf(string directory, string node)
    {
        string pattern = $"{Uri.EscapeDataString(node)}-{new string('?', 16)}-????????T??????Z{Extension}*";
        return Directory.Exists(directory)
            ? Directory.EnumerateFiles(directory, pattern, new EnumerationOptions()).MaxBy(File.GetLastWriteTimeUtc)
            : null;
    }

    /// <summary>The start times of the backups, newest first.</summary>
    public IReadOnlyList<DateTimeOffset> List() => Directory.Exists(directory)
        ? [.. Directory.EnumerateFiles(directory).Select(TimeOf).OfType<DateTimeOffset>().Distinct().OrderDescending()]
        : [];

    /// <summary>The file of the backup that started at a time.</summary>
    public string PathOf(DateTimeOffset time) => UncompressedPathOf(time) + Suffix;

    /// <summary>Writes a backup. It gets its name only after it was flushed, read back and verified.</summary>
    /// <exception cref="InvalidDataException">What was written is not a valid snapshot.</exception>
    public Task<SnapshotContent> WriteAsync(
        DateTimeOffset time, IAsyncEnumerable<SnapshotPart> parts, CancellationToken cancellationToken) =>
        SnapshotWriter.SaveAsync(parts, PathOf(time), Path.Combine(directory, $".{_prefix}partial"), cancellationToken);

    /// <summary>
    /// Deletes all but the latest backups. Those dated after the newest stay until their time has come.
    /// </summary>
    public void Prune(DateTimeOffset newest, int keep)
    {
        foreach (DateTimeOffset time in List().Where(time => time <= newest).Skip(keep))
        {
            File.Delete(PathOf(time));
            File.Delete(UncompressedPathOf(time));
        }
    }

    private string UncompressedPathOf(DateTimeOffset time) => Path.Combine(
        directory, _prefix + time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture) + Extension);

    private DateTimeOffset? TimeOf(string path)
    {
        string name = Path.GetFileName(path);
        return name.StartsWith(_prefix, StringComparison.Ordinal)
            && DateTimeOffset.TryParseExact(
                name[_prefix.Length..],
                [$"{TimeFormat}'{Extension}'", $"{TimeFormat}'{Extension}{Suffix}'"],
                CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal,
                out DateTimeOffset time)
            ? time
            : null;
    }
}
