using System.Diagnostics;
using HarmonyDB.Faults.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Databases;

/// <summary><c>databases</c>: one Akka.Cluster, in which nodes 0 to 2 hold orders and 3 to 5 hold billing.</summary>
internal sealed class DatabasesRun(NetworkNamespaces network, int seed, CancellationToken stopping) : IDisposable
{
    private const int Nodes = 6;

    private readonly TemporaryFolder _folder = new();
    private readonly JournalHistory _history = new();
    private readonly JournalProcess?[] _nodes = new JournalProcess?[Nodes];
    private JournalProcess? _founder;
    private bool _isWriting = true;
    private int _starts;

    public static async Task<int> RunAsync(int rounds, int seed, CancellationToken cancellationToken)
    {
        if (NetworkNamespaces.Obstacle() is { } obstacle)
        {
            return Skip.Because(obstacle);
        }

        Console.WriteLine($"databases: two databases on {Nodes} nodes, {rounds} rounds, seed {seed}");
        using var network = NetworkNamespaces.Create(Nodes);
        using var run = new DatabasesRun(network, seed, cancellationToken);
        await run.InjectAsync(rounds);
        return await run.CheckAsync();
    }

    public void Dispose()
    {
        Array.ForEach(_nodes, node => node?.Dispose());
        _folder.Dispose();
    }

    private async Task InjectAsync(int rounds)
    {
        var random = new Random(seed);
        await ProgressAsync("the start", DatabasesNode.Names);
        for (int round = 0; round < rounds; round++)
        {
            await TakeQuorumAsync(lost: 1 - (round % 2));
            int victim = random.Next(Nodes);
            network.Isolate(victim);
            await Task.Delay(TimeSpan.FromSeconds(random.Next(3, 15)), stopping);
            network.Heal();
            await ProgressAsync($"a partition of node {victim}", DatabasesNode.Names);
            _nodes[random.Next(3)]!.Kill();
            _nodes[3 + random.Next(3)]!.Kill();
            await ProgressAsync("a kill in each database", DatabasesNode.Names);
        }
    }

    // Two members stop, and their processes stay in the cluster.
    private async Task TakeQuorumAsync(int lost)
    {
        (string name, string other) = (DatabasesNode.Names[lost], DatabasesNode.Names[1 - lost]);
        JournalProcess[] members = [_nodes[3 * lost]!, _nodes[(3 * lost) + 1]!];
        Array.ForEach(members, member => member.Send(DatabasesNode.StopDatabase));
        await UntilAsync("two members stop", () => members.All(member => member[DatabasesNode.StopDatabase] > 0));
        int before = _history.Of(name).Length;
        await ProgressAsync($"{name} lost its quorum", other);

        // Each writer may have had one acknowledgement on its way.
        if (_history.Of(name).Length > before + Nodes)
        {
            _history.Record(["error", $"{name} acknowledged events without a quorum."]);
        }

        Array.ForEach(members, member => member.Kill());
        await ProgressAsync("their restart", DatabasesNode.Names);
    }

    private async Task<int> CheckAsync()
    {
        Array.ForEach(_nodes, node => node!.Kill());
        _isWriting = false;
        await UntilAsync("all states are printed", () => _nodes[0]![JournalNode.Dump] > 0);
        string[] violations = [.. _history.RecoveryViolations().Take(20)];
        Array.ForEach(violations, violation => Console.WriteLine($"VIOLATION: {violation}"));
        Console.WriteLine($"figure events-acknowledged {_history.Of("ack").Length} events");
        Console.WriteLine(violations is [] ? "ok: both databases recovered every acknowledged event" : "FAILED");
        return violations is [] ? 0 : 1;
    }

    private async Task ProgressAsync(string after, params string[] databases)
    {
        var before = _nodes.OfType<JournalProcess>().SelectMany(_ => databases, (node, name) => (node, name))
            .ToDictionary(each => each, each => each.node[each.name]);
        string what = $"every node writes to {string.Join(" and ", databases)} after {after}";
        await UntilAsync(what, () => _nodes.All(node =>
            databases.All(name => node![name] > before.GetValueOrDefault((node, name)) + 30)));
        Console.WriteLine($"  {what}; {_starts} starts");
    }

    // Meanwhile it restarts the nodes that have ended, and the whole cluster if no member of it is left.
    private async Task UntilAsync(string what, Func<bool> condition)
    {
        var waited = Stopwatch.StartNew();
        do
        {
            if (waited.Elapsed > TimeSpan.FromMinutes(3))
            {
                throw new TimeoutException($"It never came true that {what}.\n"
                    + string.Join("\n\n", _nodes.Select(node => node!.Log)));
            }

            bool isOver = !_nodes.Any(node => node is { IsRunning: true } && (node == _founder || node["up"] > 0));
            foreach (int index in Enumerable.Range(0, Nodes).Where(i => isOver || !_nodes[i]!.IsRunning))
            {
                Start(index, isFounder: isOver && index == 0);
            }

            await Task.Delay(100, stopping);
        }
        while (!condition());
    }

    private void Start(int index, bool isFounder)
    {
        _nodes[index]?.Dispose();
        string[] command =
        [
            .. network.Wrapper(index), "dotnet", typeof(DatabasesRun).Assembly.Location, DatabasesNode.Verb,
            "--members", string.Join(',', Enumerable.Range(0, Nodes).Select(i => $"{network.PeerAddress(i)}:2552")),
            "--nodes", $"{index}", "--case", isFounder ? "founder" : "joiner", "--folder", _folder.File($"{index}"),
            "--seed", $"{++_starts}", "--transport", Transports.Of(seed),
        ];
        JournalProcess started = _nodes[index] = new JournalProcess(command, _history.Record);
        _founder = isFounder ? started : _founder;
        if (_isWriting || index == 0)
        {
            _history.Forget("state");
            started.Send(_isWriting ? "write" : JournalNode.Dump);
        }
    }
}
