using HarmonyDB.Benchmarks.Links;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cost;

/// <summary>What each kind of write costs, on one build or on several in turn.</summary>
internal sealed class CostBenchmark(
    Arguments arguments, string[] only, Network network, CancellationToken cancellationToken)
{
    public const string Verb = "cost";

    private readonly string[] _builds = arguments.Text("--of", Build.This.Name).Split(',');
    private readonly int _seconds = arguments.Number("--seconds", 2, 1, 600);
    private readonly int _rounds = arguments.Number("--rounds", 5, 1, 1_000);
    private readonly int _bulkEntries = arguments.Number("--keys", 200_000, 1_000, 20_000_000);
    private readonly TimeSpan _maxWarmUp = TimeSpan.FromSeconds(arguments.Number("--warm-up", 180, 0, 3600));
    private readonly int _roundTripMs = arguments.Number("--round-trip-ms", 2, 0, 100);
    private readonly int _flushMs = arguments.Number("--flush-ms", 2, 0, 100);
    private readonly string _directory = Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath()));
    private readonly string _hocon = network.Section + arguments.Text("--hocon", "");

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync()
    {
        if (only is [ReadCosts.Kind])
        {
            await ReadCosts.RunAsync(cancellationToken);
            return 0;
        }

        WriteKind[] kinds = SelectKinds();
        using var programs = new TemporaryFolder();
        Build[] builds = Build.Stage(_builds, programs.FullPath);
        var table = new CostTable(_builds);
        foreach (var group in kinds.GroupBy(kind => (Members: kind.Loads.Length, kind.IsDelayed)))
        {
            using Zones? zones = group.Key.IsDelayed ? new() : null;
            List<CostCluster> clusters = [];
            try
            {
                foreach (Build build in builds)
                {
                    clusters.Add(new(build, group.Key.Members, zones, _directory, _hocon, cancellationToken));
                }

                foreach (WriteKind kind in group)
                {
                    table.Add(kind.Name, await CompareAsync(kind, clusters, zones));
                }
            }
            finally
            {
                clusters.ForEach(cluster => cluster.Dispose());
            }
        }

        table.Print();
        return 0;
    }

    private static bool Selects(string part, WriteKind kind) =>
        $"{kind.Name}-".StartsWith($"{part}-", StringComparison.Ordinal);

    private WriteKind[] SelectKinds() =>
        only.FirstOrDefault(part => !WriteKind.All.Any(kind => Selects(part, kind))) is { } unknown
            ? throw new FormatException(
                $"'--only {unknown}': the kinds are {string.Join(", ", WriteKind.All.Select(kind => kind.Name))}.")
            : [.. WriteKind.All.Where(kind => only.Length == 0 || only.Any(part => Selects(part, kind)))];

    private async Task<List<CostRound>[]> CompareAsync(WriteKind kind, List<CostCluster> clusters, Zones? zones)
    {
        zones?.SetDelays(0, 0);
        await Task.WhenAll(clusters.Select(cluster => cluster.PrepareAsync(kind)));
        zones?.SetDelays(_roundTripMs, _flushMs);
        foreach ((string build, CostCluster cluster) in _builds.Zip(clusters))
        {
            await WarmUp.RunAsync($"{kind.Name}, {build}", cluster.Hosts, _maxWarmUp, _ => MeasureAsync(cluster));
        }

        List<CostRound>[] rounds = [.. clusters.Select(_ => new List<CostRound>())];
        for (int round = 0; round < _rounds; round++)
        {
            foreach ((int build, CostCluster cluster) in round % 2 == 0 ? clusters.Index() : clusters.Index().Reverse())
            {
                rounds[build].Add(await MeasureAsync(cluster));
            }
        }

        return rounds;

        Task<CostRound> MeasureAsync(CostCluster cluster) =>
            kind.IsBulk ? cluster.MeasureAsync(kind, 0, _bulkEntries) : cluster.MeasureAsync(kind, _seconds, 0);
    }
}
