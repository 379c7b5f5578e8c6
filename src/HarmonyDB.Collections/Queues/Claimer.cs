using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Claims for all consumers of a queue in this process. It sends a request only when a consumer waits and an item may
/// be due, which it learns from a watch.
/// </summary>
internal sealed class Claimer : IDisposable
{
    // A timer does not notice a step of the wall clock. Looking at the clock sends nothing.
    private static readonly TimeSpan MaxSleep = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMilliseconds(130);

    private readonly QueueStore _store;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Demand> _demands = [];
    private TaskCompletionSource? _wake;
    private long _earliestDue = long.MaxValue;
    private bool _willRecheck;
    private Exception? _failure;

    public Claimer(QueueStore store)
    {
        _store = store;
        var round = new ClaimRound(store);
        _ = Background.RunAsync(() => RepeatAsync(recovered => WatchAsync(round, recovered)));
        store.Held.AddClaimer(Background.RunAsync(() => RepeatAsync(_ => ClaimAsync(round))));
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

            _demands.Add(demand);
            _wake?.TrySetResult();
        }

        using CancellationTokenRegistration registration = token.Register(() => demand.Done.TrySetCanceled(token));
        return await demand.Done.Task.ConfigureAwait(false);
    }

    public void Dispose() => _stop.Cancel();

    // A consumer also outlasts what ends only one watch or one request.
    private static bool IsOutlasted(HarmonyException e) => e.IsTransient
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
            catch (HarmonyException e) when (IsOutlasted(e))
            {
                CollectionMetrics.Item(_store.Stored.Name, "claim_failed");
                await Task.Delay(Backoff.After(++failures), _stop.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e)
            {
                Fail(e);
            }
        }
    }

    private async Task WatchAsync(ClaimRound round, Action recovered)
    {
        var items = KeyRange.Of(_store.Keys.Due);
        var request = new WatchRequest(items.Start, items.End) { WithoutDeletes = true };
        await foreach (WatchResponse response in _store.Runner.Database.WatchAsync(request, _stop.Token)
            .ConfigureAwait(false))
        {
            // A new watch has missed what came before it, which the next read of the head finds.
            if (response.IsCreated)
            {
                round.NoteNewWatch();
            }

            recovered();
            Expect(response.IsCreated ? 0 : response.Events
                .Select(change => QueueRecord.DueOf(_store.Keys, change.KeyValue.Key.Span))
                .DefaultIfEmpty(long.MaxValue)
                .Min());
        }
    }

    private async Task ClaimAsync(ClaimRound round)
    {
        Demand[] demands = await WaitForWorkAsync().ConfigureAwait(false);
        long dueBy = long.MaxValue;
        TimeSpan pause = round.Pause + demands.Min(demand => demand.Pause);
        if (pause > TimeSpan.Zero)
        {
            // What becomes due meanwhile has not been left to the others yet. A test's clock would not end the pause.
            dueBy = _store.Now;
            await Task.Delay(pause, _stop.Token).ConfigureAwait(false);
            Expect(0);
            demands = await WaitForWorkAsync().ConfigureAwait(false);
        }

        long next = 0;
        try
        {
            next = await round.RunAsync(demands, dueBy, _stop.Token).ConfigureAwait(false);
        }
        finally
        {
            Expect(next);
        }

        if (round.HasPostponed && !Interlocked.Exchange(ref _willRecheck, true))
        {
            _ = RecheckAsync();
        }
    }

    private async Task RecheckAsync()
    {
        await Task.Delay(RecheckInterval, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Volatile.Write(ref _willRecheck, false);
        Expect(0);
    }

    private async Task<Demand[]> WaitForWorkAsync()
    {
        while (true)
        {
            var wake = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            long due;
            lock (_demands)
            {
                _demands.RemoveAll(demand => demand.Done.Task.IsCompleted);
                due = _demands.Count == 0 ? long.MaxValue : _earliestDue;
                if (due <= _store.Now)
                {
                    _earliestDue = long.MaxValue;
                    return [.. _demands.Take(QueueLimits.MaxBatchItems)];
                }

                _wake = wake;
            }

            long ticks = Math.Clamp(due - _store.Now, 0, MaxSleep.Ticks);
            var sleep = TimeSpan.FromMilliseconds(Math.Ceiling((double)ticks / TimeSpan.TicksPerMillisecond));
            using ITimer? timer = due == long.MaxValue
                ? null
                : _store.Runner.Time.CreateTimer(_ => wake.TrySetResult(), null, sleep, Timeout.InfiniteTimeSpan);
            if (due > _store.Now)
            {
                await wake.Task.WaitAsync(_stop.Token).ConfigureAwait(false);
            }
        }
    }

    private void Expect(long due)
    {
        lock (_demands)
        {
            if (due < _earliestDue)
            {
                _earliestDue = due;
                _wake?.TrySetResult();
            }
        }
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
