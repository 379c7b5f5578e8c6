using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Benchmarks.Collections;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Adapters;

/// <summary><c>harmony sql</c> against an export, and ASP.NET Core's cache against Microsoft's on Redis.</summary>
internal sealed class AdaptersBenchmark(
    Arguments arguments, string[] only, Network network, CancellationToken cancellationToken)
{
    public const string Verb = "adapters";

    private const string SqlRate = "sql-rate";
    private const string SqlMemory = "sql-memory-growth";
    private const string CacheGet = "cache-get";

    private static readonly ClusterFigure[] All =
    [
        new(SqlRate, Verb, "events/s that a query groups, over those of an export and sqlite3", 2),
        new(SqlMemory, Verb, "peak private memory, with ten times the events", 1.3, IsCeiling: true),
        new(CacheGet, Verb, "reads/s of 100 callers on three nodes, over Microsoft's cache on Redis", 1.5),
    ];

    private readonly string _directory = Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath()));
    private readonly Figures _figures = new();

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        ClusterFigure.CheckSelection(only, All);
        await (Wants(SqlRate) || Wants(SqlMemory) ? MeasureSqlAsync() : Task.CompletedTask);
        await (Wants(CacheGet) ? MeasureCacheAsync() : Task.CompletedTask);
        return ClusterFigure.Report(_figures, check, All);
    }

    private bool Wants(string figure) => only.Length == 0 || only.Any(part => ClusterFigure.Selects(part, figure));

    private async Task MeasureSqlAsync()
    {
        int events = arguments.Number("--events", 1_000_000, SqlComparison.Streams, 100_000_000);
        await using var server = new ClusterProcesses(new() { Nodes = 1, ParentFolder = _directory });
        await server.StartAsync(cancellationToken);
        var sql = new SqlComparison(server.Nodes[0], cancellationToken);
        await sql.FillAsync(events);

        // This also warms up the server.
        double small = (await sql.QueryAsync()).PeakBytes;
        if (Wants(SqlRate))
        {
            List<(double Ours, double Peer)> rounds = [];
            while (rounds.Count < arguments.Number("--rounds", 3, 1, 1000))
            {
                rounds.Add(((await sql.QueryAsync()).Rate, (await sql.ExportAndQueryAsync()).Rate));
                Console.WriteLine($"{SqlRate}, round {rounds.Count}: {rounds[^1].Ours:N0}  {rounds[^1].Peer:N0}");
            }

            _figures.Add("sql-events", Quantile.Median(rounds.Select(round => round.Ours)), "events/s");
            _figures.Add("sql-peer-events", Quantile.Median(rounds.Select(round => round.Peer)), "events/s");
            _figures.Add(SqlRate, Quantile.Median(rounds.Select(round => round.Ours / round.Peer)), "x");
        }

        if (Wants(SqlMemory))
        {
            await sql.FillAsync(10 * events);
            _figures.Add("sql-memory-mib", small / (1 << 20), "MiB");
            _figures.Add(SqlMemory, (await sql.QueryAsync()).PeakBytes / small, "x");
        }
    }

    // On both sides the callers are spread over the same three processes, as in a web application.
    private async Task MeasureCacheAsync()
    {
        int milliseconds = 1000 * arguments.Number("--seconds", 1, 1, 3600);
        var comparison = new RateComparison(arguments, "reads/s");
        using var redis = new RedisServer(_directory);
        using var cluster = new JournalCluster(_directory, network, cancellationToken);
        await cluster.StartAsync(3);
        LoadHost[] peer = HostsOf(redis.Address);
        await Task.WhenAll(peer[0]("fill"), HostsOf("linearizable")[0]("fill"));
        foreach ((string suffix, string kind, int callers) in
            new[] { ("", "linearizable", 100), ("-1", "linearizable", 1), ("-local-1", "local", 1) })
        {
            await comparison.RunAsync(
                _figures,
                CacheGet + suffix,
                (hosts, round) =>
                    RateComparison.SpreadAsync(hosts, round, share => $"rate {share(callers)} {milliseconds} {round}"),
                HostsOf(kind),
                [("", peer)]);
        }

        LoadHost[] HostsOf(string kind) =>
            [.. cluster.Hosts.Select(host => (LoadHost)(line => host($"cache {kind} {line}")))];
    }
}
