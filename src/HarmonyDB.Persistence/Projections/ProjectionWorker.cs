using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>Runs a projection for one term: takes the events that are ready, handles them, and commits.</summary>
/// <remarks>A failure of the database ends the term. A failing event is recorded, and retried or parked.</remarks>
internal sealed class ProjectionWorker(ProjectionContext context, ProjectionTerm term)
{
    private const int MaxBatchEvents = 1000;
    private const int MaxErrorLength = 1000;
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(30);

    private readonly IProjectionSink _sink = context.Projection.CreateSink(term);

    // Up to this position events are handled one by one, to find the one that made a batch fail.
    private long _singlyThrough;
    private long _journalEnd = long.MaxValue;

    /// <summary>Describes a failed attempt. <paramref name="stored"/> is null if it is not an event's.</summary>
    public static ProjectionFailure Describe(Exception error, StoredEvent? stored, int attempts)
    {
        string text = $"{error.GetType().Name}: {error.Message}";
        return new ProjectionFailure(text[..Math.Min(text.Length, MaxErrorLength)], attempts, DateTimeOffset.UtcNow)
        {
            Position = stored?.Position ?? 0,
            PersistenceId = stored?.Stream,
            SequenceNumber = stored?.SequenceNumber ?? 0,
        };
    }

    /// <summary>Runs until it is cancelled or the term ends.</summary>
    /// <exception cref="TermEndedException">The term has ended.</exception>
    /// <exception cref="HarmonyException">The database has failed.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        if (term.Stored.Paused is not null)
        {
            await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(false);
        }

        while (true)
        {
            if (await TryStartAsync(cancellationToken).ConfigureAwait(false))
            {
                await RunUntilFailureAsync(cancellationToken).ConfigureAwait(false);
            }

            if (term.Failure is { } failure)
            {
                TimeSpan delay = FirstRetryDelay * Math.Pow(2, Math.Clamp(failure.Attempts - 1, 0, 16));
                await Task.Delay(delay < MaxRetryDelay ? delay : MaxRetryDelay, cancellationToken)
                    .ConfigureAwait(false);
            }
        }
    }

    private async Task<bool> TryStartAsync(CancellationToken cancellationToken)
    {
        ProjectionCheckpoint checkpoint;
        try
        {
            checkpoint = await _sink.StartAsync(term.Checkpoint, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            ProjectionFailure failure = NextAttempt(e, null);
            await term.CommitAsync(term.Checkpoint, failure, [], cancellationToken).ConfigureAwait(false);
            context.Log.Failed(failure, e);
            return false;
        }

        await CommitAsync(checkpoint with { ClusterId = term.ClusterId }, [], cancellationToken).ConfigureAwait(false);
        if (term.Failure is { Position: var failed }
            && await LastAsync(failed - 1, failed, cancellationToken).ConfigureAwait(false) == 0)
        {
            // The failing event was deleted.
            await term.CommitAsync(term.Checkpoint, null, [], cancellationToken).ConfigureAwait(false);
        }

        return true;
    }

    private async Task RunUntilFailureAsync(CancellationToken cancellationToken)
    {
        var feed = new EventFeed(context.Streams, context.Projection.Tag, term.Checkpoint.Position);
        await using (feed.ConfigureAwait(false))
        {
            while (true)
            {
                bool isSingle = term.Failure is not null || term.Checkpoint.Position < _singlyThrough;
                IReadOnlyList<StoredEvent> events =
                    await feed.PeekAsync(isSingle ? 1 : MaxBatchEvents, cancellationToken).ConfigureAwait(false);
                SinkResult result =
                    await HandleAsync(events, feed.MissedPosition, cancellationToken).ConfigureAwait(false);
                if (result.Error is { } error)
                {
                    await RecordAsync(error, [.. events.Skip(result.Handled).Take(result.Suspects)], cancellationToken)
                        .ConfigureAwait(false);
                    return;
                }

                feed.Advance(result.Handled);
            }
        }
    }

    // Handles a batch, and commits what has succeeded.
    private async Task<SinkResult> HandleAsync(
        IReadOnlyList<StoredEvent> events, long missedPosition, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        long started = Stopwatch.GetTimestamp();
        SinkResult result = events.Count == 0
            ? new SinkResult(0)
            : await _sink.HandleAsync(events, cancellationToken).ConfigureAwait(false);
        bool hasMissed = missedPosition > (term.Checkpoint.MissedPosition ?? 0);
        ProjectionCheckpoint next = term.Checkpoint with
        {
            Position = result.Handled > 0 ? events[result.Handled - 1].Position : term.Checkpoint.Position,
            TargetPosition = result.TargetPosition ?? term.Checkpoint.TargetPosition,
            MissedPosition = hasMissed ? missedPosition : term.Checkpoint.MissedPosition,
        };
        try
        {
            await CommitAsync(next, result.Writes, cancellationToken).ConfigureAwait(false);
        }
        catch (InvalidRequestException e) when (result.Writes.Count > 0)
        {
            // The writes break a limit of the database.
            return new SinkResult(0) { Error = e, Suspects = result.Handled };
        }

        if (hasMissed)
        {
            context.Log.Missed(missedPosition);
        }

        context.Metrics.RecordBatch(result.Handled, Stopwatch.GetElapsedTime(started));
        return result;
    }

    private async Task RecordAsync(Exception error, StoredEvent[] suspects, CancellationToken cancellationToken)
    {
        if (suspects is not [var failed])
        {
            _singlyThrough = suspects[^1].Position;
            context.Log.BatchFailed(suspects.Length, error);
            return;
        }

        ProjectionFailure failure = NextAttempt(error, failed);
        if (failure.Attempts >= context.Projection.ParkAfterAttempts)
        {
            var record = new PutRequest(context.Keys.ParkedAt(failed.Position), ProjectionJson.Encode(failure));
            await CommitAsync(term.Checkpoint with { Position = failed.Position }, [record], cancellationToken)
                .ConfigureAwait(false);
            context.Log.Parked(failure, error);
            context.Metrics.CountEvent("parked");
        }
        else
        {
            await term.CommitAsync(term.Checkpoint, failure, [], cancellationToken).ConfigureAwait(false);
            context.Log.Failed(failure, error);
            context.Metrics.CountEvent("failed");
        }
    }

    private ProjectionFailure NextAttempt(Exception error, StoredEvent? stored) => Describe(
        error, stored, term.Failure is { } last && last.Position == (stored?.Position ?? 0) ? last.Attempts + 1 : 1);

    // Commits progress. A failure is over once its event is passed.
    private async Task CommitAsync(
        ProjectionCheckpoint next, IReadOnlyList<TxnOperation> writes, CancellationToken cancellationToken)
    {
        // The end as of the previous commit counts too: in a busy journal there is always a newer event.
        if (!next.HasCaughtUp && next.Position < _journalEnd)
        {
            _journalEnd = await LastAsync(next.Position, long.MaxValue, cancellationToken).ConfigureAwait(false);
        }

        bool catchesUp = !next.HasCaughtUp && next.Position >= _journalEnd;
        ProjectionFailure? failure = term.Failure?.Position > next.Position ? term.Failure : null;
        await term.CommitAsync(catchesUp ? next with { HasCaughtUp = true } : next, failure, writes, cancellationToken)
            .ConfigureAwait(false);
        if (catchesUp)
        {
            context.Log.CaughtUp(next.Position);
        }
    }

    // The position of the projection's last event in a range; 0 if there is none.
    private async Task<long> LastAsync(long after, long through, CancellationToken cancellationToken)
    {
        var last = new EventQuery { Tag = context.Projection.Tag, After = after, Through = through, Last = 1 };
        IReadOnlyList<StoredEvent>? page = await context.Streams.ReadAsync(last, cancellationToken)
            .FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false);
        return page?[0].Position ?? 0;
    }
}
