using System.Globalization;

namespace HarmonyDB.Configuration;

/// <summary><c>harmony.compaction</c>: automatic history compaction, as in etcd.</summary>
internal sealed record CompactionSettings
{
    private static readonly TimeSpan DefaultRetention = TimeSpan.FromHours(1);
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

    /// <summary>
    /// Whether neither the mode nor the retention was chosen. A database of an earlier release that was never compacted
    /// then keeps its history until space is short.
    /// </summary>
    internal bool IsDefault { get; init; }

    internal static CompactionSettings From(SettingsReader reader)
    {
        const string ModePath = "harmony.compaction.mode";
        const string RetentionPath = "harmony.compaction.retention";
        const string ShortenPath = "harmony.compaction.shorten-retention";
        string text = reader.Text(ModePath);
        CompactionMode mode = text switch
        {
            "auto" or "periodic" => CompactionMode.Periodic,
            "revision" => CompactionMode.Revision,
            _ => CompactionMode.Off,
        };
        if (mode == CompactionMode.Off && !reader.IsOff(ModePath))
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
        TimeSpan retention = DefaultRetention;
        bool isTimed = mode == CompactionMode.Periodic;
        if (text == "auto" && SettingValues.IsBareNumber(given))
        {
            reader.Problems.Add(
                $"{RetentionPath} is {given} without a unit. Add the unit, as in {given}m or {given}h, or set "
                + $"{ModePath} = revision.");
        }
        else if (isTimed && SettingValues.IsBareNumber(given)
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

        return new CompactionSettings
        {
            Mode = mode,
            Retention = mode == CompactionMode.Periodic ? retention : TimeSpan.Zero,
            RetentionRevisions = mode == CompactionMode.Revision ? revisions : 0,
            IsDefault = text == "auto" && isDefault,
            MayShortenRetention = reader.Text(ShortenPath) == "auto" ? isDefault : reader.Switch(ShortenPath),
        };
    }
}

/// <summary>How automatic compaction chooses the history to discard.</summary>
internal enum CompactionMode
{
    /// <summary>Only on request.</summary>
    Off,

    /// <summary>History older than the retention time. It also stands for <c>auto</c>, the default.</summary>
    Periodic,

    /// <summary>History beyond the retained number of revisions.</summary>
    Revision,
}
