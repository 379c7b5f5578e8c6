using System.Diagnostics;
using System.Security.Cryptography;
using HarmonyDB.Faults.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Connected;

/// <summary><c>connected</c>: two applications with a connection string, and three servers under faults.</summary>
internal sealed class ConnectedRun : IAsyncDisposable
{
    private const int ProgressReports = 10;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    private readonly string _root = Directory.CreateTempSubdirectory("harmony-connected-").FullName;
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(ConnectedNode.Count);
    private readonly Dictionary<int, JournalProcess> _applications = [];
    private readonly JournalHistory _history = new();
    private readonly Stopwatch _time = Stopwatch.StartNew();
    private readonly SecuredServers _login;
    private readonly ClusterProcesses _servers;
    private readonly Routes _routes;
    private readonly (Uri[] Endpoints, string[] Launcher)[] _routeOf;
    private readonly Random _random;
    private readonly CancellationToken _stopping;

    private ConnectedRun(string[] through, string? released, int seed, CancellationToken stopping)
    {
        (_random, _stopping) = (new Random(seed), stopping);
        var authority = TestCertificate.Root("faults CA");
        var tls = authority.Issue("server", hosts: ["127.0.0.1", ManualProxy.Host]).Write(_root, authority.Pem);
        _login = new SecuredServers(tls.TrustedCa) { Identity = (tls.Certificate, tls.Key) };
        _servers = new ClusterProcesses(new()
        {
            ProgramFolder = released ?? AppContext.BaseDirectory,
            ClientTls = tls,
            Observer = _login.Credentials,
            ExtraConfiguration = $$"""
                harmony.server.tls.trusted-ca-file = {{HoconPath.Quote(tls.TrustedCa)}}
                harmony.peer.tls.cert-file = {{HoconPath.Quote(tls.Certificate)}}
                harmony.peer.tls.key-file = {{HoconPath.Quote(tls.Key)}}
                harmony.peer.tls.trusted-ca-file = {{HoconPath.Quote(tls.TrustedCa)}}
                harmony.server.auth { token-ttl = 2s, bcrypt-cost = 4 }
                {{(seed % 2 == 0 ? "" : PrepareJwt())}}
                """,
        });
        _routes = new Routes(_root, [.. _servers.Nodes.Select(server => server.ClientPort)], tls);
        _routeOf = [.. through.Select(_routes.Add)];
    }

    public static async Task<int> RunAsync(
        int rounds, string through, string release, int seed, CancellationToken cancellationToken)
    {
        string[] kinds = through.Split(',');
        if (kinds.Length != ConnectedNode.Count || kinds.Except(Routes.Kinds).Any())
        {
            throw new FormatException($"'--through {through}': two of {string.Join(", ", Routes.Kinds)}.");
        }

        if (kinds.Select(Routes.Obstacle).OfType<string>().FirstOrDefault() is { } obstacle)
        {
            return Skip.Because(obstacle);
        }

        string? released = null;
        if (release.Length > 0 && (released = Release.ParseLast(release).FindBuild()) is null)
        {
            return Skip.Because($"release {release} is not in this clone; run: git fetch --unshallow");
        }

        Console.WriteLine($"connected: two applications through {through}, {rounds} faults, seed {seed}");
        await using var run = new ConnectedRun(kinds, released, seed, cancellationToken);
        await run.StartAsync();
        await (released is null ? Task.CompletedTask : run.UpgradeAsync());
        await run.AdoptRuleAsync();
        await run.InjectAsync(rounds);
        return await run.CheckAsync();
    }

    public async ValueTask DisposeAsync()
    {
        KillApplications();
        _routes.Dispose();
        await _servers.DisposeAsync();
        Directory.Delete(_root, recursive: true);
    }

    private string PrepareJwt()
    {
        string file = Path.Combine(_root, "jwt-secret");
        File.WriteAllText(file, RandomNumberGenerator.GetHexString(64));
        return $$"""
            harmony.server.auth.token = jwt
            harmony.server.auth.jwt { sign-method = HS256, private-key-file = {{HoconPath.Quote(file)}} }
            """;
    }

    private async Task StartAsync()
    {
        await _servers.StartAsync(_stopping);
        await _login.CreateAsync(_servers, _stopping);
        Start(0, isFounder: true).Send("write");
        Start(1, isFounder: false).Send("write");
        await ProgressAsync("all have started");
    }

    private async Task UpgradeAsync()
    {
        foreach (NodeProcess server in _servers.Nodes)
        {
            await server.StopAsync(_stopping).WaitAsync(Limit, _stopping);
            server.ProgramFolder = AppContext.BaseDirectory;
            server.Start();
            await _servers.LeaderAsync(_servers.Nodes, _stopping);
            await ProgressAsync($"{server.Name} was upgraded");
        }
    }

    private async Task AdoptRuleAsync()
    {
        _applications[0].Send(CountingRule.Adopt);
        await UntilAsync("the rule is adopted", () => _applications[0]["adopted"] > 0);
        await ProgressAsync("a rule was adopted");
    }

    private async Task InjectAsync(int rounds)
    {
        var ofServers = new ServerFaults(_servers, _routes, _login, _random, _stopping);
        (string Name, Func<Task> Inject)[] faults = [.. ofServers.All, ("an application was killed", ReplaceAsync)];
        for (int round = 0; round < rounds; round++)
        {
            if (round % faults.Length == 0)
            {
                _random.Shuffle(faults);
            }

            (string name, Func<Task> inject) = faults[round % faults.Length];
            await inject();
            await ofServers.LeaderAsync();
            await ProgressAsync(name);
        }
    }

    private Task ReplaceAsync()
    {
        Start(_random.Next(ConnectedNode.Count), isFounder: false).Send("write");
        return Task.CompletedTask;
    }

    private async Task ProgressAsync(string fault)
    {
        await UntilAsync(
            $"both applications have entities, after {fault}",
            () => _applications.Values.All(application => application["recovered"] > 1));
        (int[] before, long checkpoint) = (Progress(), Highest("chain"));
        await UntilAsync(
            $"actors, readers, the projection and the worker move, after {fault}",
            () => Progress().Zip(before).All(count => count.First > count.Second + ProgressReports)
                && Highest("chain") > checkpoint);
        Console.WriteLine($"  {_time.Elapsed.TotalSeconds:F0} s: {fault}; {_history.Of("ack").Length} events, "
            + $"longest Persist {Highest("persisted")} ms");
        _history.Forget("persisted");
    }

    // The acknowledgements of an application include those of its actor outside sharding.
    private int[] Progress() =>
    [
        .. _applications.Values
            .SelectMany(app => new[] { app["persisted"], app["ack"] - app["persisted"], app["read"] }),
        _applications.Values.Sum(app => app["handled"]),
    ];

    private long Highest(string kind) =>
        _history.Of(kind).Select(report => long.Parse(report[0], provider: null)).Append(0).Max();

    private async Task<int> CheckAsync()
    {
        await UntilAsync("a mirror has served a read", () => CountedReads.CountOf(_history, "mirrored") > 0);
        KillApplications();
        JournalProcess last = Start(_random.Next(ConnectedNode.Count), isFounder: true);
        last.Send(JournalNode.Dump);
        await UntilAsync("a new application has printed all states", () => last["dumped"] > 0);

        var figures = new Figures();
        figures.Add("events-acknowledged", _history.Of("ack").Length, "events");
        figures.Add("events-recovered", _history.Of("event").Length, "events");
        figures.Add("events-read-by-tag", _history.Of("read").Length, "events");
        figures.Add("projection-samples", _history.Of("chain").Length, "samples");
        figures.Add("items-counted", Highest("outbox"), "items");
        figures.Add("reads-witnessed", CountedReads.CountOf(_history, "witnessed"), "reads");
        figures.Add("reads-mirrored", CountedReads.CountOf(_history, "mirrored"), "reads");
        figures.Add("responses-dropped", _routes.Hops.Sum(hop => hop.DroppedBytes), "bytes");
        figures.Print(Console.Out);
        string[] violations =
        [
            .. _history.Violations().Concat(CountedReads.Violations(_history)).Take(20),
            .. CountingRule.Violations(_history),
        ];
        Array.ForEach(violations, violation => Console.WriteLine($"VIOLATION: {violation}"));
        Console.WriteLine(violations is []
            ? "ok: every acknowledged event was stored, projected and handled once; no actor stopped; no stale read"
            : "FAILED");
        return violations is [] ? 0 : 1;
    }

    private async Task UntilAsync(string what, Func<bool> condition)
    {
        var waited = Stopwatch.StartNew();
        do
        {
            await Task.Delay(100, _stopping);
            if ((Problem() ?? (waited.Elapsed > Limit ? "Timed out." : null)) is { } problem)
            {
                IEnumerable<string> logs = _applications.Select(app => $"\n--- application {app.Key}\n{app.Value.Log}")
                    .Concat(_servers.Nodes.Select(server => $"\n--- {server.Name}\n{server.LastOutput()}"))
                    .Concat(_routes.Proxies.SelectMany(
                        proxy => File.ReadLines(proxy.LogFile).TakeLast(10).Select(line => $"\nproxy: {line}")));
                throw new InvalidOperationException($"While waiting until {what}: {problem}{string.Concat(logs)}");
            }
        }
        while (!condition());
    }

    private string? Problem() => _applications.Values.Select(application => application switch
    {
        { IsRunning: false } => "An application has ended.",
        _ when application["error"] > 0 => string.Join(' ', _history.Of("error")[0]),
        _ when application["fenced"] > 0 => "An actor was fenced, although it was the only writer.",
        _ when application["stopping"] > 0 => "An application or its database is stopping.",
        _ => null,
    }).FirstOrDefault(problem => problem is not null);

    private void KillApplications()
    {
        _applications.Values.ToList().ForEach(application => application.Dispose());
        _applications.Clear();
    }

    private JournalProcess Start(int index, bool isFounder)
    {
        _applications.GetValueOrDefault(index)?.Dispose();
        string[] command =
        [
            .. _routeOf[index].Launcher,
            "dotnet", typeof(ConnectedRun).Assembly.Location, ConnectedNode.Verb,
            "--members", string.Join(',', _ports),
            "--nodes", $"{index}",
            "--case", isFounder ? "founder" : "joiner",
            "--settings", _login.ConnectionString(_routeOf[index].Endpoints),
            "--seed", $"{_random.Next()}",
        ];
        return _applications[index] = new JournalProcess(command, _history.Record);
    }
}
