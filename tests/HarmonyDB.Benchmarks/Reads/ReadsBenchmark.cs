using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Benchmarks.Collections;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Reads;

/// <summary>An application's reads by key on three members, against PostgreSQL and Redis.</summary>
internal sealed class ReadsBenchmark(
    Arguments arguments, string[] only, Network network, CancellationToken cancellationToken)
{
    public const string Verb = "reads";

    private const string LeaderChanges = "read-leader-changes";

    private static readonly ClusterFigure[] All =
    [
        new("read-local-1", Verb, "local reads/s of one caller on a follower, over PostgreSQL's", 12),
        new("read-follower-1", Verb, "the same for linearizable reads", 0.6),
        new("read-leader-1", Verb, "the same on the leader", 0.6),
        new("read-follower-100", Verb, "the same for 100 callers on a follower", 3),
        new(LeaderChanges, Verb, "new terms during all reads", 0, IsCeiling: true),
    ];

    private readonly int _milliseconds = 1000 * arguments.Number("--seconds", 1, 1, 3600);
    private readonly string _directory = Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath()));
    private readonly RateComparison _comparison = new(arguments, "reads/s");
    private readonly Figures _figures = new();

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        ClusterFigure.CheckSelection(only, All);
        using var postgres = new PostgresServer(_directory, network.Tls);
        using var few = new PostgresReads(postgres.ConnectionString, "Maximum Pool Size=8");
        using var many = new PostgresReads(postgres.ConnectionString, "Maximum Pool Size=32");
        using var multiplexed =
            new PostgresReads(postgres.ConnectionString, "Maximum Pool Size=2;Multiplexing=true");
        using var blocking = new PostgresReads(postgres.ConnectionString, "Maximum Pool Size=1", blocks: true);
        using var redisServer = new RedisServer(_directory, network);
        var redis = new RedisReads(redisServer.Database);
        using var cluster = new JournalCluster(_directory, network, cancellationToken);
        await cluster.StartAsync(3);
        await Task.WhenAll(few.RunAsync("fill"), redis.RunAsync("fill"), cluster.Hosts[0]("linearizable fill"));

        double firstTerm = (await LeaderAsync(cluster)).Term;
        if (Wants("read-follower-100"))
        {
            ReadLoad pool = await FastestAsync(few, many);
            ReadLoad best = await FastestAsync(pool, multiplexed);
            await CompareAsync("read-follower-100", [("", best), ("-pool", pool), ("-redis", redis)]);
        }

        await CompareAsync("read-follower-1", [("", few)]);
        await CompareAsync("read-leader-1", [("", few)]);
        await CompareAsync("read-local-1", [("", few), ("-blocking", blocking), ("-redis", redis)]);
        if (Wants(LeaderChanges))
        {
            // These callers never wait, so they leave Raft the least CPU time.
            await Task.WhenAll(cluster.Hosts.Select(host => host($"local rate 100 {5 * _milliseconds} 0")));
        }

        _figures.Add(LeaderChanges, (await LeaderAsync(cluster)).Term - firstTerm, "terms");
        return ClusterFigure.Report(_figures, check, All);

        async Task CompareAsync(string figure, (string Suffix, ReadLoad Load)[] peers)
        {
            if (Wants(figure) && figure.Split('-') is [_, var kind, var callers])
            {
                await _comparison.RunAsync(
                    _figures,
                    figure,
                    async (hosts, round) =>
                        await RateAsync(hosts is [var peer] ? peer : await ReaderAsync(cluster, kind), callers, round),
                    cluster.Hosts,
                    [.. peers.Select(peer => (peer.Suffix, new LoadHost[] { peer.Load.RunAsync }))]);
            }
        }
    }

    // After the linearizable read of "ready", each node knows the leader and has all values.
    private static async Task<(int Node, double Term)> LeaderAsync(JournalCluster cluster)
    {
        await Task.WhenAll(cluster.Hosts.Select(host => host("ready")));
        double[][] terms = await Task.WhenAll(cluster.Hosts.Select(host => host("leader-term")));
        (int node, double[] term) = terms.Index().MaxBy(led => led.Item[0]);
        return term[0] > 0 ? (node, term[0]) : await LeaderAsync(cluster);
    }

    private static async Task<LoadHost> ReaderAsync(JournalCluster cluster, string kind)
    {
        LoadHost node = cluster.Hosts[((await LeaderAsync(cluster)).Node + (kind == "leader" ? 0 : 1)) % 3];
        return line => node($"{(kind == "local" ? kind : "linearizable")} {line}");
    }

    private bool Wants(string figure) => only.Length == 0 || only.Any(part => ClusterFigure.Selects(part, figure));

    private async Task<double> RateAsync(LoadHost host, string callers, int round) =>
        (await host($"rate {callers} {_milliseconds} {round}"))[0];

    private async Task<ReadLoad> FastestAsync(params ReadLoad[] peers)
    {
        Dictionary<ReadLoad, double> rates = [];
        foreach (ReadLoad peer in peers)
        {
            await _comparison.WarmUpAsync(
                $"{peer}", (hosts, round) => RateAsync(hosts[0], "100", round), [peer.RunAsync]);
            rates[peer] = await RateAsync(peer.RunAsync, "100", 0);
            Console.WriteLine($"{peer}: {rates[peer]:N0} reads/s");
        }

        return rates.MaxBy(peer => peer.Value).Key;
    }
}
