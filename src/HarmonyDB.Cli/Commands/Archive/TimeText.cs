using System.Globalization;
using System.Text.RegularExpressions;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary>Reads a time as logs and <c>date</c> print it. It never guesses a zone, a year or a date's order.</summary>
internal static class TimeText
{
    private const string Weekday = "((?<weekday>MON|TUE|WED|THU|FRI|SAT|SUN)[A-Z]*,? )?";
    private const string Year = "(?<year>[0-9]{4})";
    private const string Month = "(?<month>[0-9]{1,2})";
    private const string MonthName = "(?<name>[A-Z]{3,9})";
    private const string Day = "(?<day>[0-9]{1,2})";
    private const string Fraction = "([.,](?<fraction>[0-9]*))?";
    private const string Clock =
        "(?<hour>[0-9]{1,2}):(?<minute>[0-9]{2})(:(?<second>[0-9]{2})" + Fraction + ")?( ?(?<half>[AP]M))?";

    // Go prints an abbreviation after the offset.
    private const string Zone =
        "( ?((?<sign>[-+])(?<hours>[0-9]{1,2})(:?(?<minutes>[0-5][0-9]))?( [A-Z]{3,5})?|(?<zone>[A-Z]{1,5})))?";

    private static readonly string[] Layouts =
    [
        $"{Year}[-/]{Month}[-/]{Day}(( ?T ?| ){Clock}{Zone})?", // ISO 8601, Serilog, PostgreSQL, nginx's errors
        $"{MonthName} {Day} {Clock}{Zone}( {Year})?", // date, journalctl
        $"{Day} {MonthName} {Clock}{Zone} {Year}", // date in en_GB
        $"{MonthName} {Day} {Clock} {Year}{Zone}", // git
        $"{Day}[-/ ]{MonthName}[-/ ]{Year}[: ]{Clock}{Zone}", // date -R, date in en_US, nginx's requests
        $"{MonthName} {Day},? {Year},? {Clock}{Zone}", // PowerShell
        $@"{Month}/{Day}/{Year} (?=[0-9:]{{8}}\.[0-9]{{3}}Z$){Clock}{Zone}", // Akka.NET, in every culture
        $"{Month}(?<anyOrder>[-/.]){Day}[-/.]{Year},? {Clock}{Zone}",
    ];

    /// <summary>Reads the value of an option. Digits beyond 100 ns are dropped.</summary>
    /// <param name="option">The option's name, for the error.</param>
    /// <param name="text">Its value.</param>
    /// <param name="clock">Has the local zone, and the year to suggest.</param>
    /// <exception cref="FormatException">It is not exactly one time. The message shows what to write.</exception>
    public static DateTimeOffset Parse(string option, string text, TimeProvider clock)
    {
        text = Regex.Replace(text, @"\s+", " ").Trim().ToUpperInvariant();

        // Akka.NET logs in UTC, also in the releases that print no zone.
        Match akkaLine = Regex.Match(text, @"^\[(?:DEBUG|INFO|WARNING|ERROR)\]\[([0-9][^\]]*?)Z?\]");
        text = akkaLine.Success ? $"{akkaLine.Groups[1].Value}Z" : text.Trim(" []()\"',".ToCharArray());
        try
        {
            return FromEpoch(text) ?? FromCalendar(option, text, clock) ?? throw new FormatException(
                $"{option} needs a date and a time with a zone, such as 2026-03-01T14:30:00Z, "
                + "\"Sun Mar 1 15:30:00 CET 2026\" (in quotes) or @1772375400.");
        }
        catch (ArgumentOutOfRangeException)
        {
            throw new FormatException($"{option} names a date, a time or an offset that does not exist.");
        }
    }

    // From 2001 to 2286 the seconds have ten digits, so the length shows the unit.
    private static DateTimeOffset? FromEpoch(string text)
    {
        Match parts = Regex.Match(
            text,
            "^((?<second>[0-9]{10})|@(?<second>[0-9]{1,10}))" + Fraction + "$"
            + "|^@?(?<second>[0-9]{10})(?<fraction>([0-9]{3}){1,3})$");
        return parts.Success
            ? DateTimeOffset
                .FromUnixTimeSeconds(long.Parse(parts.Groups["second"].Value, CultureInfo.InvariantCulture))
                .AddTicks(FractionTicks(parts))
            : null;
    }

    private static DateTimeOffset? FromCalendar(string option, string text, TimeProvider clock)
    {
        Match? parts = Layouts.Select(layout => Regex.Match(text, $"^{Weekday}{layout}$"))
            .FirstOrDefault(match => match.Success);
        if (parts is null)
        {
            return null;
        }

        DateTime[] times = [.. Dates(parts, clock).Select(date => date + TimeOfDay(parts))];
        DateTimeOffset[] readings =
        [
            .. from time in times
               from offset in Offsets(parts, time, clock.LocalTimeZone)
               select new DateTimeOffset(time, offset),
        ];
        if (FindDoubt(parts, times, readings.Length) is not { } doubt)
        {
            return readings[0];
        }

        IEnumerable<DateTimeOffset> choices = readings.Length > 0
            ? readings
            : from time in times
              from offset in ZoneNames.LocalOffsets(time, clock.LocalTimeZone).Union([TimeSpan.Zero])
              select new DateTimeOffset(time, offset);
        throw new FormatException(
            $"{option} {doubt}. Write {string.Join(" or ", choices.Select(time => $"{option} {Format(time)}"))}"
            + (readings.Length > 0 ? "" : ", or the offset of the clock that printed it. Z is UTC."));
    }

    private static string? FindDoubt(Match parts, DateTime[] times, int readings)
    {
        (string zone, string weekday) = (parts.Groups["zone"].Value, parts.Groups["weekday"].Value);
        (bool Applies, string Text)[] doubts =
        [
            (zone.Length == 0 && readings == 0, "needs a time with a zone"),
            (!parts.Groups["year"].Success, "needs a year"),
            (times.Length > 1, "does not show which number is the day and which the month"),
            (readings == 0, $"has the unknown zone {zone}"),
            (readings > 1, $"has the zone {zone}, which stands for several offsets"),
            (!Abbreviates(weekday, times[0].DayOfWeek.ToString()), "has a weekday that does not match its date"),
        ];
        return doubts.FirstOrDefault(doubt => doubt.Applies).Text;
    }

    private static DateTime[] Dates(Match parts, TimeProvider clock)
    {
        int day = Number(parts, "day");
        int month = parts.Groups["name"] is { Success: true, Value: var name }
            ? 1 + Array.FindIndex(DateTimeFormatInfo.InvariantInfo.MonthNames, full => Abbreviates(name, full))
            : Number(parts, "month");
        DateTimeOffset tomorrow = clock.GetUtcNow().AddDays(1);
        int latestYear = month > tomorrow.Month ? tomorrow.Year - 1 : tomorrow.Year;
        int year = parts.Groups["year"].Success ? Number(parts, "year") : latestYear;
        if (!parts.Groups["anyOrder"].Success || day > 12 || day == month)
        {
            return [new DateTime(year, month, day)];
        }

        var dayFirst = new DateTime(year, month: day, day: month);
        return month > 12 ? [dayFirst] : [new DateTime(year, month, day), dayFirst];
    }

    private static TimeSpan TimeOfDay(Match parts)
    {
        int hour = Number(parts, "hour");
        if (parts.Groups["half"] is { Success: true, Value: var half })
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(hour, 12);
            hour = (hour % 12) + (half == "PM" ? 12 : 0);
        }

        var time = new TimeOnly(hour, Number(parts, "minute"), Number(parts, "second"));
        return TimeSpan.FromTicks(time.Ticks + FractionTicks(parts));
    }

    private static TimeSpan[] Offsets(Match parts, DateTime time, TimeZoneInfo local)
    {
        var offset = new TimeSpan(Number(parts, "hours"), Number(parts, "minutes"), 0);
        return parts.Groups["sign"].Value switch
        {
            "+" => [offset],
            "-" => [-offset],
            _ => parts.Groups["zone"].Success ? ZoneNames.Offsets(parts.Groups["zone"].Value, time, local) : [],
        };
    }

    private static bool Abbreviates(string text, string word) =>
        word.StartsWith(text, StringComparison.OrdinalIgnoreCase);

    private static int Number(Match parts, string name) =>
        parts.Groups[name].Success ? int.Parse(parts.Groups[name].Value, CultureInfo.InvariantCulture) : 0;

    private static int FractionTicks(Match parts) =>
        int.Parse(parts.Groups["fraction"].Value.PadRight(7, '0').AsSpan(0, 7), CultureInfo.InvariantCulture);

    private static string Format(DateTimeOffset time) => time
        .ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", CultureInfo.InvariantCulture)
        .Replace("+00:00", "Z", StringComparison.Ordinal);
}
