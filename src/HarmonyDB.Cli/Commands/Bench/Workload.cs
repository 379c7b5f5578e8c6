using System.Diagnostics;
using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Bench;

/// <summary>Closed-loop load on keys of its own: each client sends a request when its last one has returned.</summary>
internal sealed class Workload(IHarmonyDb database, int clients, int keys, int valueBytes)
{
    private readonly byte[] _value = System.Security.Cryptography.RandomNumberGenerator.GetBytes(valueBytes);

    /// <summary>The prefix of its keys, which no other run shares.</summary>
    public string Prefix { get; } = $"harmony-bench/{Guid.NewGuid():N}/";

    /// <summary>Writes a key.</summary>
    public Task PutAsync(int key, CancellationToken cancellationToken) =>
        database.PutAsync(new PutRequest(Key(key), _value), cancellationToken);

    /// <summary>Reads a key.</summary>
    public Task GetAsync(int key, bool serializable, CancellationToken cancellationToken) =>
        database.RangeAsync(new RangeRequest(Key(key)) { Serializable = serializable }, cancellationToken);

    /// <summary>Writes every key once, which also opens the connections.</summary>
    public Task FillAsync(CancellationToken cancellationToken) => Parallel.ForAsync(
        0,
        keys,
        new ParallelOptions { MaxDegreeOfParallelism = Math.Min(clients, 256), CancellationToken = cancellationToken },
        async (key, token) => await PutAsync(key, token));

    /// <summary>Deletes the keys.</summary>
    public Task DeleteAsync()
    {
        byte[] prefix = Encoding.UTF8.GetBytes(Prefix);
        return database.DeleteRangeAsync(new DeleteRangeRequest(prefix, RangeEnd.OfPrefix(prefix)));
    }

    /// <summary>Runs an operation on random keys for a time. Progress is reported in milliseconds.</summary>
    public async Task<Measurement> MeasureAsync(
        Func<int, Task> operation, TimeSpan duration, Action<TransferProgress> report)
    {
        var (latencies, clock) = (new LatencyHistogram(), Stopwatch.StartNew());
        long errors = 0;
        string? firstError = null;
        Task running = Task.WhenAll(Enumerable.Range(0, clients).Select(_ => Task.Run(RunClientAsync)));
        while (await Task.WhenAny(running, Task.Delay(200)) != running)
        {
            report(new TransferProgress(latencies.Count, clock.ElapsedMilliseconds));
        }

        await running;
        return new Measurement(latencies, clock.Elapsed, errors, firstError);

        async Task RunClientAsync()
        {
            do
            {
                long start = Stopwatch.GetTimestamp();
                try
                {
                    await operation(Random.Shared.Next(keys));
                    latencies.Add(Stopwatch.GetElapsedTime(start));
                }
                catch (HarmonyException exception) when (RequestFailure.Of(exception) is { IsTransient: true } failure)
                {
                    Interlocked.Increment(ref errors);
                    firstError ??= failure.Message;
                    await Task.Delay(50);
                }
            }
            while (clock.Elapsed < duration);
        }
    }

    private byte[] Key(int key) => Encoding.UTF8.GetBytes($"{Prefix}{key:d8}");

    /// <summary>The result of one operation's run. Failed requests are not among the latencies.</summary>
    internal sealed record Measurement(LatencyHistogram Latencies, TimeSpan Elapsed, long Errors, string? FirstError)
    {
        /// <summary>Successful requests per second.</summary>
        public long Rate => (long)(Latencies.Count / Elapsed.TotalSeconds);
    }
}
