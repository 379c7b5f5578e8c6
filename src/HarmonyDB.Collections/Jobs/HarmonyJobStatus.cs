namespace HarmonyDB.Collections;

/// <summary>The state of a job at one revision. Immutable.</summary>
public sealed class HarmonyJobStatus
{
    private static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan DeclaredFor = TimeSpan.FromMinutes(3);

    private readonly StoredJob _job;

    internal HarmonyJobStatus(string name, JobSnapshot stored, DateTimeOffset now)
    {
        _job = stored.Job!;
        DateTimeOffset due = stored.Item?.Due ?? _job.Next.Due;
        bool overruns = stored.IsRunning && _job.Following > _job.Last!.Started && now - _job.Following > Tolerance;
        Name = name;

        // While a node holds the item, its due time is the end of that claim.
        bool isClaimed = stored.IsRunning || stored.IsHeld;
        NextRun = isClaimed || stored.IsSuspended || due == DateTimeOffset.MaxValue ? null : due;
        IsDeclared = _job.Declarations.Any(declaration => now - declaration.Seen < DeclaredFor);
        IsPaused = stored.PausedAt > 0;
        IsOverdue = !IsPaused && (overruns || now - due > Tolerance);
    }

    /// <summary>The job's name.</summary>
    public string Name { get; }

    /// <summary>The cron expression in force; null if it runs only on request.</summary>
    public string? Schedule => _job.InForce() == JobSchedule.None ? null : _job.InForce().Expression;

    /// <summary>The id of the schedule's time zone.</summary>
    public string TimeZone => _job.InForce().TimeZone;

    /// <summary>When its next attempt or retry is due; null while it runs, is paused or has no schedule.</summary>
    public DateTimeOffset? NextRun { get; }

    /// <summary>Its latest attempt, which may still run; null before the first.</summary>
    public RecordedRun? LastRun => _job.Last is { } last ? new RecordedRun(last, null) : null;

    /// <summary>When its last successful run ended; null if none is known.</summary>
    public DateTimeOffset? LastSuccess => _job.LastSuccess();

    /// <summary>Whether a node has declared it in the last 3 minutes.</summary>
    public bool IsDeclared { get; }

    /// <summary>Whether it is paused.</summary>
    public bool IsPaused { get; }

    /// <summary>Whether an occurrence has used up its attempts, and no run has succeeded since.</summary>
    public bool IsGivenUp => _job.IsGivenUp();

    /// <summary>
    /// Whether it is not paused, and a run is over a minute late: no node takes it, or the previous run
    /// still lasts.
    /// </summary>
    public bool IsOverdue { get; }
}
