using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Collections;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Collections;

/// <summary>Typed collections against PostgreSQL and Redis, under contention, and with long queues.</summary>
internal sealed class CollectionsBenchmark(
    Arguments arguments, string[] only, Network network, CancellationToken cancellationToken)
{
    public const string Verb = "collections";

    private const int Callers = 100;
    private const int MaxWarmUps = 5;

    private static readonly int[] ContendingCallers = [3, 16, 64, 128, 256];

    private static readonly ClusterFigure[] All =
    [
        new("collections-update", Verb, "updates/s of entries with one index, over PostgreSQL's", 1.5),
        new("collections-queue", Verb, "items/s enqueued, claimed and acknowledged, over PostgreSQL's", 1.5),
        new("collections-counter", Verb, "adds/s to one counter, over Redis's", 1),
        new(BulkInserts.Figure, Verb, "entries/s of a load with a unique index, over PostgreSQL's", 1.1),
        new(BulkInserts.Allocated, Verb, "bytes allocated for an entry of that load", 1800, IsCeiling: true),
        new("collections-contention", Verb, "rate with 256 callers on three nodes, over the best with fewer", 0.8),
        new("collections-depth", Verb, "time of a claim from a long queue, over a short one", 2, IsCeiling: true),
        new("reminders-burst-deliveries", Verb, "deliveries for each reminder of a burst", 1.01, IsCeiling: true),
    ];

    private readonly TimeSpan _duration = TimeSpan.FromSeconds(arguments.Number("--seconds", 2, 1, 3600));
    private readonly int _rounds = arguments.Number("--rounds", 9, 1, 1_000);
    private readonly int _items = arguments.Number("--keys", 1_000_000, QueueDepth.Few, 100_000_000);
    private readonly string _directory = Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath()));
    private readonly Figures _figures = new();

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        ClusterFigure.CheckSelection(only, All);
        if (All.Take(3).Any(figure => Wants(figure.Name)))
        {
            await CompareWithPeersAsync();
        }

        if (Wants(BulkInserts.Allocated))
        {
            await BulkInserts.MeasureAsync(_items, _rounds, _directory, _figures, cancellationToken);
        }

        if (Wants("collections-contention"))
        {
            await WithServersAsync(3, async programs => _figures.Add(
                "collections-contention",
                Math.Min(
                    await ContendAsync("queue", new HarmonyJobs(programs)),
                    await ContendAsync("counter", new HarmonyAdds(programs))),
                "x"));
        }

        if (Wants("collections-depth"))
        {
            _figures.Add(
                "collections-depth",
                await QueueDepth.MeasureAsync(_items, _directory, _figures, cancellationToken),
                "x");
        }

        if (Wants("reminders-burst-deliveries"))
        {
            double deliveries = await new ReminderBurst(_items / 10).MeasureAsync(_directory, cancellationToken);
            _figures.Add("reminders-burst-deliveries", deliveries, "x");
        }

        return ClusterFigure.Report(_figures, check, All);
    }

    private bool Wants(string figure) => only.Length == 0 || only.Any(part => ClusterFigure.Selects(part, figure));

    private Task CompareWithPeersAsync() => WithServersAsync(1, async remote =>
    {
        await using var node = new EmbeddedNode(_directory);
        HarmonyCollections embedded = node.Collections;
        if (Wants("collections-update"))
        {
            await WithPostgresAsync(
                (server, connections) => new PostgresUpdates(server, connections),
                peer => CompareAsync(
                    "collections-update", new HarmonyUpdates(embedded), new HarmonyUpdates(remote[0]), peer));
        }

        if (Wants("collections-queue"))
        {
            await WithPostgresAsync(
                (server, connections) => new PostgresJobs(server, connections),
                peer => CompareAsync("collections-queue", new HarmonyJobs(embedded), new HarmonyJobs(remote), peer));
        }

        if (Wants("collections-counter"))
        {
            using var server = new RedisServer(_directory);
            var redis = new RedisAdds(server.Database);
            await WarmUpAsync(redis, Callers);
            await CompareAsync("collections-counter", new HarmonyAdds(embedded), new HarmonyAdds(remote), redis);
        }
    });

    // PostgreSQL is often faster with fewer connections than callers, so it gets the best of three pools.
    private async Task WithPostgresAsync(Func<PostgresServer, int, PostgresLoad> create, Func<Load, Task> use)
    {
        using var server = new PostgresServer(_directory);
        using PostgresLoad few = create(server, 8);
        using PostgresLoad some = create(server, 24);
        using PostgresLoad many = create(server, 64);
        await WarmUpAsync(some, Callers);
        List<(Load Load, double Rate)> tried = [];
        foreach (Load load in (Load[])[few, some, many])
        {
            await load.RateAsync(Callers, _duration / 4, cancellationToken);
            tried.Add((load, await load.RateAsync(Callers, _duration, cancellationToken)));
            Console.WriteLine($"{load}: {tried[^1].Rate:N0}/s");
        }

        await use(tried.MaxBy(pool => pool.Rate).Load);
    }

    // Each server is a process, and has one program that calls it over gRPC.
    private async Task WithServersAsync(int nodes, Func<HarmonyCollections[], Task> use)
    {
        await using var cluster = new ClusterProcesses(
            new() { Nodes = nodes, ParentFolder = _directory, ExtraConfiguration = network.Hocon });
        await cluster.StartAsync(cancellationToken);
        TimeSpan timeout = TimeSpan.FromMinutes(1);
        HarmonyDbClient[] clients =
        [
            .. cluster.Nodes.Select(node => new HarmonyDbClient(
                new() { Endpoints = [$"{node.Endpoint}"], RequestTimeout = timeout, ConnectTimeout = timeout })),
        ];
        try
        {
            await use([.. clients.Select(client => new HarmonyCollections(client, HarmonyUpdates.ByOwner))]);
        }
        finally
        {
            Array.ForEach(clients, client => client.Dispose());
        }
    }

    private async Task CompareAsync(string figure, Load embedded, Load remote, Load peer)
    {
        await WarmUpAsync(embedded, Callers);
        await WarmUpAsync(remote, Callers);
        double[][] rounds = await InterleaveAsync(
            $"{figure}: embedded, over gRPC, {peer}", [(embedded, Callers), (remote, Callers), (peer, Callers)]);
        _figures.Add($"{figure}-rate", Quantile.Median(rounds.Select(rates => rates[0])), "ops/s");
        _figures.Add($"{figure}-peer-rate", Quantile.Median(rounds.Select(rates => rates[2])), "ops/s");
        _figures.Add(figure, Quantile.Median(rounds.Select(rates => rates[0] / rates[2])), "x");
        _figures.Add($"{figure}-grpc", Quantile.Median(rounds.Select(rates => rates[1] / rates[2])), "x");
    }

    private async Task<double> ContendAsync(string name, Load load)
    {
        await WarmUpAsync(load, ContendingCallers[^2]);
        double[][] rounds = await InterleaveAsync(
            $"collections-contention, {name}: {string.Join(", ", ContendingCallers)} callers",
            [.. ContendingCallers.Select(callers => (load, callers))]);
        double[] medians = [.. ContendingCallers.Select((_, i) => Quantile.Median(rounds.Select(rates => rates[i])))];
        double ratio = medians[^1] / medians[..^1].Max();
        _figures.Add($"collections-contention-{name}-rate", medians[^1], "ops/s");
        _figures.Add($"collections-contention-{name}", ratio, "x");
        return ratio;
    }

    // Each round begins with another load. Returns the rates of each round, in the order of the loads.
    private async Task<double[][]> InterleaveAsync(string title, (Load Load, int Callers)[] loads)
    {
        Console.WriteLine(title);
        double[][] rounds = new double[_rounds][];
        for (int round = 0; round < _rounds; round++)
        {
            rounds[round] = new double[loads.Length];
            foreach (int i in Enumerable.Range(round, loads.Length).Select(turn => turn % loads.Length))
            {
                rounds[round][i] = await loads[i].Load.RateAsync(loads[i].Callers, _duration, cancellationToken);
            }

            Console.WriteLine($"  {string.Join("  ", rounds[round].Select(rate => $"{rate,9:N0}/s"))}");
        }

        return rounds;
    }

    // Until the rate stops rising, which it does while the JIT compiler works.
    private async Task WarmUpAsync(Load load, int callers)
    {
        double best = 0;
        for (int round = 0; round < MaxWarmUps; round++)
        {
            double rate = await load.RateAsync(callers, _duration, cancellationToken);
            if (round > 1 && rate < 1.05 * best)
            {
                return;
            }

            best = Math.Max(best, rate);
        }
    }
}
