namespace HarmonyDB.Configuration;

/// <summary><c>harmony.backup</c>: where and how often a node saves a snapshot of its state.</summary>
/// <param name="Directory">The full path of the directory.</param>
/// <param name="Interval">Time from the start of one successful backup to the start of the next.</param>
/// <param name="Keep">How many of this node's backups are kept, at least 1.</param>
internal sealed record BackupSettings(string Directory, TimeSpan Interval, int Keep)
{
    /// <summary>Whether the files are compressed with gzip.</summary>
    public bool Compress { get; init; }

    /// <summary>Reads the settings; null if backups are off.</summary>
    internal static BackupSettings? From(SettingsReader reader, string dataDirectory)
    {
        TimeSpan interval = reader.Duration("harmony.backup.interval", TimeSpan.FromSeconds(1), TimeSpan.FromDays(31));
        int keep = reader.Number("harmony.backup.keep", 1, 100_000);
        bool compress = reader.Switch("harmony.backup.compress");
        if (reader.IsOff("harmony.backup.dir") || reader.FilePath("harmony.backup.dir") is not { Length: > 0 } given)
        {
            return null;
        }

        string directory = Path.GetFullPath(given);
        if (IsInside(directory, dataDirectory))
        {
            reader.Problems.Add(
                $"harmony.backup.dir is \"{given}\", inside harmony.data-dir, and would be lost with it. "
                + "Name a directory outside, best on another disk.");
        }

        return new BackupSettings(directory, interval, keep) { Compress = compress };
    }

    /// <summary>Whether a full path is the data directory, or lies in it.</summary>
    internal static bool IsInside(string directory, string dataDirectory) =>
        dataDirectory.Length > 0 && AsPrefix(directory).StartsWith(AsPrefix(dataDirectory), StringComparison.Ordinal);

    private static string AsPrefix(string path) =>
        Path.TrimEndingDirectorySeparator(path) + Path.DirectorySeparatorChar;
}
