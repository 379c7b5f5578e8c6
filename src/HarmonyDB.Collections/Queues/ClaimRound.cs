using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Reads the head of a queue and claims its due items for waiting consumers in one request. Each item is a nested
/// transaction, so losing a race for it costs only that item. For one caller at a time.
/// </summary>
internal sealed class ClaimRound(QueueStore store, WorkerRules? worker = null)
{
    private const int MaxHeadItems = 256;
    private const int MaxHeadBytes = 2 << 20;
    private const int MaxRequestBytes = 512 * 1024;

    // A lost claim is replicated like any other. So a loser reads more items for a while, and chooses at random.
    private const int Spread = 8;
    private const int ContendedRounds = 32;

    private KeyValue? _descriptor;
    private int _largestItemBytes = QueueLimits.MaxItemBytes;
    private int _maxItems = QueueLimits.MaxBatchItems;
    private int _contendedRounds;
    private int _leftItems;
    private int _watches;
    private int _coveredWatches;
    private volatile bool _mayHaveLeftItems;

    public SkippedHead Skipped { get; } = new();

    /// <summary>Whether the worker's rules have left a due item, or are deciding on one. Thread-safe.</summary>
    public bool MayHaveLeftItems => _mayHaveLeftItems;

    /// <summary>Makes the next read linearizable, so that it finds all that precedes a watch. Thread-safe.</summary>
    public void NoteNewWatch() => Interlocked.Increment(ref _watches);

    /// <summary>Serves the demands that it can.</summary>
    /// <returns>UTC ticks before which no item that was read or claimed can be claimed.</returns>
    public async Task<long> RunAsync(IReadOnlyList<Demand> demands, CancellationToken token)
    {
        int wanted = Math.Min(_maxItems, demands.Sum(demand => demand.MaxItems));
        int choices = (wanted * (_contendedRounds > 0 ? Spread : 1)) + (2 * _leftItems);
        RangeResult head = await ReadHeadAsync(Math.Min(MaxHeadItems, choices), token).ConfigureAwait(false);
        if (_descriptor is null)
        {
            Transaction read = store.Runner.BeginRead();
            await store.Stored.OpenAsync(read, null, token).ConfigureAwait(false);
            _descriptor = await read.GetAsync(store.Keys.Definition, token).ConfigureAwait(false);
        }

        long now = store.Now;
        KeyValue[] due = [.. head.KeyValues.TakeWhile(item => DueOf(item) <= now)];
        long next = due.Length < head.KeyValues.Count ? DueOf(head.KeyValues[due.Length])
            : head.More ? 0
            : long.MaxValue;
        if (_descriptor is null)
        {
            // The queue does not exist, or was dropped since the read. The watch reports new items.
            (due, next) = ([], long.MaxValue);
        }

        QueueRecord[] items = await DecodeAsync(due, token).ConfigureAwait(false);
        now = store.Now;
        _mayHaveLeftItems = true;
        var plan = new ClaimPlan(store.Retries, demands, worker, now);
        List<ClaimPart> parts = Fill(plan, due, items, now);
        long wakeAt = Math.Min(plan.WakeAt, Skipped.Until);
        (next, _mayHaveLeftItems) = (Math.Min(next, wakeAt), wakeAt < long.MaxValue);
        if (parts.Count == 0)
        {
            return next;
        }

        await DeliverAsync(await RaceAsync(parts, _descriptor!).ConfigureAwait(false), now).ConfigureAwait(false);
        return _descriptor is null || parts.Count < due.Length
            ? 0
            : Math.Min(next, parts.Min(part => part.Claim?.Record.Due ?? next));
    }

    // Offers the plan as many items as fit into one request.
    private List<ClaimPart> Fill(ClaimPlan plan, KeyValue[] due, QueueRecord[] items, long now)
    {
        int[] order = [.. Enumerable.Range(0, due.Length)];
        Random.Shared.Shuffle(_contendedRounds > 0 ? order : []);
        List<ClaimPart> parts = [];
        HashSet<int> left = [];
        long bytes = 0;
        foreach (int i in order.TakeWhile(_ => !plan.IsFull && parts.Count < _maxItems && bytes < MaxRequestBytes))
        {
            if (plan.Offer(items[i]) is { } choice)
            {
                // A burial has the record in both of its branches.
                parts.Add(ClaimPart.Of(store, due[i], choice, worker is not null, now));
                bytes += (choice.Demand is null ? 2 : 1) * ((4 * due[i].Key.Length) + due[i].Value.Length);
            }
            else if (worker is not null)
            {
                left.Add(i);
            }
        }

        _leftItems = left.Count;
        if (due.TakeWhile((_, i) => left.Contains(i)).LastOrDefault() is { } last)
        {
            Skipped.Skip(last.Key, DueOf(last), plan.WakeAt);
        }

        return parts;
    }

    // Returns the parts that have succeeded.
    private async Task<List<ClaimPart>> RaceAsync(List<ClaimPart> parts, KeyValue descriptor)
    {
        List<ClaimPart> won = [];
        try
        {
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
            _contendedRounds = won.Count < parts.Count ? ContendedRounds : Math.Max(0, _contendedRounds - 1);
            return won;
        }
        finally
        {
            parts.FindAll(part => part.Claim?.Permit is not null && !won.Contains(part))
                .ForEach(part => part.Claim!.Permit!.Dispose());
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
        KeyRange all = KeyRange.Of(store.Keys.Due).After(Skipped.BeginRead(store.Now));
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
    private async Task<QueueRecord[]> DecodeAsync(KeyValue[] due, CancellationToken token)
    {
        QueueRecord[] records = [.. due.Select(item => QueueRecord.ParseItem(store.Stored.Name, store.Keys, item))];
        var reader = new SnapshotReader(store.Runner.Database, store.Runner.Optimistic);
        IEnumerable<int> noted = Enumerable.Range(0, worker is null ? 0 : due.Length)
            .Where(i => records[i].Attempts > 0 || QueueSpans.HasListeners);
        foreach (int[] some in noted.Chunk(QueueLimits.MaxBatchItems))
        {
            byte[][] keys = Array.ConvertAll(some, i => store.Keys.Entry(records[i].Id));
            foreach ((int i, KeyValue? receipt) in some.Zip(await reader.GetAsync(keys, token).ConfigureAwait(false)))
            {
                records[i] = receipt is null ? records[i] : records[i].FoundDue(ItemNotes.Parse(receipt.Value.Span));
            }
        }

        return records;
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
