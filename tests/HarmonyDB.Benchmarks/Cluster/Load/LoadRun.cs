using System.Diagnostics;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster.Load;

/// <summary>A load on one endpoint for a while, and what it cost the servers.</summary>
internal static class LoadRun
{
    private const double Warmup = 0.3;
    private static readonly TimeSpan NoEnd = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Given to <see cref="Measure"/>, twenty seconds of load: programs that have just started compile what they run
    /// often, and take up to a fifth of the processors for it.
    /// </summary>
    public static TimeSpan WarmUpDuration { get; } = TimeSpan.FromSeconds(20) / (1 + Warmup);

    /// <summary>The same load, unmeasured.</summary>
    public static void WarmUp(IServerCluster cluster, Workload workload) =>
        Measure(cluster, workload, WarmUpDuration, seed: 0);

    /// <summary>Runs a load, after three tenths more of it to warm up.</summary>
    /// <param name="cluster">Whose processes' time is taken.</param>
    /// <param name="workload">The load.</param>
    /// <param name="duration">How long is measured.</param>
    /// <param name="seed">Chooses the keys.</param>
    public static LoadResult Measure(IServerCluster cluster, Workload workload, TimeSpan duration, int seed)
    {
        var begin = Stopwatch.GetTimestamp() + Ticks(duration * Warmup);
        var end = begin + Ticks(duration);
        var processorTime = TimeSpan.Zero;
        var connections = Run(cluster.Endpoint, workload with { Token = cluster.Token }, begin, end,
            i => new RandomNumbers(workload.Keys, (seed * 1000) + i), () =>
            {
                WaitUntil(begin);
                var before = cluster.ProcessorTime;
                WaitUntil(end);
                processorTime = cluster.ProcessorTime - before;
            });
        var latencies = new Durations();
        foreach (var connection in connections)
        {
            latencies.Add(connection.Latencies);
        }

        return new LoadResult(
            latencies.Count / duration.TotalSeconds,
            processorTime == TimeSpan.Zero ? 0 : latencies.Count / processorTime.TotalSeconds,
            latencies.Milliseconds(0.5),
            latencies.Milliseconds(0.99),
            FailuresOf(connections));
    }

    /// <summary>Asks for every key once.</summary>
    /// <returns>What failed.</returns>
    public static IReadOnlyDictionary<string, long> Fill(IServerCluster cluster, Workload workload)
    {
        var begin = Stopwatch.GetTimestamp();
        var connections = Run(
            cluster.Endpoint, workload with { Token = cluster.Token }, begin, begin + Ticks(NoEnd),
            i => new NumbersInOrder(workload.Keys, i, workload.Connections), () => { });
        return FailuresOf(connections);
    }

    private static List<LoadConnection> Run(
        Uri endpoint, Workload workload, long begin, long end, Func<int, IRequestNumbers> numbers, Action meanwhile)
    {
        var count = workload.Connections;
        var connections = Enumerable.Range(0, count).Select(i => new LoadConnection(
            endpoint, workload, numbers(i), (workload.InFlight / count) + (i < workload.InFlight % count ? 1 : 0),
            workload.PerSecond / count)).ToList();
        var failures = new Exception?[count];
        var threads = connections.Select((connection, i) => new Thread(() =>
        {
            try
            {
                connection.Run(begin, end);
            }
            catch (Exception e)
                when (e is System.Net.Sockets.SocketException or InvalidOperationException or InvalidDataException)
            {
                failures[i] = e;
            }
        })).ToList();
        try
        {
            threads.ForEach(t => t.Start());
            meanwhile();
            threads.ForEach(t => t.Join());
        }
        finally
        {
            connections.ForEach(c => c.Dispose());
        }

        return Array.Find(failures, f => f is not null) is { } failure
            ? throw new InvalidOperationException(
                $"A connection to {endpoint} broke off under load: {failure.Message}", failure)
            : connections;
    }

    private static SortedDictionary<string, long> FailuresOf(List<LoadConnection> connections) => new(
        connections.SelectMany(c => c.Failures).GroupBy(f => f.Key).ToDictionary(g => g.Key, g => g.Sum(f => f.Value)));

    private static long Ticks(TimeSpan time) => (long)(time.TotalSeconds * Stopwatch.Frequency);

    private static void WaitUntil(long timestamp)
    {
        var rest = Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), timestamp);
        if (rest > TimeSpan.Zero)
        {
            Thread.Sleep(rest);
        }
    }
}

/// <summary>What a load reached.</summary>
/// <param name="PerSecond">Calls that ended well, per second.</param>
/// <param name="PerProcessorSecond">The same per second of processor time of all servers together.</param>
/// <param name="MedianMilliseconds">Half of them took no longer.</param>
/// <param name="Milliseconds99">99 in 100 of them took no longer.</param>
/// <param name="Failures">Calls that ended otherwise, by what they ended with.</param>
internal sealed record LoadResult(
    double PerSecond,
    double PerProcessorSecond,
    double MedianMilliseconds,
    double Milliseconds99,
    IReadOnlyDictionary<string, long> Failures);
