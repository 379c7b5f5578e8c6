using System.Globalization;

namespace HarmonyDB.Configuration;

/// <summary><c>harmony.compaction</c>: automatic history compaction, as in etcd.</summary>
public sealed record CompactionSettings
{
    private static readonly TimeSpan DefaultRetention = TimeSpan.FromHours(1);
    private static readonly TimeSpan HostedRetention = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan RetentionMinimum = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetentionMaximum = TimeSpan.FromDays(3650);

    /// <summary>Whether history is retained by time or by revisions.</summary>
    public required CompactionMode Mode { get; init; }

    /// <summary>
    /// With <see cref="CompactionMode.Periodic"/>: how long history is kept. Zero otherwise.
    /// </summary>
    public required TimeSpan Retention { get; init; }

    /// <summary>
    /// With <see cref="CompactionMode.Revision"/>: how many revisions are kept. 0 otherwise.
    /// </summary>
    public required long RetentionRevisions { get; init; }

    /// <summary>Whether history within the retention is given up when space is short.</summary>
    internal bool MayShortenRetention { get; init; }

    /// <summary>While <c>mode = auto</c> is not turned on: the retention that it will have. Null otherwise.</summary>
    internal TimeSpan? AutoRetention { get; init; }

    /// <summary>What has turned on <c>mode = auto</c>, for the log. Null if nothing has.</summary>
    internal string? Cause { get; init; }

    private bool HasDefaultRetention { get; init; }

    /// <summary>Makes <c>mode = auto</c> periodic, for a feature that rewrites keys all the time.</summary>
    internal CompactionSettings TurnOn(string cause) => AutoRetention is { } retention
        ? this with { Mode = CompactionMode.Periodic, Retention = retention, AutoRetention = null, Cause = cause }
        : this;

    /// <summary>The same with the default retention of Akka.Hosting's features.</summary>
    internal CompactionSettings TurnOnForHost(string cause) =>
        (HasDefaultRetention && AutoRetention is not null ? this with { AutoRetention = HostedRetention } : this)
            .TurnOn(cause);

    internal static CompactionSettings From(SettingsReader reader)
    {
        const string ModePath = "harmony.compaction.mode";
        const string RetentionPath = "harmony.compaction.retention";
        const string ShortenPath = "harmony.compaction.shorten-retention";
        string text = reader.Text(ModePath);
        CompactionMode mode = text switch
        {
            "periodic" => CompactionMode.Periodic,
            "revision" => CompactionMode.Revision,
            _ => CompactionMode.Off,
        };
        if (mode == CompactionMode.Off && text != "auto" && !reader.IsOff(ModePath))
        {
            reader.Problems.Add($"{ModePath} is \"{text}\"; it must be auto, off, periodic or revision.");
        }

        // Validated even while compaction is off, so that a mistake does not surface only when it is turned on.
        bool isNumber = long.TryParse(
                reader.Text(RetentionPath), NumberStyles.None, CultureInfo.InvariantCulture, out long revisions)
            && revisions >= 1;
        if (mode == CompactionMode.Revision && !isNumber)
        {
            reader.Problems.Add(
                $"{RetentionPath} is \"{reader.Text(RetentionPath)}\"; with {ModePath} = revision it must be a number "
                + $"of revisions, 1 or more.");
        }

        // A number meant as minutes, hours or revisions would be read as milliseconds and discard all history.
        string given = reader.Text(RetentionPath);
        bool isDefault = given == "auto";
        bool isTurnedOn = text == "auto" && reader.CompactionCause is not null;
        TimeSpan retention = DefaultRetention;
        bool isTimed = mode == CompactionMode.Periodic || isTurnedOn;
        if (isTimed && SettingValues.IsBareNumber(given)
            && SettingValues.ParseTicks(given) < TimeSpan.TicksPerMinute)
        {
            reader.Problems.Add(
                $"{RetentionPath} is {given} without a unit, which is read as milliseconds: less than a minute of "
                + $"history. Add the unit, as in {given}m or {given}h.");
        }
        else if (!isDefault && (isTimed || (mode == CompactionMode.Off && !isNumber)))
        {
            retention = reader.Duration(RetentionPath, RetentionMinimum, RetentionMaximum);
        }

        var settings = new CompactionSettings
        {
            Mode = mode,
            Retention = mode == CompactionMode.Periodic ? retention : TimeSpan.Zero,
            RetentionRevisions = mode == CompactionMode.Revision ? revisions : 0,
            AutoRetention = text == "auto" ? retention : null,
            HasDefaultRetention = isDefault,
            MayShortenRetention = reader.Text(ShortenPath) == "auto" ? isDefault : reader.Switch(ShortenPath),
        };
        return reader.CompactionCause is { } cause ? settings.TurnOnForHost(cause) : settings;
    }
}

/// <summary>How automatic compaction chooses the history to discard.</summary>
public enum CompactionMode
{
    /// <summary>Only on request. It also stands for <c>auto</c>, which compacts once the cache is in use.</summary>
    Off,

    /// <summary>History older than the retention time.</summary>
    Periodic,

    /// <summary>History beyond the retained number of revisions.</summary>
    Revision,
}
