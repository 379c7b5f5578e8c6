using System.Globalization;
using System.Text.RegularExpressions;

namespace HarmonyDB.Configuration;

/// <summary>Parses switches, durations and sizes: all forms that HOCON specifies, and common ones beside.</summary>
internal static partial class SettingValues
{
    private const string Number = @"\+?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]{1,2})?";

    // No valid value is longer, and the patterns below need not be fast on longer text.
    private const int MaxLength = 64;

    /// <returns>Null if the text is no switch.</returns>
    public static bool? ParseSwitch(string text) => text.ToLowerInvariant() switch
    {
        "on" or "true" or "yes" => true,
        "off" or "false" or "no" => false,
        _ => null,
    };

    /// <summary>Whether the text is a number without a unit.</summary>
    public static bool IsBareNumber(string text) => Terms(text) is [(_, "")];

    /// <summary>Parses <c>500ms</c>, <c>1.5 hours</c>, <c>1h30m</c>, or a bare number of milliseconds.</summary>
    /// <returns>Ticks, <see cref="long.MaxValue"/> if there are more; null if the text is no duration.</returns>
    public static long? ParseTicks(string text)
    {
        (decimal Amount, string Unit)[] terms = Terms(text);
        if (terms is [(decimal milliseconds, "")])
        {
            return Scale(milliseconds, TimeSpan.TicksPerMillisecond);
        }

        decimal ticks = 0;
        decimal previous = decimal.MaxValue;
        foreach ((decimal amount, string unit) in terms)
        {
            // Units must descend: "1m 1m" or "30s 1h" is more likely a mistake than a sum.
            if (TicksPer(unit) is not { } factor || factor >= previous)
            {
                return null;
            }

            ticks += Scale(amount, factor);
            previous = factor;
        }

        return terms.Length == 0 ? null : Scale(ticks, 1);
    }

    /// <summary>Parses <c>64MiB</c> or <c>64M</c> (powers of 1024), <c>1.5GB</c> (of 1000), or bare bytes.</summary>
    /// <returns>Bytes, <see cref="long.MaxValue"/> if there are more; null if the text is no size.</returns>
    public static long? ParseBytes(string text) =>
        Terms(text) is [(decimal amount, string unit)] && BytesPer(unit.ToLowerInvariant()) is { } factor
            ? Scale(amount, factor)
            : null;

    [GeneratedRegex($@"^((?<amount>(?>{Number}))\s*(?<unit>(?>\p{{L}}*))\s*)+\z", RegexOptions.ExplicitCapture)]
    private static partial Regex Quantity();

    private static (decimal Amount, string Unit)[] Terms(string text)
    {
        if (text.Length > MaxLength || Quantity().Match(text) is not { Success: true } match)
        {
            return [];
        }

        return
        [
            .. match.Groups["amount"].Captures.Zip(match.Groups["unit"].Captures, (amount, unit) => (
                decimal.TryParse(amount.Value, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal parsed)
                    ? parsed
                    : decimal.MaxValue,
                unit.Value)),
        ];
    }

    private static long Scale(decimal amount, decimal factor) =>
        amount >= long.MaxValue / factor ? long.MaxValue : (long)(amount * factor);

    // Lowercase only, as in HOCON: "1M" could be a month.
    private static decimal? TicksPer(string unit) => unit switch
    {
        "ns" or "nano" or "nanos" or "nanosecond" or "nanoseconds" => 0.01m,
        "us" or "µs" or "micro" or "micros" or "microsecond" or "microseconds" => TimeSpan.TicksPerMicrosecond,
        "ms" or "milli" or "millis" or "millisecond" or "milliseconds" => TimeSpan.TicksPerMillisecond,
        "s" or "sec" or "secs" or "second" or "seconds" => TimeSpan.TicksPerSecond,
        "m" or "min" or "mins" or "minute" or "minutes" => TimeSpan.TicksPerMinute,
        "h" or "hr" or "hrs" or "hour" or "hours" => TimeSpan.TicksPerHour,
        "d" or "day" or "days" => TimeSpan.TicksPerDay,
        _ => null,
    };

    private static decimal? BytesPer(string unit)
    {
        if (unit is "" or "b" or "byte" or "bytes")
        {
            return 1;
        }

        string[] prefixes = ["kilo", "mega", "giga", "tera", "peta", "exa", "zetta", "yotta"];
        (decimal thousands, decimal kibis) = (1, 1);
        foreach (string prefix in prefixes)
        {
            thousands = thousands * 1000;
            kibis = kibis * 1024;
            string letter = prefix[..1];
            string binary = prefix[..2] + "bibyte";
            if (unit == letter + "b" || unit == prefix + "byte" || unit == prefix + "bytes")
            {
                return thousands;
            }

            if (unit == letter || unit == letter + "i" || unit == letter + "ib"
                || unit == binary || unit == binary + "s")
            {
                return kibis;
            }
        }

        return null;
    }
}
