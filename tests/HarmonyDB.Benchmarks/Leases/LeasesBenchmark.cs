using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Benchmarks.Links;
using HarmonyDB.Benchmarks.Reads;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Leases;

/// <summary>Read leases against PostgreSQL, and against the same members without them.</summary>
internal sealed class LeasesBenchmark(Arguments arguments, string[] only, CancellationToken cancellationToken)
{
    public const string Verb = "read-leases";

    private static readonly string[] HolderFaults = ["frozen", "stalled", "killed"];

    private static readonly ClusterFigure[] Loopback =
    [
        new("leases-read-leader", Verb, "typed reads/s of one caller on the leader, over PostgreSQL's", 10),
        new("leases-read-follower", Verb, "the same on a follower", 10),
        new("leases-read-100", Verb, "the same for 100 callers, over PostgreSQL's with a pool", 15),
        new("leases-read-us", Verb, "the worst member's median read", 10, IsCeiling: true),
        new("leases-write-1", Verb, "puts/s of one caller on the leader, over those with the mode off", 0.75),
        new("leases-write-follower", Verb, "the same on a follower", 0.75),
        new("leases-write-100", Verb, "the same for 100 callers on all members", 0.9),
        new("leases-hot-key", Verb, "reads/s of a constantly written key, over those with the mode off", 0.9),
        new("leases-local", Verb, "percent of local reads beside 1,000 events and 500 updates a second", 95),
        new("leases-elections", Verb, "new terms beside 100 tight loops on each member", 0, IsCeiling: true),
    ];

    private static readonly ClusterFigure[] InZones =
    [
        new("leases-links-read-us", Verb, "the worst member's median read on 2 ms links", 10, IsCeiling: true),
        new("leases-links-write", Verb, "a follower's put with 2 ms flushes, over the mode off", 1.15, IsCeiling: true),
        new("leases-links-trips", Verb, "its round trips with instant flushes", 2, IsCeiling: true),
        .. HolderFaults.Select(fault => new ClusterFigure(
            $"leases-fault-{fault}", Verb, $"the longest write while a holder is {fault}", 250, IsCeiling: true)),
        new("leases-fault-leader", Verb, "what the mode adds to a failover", 200, IsCeiling: true),
    ];

    private readonly TimeSpan _time = TimeSpan.FromSeconds(arguments.Number("--seconds", 1, 1, 30));
    private readonly RateComparison _comparison = new(arguments, "calls/s", defaultRounds: 5, defaultWarmUp: 30);
    private readonly Figures _figures = new();

    public async Task<int> RunAsync(bool check)
    {
        ClusterFigure.CheckSelection(only, [.. Loopback, .. InZones]);
        if (Loopback.Any(figure => Wants(figure.Name)))
        {
            await WithClustersAsync(null, CompareReadsAsync, CompareWritesAsync, (on, _) => MeasureSharesAsync(on));
        }

        if (InZones.Any(figure => Wants(figure.Name)))
        {
            using var zones = new Zones();
            await WithClustersAsync(
                zones, (on, off) => MeasureLinksAsync(zones, on, off), (on, off) => MeasureFaultsAsync(zones, on, off));
        }

        return ClusterFigure.Report(_figures, check, [.. Loopback, .. InZones]);
    }

    private bool Wants(string figure) => only.Length == 0 || only.Any(part => ClusterFigure.Selects(part, figure));

    private async Task WithClustersAsync(Zones? zones, params Func<LeaseCluster, LeaseCluster, Task>[] parts)
    {
        string transport = arguments.Text("--transport", "sockets");
        using var on = new LeaseCluster(zones, transport, isOn: true, cancellationToken);
        await on.FillAsync();
        using var off = new LeaseCluster(zones, transport, isOn: false, cancellationToken);
        await off.FillAsync();
        foreach (Func<LeaseCluster, LeaseCluster, Task> part in parts)
        {
            await part(on, off);
        }
    }

    private async Task CompareReadsAsync(LeaseCluster on, LeaseCluster off)
    {
        using var server = new PostgresServer(Path.GetTempPath());
        using var postgres = new PostgresReads(server.ConnectionString, "Maximum Pool Size=32");
        await postgres.RunAsync("fill");
        await CompareAsync("leases-read-follower", node: 1, callers: 1);
        await CompareAsync("leases-read-leader", node: 0, callers: 1);
        await CompareAsync("leases-read-100", node: 1, callers: 100);
        await MedianAsync("leases-read-us", "us", () => SlowestMedianAsync(on));

        Task CompareAsync(string figure, int node, int callers) => !Wants(figure)
            ? Task.CompletedTask
            : _comparison.RunAsync(
                _figures,
                figure,
                async (hosts, round) =>
                {
                    string line = $"rate {callers} {_time.TotalMilliseconds} {round}";
                    return hosts is [var peer]
                        ? (await peer(line))[0]
                        : await (hosts == on.Hosts ? on : off).RunAsync(nodes => nodes[node].MeasureAsync(line));
                },
                on.Hosts,
                [("", [postgres.RunAsync]), ("-off", off.Hosts)]);
    }

    private async Task CompareWritesAsync(LeaseCluster on, LeaseCluster off)
    {
        await CompareAsync("leases-write-100", async nodes =>
            Links.Calls.Merge(
                await Task.WhenAll(nodes.Select((node, i) => node.CallAsync("put", _time, (100 + i) / 3)))));
        await CompareAsync("leases-write-1", nodes => nodes[0].CallAsync("put", _time));
        await CompareAsync("leases-write-follower", nodes => nodes[1].CallAsync("put", _time));
        await CompareAsync("leases-hot-key", async nodes =>
            (await Task.WhenAll(nodes[1].CallAsync("read", _time), nodes[0].CallAsync("hot-key", _time)))[0]);

        Task CompareAsync(string figure, Func<CallerProcess[], Task<Links.Calls>> load) => !Wants(figure)
            ? Task.CompletedTask
            : _comparison.RunAsync(
                _figures,
                figure,
                async (hosts, _) => (await (hosts == on.Hosts ? on : off).BesideReadersAsync(load)).PerSecond(),
                on.Hosts,
                [("", off.Hosts)]);
    }

    private async Task MeasureSharesAsync(LeaseCluster on)
    {
        if (Wants("leases-local"))
        {
            await StartLoadAsync();
            await _comparison.WarmUpAsync("leases-local", (_, _) => LocalPercentAsync(), on.Hosts);
            await on.SumAsync("rest");
            await on.RunAsync(_ => StartLoadAsync());
            await MedianAsync("leases-local", "%", LocalPercentAsync);
            _figures.Add("leases-local-load", await on.SumAsync("rest"), "calls/s");
        }

        if (Wants("leases-elections"))
        {
            double before = await on.SumAsync("leader-term");
            await on.SumAsync($"rate 100 {5 * _time.TotalMilliseconds} 0");
            _figures.Add("leases-elections", await on.SumAsync("leader-term") - before, "terms");
        }

        async Task<double> StartLoadAsync()
        {
            await on.SumAsync("pace persist-any 334");
            await on.SumAsync("pace update-any 167");
            return await on.SumAsync("pace read 200");
        }

        Task<double> LocalPercentAsync() => on.LocalPercentAsync(() => Task.Delay(3 * _time, cancellationToken));
    }

    private async Task MeasureLinksAsync(Zones zones, LeaseCluster on, LeaseCluster off)
    {
        await _comparison.WarmUpAsync("leases-links", (_, _) => PutAsync(on, 0, 0), on.Hosts);
        await _comparison.WarmUpAsync("leases-links-peer", (_, _) => PutAsync(off, 0, 0), off.Hosts);
        await MedianAsync("leases-links-write", "x", async () => await PutAsync(on, 2, 2) / await PutAsync(off, 2, 2));
        await MedianAsync("leases-links-trips", "trips", async () =>
            Math.Round((await PutAsync(on, 12, 0) - await PutAsync(on, 2, 0)) / 10));
        zones.SetDelays(2, 2);
        await MedianAsync("leases-links-read-us", "us", () => SlowestMedianAsync(on));
        zones.SetDelays(0, 0);

        async Task<double> PutAsync(LeaseCluster cluster, int roundTripMs, int flushMs)
        {
            zones.SetDelays(roundTripMs, flushMs);
            return (await cluster.BesideReadersAsync(nodes => nodes[1].CallAsync("put", _time))).MedianMilliseconds();
        }
    }

    private async Task MeasureFaultsAsync(Zones zones, LeaseCluster on, LeaseCluster off)
    {
        foreach (string fault in HolderFaults)
        {
            await MedianAsync($"leases-fault-{fault}", "ms", () => LongestAsync(on, fault));
        }

        List<double> failovers = [];
        await MedianAsync("leases-fault-leader", "ms", async () =>
        {
            failovers.Add(await LongestAsync(off));
            return await LongestAsync(on) - failovers[^1];
        });
        if (failovers.Count > 0)
        {
            _figures.Add("failover-median", Quantile.Median(failovers), "ms");
            _figures.Add("failover-worst", failovers.Max(), "ms");
        }

        async Task<double> LongestAsync(LeaseCluster cluster, string fault = "leader")
        {
            double[] longest = [.. (await LeaseFaults.RunAsync(cluster, zones, fault)).OrderDescending()];
            Console.WriteLine($"  the two longest writes took {longest[0]:F0} and {longest[1]:F0} ms");
            return longest[0];
        }
    }

    private Task<double> SlowestMedianAsync(LeaseCluster on) => on.RunAsync(async nodes =>
    {
        double slowest = 0;
        foreach (CallerProcess node in nodes)
        {
            slowest = Math.Max(slowest, await node.MeasureAsync($"median-us {_time.TotalMilliseconds / 2}"));
        }

        return slowest;
    });

    private async Task MedianAsync(string figure, string unit, Func<Task<double>> measure)
    {
        if (!Wants(figure))
        {
            return;
        }

        List<double> rounds = [];
        while (rounds.Count < _comparison.Rounds)
        {
            rounds.Add(await measure());
            Console.WriteLine($"{figure}, round {rounds.Count}: {rounds[^1]:F2} {unit}");
        }

        _figures.Add(figure, Quantile.Median(rounds), unit);
    }
}
