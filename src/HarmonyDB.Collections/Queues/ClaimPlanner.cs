using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>A due item, as it is stored and decoded.</summary>
internal readonly record struct DueItem(KeyValue Stored, QueueRecord Record)
{
    /// <summary>Whether it is left to other nodes, which are running items now.</summary>
    public bool WaitsForBusyNodes { get; init; }
}

/// <summary>The nested transaction that claims an item, or without a claim makes it a dead letter.</summary>
internal sealed record ClaimPart(TxnRequest Request, QueueRecord Record, Demand? Demand, Claim? Claim);

/// <summary>Decides which due items go to which consumers. For one caller at a time.</summary>
internal sealed class ClaimPlanner(QueueStore store)
{
    private const int MaxRequestBytes = 512 * 1024;

    // The timestamp since which each plan has found a suspect.
    private long? _suspectsSince;

    public ClaimContention Contention { get; } = new();

    /// <summary>How many items the last plan has left for a later time, or for other nodes.</summary>
    public int Postponed { get; private set; }

    /// <summary>Plans one request. The caller owns the permits of its claims.</summary>
    public List<ClaimPart> Plan(DueItem[] due, IReadOnlyList<Demand> demands, int maxItems, long now)
    {
        List<ClaimPart> parts = [];
        var turns = new Queue<(Demand Demand, int Taken)>(demands.Select(demand => (demand, 0)));
        long bytes = 0;
        Postponed = 0;
        _suspectsSince = due.Any(IsSuspect) ? _suspectsSince ?? Stopwatch.GetTimestamp() : null;
        foreach (DueItem item in due.OrderByDescending(IsSuspect))
        {
            if (parts.Count == maxItems || bytes >= MaxRequestBytes || turns.Count == 0)
            {
                break;
            }

            if (PartFor(item, turns, now) is { } part)
            {
                // A burial has the record in both of its branches.
                parts.Add(part);
                bytes += (part.Claim is null ? 2 : 1) * ((4 * item.Stored.Key.Length) + item.Stored.Value.Length);
            }
        }

        return parts;
    }

    private bool IsSuspect(DueItem item) => Isolation.IsSuspect(item.Record, store.Retries);

    private ClaimPart? PartFor(DueItem item, Queue<(Demand Demand, int Taken)> turns, long now)
    {
        QueueRecord record = item.Record;
        if (record.Attempts >= store.Retries.MaxAttempts)
        {
            return new ClaimPart(Bury(item.Stored, record with { Due = now }), record, null, null);
        }

        (Demand demand, int taken) = turns.Peek();
        bool runsAlone = demand.IsWorker && IsSuspect(item);
        bool isLeftToOthers = store.Failures.IsInHeadStart(record, now, Contention) || item.WaitsForBusyNodes;
        if (runsAlone ? store.Held.Isolation.IsTaken : isLeftToOthers)
        {
            Postponed++;
            return null;
        }

        if (runsAlone)
        {
            // The worker gets nothing else, so it becomes idle.
            turns.Dequeue();
            bool isReady = demand.IsIdle!() || Stopwatch.GetElapsedTime(_suspectsSince!.Value) > Isolation.Patience;
            IDisposable? permit = isReady ? store.Held.Isolation.TryEnter() : null;
            Postponed += permit is null ? 1 : 0;
            return permit is null ? null : Take(item, demand, now, isPrefetched: false, permit);
        }

        // The later half of an item's attempts is never prefetched, so crashes cannot spend it in a buffer.
        bool isPrefetched = taken >= demand.FreeSlots;
        if (isPrefetched && record.Attempts >= store.Retries.MaxAttempts / 2)
        {
            return null;
        }

        turns.Dequeue();
        if (taken + 1 < demand.MaxItems)
        {
            turns.Enqueue((demand, taken + 1));
        }

        return Take(item, demand, now, isPrefetched, null);
    }

    private ClaimPart Take(DueItem item, Demand demand, long now, bool isPrefetched, IDisposable? permit)
    {
        QueueRecord record = item.Record;
        int attempt = record.Attempts + 1;
        long until = now + demand.ClaimFor.Ticks + (isPrefetched ? demand.BufferFor.Ticks : 0);
        long backoff = attempt < store.Retries.MaxAttempts ? store.Retries.TicksAfter(attempt) : 0;
        ItemNotes notes = demand.IsWorker ? record.Notes with { Holder = store.Runner.NodeName } : record.Notes;
        QueueRecord claimed =
            record with { Due = until + backoff, Attempts = attempt, Notes = notes, LastAttempt = null };
        byte[] receipt = claimed.NewReceipt();
        TxnRequest request = Replace(
            item.Stored,
            new PutRequest(claimed.Key(store.Keys), claimed.ToBytes()) { IsImmutable = true },
            new PutRequest(store.Keys.Entry(record.Id), receipt) { IsImmutable = true });
        var claim = new Claim(claimed, receipt, record.Due, until) { IsPrefetched = isPrefetched, Permit = permit };
        return new ClaimPart(request, record, demand, claim);
    }

    private TxnRequest Bury(KeyValue item, QueueRecord record) => Replace(
        item,
        new DeleteRangeRequest(store.Keys.Entry(record.Id)),
        new TxnRequest
        {
            Compares = [TxnCompare.ModRevision(store.DeadLetterKey(record.Id), TxnCompareResult.Equal, 0)],
            Success = [new PutRequest(store.DeadLetterKey(record.Id), record.ToBytes())],
            Failure = [new PutRequest(store.DeadLetterKey(DeadLetterIds.Unique(record.Id)), record.ToBytes())],
        });

    private static TxnRequest Replace(KeyValue item, TxnOperation first, TxnOperation second) => new()
    {
        Compares = [TxnCompare.ModRevision(item.Key, TxnCompareResult.Equal, item.ModRevision)],
        Success = [new DeleteRangeRequest(item.Key), first, second],
    };
}
