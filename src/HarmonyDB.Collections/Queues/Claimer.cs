using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Claims items on behalf of waiting consumers. Each worker has its own claimer; all other consumers of one queue
/// object share one. It sends a request only when a consumer waits and an item may be due, which it learns from a
/// watch.
/// </summary>
internal sealed class Claimer : IDisposable
{
    private readonly QueueStore _store;
    private readonly WorkerRules? _worker;
    private readonly ClaimRound _round;
    private readonly StoredRoster? _roster;
    private readonly Task _rosterUpdates = Task.CompletedTask;
    private readonly Wakeup _itemIsDue;
    private readonly Wakeup _consumerWaits;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Demand> _demands = [];
    private Exception? _failure;

    public Claimer(QueueStore store, WorkerRules? worker = null)
    {
        _store = store;
        _worker = worker;
        _round = new ClaimRound(store, worker);
        Scheduler scheduler = store.Scheduler;
        _itemIsDue = new(store.Runner.Time, scheduler);
        _consumerWaits = new(store.Runner.Time, scheduler);
        if (worker is not null)
        {
            worker.Isolation.Freed += Reconsider;
            worker.WaitMayHaveEnded += Reconsider;
            _roster = new StoredRoster(store, worker.Roster);
            _rosterUpdates = scheduler.RunAsync(() => RepeatAsync(_ => _roster.UpdateAsync(Reconsider, _stop.Token)));
        }

        _ = scheduler.RunAsync(() => RepeatAsync(WatchAsync));
        store.Held.AddClaimer(scheduler.RunAsync(() => RepeatAsync(_ => ClaimAsync())));
    }

    /// <summary>The number of consumers. Guarded by the lock of the queue that owns this.</summary>
    public int Consumers { get; set; }

    public bool HasFailed => Volatile.Read(ref _failure) is not null;

    /// <summary>Waits for at least one item.</summary>
    public async Task<List<Claim>> TakeAsync(Demand demand, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        lock (_demands)
        {
            if (_failure is not null)
            {
                demand.Done.SetException(_failure);
            }

            _demands.RemoveAll(earlier => earlier.Done.Task.IsCanceled);
            _demands.Add(demand);
        }

        _consumerWaits.Set(0);
        using CancellationTokenRegistration registration = token.Register(() => demand.Done.TrySetCanceled(token));
        await _store.Scheduler.AfterAsync(demand.Done.Task).ConfigureAwait(false);
        return await demand.Done.Task.ConfigureAwait(false);
    }

    public void Dispose()
    {
        _worker?.Isolation.Freed -= Reconsider;
        _stop.Cancel();
    }

    /// <summary>
    /// Stops claiming, and removes its worker from the queue's stored list of workers. It never fails.
    /// </summary>
    public Task LeaveAsync()
    {
        Dispose();
        return _roster?.LeaveAsync(_rosterUpdates) ?? Task.CompletedTask;
    }

    // Retry errors that affect only one watch or one request, so that they do not end the consumer.
    private static bool IsRetryable(HarmonyException e) => e.IsTransient
        || e is CorruptClusterException or ServerFailedException or CompactedRevisionException
            or ClusterChangedException;

    // Runs a step until the claimer stops. A long step reports through its argument that the database works again.
    private async Task RepeatAsync(Func<Action, Task> step)
    {
        int failures = 0;
        Action recovered = () => failures = 0;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await step(recovered).ConfigureAwait(false);
                recovered();
            }
            catch (HarmonyException e) when (IsRetryable(e))
            {
                CollectionMetrics.Item(_store.Stored.Name, "claim_failed");
                await _store.Scheduler.DelayAsync(Backoff.Draw(++failures, _store.Scheduler.Random), _stop.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e)
            {
                Fail(e);
            }
        }
    }

    private async Task WatchAsync(Action recovered)
    {
        KeyRange keys = _roster?.Watched ?? KeyRange.Of(_store.Keys.Due);
        var request = new WatchRequest(keys.Start, keys.End) { WithoutDeletes = true };
        await foreach (WatchResponse response in _store.Runner.Database.WatchAsync(request, _stop.Token)
            .ConfigureAwait(false))
        {
            // A new watch has missed what came before it, which the next read of the head finds.
            if (response.IsCreated)
            {
                _round.NoteNewWatch();
            }

            recovered();
            _roster?.Observe(response);
            long due = response.IsCreated ? 0 : response.Events
                .Where(change => change.KeyValue.Key.Span.StartsWith(_store.Keys.Due))
                .Select(change => QueueRecord.DueOf(_store.Keys, change.KeyValue.Key.Span))
                .DefaultIfEmpty(long.MaxValue)
                .Min();
            _round.Skipped.NoteChangeAt(due);
            _itemIsDue.Set(due);
        }
    }

    private async Task ClaimAsync()
    {
        await _itemIsDue.WaitAsync(_stop.Token).ConfigureAwait(false);
        long next = 0;
        try
        {
            if (Waiting() is [_, ..] demands)
            {
                next = await _round.RunAsync(demands, _stop.Token).ConfigureAwait(false);
            }
            else
            {
                await _consumerWaits.WaitAsync(_stop.Token).ConfigureAwait(false);
            }
        }
        finally
        {
            _itemIsDue.Set(next);
        }
    }

    private Demand[] Waiting()
    {
        lock (_demands)
        {
            _demands.RemoveAll(demand => demand.Done.Task.IsCompleted);
            return [.. _demands.Take(QueueLimits.MaxBatchItems)];
        }
    }

    // The reason for which an item waits may have ended.
    private void Reconsider()
    {
        _round.Skipped.NoteChangeAt(0);
        _itemIsDue.Set(_round.MayHaveSkippedItems ? 0 : long.MaxValue);
    }

    private void Fail(Exception failure)
    {
        lock (_demands)
        {
            _failure ??= failure;
            _demands.ForEach(demand => demand.Done.TrySetException(_failure));
        }

        _stop.Cancel();
    }
}
