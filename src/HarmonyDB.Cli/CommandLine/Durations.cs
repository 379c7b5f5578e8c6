using System.CommandLine;
using System.Globalization;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>Durations as the command line writes them: <c>250ms</c>, <c>5s</c>, <c>2m</c>.</summary>
internal static class Durations
{
    /// <summary>Creates an option that takes a duration.</summary>
    public static Option<TimeSpan> Option(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "DURATION",
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (!TryParse(text, out TimeSpan duration))
            {
                result.AddError($"'{text}' is not a duration; write it as 500ms, 5s or 1m (at most 60m).");
            }

            return duration;
        },
    };

    /// <summary>The value of such an option, or <paramref name="standard"/> if it was not given.</summary>
    public static TimeSpan GetValue(this ParseResult result, Option<TimeSpan> option, TimeSpan standard) =>
        result.GetResult(option) is null ? standard : result.GetValue(option);

    /// <summary>Parses a positive duration of at most one hour. The unit is required.</summary>
    public static bool TryParse(string text, out TimeSpan duration)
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
            _ => 0,
        };
        if (seconds is <= 0 or > 3600)
        {
            return false;
        }

        duration = TimeSpan.FromSeconds(seconds);
        return true;
    }
}
