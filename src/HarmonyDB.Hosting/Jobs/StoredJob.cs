using System.Text.Json.Serialization;

namespace HarmonyDB.Hosting;

/// <summary>The state of a job, stored as JSON. See docs/format.md.</summary>
/// <param name="Declarations">The schedules that nodes declare. The last is in force.</param>
/// <param name="Next">The occurrence that waits or runs.</param>
/// <param name="Last">The latest attempt; null before the first.</param>
internal sealed record StoredJob(Declaration[] Declarations, Occurrence Next, JobAttempt? Last)
{
    public JobSchedule InForce() => Declarations[^1].Schedule;

    /// <summary>The latest attempt at <see cref="Next"/>; null if it has not begun.</summary>
    public JobAttempt? Begun() => Last?.Due == Next.Due ? Last : null;
}

/// <summary>A cron schedule, which another node may have declared.</summary>
internal sealed record JobSchedule(string Expression, string TimeZone)
{
    public Occurrence After(DateTimeOffset time)
    {
        DateTimeOffset? due = new CronSchedule(Expression, TimeZone).NextAfter(time);
        return new Occurrence(this, time, due?.ToUniversalTime() ?? DateTimeOffset.MaxValue);
    }

    public override string ToString() => $"\"{Expression}\" ({TimeZone})";
}

/// <summary>A schedule, and when a node last confirmed that it declares it.</summary>
internal sealed record Declaration(JobSchedule Schedule, DateTimeOffset Seen);

/// <summary>The first time of a schedule after another time.</summary>
internal sealed record Occurrence(JobSchedule Schedule, DateTimeOffset After, DateTimeOffset Due);

/// <summary>An attempt at the occurrence of a due time, under the claim with a token.</summary>
internal sealed record JobAttempt(DateTimeOffset Due, int Number, long Claim, string Node, DateTimeOffset Started)
{
    public JobOutcome Outcome { get; init; }

    public DateTimeOffset? Ended { get; init; }

    public string? Error { get; init; }
}

[JsonConverter(typeof(JsonStringEnumConverter<JobOutcome>))]
internal enum JobOutcome
{
    Running,
    Succeeded,
    Failed,
    Cancelled,
}
