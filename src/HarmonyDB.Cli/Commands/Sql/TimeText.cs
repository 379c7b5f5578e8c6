using System.Globalization;
using System.Text.RegularExpressions;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>Recognizes and compares times and durations, as .NET and SQLite write them.</summary>
internal static partial class TimeText
{
    public const string InstantCollation = "instant";
    public const string DurationCollation = "duration";
    public const string SecondsFunction = "seconds";

    private const int DateLength = 10;
    private const int SecondsLength = 19;

    public static ValueKinds KindOf(string text)
    {
        if (text.Length >= SecondsLength && Time().IsMatch(text))
        {
            return HasOffset(text) ? ValueKinds.OffsetTime : ValueKinds.Time;
        }

        return Duration().IsMatch(text) ? ValueKinds.Duration : ValueKinds.OtherScalar;
    }

    /// <summary>Whether a text is a time without a zone, or the beginning of one.</summary>
    public static bool LacksZone(string text) => TimeWithoutZone().IsMatch(text);

    /// <summary>Compares times in UTC. Other text, such as '2026-03', is compared with their ISO 8601 form.</summary>
    public static int CompareInstants(string left, string right)
    {
        // Most comparisons of a sort end here, without parsing.
        if (KindOf(left) == ValueKinds.Time && KindOf(right) == ValueKinds.Time && left[DateLength] == right[DateLength]
            && string.CompareOrdinal(left, 0, right, 0, SecondsLength) is not 0 and var order)
        {
            return order;
        }

        return string.CompareOrdinal(SortableInstant(left), SortableInstant(right));
    }

    /// <summary>Compares durations. Other text, such as '08:30', is compared with those below a day.</summary>
    public static int CompareDurations(string left, string right)
    {
        (long leftDays, string leftRest) = SortableDuration(left);
        (long rightDays, string rightRest) = SortableDuration(right);
        return leftDays == rightDays ? string.CompareOrdinal(leftRest, rightRest) : leftDays.CompareTo(rightDays);
    }

    /// <summary>The seconds of a duration; null for any other text.</summary>
    public static double? Seconds(string? text) => DurationOf(text ?? "")?.TotalSeconds;

    private static TimeSpan? DurationOf(string text) =>
        Duration().IsMatch(text) && TimeSpan.TryParseExact(text, "c", null, out TimeSpan duration) ? duration : null;

    private static bool HasOffset(string time) => time[^6] is '+' or '-' && time.AsSpan()[^5..] is not "00:00";

    private static string SortableInstant(string text)
    {
        if (Time().IsMatch(text) && DateTimeOffset.TryParse(
            text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time))
        {
            return time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
        }

        return LacksZone(text) ? text.Replace(' ', 'T') : text;
    }

    private static (long Days, string Remainder) SortableDuration(string text)
    {
        if (DurationOf(text) is not { } duration)
        {
            return (0, text);
        }

        return duration.Ticks < 0
            ? (duration.Ticks, "")
            : (duration.Days, new TimeSpan(duration.Ticks % TimeSpan.TicksPerDay).ToString());
    }

    [GeneratedRegex(@"^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d{1,7})?)?(?:Z|[+-]\d\d:\d\d)?)?\z")]
    private static partial Regex Time();

    [GeneratedRegex(@"^\d{4}(?:-\d\d){0,2}(?:[T ][\d:.]*)?\z")]
    private static partial Regex TimeWithoutZone();

    [GeneratedRegex(@"^-?(?:\d+\.)?\d\d:\d\d:\d\d(?:\.\d{1,7})?\z")]
    private static partial Regex Duration();
}
