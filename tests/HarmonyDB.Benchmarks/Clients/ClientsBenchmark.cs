using System.Globalization;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Clients;

/// <summary>
/// <c>clients</c>: clusters under etcd's own Go client, in turn. Each figure is the median of the rounds' ratios to the
/// first cluster.
/// </summary>
/// <param name="only">The figures to measure; none for all.</param>
/// <param name="duration">Of each measurement.</param>
/// <param name="rounds">Of all clusters.</param>
/// <param name="network">How the members of <c>this</c>, <c>dotnetty</c> and <c>etcd</c> connect.</param>
internal sealed class ClientsBenchmark(IReadOnlyList<string> only, TimeSpan duration, int rounds, Network network)
{
    public const string Verb = "clients";

    private const string Idle = "idle";
    private const int IdleSamples = 3;

    // .NET compiles hot code again while it runs. The loads share this time, so that one alone is warm too.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(24);

    // The server compiles a method again after 400 calls, twice. For the code of a heartbeat that takes 40 s.
    private static readonly TimeSpan IdleWarmUp = TimeSpan.FromSeconds(60);

    // The kernel reports CPU time in steps of 10 ms, about what an idle server takes in a second.
    private static readonly TimeSpan IdleSample = TimeSpan.FromSeconds(10);

    private static readonly Load[] Loads =
    [
        new("get-1-p50", "get", 1, "us", result => result.MedianMicroseconds),
        new("put-1-p50", "put", 1, "us", result => result.MedianMicroseconds),
        new("put-16-rate", "put", 16, "/s", result => result.PerSecond),
        new("put-500-cpu", "put", 500, "us", result => result.CpuMicroseconds),
        new("cas-500-cpu", "cas", 500, "us", result => result.CpuMicroseconds),
        new("get-500-cpu", "get", 500, "us", result => result.CpuMicroseconds),
        new("idle-cpu", Idle, 0, "us/s", result => result.CpuMicroseconds),
    ];

    private readonly Load[] _loads = [.. Loads.Where(load => only.Count == 0 || only.Contains(load.Figure))];
    private readonly Dictionary<(int Cluster, Load Load), List<ClientsResult>> _results = [];

    /// <summary>Runs it.</summary>
    /// <param name="builds">As <see cref="BuildsBenchmark.ClusterOf"/> takes them.</param>
    /// <param name="check">Whether a missed limit is a failure.</param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(IReadOnlyList<string> builds, bool check, CancellationToken cancellationToken)
    {
        if (builds.Count < 2 || only.Except(Loads.Select(load => load.Figure)).Any())
        {
            throw new FormatException(
                $"--of takes two builds or more, and --only some of {string.Join(", ", Loads.Select(l => l.Figure))}.");
        }

        using var generator = new GoLoadGenerator();
        var clusters = new List<IServerCluster>();
        try
        {
            foreach (string build in builds)
            {
                Console.WriteLine($"warming up {(build == "etcd" ? EtcdServers.TryVersion() : build)}");
                clusters.Add(BuildsBenchmark.ClusterOf(build, network));
                await clusters[^1].StartAsync(cancellationToken);
                await generator.FillAsync(clusters[^1], cancellationToken);
                foreach (Load load in _loads.Where(load => load.Kind != Idle))
                {
                    TimeSpan share = WarmUp / _loads.Count(other => other.Kind != Idle);
                    await generator.RunAsync(clusters[^1], load.Kind, load.Callers, share, 0, cancellationToken);
                }

                clusters[^1].Pause();
            }

            for (int round = 1; round <= rounds; round++)
            {
                Console.WriteLine($"round {round} of {rounds}");
                foreach ((int index, IServerCluster cluster) in round % 2 == 0
                    ? clusters.Index().Reverse()
                    : clusters.Index())
                {
                    await MeasureAsync(generator, index, cluster, round, cancellationToken);
                }
            }

            if (Array.Find(_loads, load => load.Kind == Idle) is { } idle)
            {
                await MeasureIdleAsync(clusters, idle, cancellationToken);
            }
        }
        finally
        {
            foreach (IServerCluster cluster in clusters)
            {
                await cluster.DisposeAsync();
            }
        }

        Figures figures = Report(builds);
        return builds is ["etcd", ..] ? ClusterFigure.Report(figures, check) : 0;
    }

    private async Task MeasureAsync(
        GoLoadGenerator generator, int index, IServerCluster cluster, int round, CancellationToken cancellationToken)
    {
        await cluster.ResumeAsync(cancellationToken);
        foreach (Load load in _loads.Where(load => load.Kind != Idle))
        {
            _results.TryAdd((index, load), []);
            _results[(index, load)].Add(
                await generator.RunAsync(cluster, load.Kind, load.Callers, duration, round, cancellationToken));
        }

        cluster.Pause();
    }

    // All clusters idle at once, because resuming a paused one causes work.
    private async Task MeasureIdleAsync(List<IServerCluster> clusters, Load idle, CancellationToken cancellationToken)
    {
        Console.WriteLine("idling");
        await Task.WhenAll(clusters.Select(cluster => cluster.ResumeAsync(cancellationToken)));
        await Task.Delay(IdleWarmUp, cancellationToken);
        for (int sample = 0; sample < IdleSamples; sample++)
        {
            TimeSpan[] before = [.. clusters.Select(cluster => cluster.ProcessorTime)];
            await Task.Delay(IdleSample, cancellationToken);
            foreach ((int index, IServerCluster cluster) in clusters.Index())
            {
                TimeSpan used = cluster.ProcessorTime - before[index];
                _results.TryAdd((index, idle), []);
                _results[(index, idle)].Add(new ClientsResult(0, 0, used.TotalMicroseconds / IdleSample.TotalSeconds));
            }
        }
    }

    private Figures Report(IReadOnlyList<string> builds)
    {
        var figures = new Figures();
        Console.WriteLine($"\n  {"",-12} {"median",14} {"calls/s",8} {"over the first",15} {"all rounds",13}");
        foreach (Load load in _loads)
        {
            foreach ((int index, string build) in builds.Index())
            {
                List<ClientsResult> results = _results[(index, load)];
                double[] ratios = [.. results.Zip(_results[(0, load)], (own, first) => load.Of(own) / load.Of(first))];
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"  {load.Figure,-12} {Quantile.Median(results.Select(load.Of)),9:F1} {load.Unit,-4} "
                    + $"{Quantile.Median(results.Select(r => r.PerSecond)),8:F0} {Quantile.Median(ratios),15:F3} "
                    + $"{ratios.Min(),5:F2} to {ratios.Max():F2}  {build}"));
                if (index > 0)
                {
                    string suffix = index == builds.Count - 1 ? "" : $"-{Path.GetFileName(build)}";
                    figures.Add(load.Figure + suffix, Quantile.Median(ratios), "ratio");
                    if (load.Kind != Idle)
                    {
                        var rates = results.Zip(_results[(0, load)], (own, first) => own.PerSecond / first.PerSecond);
                        figures.Add($"{load.Kind}-{load.Callers}-calls{suffix}", Quantile.Median(rates), "ratio");
                    }
                }
            }
        }

        return figures;
    }

    private sealed record Load(string Figure, string Kind, int Callers, string Unit, Func<ClientsResult, double> Of);
}
