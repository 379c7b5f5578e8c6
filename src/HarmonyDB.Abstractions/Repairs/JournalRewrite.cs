using System.Diagnostics;

namespace HarmonyDB.Client;

/// <summary>One call of <see cref="JournalRepairs.RewriteAsync"/>. Its steps' records are its checkpoint.</summary>
internal sealed class JournalRewrite(
    IRepairableStreams streams,
    PassedProjections projections,
    string name,
    RepairOptions options,
    Func<StoredEvent, EventReplacement?> rewrite)
{
    // A step of this size needs no upload.
    private const int MaxStepBytes = 192 << 10;
    private const int BytesPerChange = 48;

    // Bounds a step's work, and the time between two reports, if the function leaves most events alone.
    private const int MaxExaminedEvents = 16 * RepairRules.MaxEventsPerStep;

    // While others write, the pause after a step is this many times as long as the step.
    private const int PauseFactor = 3;

    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);

    // After an unknown outcome, the records and the hashes show whether the step was applied.
    private static readonly RetryLoop Retries = new() { MaxTime = TimeSpan.FromMinutes(1) };

    private readonly ChangedPositions _changed = new();
    private RepairResult _result = new(RepairOutcome.Done);
    private long _lastRecord;
    private long _journalPosition;
    private bool _isJournalBusy;

    public async Task<RepairResult> RunAsync(string? tag, IProgress<RepairResult>? progress, CancellationToken token)
    {
        long end = _journalPosition = (await streams.StatisticsAsync(token).ConfigureAwait(false)).Position;
        var events = new EventQuery { Tag = tag, Through = end, IncludeSkipped = true };
        while (_result.Outcome == RepairOutcome.Done && _result.Position < end)
        {
            long started = Stopwatch.GetTimestamp();
            _isJournalBusy = false;
            _result = await Retries.IdempotentAsync(() => StepAsync(events, token), token).ConfigureAwait(false);
            progress?.Report(_result);
            if (_isJournalBusy)
            {
                TimeSpan pause = PauseFactor * Stopwatch.GetElapsedTime(started);
                await Task.Delay(pause < MaxPause ? pause : MaxPause, token).ConfigureAwait(false);
            }
        }

        return _result with { PassedProjections = await projections.FindAsync(_changed, token).ConfigureAwait(false) };
    }

    // Returns the result so far. It is the same as before if the step must be read again.
    private async Task<RepairResult> StepAsync(EventQuery events, CancellationToken token)
    {
        await TakeRecordsAsync(token).ConfigureAwait(false);
        long after = _result.Position;
        (List<(StoredEvent Seen, EventReplacement Replacement)> found, long through) =
            await ReadStepAsync(events with { After = after }, token).ConfigureAwait(false);

        // Another call may have rewritten these events before they were read. If it does so later, the hashes differ.
        await TakeRecordsAsync(token).ConfigureAwait(false);
        if (_result.Position != after)
        {
            return _result;
        }

        if (found is [])
        {
            return _result with { Position = through };
        }

        EventChange[] changes =
            [.. found.Select(e => new EventChange(e.Seen.Position, RepairRules.HashOf(e.Seen), e.Replacement))];
        RepairStepResult step = await streams
            .RepairAsync(new RepairStep(RepairKind.Replace, changes, options) { Rewrite = name }, token)
            .ConfigureAwait(false);

        // The step's own fence takes one position.
        _isJournalBusy = step.JournalPosition > _journalPosition + 1;
        _journalPosition = step.JournalPosition;
        switch (step.Outcome)
        {
            case RepairOutcome.Done:
                found.ForEach(e => _changed.Add(e.Seen, e.Replacement));
                return _result with
                {
                    Events = _result.Events + found.Count,
                    DeletedSnapshots = _result.DeletedSnapshots + step.DeletedSnapshots,
                    Position = through,
                };
            case RepairOutcome.EventChanged or RepairOutcome.EventMissing:
                return _result;
            default:
                StoredEvent rejected = found.Find(e => e.Seen.Position == step.RejectedPosition).Seen;
                return _result with { Outcome = step.Outcome, RejectedEvent = rejected };
        }
    }

    // The next replacements, and the position through which the events were examined.
    private async Task<(List<(StoredEvent, EventReplacement)>, long)> ReadStepAsync(
        EventQuery events, CancellationToken token)
    {
        List<(StoredEvent, EventReplacement)> found = [];
        long bytes = 0;
        int examined = 0;
        await foreach (IReadOnlyList<StoredEvent> page in streams.ReadAsync(events, token).ConfigureAwait(false))
        {
            foreach (StoredEvent seen in page)
            {
                if (rewrite(seen) is { } replacement && !JournalRepairs.IsSame(seen, replacement))
                {
                    found.Add((seen, replacement));
                    bytes += BytesPerChange + Math.Max(seen.Data.Length, replacement.Data.Length)
                        + (replacement.Tags?.Sum(tag => tag.Length) ?? 0);
                }

                if (found.Count == RepairRules.MaxEventsPerStep || bytes >= MaxStepBytes
                    || ++examined == MaxExaminedEvents)
                {
                    return (found, seen.Position);
                }
            }
        }

        return (found, events.Through);
    }

    // Moves past the steps that this call or another one with its name has committed.
    private async Task TakeRecordsAsync(CancellationToken token)
    {
        await foreach (RepairRecord record in streams.ListRepairsAsync(_lastRecord, token).ConfigureAwait(false))
        {
            _lastRecord = record.Number;
            if (record.Rewrite == name && record.LastPosition > _result.Position)
            {
                _result = _result with { Position = record.LastPosition };
            }
        }
    }
}
