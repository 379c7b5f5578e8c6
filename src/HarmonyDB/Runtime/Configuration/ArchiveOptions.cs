using System.Security.Cryptography;
using HarmonyDB.Configuration;

namespace HarmonyDB.Archive;

/// <summary>The settings of an archive, as in <c>harmony.archive</c>. docs/operate/backups.md explains them.</summary>
/// <remarks>Not thread-safe. Do not change them once they are in use.</remarks>
public sealed class ArchiveOptions
{
    private const int KeyBytes = 32;

    private static readonly (TimeSpan Min, TimeSpan Max) Retentions = (TimeSpan.FromHours(1), TimeSpan.FromDays(3650));
    private static readonly (TimeSpan Min, TimeSpan Max) Intervals =
        (TimeSpan.FromSeconds(0.1), TimeSpan.FromMinutes(1));
    private static readonly (TimeSpan Min, TimeSpan Max) RestoreDelays =
        (TimeSpan.FromMilliseconds(1), TimeSpan.FromDays(1));
    private static readonly (TimeSpan Min, TimeSpan Max) Skews = (TimeSpan.FromSeconds(1), TimeSpan.FromDays(1));

    /// <summary>
    /// An existing directory that all members share, <c>s3://BUCKET/PREFIX</c> or <c>azblob://CONTAINER/PREFIX</c>.
    /// Each database needs its own.
    /// </summary>
    public string? Url { get; set; }

    /// <summary>A store to use instead of <see cref="Url"/>. The caller keeps ownership of it.</summary>
    public IArchiveStore? Store { get; set; }

    /// <summary>
    /// The encryption keys, each 32 random bytes in base64 (<see cref="NewKey"/>). The first one writes, and all of
    /// them read. Nothing can be restored without them, so keep them outside the database.
    /// </summary>
    public IReadOnlyList<string> Keys { get; set; } = [];

    /// <summary>Whether objects may be unencrypted. They are written that way only if there is no key.</summary>
    public bool Unencrypted { get; set; }

    /// <summary>How far back every second stays restorable: 1 hour to 10 years. Default: 7 days.</summary>
    public TimeSpan Retention { get; set; } = TimeSpan.FromDays(7);

    /// <summary>Whether the leader deletes what is beyond <see cref="Retention"/>. Default: true.</summary>
    public bool Prune { get; set; } = true;

    /// <summary>
    /// Whether nodes that all have empty data directories restore the archive's newest state and take the archive
    /// over. Otherwise they wait for a restore by hand. Either way they start a new database only if the archive is
    /// reachable and empty. Default: true.
    /// </summary>
    public bool RestoreIfEmpty { get; set; } = true;

    /// <summary>
    /// How long the archive must have been unchanged for <see cref="RestoreIfEmpty"/>: 1 ms to 1 day, and 3 minutes
    /// by default. An idle cluster writes once a minute, so less than that can restore a database that still runs.
    /// </summary>
    public TimeSpan RestoreAfter { get; set; } = TimeSpan.FromMinutes(3);

    /// <summary>The time between two uploads while there are writes: 100 ms to 1 minute. Default: 5 seconds.</summary>
    public TimeSpan UploadInterval { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Up to this size, in bytes, each member keeps the log that is not uploaded yet. It never takes more than half of
    /// the free disk space. Default: 4 GiB.
    /// </summary>
    public long MaxBacklogBytes { get; set; } = 4L << 30;

    /// <summary>
    /// How far a member's clock may differ from the store's: 1 second to 1 day, and 2 seconds by default. Beyond that
    /// its health is Degraded, and the writes that it leads cannot be restored by time. Null trusts the member's clock.
    /// </summary>
    public TimeSpan? MaxClockSkew { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>The wall clock that dates restore points.</summary>
    internal Func<DateTimeOffset> WallClock { get; set; } = TimeProvider.System.GetUtcNow;

    /// <summary>The assembly-qualified name of a store with a constructor that takes the URL; empty for none.</summary>
    internal string StoreClass { get; set; } = "";

    /// <summary>The full path, if the archive is a directory.</summary>
    internal string? Directory
    {
        get
        {
            if (Store is not null || StoreClass.Length > 0 || string.IsNullOrEmpty(Url))
            {
                return null;
            }

            if (!Url.Contains("://", StringComparison.Ordinal))
            {
                return Path.GetFullPath(Url);
            }

            if (Uri.TryCreate(Url, UriKind.Absolute, out Uri? uri) && uri.IsFile)
            {
                return uri.LocalPath;
            }

            return null;
        }
    }

    /// <summary>Generates a key for <see cref="Keys"/>.</summary>
    public static string NewKey() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(KeyBytes));

    /// <summary>The keys in a file, one on each line.</summary>
    internal static string[] ReadKeyFile(string path)
    {
        using var file = new StreamReader(path);
        char[] text = new char[1 << 16];
        return new string(text, 0, file.ReadBlock(text))
            .Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }

    /// <summary>Reads the settings, with the application's changes; null if there is no archive.</summary>
    internal static ArchiveOptions? From(SettingsReader reader, NodeSettings node)
    {
        const string Restores = "harmony.archive.restore-if-empty";
        bool? restores =
            reader.Text(Restores).Equals("auto", StringComparison.OrdinalIgnoreCase) ? null : reader.Switch(Restores);
        var options = new ArchiveOptions
        {
            Url = reader.IsOff("harmony.archive.url") ? "" : reader.Text("harmony.archive.url"),
            StoreClass = reader.Text("harmony.archive.store-class"),
            Keys = reader.Texts("harmony.archive.keys"),
            Unencrypted = reader.Switch("harmony.archive.unencrypted"),
            Retention = reader.Duration("harmony.archive.retention", Retentions.Min, Retentions.Max),
            Prune = reader.Switch("harmony.archive.prune"),
            RestoreIfEmpty = restores ?? true,
            RestoreAfter = reader.Duration("harmony.archive.restore-after", RestoreDelays.Min, RestoreDelays.Max),
            UploadInterval = reader.Duration("harmony.archive.upload-interval", Intervals.Min, Intervals.Max),
            MaxBacklogBytes = reader.Bytes("harmony.archive.max-backlog-bytes", 1, long.MaxValue),
            MaxClockSkew = reader.DurationOrOff("harmony.archive.max-clock-skew", Skews.Min, Skews.Max),
        };
        try
        {
            string file = reader.FilePath("harmony.archive.key-file");
            options.Keys = file.Length == 0 ? options.Keys : [.. options.Keys, .. ReadKeyFile(file)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The message would quote the setting, which may be a key by mistake.
            reader.Problems.Add($"harmony.archive.key-file cannot be read ({e.GetType().Name}). Check its path.");
        }

        bool isOn = reader.ConfigureArchive is not null || options.Url is not "" || restores == true;
        options = reader.ConfigureArchive?.Invoke(options) ?? options;
        string[] problems = [.. options.Problems(isOn)];
        reader.Problems.AddRange(problems);
        if (!isOn || problems.Length > 0)
        {
            return null;
        }

        if (options.Directory is { } directory && BackupSettings.IsInside(directory, node.DataDirectory))
        {
            reader.Problems.Add(
                "harmony.archive.url is inside harmony.data-dir, and would be lost with it. Name another disk.");
        }

        return options;
    }

    /// <summary>What is wrong, each with its remedy. No text quotes a key or the URL.</summary>
    internal IEnumerable<string> Problems(bool isOn = true)
    {
        (bool IsWrong, string Text)[] checks =
        [
            (isOn && Store is null && (string.IsNullOrWhiteSpace(Url) || Url.Any(char.IsControl)),
                "harmony.archive.url is not set to a directory or a URL. Set it, or ArchiveOptions.Url or Store."),
            (Url?.Contains(';', StringComparison.Ordinal) == true && Url.Contains('=', StringComparison.Ordinal),
                "harmony.archive.url must not be a connection string. Use azblob://CONTAINER/PREFIX, with the "
                + "credentials in the environment."),
            (isOn && Keys is null or [] && !Unencrypted,
                "harmony.archive.url needs a key. Set harmony.archive.key-file or ArchiveOptions.Keys; harmony archive "
                + "new-key prints one. Or set harmony.archive.unencrypted = on."),
            (Keys?.All(IsKey) != true,
                "harmony.archive.keys or key-file has a key that is not 32 bytes in base64. harmony archive new-key "
                + "prints one."),
            (StoreClass.Length > 0 && !StoreClass.Contains(',', StringComparison.Ordinal),
                "harmony.archive.store-class must have the form \"Namespace.Type, Assembly\"."),
            (IsOutside(Retention, Retentions), "harmony.archive.retention must be from 1h to 3650d."),
            (IsOutside(RestoreAfter, RestoreDelays), "harmony.archive.restore-after must be from 1ms to 1d."),
            (IsOutside(UploadInterval, Intervals), "harmony.archive.upload-interval must be from 100ms to 1m."),
            (IsOutside(MaxClockSkew ?? Skews.Min, Skews), "harmony.archive.max-clock-skew must be from 1s to 1d."),
            (MaxBacklogBytes < 1, "harmony.archive.max-backlog-bytes must be positive."),
        ];
        return checks.Where(check => check.IsWrong).Select(check => check.Text);
    }

    private static bool IsOutside(TimeSpan value, (TimeSpan Min, TimeSpan Max) range) =>
        value < range.Min || value > range.Max;

    private static bool IsKey(string? text) =>
        Convert.TryFromBase64String(text ?? "", stackalloc byte[KeyBytes], out int length) && length == KeyBytes;
}
