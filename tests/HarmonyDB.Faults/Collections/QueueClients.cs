using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Faults.Journal;

namespace HarmonyDB.Faults.Collections;

/// <summary>A producer of jobs, and two <see cref="QueueWorker"/> processes whose clocks are an hour apart.</summary>
internal sealed class QueueClients : IDisposable
{
    public const int Workers = 2;

    private readonly IEnumerable<string> _endpoints;
    private readonly int _seed;
    private readonly JournalProcess[] _workers;

    // For each job, whether it was enqueued; null if that is unknown.
    private readonly List<bool?> _jobs = [];
    private int _acknowledged;
    private int _late;

    public QueueClients(IEnumerable<string> endpoints, int seed)
    {
        _endpoints = endpoints;
        _seed = seed;
        _workers = [.. Enumerable.Range(0, Workers).Select(Start)];
    }

    public int Acknowledged => Volatile.Read(ref _acknowledged);

    /// <summary>How many acknowledgements were rejected because their item had been claimed again.</summary>
    public int Late => Volatile.Read(ref _late);

    public async Task ProduceAsync(IHarmonyDb database, CancellationToken stop)
    {
        var collections = new HarmonyCollections(database);
        for (; !stop.IsCancellationRequested; await Task.Delay(20, CancellationToken.None))
        {
            try
            {
                HarmonyQueue<long> queue = collections.Open(QueueWorker.QueueOf(_jobs.Count));
                await queue.EnqueueAsync(_jobs.Count, cancellationToken: CancellationToken.None);
                _jobs.Add(true);
            }
            catch (HarmonyException e)
            {
                _jobs.Add(e.MayHaveHappened ? null : false);
            }
        }
    }

    public void KillAndRestart(int worker)
    {
        ThrowIfEnded();
        _workers[worker].Dispose();
        _workers[worker] = Start(worker);
    }

    public Task PauseAsync(int worker, int seconds) => Task.Run(() => _workers[worker].Pause(seconds));

    /// <exception cref="InvalidOperationException">A worker did not wait through an outage.</exception>
    public void ThrowIfEnded()
    {
        if (_workers.FirstOrDefault(worker => !worker.IsRunning) is { } ended)
        {
            throw new InvalidOperationException($"A worker has ended:\n{ended.Log}");
        }
    }

    /// <summary>Describes the first job without exactly its one effect, or out of order; null if none.</summary>
    public async Task<string?> FindViolationAsync(HarmonyCollections collections)
    {
        Dictionary<long, int> effects = await collections.Open(QueueWorker.Effects).ScanAsync().ToDictionaryAsync();
        return _jobs
            .Select((isEnqueued, job) => (isEnqueued, Count: effects.GetValueOrDefault(job)) switch
            {
                (true or null, 1) or (false or null, 0) => null,
                var wrong => $"job {job} took effect {wrong.Count} times; its enqueue succeeded: {isEnqueued}",
            })
            .FirstOrDefault(violation => violation is not null) ?? await FindOvertakenAsync(collections);
    }

    public void Dispose() => Array.ForEach(_workers, worker => worker.Dispose());

    private async Task<string?> FindOvertakenAsync(HarmonyCollections collections)
    {
        foreach ((string key, ListDefinition<long> history) in QueueWorker.Histories)
        {
            long latest = -1;
            await foreach (long job in collections.Open(history).RangeAsync())
            {
                // An enqueue with an unknown outcome may have committed after later ones.
                if (job < latest && _jobs[(int)job] == true)
                {
                    return $"job {latest} of key {key} took effect before job {job}";
                }

                latest = Math.Max(latest, job);
            }

            if (latest < 0)
            {
                return $"no job of key {key} took effect";
            }
        }

        return null;
    }

    private JournalProcess Start(int worker) => new(
        [
            "dotnet", typeof(QueueWorker).Assembly.Location, QueueWorker.Verb,
            "--members", string.Join(',', _endpoints), "--minutes", $"{60 * worker}", "--seed", $"{_seed}",
        ],
        report => Interlocked.Increment(ref report[0] == "late" ? ref _late : ref _acknowledged));
}
