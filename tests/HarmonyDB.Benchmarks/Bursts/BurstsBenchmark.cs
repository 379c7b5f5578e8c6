using System.Globalization;
using System.Text.Json;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Bursts;

/// <summary><c>overload</c>: each load at several times its peak, from each place, on a new cluster.</summary>
internal sealed class BurstsBenchmark(Arguments arguments, string[] only, CancellationToken cancellationToken)
{
    public const string Verb = "overload";

    /// <summary>The item of <c>--only</c> for the flood of <see cref="Overload"/>.</summary>
    public const string Generator = "generator";

    private static readonly string[] Loads = ["small", "persist", "large", "snapshots", "expiry", Generator];
    private static readonly string[] Places = ["leader", "follower", "dataless", "server", "peer"];

    private static readonly ClusterFigure[] Targets =
    [
        new("overload-goodput", Verb, "completed work in a flood, over the peak", 0.7),
        new("overload-elections", Verb, "elections", 0, IsCeiling: true),
        new("overload-unknown", Verb, "calls with an unknown outcome", 0, IsCeiling: true),
        new("overload-bystander-p99-ms", Verb, "a small write beside bulk work", 250, IsCeiling: true),
        new("overload-bystander-failed", Verb, "such writes that failed", 0, IsCeiling: true),
        new("overload-memory-mib", Verb, "growth of a node's private memory", 300, IsCeiling: true),
        new("overload-recovery-s", Verb, "from the last call's end to normal latency", 2, IsCeiling: true),
    ];

    private readonly List<Row> _rows = [];

    public bool IncludesGenerator => Chosen(Loads).Contains(Generator);

    public async Task<int> RunAsync(bool check)
    {
        if (only.Except([.. Loads, .. Places]).FirstOrDefault() is { } unknown)
        {
            throw new FormatException($"'--only {unknown}': there are {string.Join(", ", [.. Loads, .. Places])}.");
        }

        foreach (string load in Chosen(Loads).Except([Generator]))
        {
            foreach (string transport in arguments.Text("--transport", "sockets,dotnetty").Split(','))
            {
                foreach (string place in Chosen(Places))
                {
                    await (place switch
                    {
                        "server" when load is "small" or "large" => OnServersAsync(load, transport),
                        "server" or "peer" => Task.CompletedTask,
                        _ => EmbeddedAsync(load, transport, place),
                    });
                }
            }

            await (Chosen(Places).Contains("peer") ? OnPeerAsync(load) : Task.CompletedTask);
        }

        return _rows.Count == 0 ? 0 : ClusterFigure.Report(Worst(), check, Targets);
    }

    private static long PrivateMiB(int process) => long.Parse(
        File.ReadLines($"/proc/{process}/status").First(l => l.StartsWith("RssAnon:", StringComparison.Ordinal))[8..^2],
        CultureInfo.InvariantCulture) >> 10;

    private static async Task<T> AskAsync<T>(LineProcess process, string command) =>
        JsonSerializer.Deserialize<T>(await process.AskAsync(command))!;

    private static async Task<Row> MeasureAsync(string load, string label, LineProcess caller, int[] nodes)
    {
        long term = await AskAsync<long>(caller, "term");
        long[] idle = Array.ConvertAll(nodes, PrivateMiB);
        long growth = 0;
        Task<BurstResult> run = AskAsync<BurstResult>(caller, load);
        while (await Task.WhenAny(run, Task.Delay(100)) != run)
        {
            growth = nodes.Select((node, i) => PrivateMiB(node) - idle[i]).Append(growth).Max();
        }

        BurstResult r = await run;
        long elections = await AskAsync<long>(caller, "term") - term;
        string rates = r.Peak is null
            ? ""
            : $"peak {r.Peak:F0}/s, offered {r.Offered / r.Peak:F1}, goodput {r.Goodput / r.Peak:F2}; ";
        Console.WriteLine(
            $"{load,-9} {label,-17} {rates}{r.Failed} failed, {r.Unknown} unknown, {elections} elections; bystander "
            + $"p99 {r.BystanderP99:F0} ms, {r.BystandersFailed} failed; recovery {r.RecoverySeconds:F1} s"
            + (nodes.Length > 0 ? $"; +{growth} MiB" : ""));
        return new Row(load, r, elections, growth);
    }

    private string[] Chosen(string[] all) => all.Intersect(only).ToArray() is [_, ..] some ? some : all;

    private async Task EmbeddedAsync(string load, string transport, string place)
    {
        using var folder = new TemporaryFolder();
        string[] shared = ["--ports", string.Join(',', FreePorts.Take(4)), "--hocon", $"transport = {transport}"];
        LineProcess[] nodes =
        [
            .. Enumerable.Range(0, place == "dataless" ? 4 : 3)
                .Select(i => Start([.. shared, "--member", $"{i}", "--dir", folder.File($"{i}")])),
        ];
        try
        {
            bool[] leads = await Task.WhenAll(nodes.Take(3).Select(node => AskAsync<bool>(node, "leads")));
            LineProcess caller = nodes[place == "dataless" ? 3 : Array.IndexOf(leads, place == "leader")];
            _rows.Add(await MeasureAsync(load, $"{transport} {place}", caller, [.. nodes.Select(node => node.Id)]));
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    private async Task OnServersAsync(string load, string transport)
    {
        await using var servers =
            new HarmonyServers(new() { ExtraConfiguration = $"harmony.transport = {transport}" });
        await servers.StartAsync(cancellationToken);
        NodeProcess follower = servers.Nodes.First(node => node.Endpoint != servers.Endpoint);
        using LineProcess client = Start("--of", $"{follower.Endpoint}");
        _rows.Add(await MeasureAsync(load, $"{transport} server", client, [.. servers.Nodes.Select(n => n.ProcessId)]));
    }

    private async Task OnPeerAsync(string load)
    {
        if (load is "small" or "large" && EtcdServers.TryVersion() is not null)
        {
            await using var etcd = new EtcdServers();
            await etcd.StartAsync(cancellationToken);
            using LineProcess client = Start("--of", $"{etcd.Endpoints.First(member => member != etcd.Endpoint)}");
            await MeasureAsync(load, "etcd", client, []);
        }
        else if (load is "persist" or "snapshots" && PostgresServer.Programs is not null)
        {
            using var postgres = new PostgresServer(Path.GetTempPath(), standbys: 2);
            using LineProcess application = Start("--of", postgres.ConnectionString);
            await MeasureAsync(load, "PostgreSQL", application, [application.Id]);
        }
        else if (load != "expiry")
        {
            Console.WriteLine($"{load,-9} skipped: its peer is not installed");
        }
    }

    private LineProcess Start(params string[] options) => new(
        cancellationToken,
        [
            typeof(BurstNode).Assembly.Location, BurstNode.Verb, .. options,
            .. arguments.Options.Where(option => option.Key is "--seconds" or "--times" or "--value-bytes" or "--keys")
                .SelectMany(option => (string[])[option.Key, option.Value]),
        ]);

    private Figures Worst()
    {
        var figures = new Figures();
        if (_rows.Min(row => row.Result.Goodput / row.Result.Peak) is { } goodput)
        {
            figures.Add("overload-goodput", goodput, "ratio");
        }

        figures.Add("overload-elections", _rows.Max(row => row.Elections), "elections");
        figures.Add("overload-unknown", _rows.Max(row => row.Result.Unknown), "calls");
        if (_rows.FindAll(row => row.Load is not ("small" or "persist")) is [_, ..] bulk)
        {
            figures.Add("overload-bystander-p99-ms", bulk.Max(row => row.Result.BystanderP99), "ms");
            figures.Add("overload-bystander-failed", bulk.Max(row => row.Result.BystandersFailed), "calls");
        }

        figures.Add("overload-memory-mib", _rows.Max(row => row.GrowthMiB), "MiB");
        figures.Add("overload-recovery-s", _rows.Max(row => row.Result.RecoverySeconds), "s");
        return figures;
    }

    private sealed record Row(string Load, BurstResult Result, long Elections, long GrowthMiB);
}
