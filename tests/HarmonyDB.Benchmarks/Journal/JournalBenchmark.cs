using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>Persistent actors on HarmonyDB, against Akka.Persistence.Sql on PostgreSQL.</summary>
internal sealed class JournalBenchmark(
    Arguments arguments, string[] only, Network network, CancellationToken cancellationToken)
{
    private const string Verb = "journal";
    private const string Tag = "bench";
    private const int RewriteWarmUpMilliseconds = 20_000;

    private static readonly ClusterFigure[] All =
    [
        new("journal-replicated-1", Verb, "events/s of one actor, over replicated PostgreSQL's", 1.25),
        new("journal-replicated-100", Verb, "the same for 100 actors", 2.3),
        new("journal-replicated-1000", Verb, "the same for 1,000 actors", 3),
        new("journal-replicated-tagged", Verb, "the same for 100 actors whose events have a tag", 5),
        new("journal-replicated-100k", Verb, "the same for 1,000 writes in flight to 100,000 actors", 2.5),
        new("journal-recovery", Verb, "events/s of one long recovery, over replicated PostgreSQL's", 8),
        new("journal-tag-p99-ms", Verb, "p99 from Persist to a subscriber on another node", 20, IsCeiling: true),
        new("journal-1n-1", Verb, "events/s of one actor on one node, over a lone PostgreSQL's", 2),
        new("journal-1n-100", Verb, "the same for 100 actors", 4),
        new("journal-1n-1000", Verb, "the same for 1,000 actors", 3.5),
        new("journal-bytes", Verb, "bytes in the store for each tagged event", 400, IsCeiling: true),
        new("journal-rewrite-rate", Verb, "events/s that are rewritten beside 100 writing actors", 10_000),
        new("journal-rewrite-others", Verb, "those actors' rate, over their rate without it", 0.7),
        new("journal-scale-first-event", Verb, "time to the first event after an offset, with ten times the events", 2,
            IsCeiling: true),
        new("journal-scale-memory", Verb, "private memory, with ten times the events", 2, IsCeiling: true),
    ];

    private readonly int _milliseconds = 1000 * arguments.Number("--seconds", 3, 1, 3600);
    private readonly RateComparison _comparison = new(arguments, "events/s", defaultWarmUp: 180);
    private readonly int _events = arguments.Number("--events", 100_000, 100, 100_000_000);
    private readonly int _scaleEvents = arguments.Number("--scale-events", 10_000_000, 10_000, 1_000_000_000);
    private readonly int _rewrittenEvents = arguments.Number("--rewrite-events", 1_000_000, 10_000, 1_000_000_000);
    private readonly string _directory = Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath()));
    private readonly Figures _figures = new();

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        ClusterFigure.CheckSelection(only, All);
        bool hasPeer = SqlJournal.IsWanted(arguments) && Wants("journal-replicated", "journal-recovery", "journal-1n");
        await using (SqlJournal? lone = hasPeer && Wants("journal-1n") ? new(_directory, network, standbys: 0) : null)
        {
            await MeasureThreeNodesAsync(hasPeer, lone);
            await MeasureOneNodeAsync(lone);
        }

        await MeasureRewriteAsync();
        await MeasureScaleAsync();
        _figures.Print(Console.Out);
        ClusterFigure[] missed =
            [.. All.Where(f => Wants(f.Name) && (_figures.Find(f.Name) is { } value ? !f.IsReached(value) : check))];
        Array.ForEach(
            missed, figure => Console.WriteLine($"missed: {figure.Name} must be {figure.LimitText}: {figure.Meaning}"));
        return check && missed.Length > 0 ? 1 : 0;
    }

    private bool Wants(params string[] groups) => All.Any(figure =>
        groups.Any(group => ClusterFigure.Selects(group, figure.Name))
        && (only.Length == 0 || only.Any(part => ClusterFigure.Selects(part, figure.Name))));

    private RateLoad Rate(int actors, string? tag = null) => (hosts, round) =>
        RateComparison.SpreadAsync(hosts, round, share => $"rate {share(actors)} {_milliseconds} {tag}".TrimEnd());

    private async Task MeasureThreeNodesAsync(bool hasPeer, SqlJournal? lone)
    {
        if (!Wants("journal-replicated", "journal-recovery", "journal-tag"))
        {
            return;
        }

        await using SqlJournal? replicated = hasPeer ? new(_directory, network, standbys: 2) : null;
        using var cluster = new JournalCluster(_directory, network, cancellationToken);
        await cluster.StartAsync(3);
        (string, LoadHost[]?)[] peers = [("", replicated?.Hosts), ("-lone", lone?.Hosts)];
        if (Wants("journal-replicated-1000"))
        {
            double first = WarmUp.FirstPeriod(_comparison.MaxWarmUp).TotalMilliseconds;
            await _comparison.RunColdAsync(
                _figures,
                "journal-replicated-1000-first",
                (hosts, round) => RateComparison.SpreadAsync(hosts, round, share => $"rate {share(1000)} {first}"),
                cluster.Hosts,
                replicated?.Hosts);
        }

        await CompareAsync("journal-replicated-1000", Rate(1000), cluster, peers);
        await CompareAsync("journal-replicated-100", Rate(100), cluster, peers);
        await CompareAsync("journal-replicated-1", Rate(1), cluster, peers);
        if (Wants("journal-replicated-tagged"))
        {
            await CompareAsync(
                "journal-replicated-tagged",
                Rate(100, Tag),
                cluster,
                [.. peers, ("-csv", replicated?.CsvHosts), ("-lone-csv", lone?.CsvHosts)]);
        }

        await CompareAsync(
            "journal-recovery", async (hosts, _) => (await hosts[0]($"recover {_events}"))[0], cluster, peers);
        await MeasureLatencyAsync(cluster.Hosts);

        // Last, because its actors stay.
        await CompareAsync(
            "journal-replicated-100k",
            (hosts, _) => RateComparison.SpreadAsync(
                hosts, 0, share => $"random {share(100_000)} {share(1000)} {_milliseconds}"),
            cluster,
            peers[..1]);
    }

    private async Task MeasureOneNodeAsync(SqlJournal? lone)
    {
        if (!Wants("journal-1n", "journal-bytes"))
        {
            return;
        }

        using var cluster = new JournalCluster(_directory, network, cancellationToken);
        await cluster.StartAsync(1);
        if (Wants("journal-bytes"))
        {
            double events = (await cluster.Hosts[0]($"fill 100 {_events / 100} 1 {Tag}"))[0];
            _figures.Add("journal-bytes", (await cluster.Hosts[0]("status"))[0] / events, "bytes");
        }

        foreach (int actors in new[] { 1000, 100, 1 })
        {
            await CompareAsync($"journal-1n-{actors}", Rate(actors), cluster, [("", lone?.Hosts)]);
        }
    }

    private Task CompareAsync(string figure, RateLoad load, JournalCluster cluster, (string, LoadHost[]?)[] peers) =>
        Wants(figure) ? _comparison.RunAsync(_figures, figure, load, cluster.Hosts, peers) : Task.CompletedTask;

    // In each round another node subscribes, and the writer is on the node before it.
    private async Task MeasureLatencyAsync(LoadHost[] hosts)
    {
        if (!Wants("journal-tag-p99-ms"))
        {
            return;
        }

        List<double[]> rounds = [];
        await WarmUp.RunAsync("journal-tag", hosts, _comparison.MaxWarmUp, _ => AddRoundsAsync(1));
        JitTime jit = await JitTime.DuringAsync(hosts, () => AddRoundsAsync(_comparison.Rounds));
        List<double[]> counted = rounds[^_comparison.Rounds..];
        _figures.Add("journal-tag-p50-ms", Quantile.Median(counted.Select(Quantile.Median)), "ms");
        _figures.Add("journal-tag-p99-ms", Quantile.Median(counted.Select(round => Quantile.Of(round, 0.99))), "ms");
        _figures.Add("journal-tag-jit", jit.Percent, "%");

        async Task AddRoundsAsync(int count)
        {
            foreach (int round in Enumerable.Range(rounds.Count, count))
            {
                string events = $"{_milliseconds / 5} latency-{round}";
                Task<double[]> received = hosts[(round + 1) % 3]($"subscribe {events}");
                await hosts[round % 3]($"pace {events}");
                rounds.Add(await received);
            }
        }
    }

    // The rewrite runs on the first node, and the actors on the second.
    private async Task MeasureRewriteAsync()
    {
        if (!Wants("journal-rewrite"))
        {
            return;
        }

        using var cluster = new JournalCluster(_directory, network, cancellationToken);
        await cluster.StartAsync(3);
        await cluster.Hosts[0]($"fill 100 {_rewrittenEvents / 100} 100 {Tag}");
        await ActorsRateAsync(RewriteWarmUpMilliseconds);
        double before = await ActorsRateAsync(5 * _milliseconds);
        List<double> memory = [Mebibytes()];
        List<double> rates = [];
        Task<double[]> rewrite = cluster.Hosts[0]($"rewrite {Tag}");
        while (await ActorsRateAsync(_milliseconds) is var rate && (!rewrite.IsCompleted || rates is []))
        {
            rates.Add(rate);
            memory.Add(Mebibytes());
            Console.WriteLine($"journal-rewrite: the actors persist {rate:N0} events/s; before it, {before:N0}.");
        }

        double after = await ActorsRateAsync(5 * _milliseconds);
        _figures.Add("journal-rewrite-rate", (await rewrite)[0], "events/s");
        _figures.Add("journal-rewrite-others", rates.Average() / ((before + after) / 2), "x");
        _figures.Add("journal-rewrite-memory-growth-mib", memory.Max() - memory[0], "MiB");

        async Task<double> ActorsRateAsync(int milliseconds) => (await cluster.Hosts[1]($"rate 100 {milliseconds}"))[0];

        double Mebibytes() => ProcessTimes.PrivateBytes(cluster.Nodes[0].Id) / (double)(1 << 20);
    }

    private async Task MeasureScaleAsync()
    {
        if (!Wants("journal-scale"))
        {
            return;
        }

        using var cluster = new JournalCluster(_directory, network, cancellationToken);
        await cluster.StartAsync(1);
        List<(double FirstEvent, double Memory)> sizes = [];
        long events = 0;
        foreach ((string size, int tenths) in new[] { ("small", 1), ("large", 9) })
        {
            events += (long)(await cluster.Hosts[0]($"fill 100 {_scaleEvents / 1000 * tenths} 100 {Tag}"))[0];
            double memory = ProcessTimes.PrivateBytes(cluster.Nodes[0].Id) / (double)(1 << 20);
            sizes.Add(((await cluster.Hosts[0]($"first-event {events} {Tag}"))[0], memory));
            _figures.Add($"journal-scale-{size}-events", events, "events");
            _figures.Add($"journal-scale-{size}-first-event-ms", sizes[^1].FirstEvent, "ms");
            _figures.Add($"journal-scale-{size}-memory-mib", memory, "MiB");
        }

        _figures.Add("journal-scale-first-event", sizes[1].FirstEvent / sizes[0].FirstEvent, "x");
        _figures.Add("journal-scale-memory", sizes[1].Memory / sizes[0].Memory, "x");
    }
}
