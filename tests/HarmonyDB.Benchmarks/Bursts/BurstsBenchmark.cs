using System.Globalization;
using System.Text.Json;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Bursts;

/// <summary><c>overload</c>: each load at several times its peak, from each place.</summary>
internal sealed class BurstsBenchmark(Arguments arguments, string[] only, CancellationToken cancellationToken)
{
    public const string Verb = "overload";

    /// <summary>The item of <c>--only</c> for the flood of <see cref="Overload"/>.</summary>
    public const string Generator = "generator";

    private static readonly string[] Loads = ["small", "persist", "expiry", "snapshots", "large", Generator];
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

        string[] loads = [.. Chosen(Loads).Except([Generator])];
        foreach (string transport in arguments.Text("--transport", "sockets,dotnetty").Split(','))
        {
            await EmbeddedAsync(loads, transport, [.. Chosen(Places).Except(["server", "peer"])]);
            await OnServersAsync(LoadsAt("server", "small", "large"), transport);
        }

        await OnEtcdAsync(LoadsAt("peer", "small", "large"));
        await OnPostgresAsync(LoadsAt("peer", "persist", "snapshots"));
        return _rows.Count == 0 ? 0 : ClusterFigure.Report(Worst(), check, Targets);
    }

    private static bool IsInstalled(string peer, string? found)
    {
        Console.WriteLine(found is null ? $"skipped: {peer} is not installed" : $"{peer}: {found}");
        return found is not null;
    }

    private static long PrivateMiB(int process) => long.Parse(
        File.ReadLines($"/proc/{process}/status").First(l => l.StartsWith("RssAnon:", StringComparison.Ordinal))[8..^2],
        CultureInfo.InvariantCulture) >> 10;

    private static async Task<T> AskAsync<T>(LineProcess process, string command) =>
        JsonSerializer.Deserialize<T>(await process.AskAsync(command))!;

    private static async Task<List<Row>> MeasureAsync(string[] loads, string label, LineProcess caller, int[] nodes)
    {
        await caller.AskAsync("warm-up");
        Dictionary<int, long> before = nodes.ToDictionary(node => node, PrivateMiB);
        List<Row> rows = [];
        foreach (string load in loads)
        {
            rows.Add(await MeasureAsync(load, label, caller, before));
        }

        return rows;
    }

    private static async Task<Row> MeasureAsync(
        string load, string label, LineProcess caller, Dictionary<int, long> memoryBefore)
    {
        long term = await AskAsync<long>(caller, "term");
        long growth = 0;
        Task<BurstResult> run = AskAsync<BurstResult>(caller, load);
        while (await Task.WhenAny(run, Task.Delay(100)) != run)
        {
            growth = memoryBefore.Select(node => PrivateMiB(node.Key) - node.Value).Append(growth).Max();
        }

        BurstResult r = await run;
        long elections = await AskAsync<long>(caller, "term") - term;
        string rates = r.Peak is null
            ? ""
            : $"peak {r.Peak:F0}/s, offered {r.Offered / r.Peak:F1}, goodput {r.Goodput / r.Peak:F2}; ";
        Console.WriteLine(
            $"{load,-9} {label,-17} {rates}{r.Failed} failed, {r.Unknown} unknown, {elections} elections; bystander "
            + $"p99 {r.BystanderP99:F0} ms, {r.BystandersFailed} failed; recovery {r.RecoverySeconds:F1} s"
            + (memoryBefore.Count > 0 ? $"; +{growth} MiB" : ""));
        return new Row(load, r, elections, growth);
    }

    private string[] Chosen(string[] all) => all.Intersect(only).ToArray() is [_, ..] some ? some : all;

    private string[] LoadsAt(string place, params string[] possible) =>
        Chosen(Places).Contains(place) ? [.. Chosen(Loads).Intersect(possible)] : [];

    private async Task EmbeddedAsync(string[] loads, string transport, string[] places)
    {
        if (loads is [] || places is [])
        {
            return;
        }

        using var folder = new TemporaryFolder();
        string[] shared = ["--ports", string.Join(',', FreePorts.Take(4)), "--hocon", $"transport = {transport}"];
        LineProcess[] nodes =
        [
            .. Enumerable.Range(0, places.Contains("dataless") ? 4 : 3)
                .Select(i => Start([.. shared, "--member", $"{i}", "--dir", folder.File($"{i}")])),
        ];
        try
        {
            await Task.WhenAll(nodes.Select(node => node.AskAsync("warm-up")));
            Dictionary<int, long> before = nodes.Select(node => node.Id).ToDictionary(id => id, PrivateMiB);
            foreach ((string load, string place) in loads.SelectMany(load => places.Select(place => (load, place))))
            {
                bool[] leads = await Task.WhenAll(nodes.Take(3).Select(node => AskAsync<bool>(node, "leads")));
                LineProcess caller = nodes[place == "dataless" ? 3 : Array.IndexOf(leads, place == "leader")];
                _rows.Add(await MeasureAsync(load, $"{transport} {place}", caller, before));
            }
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    private async Task OnServersAsync(string[] loads, string transport)
    {
        if (loads is not [])
        {
            await using var servers =
                new HarmonyServers(new() { ExtraConfiguration = $"harmony.transport = {transport}" });
            await servers.StartAsync(cancellationToken);
            NodeProcess follower = servers.Nodes.First(node => node.Endpoint != servers.Endpoint);
            using LineProcess client = Start("--of", $"{follower.Endpoint}");
            int[] nodes = [.. servers.Nodes.Select(node => node.ProcessId)];
            _rows.AddRange(await MeasureAsync(loads, $"{transport} server", client, nodes));
        }
    }

    private async Task OnEtcdAsync(string[] loads)
    {
        if (loads is not [] && IsInstalled("etcd", EtcdServers.TryVersion()))
        {
            await using var etcd = new EtcdServers();
            await etcd.StartAsync(cancellationToken);
            using LineProcess client = Start("--of", $"{etcd.Endpoints.First(member => member != etcd.Endpoint)}");
            await MeasureAsync(loads, "etcd", client, []);
        }
    }

    private async Task OnPostgresAsync(string[] loads)
    {
        if (loads is not [] && IsInstalled("PostgreSQL", PostgresServer.Programs))
        {
            using var postgres = new PostgresServer(Path.GetTempPath(), standbys: 2);
            using LineProcess application = Start("--of", postgres.ConnectionString);
            await MeasureAsync(loads, "PostgreSQL", application, [application.Id]);
        }
    }

    private LineProcess Start(params string[] options) => new(
        cancellationToken,
        [
            typeof(BurstNode).Assembly.Location, BurstNode.Verb, .. options,
            .. arguments.Options
                .Where(option => option.Key is "--warm-up" or "--seconds" or "--times" or "--value-bytes" or "--keys")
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
