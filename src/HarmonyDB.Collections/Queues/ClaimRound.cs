using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Reads the head of a queue and claims its due items for waiting consumers in one request. Each item is a nested
/// transaction, so losing a race for it costs only that item. For one caller at a time.
/// </summary>
internal sealed class ClaimRound(QueueStore store)
{
    private const int MaxRequestBytes = 512 * 1024;
    private const int MaxHeadBytes = 2 << 20;

    private readonly ClaimContention _contention = new();
    private KeyValue? _descriptor;
    private int _largestItemBytes = QueueLimits.MaxItemBytes;
    private int _maxItems = QueueLimits.MaxBatchItems;
    private int _watches;
    private int _coveredWatches;

    /// <inheritdoc cref="ClaimContention.Pause"/>
    public TimeSpan Pause => _contention.Pause;

    /// <summary>Makes the next read linearizable, so that it finds all that precedes a watch. Thread-safe.</summary>
    public void NoteNewWatch() => Interlocked.Increment(ref _watches);

    /// <summary>Serves the demands that it can, with items that were due by a time in UTC ticks.</summary>
    /// <returns>UTC ticks before which no item that was read or claimed is due.</returns>
    public async Task<long> RunAsync(IReadOnlyList<Demand> demands, long dueBy, CancellationToken token)
    {
        int wanted = Math.Min(_maxItems, demands.Sum(demand => demand.MaxItems));
        RangeResult head = await ReadHeadAsync(wanted, token).ConfigureAwait(false);
        if (_descriptor is null)
        {
            Transaction read = store.Runner.BeginRead();
            await store.Stored.OpenAsync(read, null, token).ConfigureAwait(false);
            _descriptor = await read.GetAsync(store.Keys.Definition, token).ConfigureAwait(false);
        }

        long now = store.Now;
        KeyValue[] due = [.. head.KeyValues.TakeWhile(item => DueOf(item) <= Math.Min(now, dueBy))];
        long next = due.Length < head.KeyValues.Count ? DueOf(head.KeyValues[due.Length])
            : head.More ? 0
            : long.MaxValue;
        if (due.Length == 0 || _descriptor is null)
        {
            // Without a descriptor the queue was dropped since the read. The watch reports new items.
            return due.Length == 0 ? next : long.MaxValue;
        }

        if (_contention.IsContended)
        {
            Random.Shared.Shuffle(due);
        }

        List<Part> parts = Plan(due, demands, now);
        var request = new TxnRequest
        {
            Compares = [TxnCompare.ModRevision(_descriptor.Key, TxnCompareResult.Equal, _descriptor.ModRevision)],
            Success = [.. parts.Select(part => part.Request)],
        };

        long sent = Stopwatch.GetTimestamp();
        TxnResult result = await SendAsync(request).ConfigureAwait(false);
        if (!result.Succeeded)
        {
            _descriptor = null;
            return 0;
        }

        List<Part> won = [.. parts.Where((_, i) => ((TxnResult)result.Results[i]).Succeeded)];
        _contention.Record(parts.Count, won.Count, Stopwatch.GetElapsedTime(sent));
        await DeliverAsync(won, now).ConfigureAwait(false);
        return parts.Count < due.Length ? 0 : Math.Min(next, parts.Min(part => part.Claim?.Record.Due ?? next));
    }

    private async Task<TxnResult> SendAsync(TxnRequest request)
    {
        try
        {
            // Not cancelled: claims whose consumer has left are given back, which needs the result.
            TxnResult result = await store.Runner.Database.TxnAsync(request).ConfigureAwait(false);
            _maxItems = Math.Min(QueueLimits.MaxBatchItems, _maxItems + 1);
            return result;
        }
        catch (DiskSpaceException)
        {
            // A full store may still have room for fewer items.
            _maxItems = 1;
            throw;
        }
    }

    private long DueOf(KeyValue item) => QueueRecord.DueOf(store.Keys, item.Key.Span);

    // At the newest revision and without a count, so that the cost does not depend on the queue's depth or history.
    private async Task<RangeResult> ReadHeadAsync(int wanted, CancellationToken token)
    {
        var all = KeyRange.Of(store.Keys.Due);
        int limit = Math.Min(_contention.Choices(wanted), MaxHeadBytes / _largestItemBytes);
        int watches = Volatile.Read(ref _watches);
        var request = new RangeRequest(all.Start, all.End)
        {
            Limit = Math.Max(1, limit),
            WithoutCount = true,

            // The claim compares each item, and the watch reports those that a local read misses.
            Consistency = watches == _coveredWatches ? store.Runner.Optimistic : ReadConsistency.Linearizable,
        };
        RangeResult head = await store.Runner.Database.RangeAsync(request, token).ConfigureAwait(false);
        _coveredWatches = watches;
        if (head.KeyValues.Count > 0)
        {
            _largestItemBytes = head.KeyValues.Max(item => item.Key.Length + item.Value.Length);
        }

        return head;
    }

    private List<Part> Plan(KeyValue[] due, IReadOnlyList<Demand> demands, long now)
    {
        List<Part> parts = [];
        var turns = new Queue<(Demand Demand, int Taken)>(demands.Select(demand => (demand, 0)));
        long bytes = 0;
        foreach (KeyValue item in due)
        {
            if (parts.Count == _maxItems || bytes >= MaxRequestBytes || turns.Count == 0)
            {
                break;
            }

            var record = QueueRecord.ParseItem(store.Stored.Name, store.Keys, item);
            bool isPrefetched = turns.Peek().Taken >= turns.Peek().Demand.FreeSlots;
            if (record.Attempts >= store.Retries.MaxAttempts)
            {
                parts.Add(new Part(Bury(item, record with { Due = now }), record, null, null));
                bytes += (2 * item.Key.Length) + item.Value.Length;
            }
            else if (!isPrefetched || record.Attempts < store.Retries.MaxAttempts / 2)
            {
                // The later half of an item's attempts is never prefetched, so crashes cannot spend it in a buffer.
                (Demand demand, int taken) = turns.Dequeue();
                parts.Add(Take(item, record, demand, now, isPrefetched));
                if (taken + 1 < demand.MaxItems)
                {
                    turns.Enqueue((demand, taken + 1));
                }
            }

            bytes += (4 * item.Key.Length) + item.Value.Length;
        }

        return parts;
    }

    private Part Take(KeyValue item, QueueRecord record, Demand demand, long now, bool isPrefetched)
    {
        int attempt = record.Attempts + 1;
        long until = now + demand.ClaimFor.Ticks + (isPrefetched ? demand.BufferFor.Ticks : 0);
        long backoff = attempt < store.Retries.MaxAttempts ? store.Retries.TicksAfter(attempt) : 0;
        QueueRecord claimed = record with { Due = until + backoff, Attempts = attempt };
        byte[] receipt = claimed.NewReceipt();
        TxnRequest request = Replace(
            item,
            new PutRequest(claimed.Key(store.Keys), claimed.ToBytes()) { IsImmutable = true },
            new PutRequest(store.Keys.Entry(record.Id), receipt) { IsImmutable = true });
        var claim = new Claim(claimed, receipt, record.Due, until) { IsPrefetched = isPrefetched };
        return new Part(request, record, demand, claim);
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

    private async Task DeliverAsync(List<Part> won, long now)
    {
        foreach (Part part in won)
        {
            if (part.Claim is not { } claim)
            {
                store.ReportBuried(part.Record);
            }
            else
            {
                store.Held.Add(store, claim);
                CollectionMetrics.Item(store.Stored.Name, "claimed");
                CollectionMetrics.Waited(store.Stored.Name, TimeSpan.FromTicks(now - claim.WasDue));
            }
        }

        List<Claim> unwanted = [];
        foreach (IGrouping<Demand, Part> group in won.Where(part => part.Demand is not null).GroupBy(p => p.Demand!))
        {
            List<Claim> claims = [.. group.Select(part => part.Claim!)];
            unwanted.AddRange(group.Key.Done.TrySetResult(claims) ? [] : claims);
        }

        await store.ReleaseAsync(unwanted).ConfigureAwait(false);
    }

    private sealed record Part(TxnRequest Request, QueueRecord Record, Demand? Demand, Claim? Claim);
}
