using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Sizes;

/// <summary><c>sizes</c>: space and speed for values from 100 bytes to 100 KB, with PostgreSQL beside them.</summary>
internal sealed class SizesBenchmark(
    Arguments arguments, string[] only, Network network, CancellationToken cancellationToken)
{
    public const string Verb = "sizes";

    // With sizes just beyond a fifth and a quarter of a page, and around whole pages.
    private const string SpaceShapes =
        "100,200,470,640,780,900,1000,1500,2000,3300,4200,6600,8200,12300,16000,16400,33333,100000,mix,json";

    private const string SpeedShapes = "200,2000,4200,16000,mix,json";
    private const int SpaceBytes = 8 << 20;
    private const int RecoveryBytes = 64 << 20;
    private const int Writers = 8;

    private static readonly ClusterFigure[] Targets =
    [
        new("sizes-event-space", Verb, "worst store bytes of an event, over its size + 100", 1.35, IsCeiling: true),
        new("sizes-key-space", Verb, "the same for keys in random order, once compacted", 1.7, IsCeiling: true),
        new("sizes-reads", Verb, "worst time of a read, over that of unsplit values", 1.25, IsCeiling: true),
        new("sizes-persist", Verb, "worst events/s of 100 and 1,000 actors, over replicated PostgreSQL's", 2),
        new("sizes-recover", Verb, "the same for a long recovery", 3),
        new("compression-space", Verb, "store bytes of compressed JSON events, over PostgreSQL's", 1, IsCeiling: true),
        new("compression-persist", Verb, "events/s of 100 actors, with compression over without", 0.8),
        new("compression-recover", Verb, "the same for a long recovery", 0.7),
    ];

    private readonly RateComparison _comparison = new(arguments, "events/s", defaultRounds: 5);
    private readonly int _milliseconds = 1000 * arguments.Number("--seconds", 1, 1, 3600);
    private readonly string _directory = Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath()));
    private readonly List<(string Figure, double Value)> _values = [];
    private readonly Figures _figures = new();

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool hasPeer, bool check)
    {
        ClusterFigure.CheckSelection(only, Targets);
        foreach (string shape in Shapes("sizes-key-space", SpaceShapes))
        {
            (double bytes, double later) = KeySizes.Measure(EventShape.Of(shape), CountOf(shape));
            NoteSpace("sizes-key-space", shape, bytes, $"{later:N0} after overwrites");
            _figures.Add($"sizes-key-space-{shape}-overwritten", later, "bytes");
        }

        foreach (string shape in Shapes("sizes-reads", "100,1000,2000,5000,12300,16000,100000"))
        {
            await WarmUp.RunAsync(
                $"sizes-reads {shape}",
                [_ => Task.FromResult<double[]>([Environment.ProcessId])],
                _comparison.MaxWarmUp,
                _ => Task.Run(() => KeyReads.Measure(EventShape.Of(shape), CountOf(shape), rounds: 1).ToList()));
            var reads = KeyReads.Measure(EventShape.Of(shape), CountOf(shape), _comparison.Rounds).ToList();
            _values.AddRange(reads.Select(read => ("sizes-reads", read.Ratio)));
            Console.WriteLine(
                $"sizes-reads {shape,6}: {string.Join(", ", reads.Select(read => $"{read.Kind} {read.Ratio:F2}"))}");
        }

        if (Wants("sizes-event-space") || Wants("sizes-persist") || Wants("sizes-recover"))
        {
            await using SqlJournal? peer = hasPeer ? new(_directory, network, standbys: 2) : null;
            using var cluster = new JournalCluster(_directory, network, cancellationToken);
            await cluster.StartAsync(3, hocon: $"\n{arguments.Text("--hocon", "")}");
            await MeasureEventSpaceAsync(cluster.Hosts[0], peer);
            await MeasureSpeedAsync(cluster.Hosts, peer?.Hosts);
        }

        if (Targets.Any(target => target.Name.Split('-')[0] == "compression" && Wants(target.Name)))
        {
            await MeasureCompressionAsync(hasPeer);
        }

        foreach (IGrouping<string, double> figure in _values.GroupBy(v => v.Figure, v => v.Value))
        {
            bool isCeiling = Targets.Single(target => target.Name == figure.Key).IsCeiling;
            _figures.Add(figure.Key, isCeiling ? figure.Max() : figure.Min(), "x");
        }

        return ClusterFigure.Report(_figures, check, Targets);
    }

    private static int CountOf(string shape) => (int)(SpaceBytes / (EventShape.Of(shape).MeanBytes + 500)) + Writers;

    private static async Task<double> BytesPerEventAsync(LoadHost host, string shape, Func<Task<double>> storedBytes)
    {
        await host($"shape {shape}");
        double before = await storedBytes();
        double events = (await host($"fill {Writers} {CountOf(shape) / Writers} 10 tag"))[0];
        return (await storedBytes() - before) / events;
    }

    private static Task<double> BytesPerEventAsync(LoadHost node, string shape) =>
        BytesPerEventAsync(node, shape, async () =>
        {
            // A linearizable read, after which this node has applied all.
            await node("events");
            return (await node("used-bytes"))[0];
        });

    private static Task<double> BytesPerEventAsync(SqlJournal peer, string shape) =>
        BytesPerEventAsync(peer.Hosts[0], shape, () => Task.FromResult<double>(peer.StoredBytes()));

    private static RateLoad Recovery(string shape) => async (hosts, _) =>
        (await hosts[0]($"recover {(int)Math.Min(100_000, RecoveryBytes / EventShape.Of(shape).MeanBytes)}"))[0];

    private RateLoad Persisting(int actors) => (hosts, round) =>
        RateComparison.SpreadAsync(hosts, round, share => $"rate {share(actors)} {_milliseconds}");

    private async Task MeasureCompressionAsync(bool hasPeer)
    {
        using var on = new JournalCluster(_directory, network, cancellationToken);
        await on.StartAsync(3, hocon: "\nakka.persistence.journal.harmony.compress = on");
        if (hasPeer && Wants("compression-space"))
        {
            await using var peer = new SqlJournal(_directory, network, standbys: 0);
            double ours = await BytesPerEventAsync(on.Hosts[0], "json");
            _figures.Add("compression-event-bytes", ours, "bytes");
            _figures.Add("compression-space", ours / await BytesPerEventAsync(peer, "json"), "x");
        }

        using var off = new JournalCluster(_directory, network, cancellationToken);
        await off.StartAsync(3);
        await Task.WhenAll(on.Hosts.Concat(off.Hosts).Select(host => host("shape json")));
        (string Figure, RateLoad Load)[] rates =
            [("compression-persist", Persisting(100)), ("compression-recover", Recovery("json"))];
        foreach ((string figure, RateLoad load) in rates.Where(rate => Wants(rate.Figure)))
        {
            await _comparison.RunAsync(_figures, figure, load, on.Hosts, [("", off.Hosts)]);
        }
    }

    private bool Wants(string figure) => only.Length == 0 || only.Any(part => ClusterFigure.Selects(part, figure));

    private string[] Shapes(string figure, string all) => Wants(figure) ? arguments.Text("--of", all).Split(',') : [];

    private void NoteSpace(string figure, string shape, double bytes, string other)
    {
        double size = EventShape.Of(shape).MeanBytes;
        _figures.Add($"{figure}-{shape}", bytes, "bytes");
        _values.Add((figure, bytes / (size + 100)));
        Console.WriteLine($"{figure} {shape,6}: {size:N0} bytes take {bytes:N0}, {_values[^1].Value:F2}; {other}");
    }

    private async Task MeasureEventSpaceAsync(LoadHost node, SqlJournal? peer)
    {
        foreach (string shape in Shapes("sizes-event-space", SpaceShapes))
        {
            double ours = await BytesPerEventAsync(node, shape);
            double? theirs = peer is null ? null : await BytesPerEventAsync(peer, shape);
            NoteSpace("sizes-event-space", shape, ours, theirs is null ? "no peer" : $"{theirs:N0} in PostgreSQL");
            if (theirs is { } bytes)
            {
                _figures.Add($"sizes-event-space-{shape}-peer", bytes, "bytes");
            }
        }
    }

    private async Task MeasureSpeedAsync(LoadHost[] ours, LoadHost[]? peer)
    {
        foreach (string shape in Shapes("sizes-persist", SpeedShapes))
        {
            foreach (int actors in (int[])[1000, 100])
            {
                await CompareAsync("sizes-persist", shape, $"-{actors}", Persisting(actors));
            }
        }

        foreach (string shape in Shapes("sizes-recover", SpeedShapes))
        {
            await CompareAsync("sizes-recover", shape, "", Recovery(shape));
        }

        async Task CompareAsync(string figure, string shape, string suffix, RateLoad load)
        {
            string name = $"{figure}-{shape}{suffix}";
            await Task.WhenAll(ours.Concat(peer ?? []).Select(host => host($"shape {shape}")));
            await _comparison.RunAsync(_figures, name, load, ours, [("", peer)]);
            if (_figures.Find(name) is { } ratio)
            {
                _values.Add((figure, ratio));
            }
        }
    }
}
