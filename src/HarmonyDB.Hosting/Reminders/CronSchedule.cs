using Cronos;

namespace HarmonyDB.Hosting;

/// <summary>The times of a cron expression in a time zone. Immutable.</summary>
/// <remarks>
/// A time that daylight saving skips occurs when the clocks change. A time that it repeats occurs once, unless the
/// expression is an interval, such as <c>*/30 * * * *</c>.
/// </remarks>
public sealed record CronSchedule
{
    private readonly CronExpression _parsed;
    private readonly TimeZoneInfo _zone;

    /// <summary>Creates a schedule.</summary>
    /// <param name="expression">Five fields, or six with seconds first, or a macro such as <c>@daily</c>.</param>
    /// <param name="timeZone">An id that every node knows, such as <c>Europe/Berlin</c> or <c>UTC</c>.</param>
    /// <exception cref="FormatException">The expression is invalid.</exception>
    /// <exception cref="TimeZoneNotFoundException">This machine does not know the time zone.</exception>
    public CronSchedule(string expression, string timeZone)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(expression);
        ArgumentException.ThrowIfNullOrWhiteSpace(timeZone);
        bool hasSeconds = expression.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries).Length == 6;
        _parsed = CronExpression.Parse(expression, hasSeconds ? CronFormat.IncludeSeconds : CronFormat.Standard);
        _zone = TimeZoneInfo.FindSystemTimeZoneById(timeZone);
        Expression = expression;
        TimeZone = timeZone;
    }

    /// <summary>The cron expression.</summary>
    public string Expression { get; }

    /// <summary>The id of the time zone.</summary>
    public string TimeZone { get; }

    /// <summary>The first occurrence after a time; null if there is none.</summary>
    public DateTimeOffset? NextAfter(DateTimeOffset time) => _parsed.GetNextOccurrence(time, _zone);
}
