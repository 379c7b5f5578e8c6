using System.Globalization;
using HarmonyDB.Benchmarks.Cluster.Load;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>
/// <c>requests</c>: three HarmonyDB processes and three of etcd, in turn, under the same load at their leaders. Clients
/// and servers share this machine's processors; the cluster that is not measured is suspended.
/// </summary>
internal sealed class RequestsBenchmark
{
    public const string Verb = "requests";

    private const string FirstPuts = "first-puts";
    private const double ShareOfPeak = 0.7;
    private const int LogFrameBytes = 64;

    private readonly RequestsBenchmarkOptions _options;
    private readonly Dictionary<(string Cluster, string Load), List<LoadResult>> _results = [];
    private readonly StandardLoads _loads;
    private long _failures;

    private RequestsBenchmark(RequestsBenchmarkOptions options)
    {
        _options = options;
        _loads = new StandardLoads(options.ValueBytes, options.Only);
    }

    public static async Task<int> RunAsync(RequestsBenchmarkOptions options, CancellationToken cancellationToken)
    {
        var etcdVersion = options.HasPeer ? EtcdServers.TryVersion() : "without etcd, as asked";
        await using var harmony = new HarmonyServers();
        await using var etcd = new EtcdServers();
        IServerCluster[] clusters = etcdVersion is null || !options.HasPeer ? [harmony] : [harmony, etcd];
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"three servers on {Environment.ProcessorCount} processors, values of {options.ValueBytes} bytes, "
                + $"{StandardLoads.Keys:N0} keys, {options.Duration.TotalSeconds:F0} s each"));
        Console.WriteLine(etcdVersion ?? "etcd is not installed (Debian: etcd-server), so nothing is compared");
        return await new RequestsBenchmark(options).RunAsync(clusters, cancellationToken);
    }

    private async Task<int> RunAsync(IServerCluster[] clusters, CancellationToken cancellationToken)
    {
        var disk = await DiskLimit.MeasureAsync(
            Path.GetTempPath(), _options.ValueBytes + LogFrameBytes, _options.Duration, cancellationToken);
        foreach (var cluster in clusters)
        {
            await cluster.StartAsync(cancellationToken);
            var failures = LoadRun.Fill(cluster, _loads.Fill);
            if (failures.Count > 0)
            {
                Console.WriteLine($"  {cluster.Name}, while it was filled: {Text(failures)}");
                _failures += failures.Values.Sum();
            }

            cluster.Pause();
        }

        Console.WriteLine();
        Console.WriteLine(
            $"  {"",-10} {"",-14} {"per second",12} {"per cpu-s",12} {"p50 ms",10} {"p99 ms",10}  failures");
        foreach (var cluster in clusters)
        {
            // A server's first seconds, while the JIT compiler works, are reported separately and excluded from
            // comparisons.
            await cluster.ResumeAsync(cancellationToken);
            Measure(cluster, FirstPuts, _loads.Puts, LoadRun.WarmUpDuration, round: 0);
            cluster.Pause();
        }

        await RoundsAsync(clusters, [.. _loads.Wanted.Select(load => (load.Key, load.Value))], cancellationToken);
        if (_loads.Wanted.TryGetValue("mixed-peak", out var mixed))
        {
            // At a rate that both were seen to manage, or would have to.
            var peak = Median(clusters[^1].Name, "mixed-peak", r => r.PerSecond);
            await RoundsAsync(
                clusters,
                [("mixed", mixed with { PerSecond = ShareOfPeak * peak, InFlight = 4 * StandardLoads.ManyInFlight })],
                cancellationToken);
        }

        var diskAfter = await DiskLimit.MeasureAsync(
            Path.GetTempPath(), _options.ValueBytes + LogFrameBytes, _options.Duration, cancellationToken);
        return Report(clusters, (disk.PerSecond + diskAfter.PerSecond) / 2);
    }

    private async Task RoundsAsync(
        IServerCluster[] clusters,
        IReadOnlyList<(string Name, Workload Load)> loads,
        CancellationToken cancellationToken)
    {
        for (var round = 1; round <= _options.Rounds; round++)
        {
            foreach (var cluster in round % 2 == 0 ? clusters.Reverse() : clusters)
            {
                await cluster.ResumeAsync(cancellationToken);
                foreach (var (name, load) in loads)
                {
                    Measure(cluster, name, load, _options.Duration, round);
                }

                cluster.Pause();
            }
        }
    }

    private void Measure(IServerCluster cluster, string name, Workload load, TimeSpan duration, int round)
    {
        var result = LoadRun.Measure(cluster, load, duration, round);
        if (!_results.TryGetValue((cluster.Name, name), out var results))
        {
            _results[(cluster.Name, name)] = results = [];
        }

        results.Add(result);
        _failures += result.Failures.Values.Sum();
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"  {cluster.Name,-10} {name,-14} {result.PerSecond,12:F0} {result.PerProcessorSecond,12:F0} "
                + $"{result.MedianMilliseconds,10:F3} {result.Milliseconds99,10:F3}  {Text(result.Failures)}"));
    }

    private static string Text(IReadOnlyDictionary<string, long> failures) => failures.Count == 0
        ? "0"
        : string.Join(", ", failures.Select(f => string.Create(CultureInfo.InvariantCulture, $"{f.Value} {f.Key}")));

    private int Report(IServerCluster[] clusters, double diskPerSecond)
    {
        var figures = new Figures();
        if (clusters.Length > 1)
        {
            foreach (var figure in ClusterFigure.All.Where(
                f => f.Verb == Verb && _results.ContainsKey((clusters[0].Name, MeasuredBy(f.Name).Load))))
            {
                // The median of the rounds' ratios.
                figures.Add(figure.Name, Ratio(clusters[0].Name, clusters[1].Name, figure.Name), "ratio");
            }
        }

        foreach (var cluster in clusters)
        {
            foreach (var name in _results.Keys.Where(k => k.Cluster == cluster.Name).Select(k => k.Load))
            {
                var prefix = cluster == clusters[0] ? name : $"etcd-{name}";
                figures.Add($"{prefix}-per-second", Median(cluster.Name, name, r => r.PerSecond), "operations/s");
                figures.Add(
                    $"{prefix}-per-processor-second",
                    Median(cluster.Name, name, r => r.PerProcessorSecond),
                    "operations/s");
                figures.Add($"{prefix}-p50-ms", Median(cluster.Name, name, r => r.MedianMilliseconds), "ms");
                figures.Add($"{prefix}-p99-ms", Median(cluster.Name, name, r => r.Milliseconds99), "ms");
            }
        }

        figures.Add("write-and-flush-per-second", diskPerSecond, "operations/s");
        figures.Add("failed-operations", _failures, "operations");
        return Math.Max(ClusterFigure.Report(figures, _options.Check), _failures > 0 ? 1 : 0);
    }

    private double Ratio(string ours, string theirs, string figure)
    {
        var (load, value) = MeasuredBy(figure);
        return Quantile.Median(_results[(ours, load)].Zip(_results[(theirs, load)], (a, b) => value(a) / value(b)));
    }

    private static (string Load, Func<LoadResult, double> Value) MeasuredBy(string figure) => figure switch
    {
        "put-1000" or "range-lin" => (figure, r => r.PerSecond),
        "put-1-lean-p50" => ("put-1", r => r.MedianMilliseconds),
        "mixed-p99" => ("mixed", r => r.Milliseconds99),
        "put-cpu" => ("put-1000", r => r.PerProcessorSecond),
        "range-lin-cpu" => ("range-lin", r => r.PerProcessorSecond),
        _ => ("range-ser", r => r.PerProcessorSecond),
    };

    private double Median(string cluster, string load, Func<LoadResult, double> value) =>
        Quantile.Median(_results[(cluster, load)].Select(value));
}

/// <summary>How to measure.</summary>
/// <param name="Duration">Of each measurement.</param>
/// <param name="Rounds">Of both clusters, in turn.</param>
/// <param name="ValueBytes">Bytes of each value.</param>
/// <param name="Only">Loads to run; none for all.</param>
/// <param name="HasPeer">Whether etcd is measured beside.</param>
/// <param name="Check">Whether a missed limit is a failure.</param>
internal sealed record RequestsBenchmarkOptions(
    TimeSpan Duration, int Rounds, int ValueBytes, IReadOnlyList<string> Only, bool HasPeer, bool Check);
