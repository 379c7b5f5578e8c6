using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using HarmonyDB.Benchmarks.Cluster.Load;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>
/// <c>watch-fanout</c>: watchers of every key, spread over three HarmonyDB processes, while puts come at the leader.
/// Each event a watcher gets counts, and each watcher checks that it gets every revision once, in order.
/// </summary>
internal static class WatchFanout
{
    private const int Keys = 100_000;

    /// <summary>Runs it.</summary>
    /// <param name="duration">Of each measurement.</param>
    /// <param name="rounds">How many.</param>
    /// <param name="watchers">How many watch.</param>
    /// <param name="inFlight">Puts at a time.</param>
    /// <param name="valueBytes">Bytes of each value.</param>
    /// <param name="check">Whether a missed limit is a failure.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async Task<int> RunAsync(
        TimeSpan duration,
        int rounds,
        int watchers,
        int inFlight,
        int valueBytes,
        bool check,
        CancellationToken cancellationToken)
    {
        var value = new byte[valueBytes];
        new Random(1).NextBytes(value);
        var puts = new Workload { Templates = [RequestTemplate.Put(value)], Keys = Keys, InFlight = inFlight };
        await using var cluster = new HarmonyServers();
        await cluster.StartAsync(cancellationToken);
        await cluster.ResumeAsync(cancellationToken);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var clients = cluster.Nodes
            .Select(n => new EtcdClient(new() { Endpoints = [n.Endpoint.Authority], UseSession = false }))
            .ToList();
        var counters = Enumerable.Range(0, watchers).Select(_ => new Counter()).ToList();
        var watches = counters.Select((counter, i) => CountAsync(clients[i % clients.Count], counter, ending.Token))
            .ToList();
        await Task.WhenAny(Task.WhenAll(counters.Select(c => c.Created.Task)), Task.WhenAll(watches))
            .WaitAsync(TimeSpan.FromSeconds(30), cancellationToken);

        var perSecond = new List<double>();
        var perProcessorSecond = new List<double>();
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{watchers} watchers of every key on 3 nodes, {inFlight} puts of {valueBytes} bytes in flight"));

        LoadRun.WarmUp(cluster, puts);
        for (var round = 1; round <= rounds; round++)
        {
            var before = Sum(counters);
            var processor = cluster.ProcessorTime;
            var started = Stopwatch.GetTimestamp();
            var load = LoadRun.Measure(cluster, puts, duration, round);
            var elapsed = Stopwatch.GetElapsedTime(started);
            var events = Sum(counters) - before;
            perSecond.Add(events / elapsed.TotalSeconds);
            perProcessorSecond.Add(events / (cluster.ProcessorTime - processor).TotalSeconds);
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"  round {round}: {load.PerSecond:F0} puts/s, {perSecond[^1]:F0} events/s, "
                    + $"{perProcessorSecond[^1]:F0} events per processor second of the servers"));
        }

        await ending.CancelAsync();
        await Task.WhenAll(watches);
        clients.ForEach(c => c.Dispose());
        var figures = new Figures();
        figures.Add("watch-fanout", Quantile.Median(perSecond), "events/s");
        figures.Add("watch-fanout-per-processor-second", Quantile.Median(perProcessorSecond), "events/s");
        return ClusterFigure.Report(figures, check);
    }

    private static async Task CountAsync(EtcdClient client, Counter counter, CancellationToken cancellationToken)
    {
        var everything = new WatchCreateRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        long last = 0;
        try
        {
            await foreach (var response in client.WatchAsync(everything, cancellationToken))
            {
                if (response.Created)
                {
                    last = response.Header.Revision;
                    counter.Created.SetResult();
                }

                foreach (var change in response.Events)
                {
                    last = change.Kv.ModRevision == last + 1
                        ? last + 1
                        : throw new InvalidOperationException(
                            $"A watcher got revision {change.Kv.ModRevision} after {last}.");
                }

                Interlocked.Add(ref counter.Events, response.Events.Count);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The measurement is over.
        }
    }

    private static long Sum(List<Counter> counters) => counters.Sum(c => Interlocked.Read(ref c.Events));

    private sealed class Counter
    {
        public long Events;

        public TaskCompletionSource Created { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
