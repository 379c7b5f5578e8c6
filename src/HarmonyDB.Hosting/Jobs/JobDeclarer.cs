using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>How one node's declaration changes a stored job. It has no I/O. For one caller at a time.</summary>
/// <param name="own">The node's schedule.</param>
/// <param name="started">When the node started.</param>
internal sealed class JobDeclarer(JobSchedule own, DateTimeOffset started)
{
    /// <summary>A schedule that nobody confirms in so many rounds in a row is withdrawn.</summary>
    public const int SilentRounds = 6;

    public static readonly TimeSpan RoundInterval = TimeSpan.FromSeconds(5);

    private const int MaxDeclarations = 8;

    private static readonly TimeSpan UncontestedInterval = TimeSpan.FromMinutes(1);

    // After a smaller step back, a job waits for the clock, and repeats no occurrence.
    private static readonly TimeSpan MaxClockStep = TimeSpan.FromHours(1);

    // Rounds are counted instead of comparing times, so neither an outage nor a wrong clock withdraws a schedule.
    private Dictionary<Declaration, int> _roundsUnchanged = [];
    private bool _hasRegistered;
    private DateTimeOffset _latest;

    /// <summary>The job after this round; an equal one if nothing needs to be written.</summary>
    public StoredJob Declare(StoredJob? job, bool isClaimed, DateTimeOffset now)
    {
        _latest = now > _latest ? now : _latest;
        if (job is null)
        {
            return new StoredJob([new(own, now)], own.After(_hasRegistered ? now : started), null);
        }

        Declaration previous = job.Declarations[^1];
        Declaration[] declarations = WithOwn([.. job.Declarations.Where(each => !IsWithdrawn(each))], now);
        job = declarations.SequenceEqual(job.Declarations) ? job : job with { Declarations = declarations };
        if (job.InForce() != own || isClaimed || job.IsRequested())
        {
            return job;
        }

        if (WasClockAhead(job, now))
        {
            return job with { Next = own.After(now) };
        }

        if (job.Next.Schedule == own)
        {
            // Of the nodes that waited for a quorum with a new job, a later one may have registered first.
            bool isEarlier = !_hasRegistered && job.Last is null && started < job.Next.After;
            return isEarlier ? job with { Next = own.After(started) } : job;
        }

        if (IsOwed(job, now))
        {
            return job;
        }

        // An occurrence is not lost while this node waits for a quorum, or for the end of another schedule.
        // That schedule accounts for its time only if it ran the job.
        bool hasServed = IsWithdrawn(previous) && job.Last?.Ended >= job.Next.After;
        DateTimeOffset[] bounds = [job.Next.After, started, hasServed ? previous.Seen : default];
        return job with { Next = own.After(bounds.Max()) };
    }

    public void RoundSucceeded(StoredJob job)
    {
        _hasRegistered = true;
        _roundsUnchanged = job.Declarations.ToDictionary(d => d, d => _roundsUnchanged.GetValueOrDefault(d) + 1);
    }

    public void RoundFailed() => _roundsUnchanged.Clear();

    // Judged at a start, or by a node whose own clock was there. One that is merely slow must not keep rerunning a job.
    private bool WasClockAhead(StoredJob job, DateTimeOffset now) =>
        job.Next.After - now > MaxClockStep && (!_hasRegistered || job.Next.After <= _latest + (2 * RoundInterval));

    private bool IsWithdrawn(Declaration declaration) =>
        declaration.Schedule != own && _roundsUnchanged.GetValueOrDefault(declaration) >= SilentRounds;

    // An occurrence outlives its schedule if it has begun, or if a run is overdue by both schedules.
    private bool IsOwed(StoredJob job, DateTimeOffset now) =>
        job.Begun() is not null || (job.Next.Due <= now && own.After(job.Next.After).Due <= now);

    private Declaration[] WithOwn(List<Declaration> declarations, DateTimeOffset now)
    {
        int index = declarations.FindIndex(each => each.Schedule == own);
        TimeSpan interval = declarations.Count > 1 ? RoundInterval / 2 : UncontestedInterval;
        if (index < 0)
        {
            // Only a start brings a new schedule. A node that was merely cut off must not displace its successors.
            declarations.Insert(_hasRegistered ? 0 : declarations.Count, new(own, now));
        }
        else if ((now - declarations[index].Seen).Duration() >= interval)
        {
            declarations[index] = new(own, now);
        }

        return [.. declarations.TakeLast(MaxDeclarations)];
    }
}
