using System.Diagnostics;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>Three members on delayed links and disks, against etcd and PostgreSQL on the same.</summary>
internal sealed class LinksBenchmark(
    Arguments arguments, string[] only, Zones zones, CancellationToken cancellationToken)
{
    public const string Verb = "links";

    private const int HotCallers = 8;

    private static readonly string[] Transports = ["sockets", "dotnetty"];

    private static readonly ClusterFigure[] Ratios =
    [
        new("links-persist", Verb, "events/s of one actor on a follower, over Akka.Persistence.Sql's", 2),
        new("links-update", Verb, "updates/s of one caller on a follower, over PostgreSQL's upserts", 1.5),
        new("links-hot-key", Verb, "updates/s of one key by eight callers on three nodes, over PostgreSQL's", 1),
        new("links-hot-key-longest", Verb, "their longest call, over PostgreSQL's", 1.5, IsCeiling: true),
        new("links-put", Verb, "median latency of a put through a follower, over etcd's", 0.75, IsCeiling: true),
        new("links-reads-leader", Verb, "reads/s beside a follower's writes, with delegate-commits over without", 0.9),
        new("links-reads-follower", Verb, "the same on the other follower", 0.9),
    ];

    private static readonly ClusterFigure[] All =
    [
        .. RoundTrips.Targets,
        .. Ratios.SelectMany(_ => Transports, (ratio, transport) => ratio with { Name = $"{ratio.Name}-{transport}" }),
    ];

    private readonly TimeSpan _duration = TimeSpan.FromSeconds(arguments.Number("--seconds", 1, 1, 600));
    private readonly TimeSpan _warmUp = TimeSpan.FromSeconds(arguments.Number("--warm-up", 12, 0, 600));
    private readonly int _rounds = arguments.Number("--rounds", 5, 1, 50);
    private readonly int _roundTripMs = arguments.Number("--round-trip-ms", 2, 0, 100);
    private readonly int _flushMs = arguments.Number("--flush-ms", 2, 0, 100);
    private readonly string[] _transports = arguments.Options.TryGetValue("--transport", out string? chosen)
        ? [chosen]
        : Transports;

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Figures _figures = new();
    private readonly List<string> _failed = [];

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        ClusterFigure.CheckSelection(only, All);
        if (arguments.Text("--tls", "off") != "off")
        {
            throw new FormatException($"{Verb} runs without TLS.");
        }

        Console.WriteLine($"A round trip takes {_roundTripMs} ms, and a flush {_flushMs} ms.");
        await PartAsync(["links-trips"], () => CountRoundTripsAsync(_transports[0]));
        await PartAsync(["links-reads"], () => CompareReadsAsync(_transports[0]));
        foreach (string transport in _transports)
        {
            await PartAsync(
                ["links-persist", "links-update", "links-hot-key"],
                () => ComparePostgresAsync(transport));
            await PartAsync([$"links-put-{transport}"], () => CompareEtcdAsync(transport));
        }

        bool hasFigures = All.Any(figure => _figures.Find(figure.Name) is not null);
        int exitCode = hasFigures ? ClusterFigure.Report(_figures, check, All) : 1;
        _failed.ForEach(part => Console.WriteLine($"FAILED: {part}"));
        return _failed.Count > 0 ? 1 : exitCode;
    }

    // Spreads the callers over the nodes, and checks that each update took effect once.
    private static async Task<Calls> ContendAsync(CallerProcess[] nodes, TimeSpan duration)
    {
        long before = await nodes[0].QueryAsync("hot-key");
        var calls = Calls.Merge(await Task.WhenAll(
            nodes.Select((node, i) => node.CallAsync("hot-key", duration, (HotCallers + i) / nodes.Length))));
        long added = await nodes[0].QueryAsync("hot-key") - before;
        return added == calls.Milliseconds.Length
            ? calls
            : throw new InvalidOperationException($"{calls.Milliseconds.Length} increments added {added}.");
    }

    // Runs a part if one of its figures is selected. After a failure or Ctrl+C, the other figures are still reported.
    private async Task PartAsync(string[] groups, Func<Task> measure)
    {
        bool isWanted = All.Any(figure =>
            groups.Any(group => ClusterFigure.Selects(group, figure.Name))
            && (only.Length == 0 || only.Any(part => ClusterFigure.Selects(part, figure.Name))));
        if (!isWanted)
        {
            return;
        }

        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            zones.SetDelays(0, 0);
            await measure();
        }
        catch (Exception exception)
        {
            _failed.Add(string.Join(", ", groups));
            Console.WriteLine($"FAILED: {_failed[^1]}: {exception.Message}");
        }
    }

    private Members StartMembers(string transport, string settings = "") =>
        new(zones, $"transport = {transport}\n{settings}", cancellationToken);

    private async Task CountRoundTripsAsync(string transport)
    {
        using Members members = StartMembers(transport);
        await members.ReadyAsync();
        var trips = new RoundTrips(zones, members, calls: (2 * _rounds) - 1, _figures);
        Console.WriteLine(RoundTrips.Heading);
        foreach (RoundTrips.Operation operation in RoundTrips.Operations)
        {
            await PartAsync(operation.Figures, () => trips.MeasureAsync(operation));
        }
    }

    private async Task CompareReadsAsync(string transport)
    {
        using Members on = StartMembers(transport, "raft.delegate-commits = on");
        await on.ReadyAsync();
        using Members off = StartMembers(transport, "raft.delegate-commits = off");
        await off.ReadyAsync();
        foreach ((string place, int reader) in new[] { ("leader", 0), ("follower", 2) })
        {
            string figure = $"links-reads-{place}-{transport}";
            await PartAsync([figure], async () =>
            {
                var rounds = await TakeTurnsAsync(time => LoadAsync(on, time), time => LoadAsync(off, time));
                AddRatio(figure, rounds, calls => calls[0].PerSecond(), "reads/s");
                AddRatio($"{figure}-writer", rounds, calls => calls[1].PerSecond(), "puts/s");
            });

            Task<Calls[]> LoadAsync(Members members, TimeSpan time) => members.RunAsync(
                nodes => Task.WhenAll(nodes[reader].CallAsync("get", time), nodes[1].CallAsync("put", time)));
        }
    }

    private async Task ComparePostgresAsync(string transport)
    {
        using Members members = StartMembers(transport);
        using var postgres = new PostgresServer(
            Path.GetTempPath(), standbys: 2, hosts: i => (zones.Network.PeerAddress(i), zones.Wrapper(i)));
        using var client = new CallerProcess(
            zones, Zones.ClientHost, [PostgresNode.Verb, "--of", postgres.ConnectionString], cancellationToken);
        await Task.WhenAll(members.ReadyAsync(), client.CallAsync("persist"));
        foreach (string operation in new[] { "persist", "update" })
        {
            string figure = $"links-{operation}-{transport}";
            await PartAsync([figure], async () =>
            {
                var rounds = await TakeTurnsAsync(
                    time => members.RunAsync(nodes => nodes[1].CallAsync(operation, time)),
                    time => client.CallAsync(operation, time));
                AddRatio(figure, rounds, calls => calls.PerSecond(), "calls/s");
            });
        }

        string rate = $"links-hot-key-{transport}", longest = $"links-hot-key-longest-{transport}";
        await PartAsync([rate, longest], async () =>
        {
            var rounds = await TakeTurnsAsync(
                time => members.RunAsync(nodes => ContendAsync(nodes, time)), time => ContendAsync([client], time));
            AddRatio(rate, rounds, calls => calls.PerSecond(), "calls/s");
            double ours = rounds.Max(round => round.Ours.Milliseconds.Max());
            double peers = rounds.Max(round => round.Peer.Milliseconds.Max());
            AddRatio(longest, [(ours, peers)], milliseconds => milliseconds, "ms");
        });
    }

    private async Task CompareEtcdAsync(string transport)
    {
        Console.WriteLine(
            EtcdServers.TryVersion() ?? throw new InvalidOperationException("Install etcd (Debian: etcd-server)."));
        await using var etcd = new EtcdServers(hosts: zones.Network, wrapper: zones.DiskWrapper);
        await using var harmony = new HarmonyServers(new ClusterProcessesOptions
        {
            Network = zones.Network,
            Wrapper = _ => zones.DiskWrapper,
            ExtraConfiguration = $"harmony.transport = {transport}",
        });
        await Task.WhenAll(etcd.StartAsync(cancellationToken), harmony.StartAsync(cancellationToken));
        using var ours = new FollowerPuts(harmony.Nodes.Select(node => node.Endpoint), cancellationToken);
        using var peers = new FollowerPuts(etcd.Endpoints, cancellationToken);
        var rounds = await TakeTurnsAsync(ours.RunAsync, peers.RunAsync);
        AddRatio($"links-put-{transport}", rounds, calls => calls.MedianMilliseconds(), "ms");
    }

    // The warm-up has no delays, since the JIT compiler counts calls.
    private async Task<(T Ours, T Peer)[]> TakeTurnsAsync<T>(Func<TimeSpan, Task<T>> ours, Func<TimeSpan, Task<T>> peer)
    {
        await Task.WhenAll(ours(_warmUp), peer(_warmUp));
        zones.SetDelays(_roundTripMs, _flushMs);
        var rounds = new (T Ours, T Peer)[_rounds];
        for (int i = 0; i < _rounds; i++)
        {
            if (i % 2 == 0)
            {
                rounds[i].Ours = await ours(_duration);
                rounds[i].Peer = await peer(_duration);
            }
            else
            {
                rounds[i].Peer = await peer(_duration);
                rounds[i].Ours = await ours(_duration);
            }
        }

        return rounds;
    }

    private void AddRatio<T>(string figure, (T Ours, T Peer)[] rounds, Func<T, double> value, string unit)
    {
        double[] ratios = [.. rounds.Select(round => value(round.Ours) / value(round.Peer))];
        double ours = Quantile.Median(rounds.Select(round => value(round.Ours)));
        double peers = Quantile.Median(rounds.Select(round => value(round.Peer)));
        _figures.Add(figure, Quantile.Median(ratios), "x");
        Console.WriteLine(
            $"{_clock.Elapsed.TotalSeconds,4:F0} s  {figure}: {Quantile.Median(ratios):F2} "
            + $"({ratios.Min():F2} to {ratios.Max():F2}), {ours:F1} against {peers:F1} {unit}");
    }
}
