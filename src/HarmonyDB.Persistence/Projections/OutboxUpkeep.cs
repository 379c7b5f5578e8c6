using HarmonyDB.Collections;

namespace HarmonyDB.Persistence;

/// <summary>Bounds the ledgers of a projection's queues, and logs new ones. Not thread-safe.</summary>
internal sealed class OutboxUpkeep(Projection projection, ProjectionTerm term)
{
    private const int MaxQueues = 1024;

    // A ledger gains fewer blocks in this distance than one step deletes.
    private const long TrimDistance = QueueLedger.TrimStep / 4 * QueueLedger.PositionsPerBlock;

    private readonly Dictionary<string, long> _nextTrim = [];
    private readonly Queue<string> _due = new();

    /// <summary>Notes the queues that a batch has used, after its commit.</summary>
    /// <param name="outbox">The batch.</param>
    /// <param name="wasRebuilding">Whether the version had yet to reach the end of the journal.</param>
    public void Committed(WriterOutbox outbox, bool wasRebuilding)
    {
        if (_nextTrim.Count > MaxQueues)
        {
            _nextTrim.Clear();
        }

        foreach ((string queue, bool isNew) in outbox.Queues)
        {
            if (isNew && wasRebuilding && !projection.StartsAtEnd && term.Checkpoint.PreviousPosition is null)
            {
                term.Log.FillsQueue(queue);
            }

            if (isNew)
            {
                _ = term.WarnOfQueueElsewhereAsync(queue);
            }

            if (term.Checkpoint.Position >= _nextTrim.GetValueOrDefault(queue))
            {
                _due.Enqueue(queue);
            }
        }
    }

    /// <summary>Trims the ledgers that are due by one step, before a batch.</summary>
    public async ValueTask TrimAsync(CancellationToken token)
    {
        (long passed, string journal) = (term.Checkpoint.Position, term.Checkpoint.Definition.Journal);
        while (_due.TryDequeue(out string? queue))
        {
            int deleted = await term.QueueRunner
                .RunAsync(tx => new QueueLedger(tx, projection.Keys, journal, queue).TrimAsync(passed, token), token)
                .ConfigureAwait(false);
            _nextTrim[queue] = deleted == QueueLedger.TrimStep ? 0 : passed + TrimDistance;
        }
    }
}
