using System.Globalization;
using HarmonyDB.Benchmarks.Cluster.Load;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>
/// <c>builds</c>: clusters of several builds of <c>harmony</c>, or of what it is compared with, under the same loads,
/// in many short turns. The machine changes its speed by more than most changes of the code do, so each round is held
/// against the first build's of the same seconds.
/// </summary>
/// <param name="loads">What is asked of them.</param>
/// <param name="duration">Of each measurement.</param>
/// <param name="rounds">Of all builds, in turn.</param>
internal sealed class BuildsBenchmark(StandardLoads loads, TimeSpan duration, int rounds)
{
    private static readonly (string Name, Func<LoadResult, double> Of)[] Measures =
    [
        ("per second", r => r.PerSecond),
        ("per cpu-s", r => r.PerProcessorSecond),
        ("p50 us", r => r.MedianMilliseconds * 1000),
    ];

    private readonly Dictionary<(int Build, string Load), List<LoadResult>> _results = [];

    /// <summary>Runs it.</summary>
    /// <param name="builds">
    /// Each a directory with a <c>harmony.dll</c>, or <c>this</c>, <c>auth</c> or <c>etcd</c>.
    /// </param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <returns>The exit code: 1 if calls failed.</returns>
    /// <exception cref="FormatException">They are not two builds or more.</exception>
    public async Task<int> RunAsync(IReadOnlyList<string> builds, CancellationToken cancellationToken)
    {
        if (builds.Count < 2)
        {
            throw new FormatException("--of takes two builds or more.");
        }

        var clusters = new List<IServerCluster>();
        try
        {
            clusters.AddRange(builds.Select(build => ClusterOf(build)));
            foreach (var (build, cluster) in builds.Zip(clusters))
            {
                Console.WriteLine($"{build} is filled and warmed up");
                await cluster.StartAsync(cancellationToken);
                LoadRun.Fill(cluster, loads.Fill);
                LoadRun.WarmUp(cluster, loads.Puts);
                cluster.Pause();
            }

            for (var round = 1; round <= rounds; round++)
            {
                await RoundAsync(clusters, round, cancellationToken);
            }
        }
        finally
        {
            foreach (var cluster in clusters)
            {
                await cluster.DisposeAsync();
            }
        }

        Report(builds);
        var failures = _results.Values.SelectMany(results => results).Sum(result => result.Failures.Values.Sum());
        Console.WriteLine($"{failures} calls failed");
        return failures > 0 ? 1 : 0;
    }

    /// <summary>
    /// The cluster of a build: a directory with a <c>harmony.dll</c>, or <c>this</c>, <c>dotnetty</c>, <c>auth</c>
    /// or <c>etcd</c>.
    /// </summary>
    /// <exception cref="FormatException">There is no such build.</exception>
    public static IServerCluster ClusterOf(string build, Network? network = null) => build switch
    {
        "this" => new HarmonyServers(new() { ExtraConfiguration = network?.Hocon ?? "" }),
        "dotnetty" =>
            new HarmonyServers(new() { ExtraConfiguration = $"{network?.Hocon}harmony.transport = dotnetty" }),
        "auth" => new AuthServers(),
        "etcd" =>
            EtcdServers.TryVersion() is null
                ? throw new FormatException("etcd is not installed (Debian: etcd-server).")
                : new EtcdServers(network),
        _ => File.Exists(Path.Combine(build, NodeProcess.ProgramName))
            ? new HarmonyServers(new ClusterProcessesOptions
            {
                ProgramFolder = Path.GetFullPath(build),
                ExtraConfiguration = string.Concat(
                    Directory.GetFiles(build, "benchmark.conf").Select(File.ReadAllText)),
            })
            : throw new FormatException(
                $"'{build}' has no {NodeProcess.ProgramName}; a copy of src/HarmonyDB.Cli/bin/Release/net10.0 has."),
    };

    private async Task RoundAsync(List<IServerCluster> clusters, int round, CancellationToken cancellationToken)
    {
        Console.Write($"round {round,2} of {rounds}, per second:");
        foreach (var (build, cluster) in round % 2 == 0 ? clusters.Index().Reverse() : clusters.Index())
        {
            await cluster.ResumeAsync(cancellationToken);
            foreach (var (name, load) in loads.Wanted)
            {
                _results.TryAdd((build, name), []);
                _results[(build, name)].Add(LoadRun.Measure(cluster, load, duration, round));
            }

            cluster.Pause();
        }

        Console.WriteLine(string.Concat(_results.Values.Select(
            results => string.Create(CultureInfo.InvariantCulture, $" {results[^1].PerSecond,7:F0}"))));
    }

    private void Report(IReadOnlyList<string> builds)
    {
        Console.WriteLine($"\n  {"",-12} {"",-11} {"median",9} {"over the first",15} {"half of the rounds",19}");
        foreach (var load in loads.Wanted.Keys)
        {
            foreach (var (measure, of) in Measures)
            {
                foreach (var (build, name) in builds.Index())
                {
                    var results = _results[(build, load)];
                    var ratios = results.Zip(_results[(0, load)], (own, first) => of(own) / of(first)).ToList();
                    Console.WriteLine(string.Create(
                        CultureInfo.InvariantCulture,
                        $"  {load,-12} {measure,-11} {Quantile.Of(results.Select(of), 0.5),9:F0} "
                        + $"{Quantile.Of(ratios, 0.5),15:F3} "
                        + $"{Quantile.Of(ratios, 0.25),11:F2} to {Quantile.Of(ratios, 0.75):F2}  {name}"));
                }
            }
        }
    }
}
