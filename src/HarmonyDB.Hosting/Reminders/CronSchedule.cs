using Cronos;

namespace HarmonyDB.Hosting;

/// <summary>The times of a cron expression in a time zone. Immutable.</summary>
/// <remarks>
/// A time that daylight saving skips occurs when the clocks change. A time that it repeats occurs once, unless the
/// expression is an interval, such as <c>*/30 * * * *</c>.
/// </remarks>
public sealed record CronSchedule
{
    private const string Both = "both";
    private const string Either = "either";

    private readonly CronExpression _parsed;
    private readonly CronExpression? _alternative;
    private readonly TimeZoneInfo _zone;

    /// <summary>Creates a schedule.</summary>
    /// <param name="expression">
    /// Five fields, or six with seconds first, or a macro such as <c>@daily</c>. If it restricts the day of the month
    /// and the weekday, it ends with <c>either</c> or <c>both</c>, which says how many of them must match.
    /// </param>
    /// <param name="timeZone">An id that every node knows, such as <c>Europe/Berlin</c> or <c>UTC</c>.</param>
    /// <exception cref="FormatException">The expression is invalid or ambiguous.</exception>
    /// <exception cref="TimeZoneNotFoundException">This machine does not know the time zone.</exception>
    public CronSchedule(string expression, string timeZone)
        : this(expression, timeZone, isStored: false)
    {
    }

    private CronSchedule(string expression, string timeZone, bool isStored)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(expression);
        ArgumentException.ThrowIfNullOrWhiteSpace(timeZone);
        string[] fields = expression.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        string? days = fields[^1] is Both or Either ? fields[^1] : null;
        fields = days is null ? fields : fields[..^1];
        _parsed = Parse(fields);
        bool isAmbiguous = fields.Length >= 5 && IsExplicit(fields[^3]) && IsExplicit(fields[^1]);
        if (isAmbiguous && days is null && !isStored)
        {
            throw new FormatException(
                $"\"{expression}\" restricts the day of the month and the weekday, which schedulers read in two ways. "
                + $"Write \"{expression} {Either}\" to run when one matches, as in cron, or \"{expression} {Both}\".");
        }

        if (days is Either && fields.Length >= 5 && Limits(fields[^3]) && Limits(fields[^1]))
        {
            _parsed = Parse([.. fields[..^1], "*"]);
            _alternative = Parse([.. fields[..^3], "*", .. fields[^2..]]);
        }

        _zone = TimeZoneInfo.FindSystemTimeZoneById(timeZone);
        Expression = isAmbiguous && days is null ? $"{expression} {Both}" : expression;
        StoredExpression = days is Both ? expression.TrimEnd()[..^(Both.Length + 1)] : expression;
        TimeZone = timeZone;
    }

    /// <summary>The cron expression.</summary>
    public string Expression { get; }

    /// <summary>The id of the time zone.</summary>
    public string TimeZone { get; }

    /// <summary>The expression as the database has it. There, both days must match unless it says otherwise.</summary>
    internal string StoredExpression { get; }

    /// <summary>The first occurrence after a time; null if there is none.</summary>
    public DateTimeOffset? NextAfter(DateTimeOffset time)
    {
        DateTimeOffset? next = _parsed.GetNextOccurrence(time, _zone);
        DateTimeOffset? other = _alternative?.GetNextOccurrence(time, _zone);
        return next is null || other < next ? other : next;
    }

    /// <summary>Reads a <see cref="StoredExpression"/>.</summary>
    internal static CronSchedule FromStored(string expression, string timeZone) => new(expression, timeZone, true);

    private static CronExpression Parse(string[] fields) => CronExpression.Parse(
        string.Join(' ', fields), fields.Length == 6 ? CronFormat.IncludeSeconds : CronFormat.Standard);

    private static bool Limits(string field) => field is not ("*" or "?");

    // Cron too needs both days to match if one of them is a step such as */2.
    private static bool IsExplicit(string field) => field[0] is not ('*' or '?');
}
