using System.Text.Json.Serialization;

namespace HarmonyDB.Collections;

/// <summary>The state of a job, stored as JSON. See docs/internals/format.md.</summary>
/// <param name="Declarations">The schedules that nodes declare. The last is in force.</param>
/// <param name="Next">The occurrence that waits or runs.</param>
/// <param name="Last">The latest attempt; null before the first.</param>
internal sealed record StoredJob(Declaration[] Declarations, Occurrence Next, JobAttempt? Last)
{
    // Release 0.5.0 keeps the following members as they are, so each is judged together with Last or Next.

    /// <summary>When an attempt before <see cref="Last"/> last succeeded.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public DateTimeOffset? Succeeded { get; init; }

    /// <summary>Whether an occurrence was given up between that and <see cref="Last"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool GaveUp { get; init; }

    /// <summary>The first scheduled time after the start of <see cref="Last"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public DateTimeOffset? Following { get; init; }

    /// <summary>The occurrence that was last asked to run at once.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public RunRequest? Request { get; init; }

    public DateTimeOffset? LastSuccess() => Last?.Outcome == JobOutcome.Succeeded ? Last.Ended : Succeeded;

    public bool IsGivenUp() =>
        Last?.Outcome != JobOutcome.Succeeded && (GaveUp || (Last?.Outcome == JobOutcome.Failed && Begun() is null));

    public bool IsRequested() => Request?.Due == Next.Due;

    public JobSchedule InForce() => Declarations[^1].Schedule;

    /// <summary>The latest attempt at <see cref="Next"/>; null if it has not begun.</summary>
    public JobAttempt? Begun() => Last?.Due == Next.Due ? Last : null;
}

/// <summary>A cron schedule, which another node may have declared.</summary>
internal sealed record JobSchedule(string Expression, string TimeZone)
{
    /// <summary>No schedule: the 30th of February, which release 0.5.0 can follow too.</summary>
    public static readonly JobSchedule None = new("0 0 30 2 *", "UTC");

    public override string ToString() => this == None ? "no schedule" : $"\"{Expression}\" ({TimeZone})";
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

/// <summary>A request to run at once: the due time of its occurrence, and the revision that asked for it.</summary>
internal sealed record RunRequest(DateTimeOffset Due, long Revision);
