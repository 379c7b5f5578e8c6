using System.CommandLine;
using System.Globalization;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>Durations as the command line writes them: <c>250ms</c>, <c>5s</c>, <c>2m</c>.</summary>
internal static class Durations
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    /// <summary>Creates an option that takes a duration of at most one hour.</summary>
    public static Option<TimeSpan> Option(string name, string description) =>
        Option(name, description, Hour, "500ms, 5s or 1m (at most 60m)");

    /// <summary>Creates an option that takes a duration of up to ten years.</summary>
    public static Option<TimeSpan> LongOption(string name, string description) =>
        Option(name, description, TimeSpan.FromDays(3650), "90s, 5m, 2h or 7d (at most 3650d)");

    /// <summary>A duration for people, in its two largest units.</summary>
    public static string Format(TimeSpan duration) => duration switch
    {
        { Days: > 0 } => $"{duration.Days}d {duration.Hours}h",
        { Hours: > 0 } => $"{duration.Hours}h {duration.Minutes}m",
        { Minutes: > 0 } => $"{duration.Minutes}m {duration.Seconds}s",
        _ => $"{duration.Seconds}s",
    };

    /// <summary>The value of such an option, or <paramref name="standard"/> if it was not given.</summary>
    public static TimeSpan GetValue(this ParseResult result, Option<TimeSpan> option, TimeSpan standard) =>
        result.GetResult(option) is null ? standard : result.GetValue(option);

    /// <summary>Parses a positive duration of at most one hour. The unit is required.</summary>
    public static bool TryParse(string text, out TimeSpan duration) => TryParse(text, Hour, out duration);

    private static Option<TimeSpan> Option(string name, string description, TimeSpan max, string examples) => new(name)
    {
        Description = description,
        HelpName = "DURATION",
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (!TryParse(text, max, out TimeSpan duration))
            {
                result.AddError($"'{text}' is not a duration; write it as {examples}.");
            }

            return duration;
        },
    };

    private static bool TryParse(string text, TimeSpan max, out TimeSpan duration)
    {
        duration = default;
        var unitAt = text.AsSpan().IndexOfAnyExcept("0123456789.");
        if (unitAt <= 0
            || !double.TryParse(
                text.AsSpan(0, unitAt), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number))
        {
            return false;
        }

        var seconds = text[unitAt..] switch
        {
            "ms" => number / 1000,
            "s" => number,
            "m" => number * 60,
            "h" => number * 3600,
            "d" => number * 86400,
            _ => 0,
        };
        if (seconds <= 0 || seconds > max.TotalSeconds)
        {
            return false;
        }

        duration = TimeSpan.FromSeconds(seconds);
        return true;
    }
}
