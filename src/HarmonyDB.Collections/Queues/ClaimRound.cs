using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Reads the head of a queue and claims its due items for waiting consumers in one request. Each item is a nested
/// transaction, so losing a race for it costs only that item. For one caller at a time.
/// </summary>
internal sealed class ClaimRound(QueueStore store)
{
    private const int MaxPostponed = 256;
    private const int MaxHeadBytes = 2 << 20;

    private readonly ClaimPlanner _planner = new(store);
    private readonly OtherWorkers _others = new(store);
    private KeyValue? _descriptor;
    private int _largestItemBytes = QueueLimits.MaxItemBytes;
    private int _maxItems = QueueLimits.MaxBatchItems;
    private int _watches;
    private int _coveredWatches;

    /// <inheritdoc cref="ClaimContention.Pause"/>
    public TimeSpan Pause => Contention.Pause;

    /// <summary>Whether the last round has left due items, which its result does not cover.</summary>
    public bool HasPostponed => _planner.Postponed > 0;

    private ClaimContention Contention => _planner.Contention;

    /// <summary>Makes the next read linearizable, so that it finds all that precedes a watch. Thread-safe.</summary>
    public void NoteNewWatch() => Interlocked.Increment(ref _watches);

    /// <summary>Serves the demands that it can, with items that were due by a time in UTC ticks.</summary>
    /// <returns>UTC ticks before which no item that was read or claimed is due.</returns>
    public async Task<long> RunAsync(IReadOnlyList<Demand> demands, long dueBy, CancellationToken token)
    {
        int wanted = Math.Min(_maxItems, demands.Sum(demand => demand.MaxItems));
        int postponed = Math.Min(MaxPostponed, _planner.Postponed);
        RangeResult head = await ReadHeadAsync(Contention.Choices(wanted) + postponed, token).ConfigureAwait(false);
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
        if (_descriptor is null)
        {
            // The queue does not exist, or was dropped since the read. The watch reports new items.
            (due, next) = ([], long.MaxValue);
        }

        DueItem[] items = await DecodeAsync(due, demands.Any(demand => demand.IsWorker), token).ConfigureAwait(false);
        if (items.Any(item => store.Failures.WaitsForBusyNodes(item.Record))
            && await _others.AreBusyAsync(demands.Min(demand => demand.ClaimFor), token).ConfigureAwait(false))
        {
            items = Array.ConvertAll(
                items, item => item with { WaitsForBusyNodes = store.Failures.WaitsForBusyNodes(item.Record) });
        }

        if (Contention.IsContended)
        {
            Random.Shared.Shuffle(items);
        }

        now = store.Now;
        List<ClaimPart> parts = _planner.Plan(items, demands, _maxItems, now);
        if (parts.Count == 0)
        {
            // Another read at once helps only if it reaches further behind the postponed items.
            return next > 0 || Math.Min(MaxPostponed, _planner.Postponed) > postponed ? next : long.MaxValue;
        }

        await DeliverAsync(await RaceAsync(parts, _descriptor!).ConfigureAwait(false), now).ConfigureAwait(false);
        return _descriptor is null || parts.Count < due.Length
            ? 0
            : Math.Min(next, parts.Min(part => part.Claim?.Record.Due ?? next));
    }

    // Returns the parts that have succeeded.
    private async Task<List<ClaimPart>> RaceAsync(List<ClaimPart> parts, KeyValue descriptor)
    {
        List<ClaimPart> won = [];
        try
        {
            long sent = Stopwatch.GetTimestamp();
            TxnResult result = await SendAsync(new TxnRequest
            {
                Compares = [TxnCompare.ModRevision(descriptor.Key, TxnCompareResult.Equal, descriptor.ModRevision)],
                Success = [.. parts.Select(part => part.Request)],
            }).ConfigureAwait(false);
            if (!result.Succeeded)
            {
                _descriptor = null;
                return won;
            }

            won.AddRange(parts.Where((_, i) => ((TxnResult)result.Results[i]).Succeeded));
            Contention.Record(parts.Count, won.Count, Stopwatch.GetElapsedTime(sent));
            return won;
        }
        finally
        {
            parts.Find(part => part.Claim?.Permit is not null && !won.Contains(part))?.Claim!.Permit!.Dispose();
        }
    }

    private async Task<TxnResult> SendAsync(TxnRequest request)
    {
        try
        {
            request = request with { Class = CommitRequest.ClassOf(request) };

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
        int limit = Math.Min(wanted, MaxHeadBytes / _largestItemBytes);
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

    // A receipt changes only with its item, so a claim that succeeds has read the right notes.
    private async Task<DueItem[]> DecodeAsync(KeyValue[] due, bool withNotes, CancellationToken token)
    {
        QueueRecord[] records = [.. due.Select(item => QueueRecord.ParseItem(store.Stored.Name, store.Keys, item))];
        var reader = new SnapshotReader(store.Runner.Database, store.Runner.Optimistic);
        IEnumerable<int> noted = Enumerable.Range(0, withNotes ? due.Length : 0)
            .Where(i => records[i].Attempts > 0 || QueueSpans.HasListeners);
        foreach (int[] some in noted.Chunk(QueueLimits.MaxBatchItems))
        {
            byte[][] keys = Array.ConvertAll(some, i => store.Keys.Entry(records[i].Id));
            foreach ((int i, KeyValue? receipt) in some.Zip(await reader.GetAsync(keys, token).ConfigureAwait(false)))
            {
                records[i] = receipt is null ? records[i] : records[i].FoundDue(ItemNotes.Parse(receipt.Value.Span));
            }
        }

        return [.. due.Zip(records, (stored, record) => new DueItem(stored, record))];
    }

    private async Task DeliverAsync(List<ClaimPart> won, long now)
    {
        foreach (ClaimPart part in won)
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
        foreach (var group in won.Where(part => part.Demand is not null).GroupBy(p => p.Demand!))
        {
            List<Claim> claims = [.. group.Select(part => part.Claim!)];
            unwanted.AddRange(group.Key.Done.TrySetResult(claims) ? [] : claims);
        }

        await store.ReleaseAsync(unwanted).ConfigureAwait(false);
    }
}
