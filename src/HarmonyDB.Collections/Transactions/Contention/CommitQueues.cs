using System.Diagnostics;

namespace HarmonyDB.Collections;

/// <summary>
/// Leads the transactions of a process that would conflict into the same <see cref="CommitQueue"/>. Thread-safe.
/// </summary>
internal sealed class CommitQueues(TransactionRunner runner)
{
    private const int MaxClaimsOfCall = 64;

    // The callers of a batch come back one by one. They must find their queue, or all but one would lose.
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<byte[], Claim> _claims = new(ByteOrder.Instance);
    private long _sweptAt;
    private CommitQueue? _outrun;

    /// <summary>Guards all queues, and the places of their calls.</summary>
    public Lock Gate { get; } = new();

    public UpdatesInFlight InFlight { get; } = new();

    private TimeProvider Clock => runner.Scheduler.Clock;

    /// <summary>Whether a commit would conflict with a queued call, and so is not worth sending.</summary>
    public bool HasRivalOf(TouchedLines lines)
    {
        // Without the lock: a wrong guess only costs a conflict.
        if (_claims.Count == 0 || lines.IsEmpty)
        {
            return false;
        }

        Line[] wanted = Claimable(lines.All);
        lock (Gate)
        {
            Sweep();
            return Array.Exists(wanted, line => RivalIn(line) is not null);
        }
    }

    /// <summary>The number of queued calls that write a line, those in a commit included.</summary>
    public int CountWriters(Line line)
    {
        lock (Gate)
        {
            return _claims.GetValueOrDefault(line.Tickets.Start)?.Writers ?? 0;
        }
    }

    /// <summary>Puts a call at the end of the queue of its rivals, or of a new one.</summary>
    public void Join(QueuedCall call)
    {
        call.Claimed = Claimable(call.Lines);
        call.IsQueued = true;
        call.Joined = Stopwatch.GetTimestamp();
        call.Next = new(TaskCreationOptions.RunContinuationsAsynchronously);
        CommitQueue queue;
        lock (Gate)
        {
            Sweep();
            queue = QueueFor(call);
            foreach (Line line in call.Claimed)
            {
                Claim claim = _claims.GetValueOrDefault(line.Tickets.Start) ?? (_claims[line.Tickets.Start] = new());
                claim.Queue = IsUnused(claim) ? queue : claim.Queue;
                claim.HasHadRivals |= line.ConflictsWith(claim.Use);
                claim.Count(line, 1);
            }

            call.Queue = queue;
            queue.AddLast(call);
        }

        queue.Start();
    }

    /// <summary>Waits until a queue calls on a call, or its time is over.</summary>
    /// <exception cref="OperationCanceledException">It was cancelled, and has left its queue.</exception>
    public async ValueTask<Slot> WaitAsync(QueuedCall call, TimeSpan timeout)
    {
        Task<Slot> next = call.Next.Task;
        for (; !next.IsCompleted; timeout = RecheckInterval)
        {
            await runner.Scheduler.AfterAsync(next).WaitAsync(timeout, call.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!next.IsCompleted && TryGiveUp(call))
            {
                await (call.KeepsOrder && call.Token.IsCancellationRequested ? Task.CompletedTask : call.SharedRun)
                    .ConfigureAwait(false);
                call.Token.ThrowIfCancellationRequested();
                return new Slot(SlotKind.Late);
            }
        }

        // Two attempts of one call never overlap.
        await call.SharedRun.ConfigureAwait(false);
        return await next.ConfigureAwait(false);
    }

    /// <summary>Ends the attempt that a call has made alone. It either keeps its place, or leaves.</summary>
    public void EndAttempt(QueuedCall call, AttemptOutcome outcome, TurnUse use, bool keepsPlace)
    {
        TaskCompletionSource<AttemptEnd> attempt = call.Attempt;
        call.IsQueued = keepsPlace;
        CommitQueue queue;
        lock (Gate)
        {
            queue = call.Queue!.Current;
            if (keepsPlace)
            {
                call.Next = new(TaskCreationOptions.RunContinuationsAsynchronously);
                queue.AddFirst([call]);
            }
            else
            {
                Leave(call);
            }
        }

        attempt.SetResult(new(outcome, use));
        queue.Start();
    }

    /// <summary>Takes a call out of its queue, if it is in one. Hold <see cref="Gate"/>.</summary>
    public void Leave(QueuedCall call)
    {
        if (call.Queue?.Current is not { } queue)
        {
            return;
        }

        call.Place.List?.Remove(call.Place);
        call.Queue = null;
        foreach (Line line in call.Claimed)
        {
            Claim claim = _claims[line.Tickets.Start];
            claim.Count(line, -1);
            if (line.Use == LineUse.Updates && (claim.HasHadRivals || queue.IsContended))
            {
                claim.ContendedAt = Clock.GetTimestamp();
            }

            claim.HasHadRivals &= claim.Use != LineUse.None;
            if (IsUnused(claim))
            {
                _claims.Remove(line.Tickets.Start);
            }
        }
    }

    /// <summary>
    /// Merges the queues whose commits fix positions, since those would outrun each other. Hold <see cref="Gate"/>.
    /// </summary>
    public void NoteOutrun(CommitQueue queue)
    {
        if (_outrun?.Current is { IsIdle: false } other && other != queue)
        {
            queue.MergeInto(other);
        }
        else
        {
            _outrun = queue;
        }
    }

    private static Line[] Claimable(IEnumerable<Line> lines) =>
        [.. lines.Where(line => !line.IsWide).Take(MaxClaimsOfCall)];

    // A call stays in a commit that is under way. Outside of its queue it would also wait for the same room.
    private bool TryGiveUp(QueuedCall call)
    {
        lock (Gate)
        {
            bool mayLeave = call.Place.List is not null && !call.Queue!.Current.HasWaitedForRoom;
            if (call.Next.Task.IsCompleted || !(mayLeave || call.Token.IsCancellationRequested))
            {
                return false;
            }

            Leave(call);
            return true;
        }
    }

    // Queues that one call connects would conflict with each other, so they merge into the longest.
    private CommitQueue QueueFor(QueuedCall call)
    {
        CommitQueue? chosen = null;
        foreach (Line line in call.Claimed)
        {
            // Readers that keep losing to another process wait for one turn together.
            Line wanted = call.LossesInTurn > 0 && line.IsRead ? line with { Use = LineUse.Updates } : line;
            if (RivalIn(wanted) is not { } rival || rival == chosen)
            {
                continue;
            }

            (CommitQueue? shorter, chosen) = chosen?.Count >= rival.Count ? (rival, chosen) : (chosen, rival);
            shorter?.MergeInto(chosen);
        }

        return chosen ?? new CommitQueue(runner, this);
    }

    private CommitQueue? RivalIn(Line line) =>
        _claims.GetValueOrDefault(line.Tickets.Start) is { } claim && (line.ConflictsWith(claim.Use) || Lingers(claim))
            ? claim.Queue.Current
            : null;

    private bool Lingers(Claim claim) => claim.ContendedAt is { } then && Clock.GetElapsedTime(then) < Linger;

    private bool IsUnused(Claim claim) => claim.Use == LineUse.None && !Lingers(claim);

    private void Sweep()
    {
        if (Clock.GetElapsedTime(_sweptAt) < SweepInterval)
        {
            return;
        }

        _sweptAt = Clock.GetTimestamp();
        foreach ((byte[] line, Claim claim) in _claims)
        {
            if (IsUnused(claim))
            {
                _claims.Remove(line);
            }
        }
    }

    /// <summary>The queued calls that use a line.</summary>
    private sealed class Claim
    {
        public CommitQueue Queue { get; set; } = null!;

        public int Readers { get; private set; }

        public int Writers { get; private set; }

        public LineUse Use => (Readers > 0 ? LineUse.Reads : default) | (Writers > 0 ? LineUse.Writes : default);

        /// <summary>Whether two calls have conflicted over it since it was last free.</summary>
        public bool HasHadRivals { get; set; }

        public long? ContendedAt { get; set; }

        public void Count(Line line, int calls)
        {
            Readers += line.IsRead ? calls : 0;
            Writers += line.IsWritten ? calls : 0;
        }
    }
}
