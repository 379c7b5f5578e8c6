using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>
/// Publishes the state of all queues and jobs of a database, so that one whose workers are down is seen too. It reads
/// only while a gauge has a listener.
/// </summary>
internal sealed class WorkGauges : IDisposable
{
    private const int MaxCollections = 1000;

    // Counting takes longer as queues grow, so the pause is so many times a sample's duration.
    private const int PausePerSample = 50;
    private const double MinPauseSeconds = 10;
    private const double MaxPauseSeconds = 120;

    private static readonly ConditionalWeakTable<HarmonyCollections, object> Published = [];

    private readonly Meter _meter = new("HarmonyDB");
    private readonly List<Instrument> _queueGauges = [];
    private readonly List<Instrument> _jobGauges = [];
    private readonly HarmonyCollections _collections;
    private volatile IReadOnlyList<QueueSample> _queues = [];
    private volatile IReadOnlyList<HarmonyJobStatus> _jobs = [];

    public WorkGauges(HarmonyCollections collections, string? database)
    {
        _collections = collections;
        OfQueues("harmonydb.queue.depth", "{item}", "Items of a queue, without dead letters.", queue => queue.Depth);
        OfQueues("harmonydb.queue.due.age", "s", "How long the oldest due item has waited.", queue => queue.Age);
        OfQueues("harmonydb.queue.dead_letters", "{item}", "Dead letters of a queue.", queue => queue.Dead);
        OfHolds("harmonydb.queue.held.keys", "{key}", "Held keys of an ordered queue.", hold => hold.Keys);
        OfHolds("harmonydb.queue.held.items", "{item}", "Items that wait behind held keys.", hold => hold.Items);
        OfJobs("harmonydb.job.given_up", null, "1 after a run was given up.", job => Bit(job.IsGivenUp));
        OfJobs("harmonydb.job.overdue", null, "1 while a run is over a minute late.", job => Bit(job.IsOverdue));
        OfJobs("harmonydb.job.paused", null, "1 while a job is paused.", job => Bit(job.IsPaused));
        OfJobs("harmonydb.job.success.age", "s", "Time since a job's last success.", job => Age(job.LastSuccess));

        void OfQueues(string name, string unit, string help, Func<QueueSample, double> value) =>
            _queueGauges.Add(_meter.CreateObservableGauge(
                name, () => _queues.SelectMany(queue => Measure("queue", queue.Name, value(queue))), unit, help));

        void OfHolds(string name, string unit, string help, Func<HoldSample, double> value) =>
            _queueGauges.Add(_meter.CreateObservableGauge(
                name,
                () => _queues.SelectMany(queue => queue.Holds, (queue, hold) =>
                {
                    KeyValuePair<string, object?>[] tags =
                        [.. WorkMetrics.TagsOf(database, "queue", queue.Name), new("reason", hold.Reason)];
                    return new Measurement<double>(value(hold), tags);
                }),
                unit,
                help));

        void OfJobs(string name, string? unit, string help, Func<HarmonyJobStatus, double?> value) =>
            _jobGauges.Add(_meter.CreateObservableGauge(
                name, () => _jobs.SelectMany(job => Measure(WorkMetrics.JobTag, job.Name, value(job))), unit, help));

        Measurement<double>[] Measure(string tag, string name, double? value) =>
            value is { } known ? [new(known, WorkMetrics.TagsOf(database, tag, name))] : [];

        static double Bit(bool isSet) => isSet ? 1 : 0;
    }

    /// <summary>Publishes them until it is stopped, unless another caller does.</summary>
    public static async Task RunAsync(HarmonyCollections collections, string? database, CancellationToken stop)
    {
        if (!Published.TryAdd(collections, collections))
        {
            return;
        }

        using var gauges = new WorkGauges(collections, database);
        for (double pause = 1, tookBefore = 0; !stop.IsCancellationRequested;)
        {
            await Task.Delay(TimeSpan.FromSeconds(pause), stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            long started = Stopwatch.GetTimestamp();
            bool isComplete = await gauges.SampleAsync(stop).ConfigureAwait(false);
            double took = isComplete ? Stopwatch.GetElapsedTime(started).TotalSeconds : 0;

            // One slow sample may have met an election or a cold start.
            pause = Math.Clamp(PausePerSample * Math.Min(took, tookBefore), MinPauseSeconds, MaxPauseSeconds);
            tookBefore = took;
        }

        Published.Remove(collections);
    }

    /// <summary>Reads what has a listener, and returns whether it could. What it cannot read has no value.</summary>
    public async Task<bool> SampleAsync(CancellationToken token)
    {
        var queues = await TryReadAsync(_queueGauges, ReadQueuesAsync).ConfigureAwait(false);
        var jobs = await TryReadAsync(_jobGauges, new HarmonyJobs(_collections).ListAsync).ConfigureAwait(false);
        _queues = queues ?? [];
        _jobs = jobs ?? [];
        return queues is not null && jobs is not null;

        async Task<IReadOnlyList<T>?> TryReadAsync<T>(
            List<Instrument> gauges, Func<CancellationToken, Task<IReadOnlyList<T>>> read)
        {
            try
            {
                return token.IsCancellationRequested || !gauges.Exists(gauge => gauge.Enabled)
                    ? []
                    : await read(token).ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                return null;
            }
        }
    }

    public void Dispose() => _meter.Dispose();

    private double? Age(DateTimeOffset? time) =>
        time is { } known ? Math.Max(0, (_collections.Runner.Time.GetUtcNow() - known).TotalSeconds) : null;

    private async Task<IReadOnlyList<QueueSample>> ReadQueuesAsync(CancellationToken token)
    {
        List<QueueSample> queues = [];
        int seen = 0;
        await foreach (CollectionSummary found in new CollectionInspector(_collections.Runner.Database)
            .ListAsync(null, counts: false, token).ConfigureAwait(false))
        {
            if (found.DeadLetters is not null && !JobKeys.IsQueueOfAJob(found.Name))
            {
                queues.Add(await ReadQueueAsync(found, token).ConfigureAwait(false));
            }

            if (++seen == MaxCollections)
            {
                break;
            }
        }

        return queues;
    }

    // At the newest revision, where deleted items cost nothing.
    private async Task<QueueSample> ReadQueueAsync(CollectionSummary queue, CancellationToken token)
    {
        var keys = new CollectionKeys(CollectionKeys.Root, queue.Name);
        RangeResult items = await HeadAsync(keys.Due).ConfigureAwait(false);
        RangeResult dead = await HeadAsync(keys.DeadLetters).ConfigureAwait(false);
        DateTimeOffset? due =
            items.KeyValues is [var first] ? new(QueueRecord.DueOf(keys, first.Key.Span), TimeSpan.Zero) : null;
        long waiting = queue.IsOrdered ? (await HeadAsync(keys.Waiting).ConfigureAwait(false)).Count : 0;
        HoldSample[] holds = queue.IsOrdered ? await ReadHoldsAsync(queue.Name, token).ConfigureAwait(false) : [];
        return new QueueSample(queue.Name, items.Count + waiting, Age(due) ?? 0, dead.Count, holds);

        Task<RangeResult> HeadAsync(byte[] prefix) => _collections.Runner.Database
            .RangeAsync(new RangeRequest(prefix, RangeEnd.OfPrefix(prefix)) { Limit = 1, KeysOnly = true }, token);
    }

    private async Task<HoldSample[]> ReadHoldsAsync(string name, CancellationToken token)
    {
        var holds = Enum.GetValues<HoldReason>()
            .ToDictionary(reason => reason, reason => new HoldSample(HeldKey.NameOf(reason), 0, 0));
        await foreach (HeldKey held in new CollectionInspector(_collections.Runner.Database)
            .SampleHeldKeysAsync(name, _collections.Runner.Time.GetUtcNow(), token).ConfigureAwait(false))
        {
            HoldSample sum = holds[held.Reason];
            holds[held.Reason] = sum with { Keys = sum.Keys + 1, Items = sum.Items + held.Waiting };
        }

        return [.. holds.Values];
    }

    private sealed record QueueSample(string Name, long Depth, double Age, long Dead, HoldSample[] Holds);

    private sealed record HoldSample(string Reason, long Keys, long Items);
}
