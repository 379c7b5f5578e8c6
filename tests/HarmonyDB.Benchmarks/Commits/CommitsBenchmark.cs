using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Benchmarks.Connected;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Commits;

/// <summary>Transactions with events, and actors with rules, against Marten on replicated PostgreSQL.</summary>
internal sealed class CommitsBenchmark(
    Arguments arguments, string[] only, Network network, CancellationToken cancellationToken)
{
    public const string Verb = "commits";

    private const string Pause = "commit-adoption-pause-ms";
    private const string Failed = "commit-failed";

    private static readonly Case[] Cases =
    [
        new("transfers", "transfers", 100, 1.5, HasLocks: true),
        new("tags", "tags", 100, 1.5),
        new("rule-1", "actors", 1, 1.2),
        new("rule-100", "actors", 100, 2),
        new("connected-transfers", "transfers", 100, 1, HasLocks: true, IsConnected: true, Applications: 1),
        new("connected-rule-100", "actors", 100, 1, IsConnected: true, Applications: 1),
        .. Hot("hot-stream", 25, 10, 8, hasLocks: true),
        .. Hot("hot-stock", 20, 8, 6, hasLocks: true),
        .. Hot("hot-entry", 10, 5, 4, hasLocks: false),
        .. ((int[])[1, 2, 8, 1000]).Select(n => new Case($"callers-{n}", "hot-stream", n, 2, HasLocks: true)),
        new("zipf", "zipf", 64, 2),
        new("ten-accounts", "ten-accounts", 64, 2),
    ];

    private static readonly ClusterFigure[] All =
    [
        .. Cases.Select(
            c => new ClusterFigure(c.Figure, Verb, $"rate of {c.Callers} at once, over Marten's", c.Target)),
        new(Failed, Verb, "calls that failed", 0, IsCeiling: true),
        new(Pause, Verb, "the longest Persist during an adoption", 1000, IsCeiling: true),
    ];

    private readonly int _milliseconds = 1000 * arguments.Number("--seconds", 2, 1, 3600);
    private readonly int _events = arguments.Number("--events", 1_000_000, 1000, 100_000_000);
    private readonly string _directory = Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath()));
    private readonly RateComparison _comparison = new(arguments, "operations/s", defaultRounds: 5, defaultWarmUp: 30);
    private readonly Figures _figures = new();
    private double _failed;

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        ClusterFigure.CheckSelection(only, All);
        Case[] cases = [.. Cases.Where(c => Wants(c.Figure))];
        if (cases.Any(c => !c.IsConnected))
        {
            using var cluster = new ApplicationCluster(CommitNode.Verb, 3, _directory, network, cancellationToken);
            await CompareAsync(cases.Where(c => !c.IsConnected), cluster.Hosts);
        }

        if (cases.Any(c => c.IsConnected))
        {
            await CompareConnectedAsync(cases.Where(c => c.IsConnected));
        }

        if (Wants(Pause))
        {
            using var cluster = new ApplicationCluster(CommitNode.Verb, 3, _directory, network, cancellationToken);
            double[] figures = await cluster.Nodes[0].MeasureAsync($"adopt {_events}");
            _failed += figures[1];
            _figures.Add(Pause, figures[2], "ms");
            _figures.Add("commit-adoption-seconds", figures[3], "s");
        }

        _figures.Add(Failed, _failed, "calls");
        return ClusterFigure.Report(_figures, check, All);
    }

    // With 64 callers in one member's process, over three members, and in three connected applications.
    private static Case[] Hot(string load, double one, double members, double connected, bool hasLocks) =>
    [
        new($"{load}-one", load, 64, one, hasLocks, Applications: 1),
        new($"{load}-members", load, 64, members, hasLocks),
        new($"{load}-connected", load, 64, connected, hasLocks, IsConnected: true),
    ];

    private bool Wants(string figure) => only is [] || only.Any(part => ClusterFigure.Selects(part, figure));

    private async Task CompareConnectedAsync(IEnumerable<Case> cases)
    {
        var login = new SecuredServers(network.Tls?.TrustedCa);
        await using var servers = new ClusterProcesses(new()
        {
            ParentFolder = _directory,
            ExtraConfiguration = network.Hocon,
            ClientTls = network.Tls,
            Observer = login.Credentials,
        });
        await servers.StartAsync(cancellationToken);
        await login.CreateAsync(servers, cancellationToken);
        using LineProcess first = StartApplication(0), second = StartApplication(1), third = StartApplication(2);
        await CompareAsync(
            cases,
            [
                first.MeasureAsync, second.MeasureAsync, third.MeasureAsync,
                .. servers.Nodes.Select(ConnectedBenchmark.HostOf),
            ]);

        LineProcess StartApplication(int number) => new(
            cancellationToken,
            typeof(CommitNode).Assembly.Location, CommitNode.Verb, "--member", $"{number}",
            "--of", login.ConnectionString(servers.Nodes.Select(server => server.Endpoint)));
    }

    // The first three hosts are applications, and any others only servers.
    private async Task CompareAsync(IEnumerable<Case> cases, LoadHost[] ours)
    {
        using var postgres = new PostgresServer(_directory, standbys: 2);
        using var marten =
            new LineProcess(cancellationToken, MartenPeer.Build("Commits/marten-peer.cs"), postgres.ConnectionString);
        LoadHost[] peer = [marten.MeasureAsync];
        await ours[0]("open-accounts");
        foreach (Case c in cases)
        {
            string locks = c.HasLocks ? await FasterLocksAsync(c, marten) : "optimistic";
            await _comparison.RunAsync(_figures, c.Figure, RateAsync, [.. ours.Select(CountFailures)], [("", peer)]);

            Task<double> RateAsync(LoadHost[] hosts, int round) => RateComparison.SpreadAsync(
                [.. hosts.Take(c.Applications)],
                round,
                share => $"{c.Load} {share(c.Callers)} {_milliseconds} {locks}");
        }
    }

    private LoadHost CountFailures(LoadHost host) => async line =>
    {
        double[] figures = await host(line);
        lock (_figures)
        {
            _failed += figures.ElementAtOrDefault(1);
        }

        return figures;
    };

    // The first of two rounds is a warm-up.
    private async Task<string> FasterLocksAsync(Case c, LineProcess marten)
    {
        Dictionary<string, double> rates = [];
        foreach (string locks in (string[])["optimistic", "exclusive", "optimistic", "exclusive"])
        {
            rates[locks] = (await marten.MeasureAsync($"{c.Load} {c.Callers} {_milliseconds} {locks}"))[0];
        }

        Console.WriteLine(
            $"{c.Figure}, Marten's locks: {string.Join(", ", rates.Select(r => $"{r.Key} {r.Value:N0}"))}");
        return rates.MaxBy(rate => rate.Value).Key;
    }

    private sealed record Case(
        string Name,
        string Load,
        int Callers,
        double Target,
        bool HasLocks = false,
        bool IsConnected = false,
        int Applications = 3)
    {
        public string Figure => $"commit-{Name}";
    }
}
