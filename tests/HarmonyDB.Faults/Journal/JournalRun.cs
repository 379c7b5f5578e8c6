using System.Diagnostics;
using HarmonyDB.Messages;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Journal;

/// <summary>
/// <c>journal</c>: 1,000 sharded, remembered persistent actors on three members and a node without data, under kills,
/// pauses, partitions and repairs. At the end all nodes are killed, and the entities must come back without a message.
/// </summary>
internal sealed class JournalRun(NetworkNamespaces? network, int seed, CancellationToken stopping) : IDisposable
{
    private const int Nodes = JournalNode.Nodes;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
    private static readonly string CurrentProgram = typeof(JournalRun).Assembly.Location;

    private readonly string _root = Directory.CreateTempSubdirectory("harmony-journal-").FullName;
    private readonly JournalHistory _history = new();
    private readonly JournalProcess?[] _nodes = new JournalProcess?[Nodes];
    private readonly string[] _programs = [.. Enumerable.Repeat(CurrentProgram, Nodes)];
    private readonly Random _random = new(seed);
    private readonly Stopwatch _time = Stopwatch.StartNew();

    private readonly string[] _addresses = network is null
        ? [.. FreePorts.Take(Nodes).Select(port => $"127.0.0.1:{port}")]
        : [.. Enumerable.Range(0, Nodes).Select(node => $"{network!.PeerAddress(node)}:2552")];

    private JournalProcess? _founder;
    private int _starts;
    private bool _isWriting = true;
    private bool _isRepairing;

    public static async Task<int> RunAsync(int rounds, int seed, CancellationToken cancellationToken)
    {
        Console.WriteLine(
            $"journal: {JournalNode.Entities} sharded actors on {Nodes} nodes, {rounds} faults, seed {seed}");
        string? obstacle = NetworkNamespaces.Obstacle();
        if (obstacle is not null)
        {
            Console.WriteLine($"  no partitions, which need network namespaces: {obstacle}");
        }

        using NetworkNamespaces? network = obstacle is null ? NetworkNamespaces.Create(Nodes) : null;
        using var run = new JournalRun(network, seed, cancellationToken);
        await run.InjectAsync(rounds);
        return await run.CheckAsync();
    }

    /// <summary>The same application and check, with an upgrade in place of the faults.</summary>
    public static async Task<int> UpgradeAsync(
        Release release, string directory, int seed, CancellationToken cancellationToken)
    {
        Console.WriteLine($"upgrade: {JournalNode.Entities} sharded actors from {release.Name} to this build");
        using var run = new JournalRun(null, seed, cancellationToken);
        await run.UpgradeAsync(Path.Combine(directory, Path.GetFileName(CurrentProgram)));
        return await run.CheckAsync();
    }

    public void Dispose()
    {
        Array.ForEach(_nodes, node => node?.Dispose());
        Directory.Delete(_root, recursive: true);
    }

    // The node without data is first newer than all members, and at last older than all of them.
    private async Task UpgradeAsync(string oldProgram)
    {
        Array.Fill(_programs, oldProgram, 0, JournalNode.Members);
        await EveryEntityWritesAsync();
        for (int member = 0; member < JournalNode.Members; member++)
        {
            Replace(member, CurrentProgram);
            if (member == 1)
            {
                Replace(Nodes - 1, oldProgram);
            }

            await ProgressAsync();
            Console.WriteLine(
                $"  {_time.Elapsed.TotalSeconds:F0} s: node {member} is new; {_history.Of("ack").Length} events");
        }

        await UntilAsync(
            "the cluster is at the newest version",
            () => _history.Of("version").Any(report => report[0] == $"{ClusterVersion.Newest}"));
        await ProgressAsync();
        _programs[^1] = CurrentProgram;
    }

    private void Replace(int node, string program)
    {
        _programs[node] = program;
        _nodes[node]!.Kill();
    }

    private Task EveryEntityWritesAsync() => UntilAsync(
        "every entity has an event",
        () => _history.Of("ack").DistinctBy(ack => ack[0]).Count() == JournalNode.Entities);

    private async Task InjectAsync(int rounds)
    {
        _isRepairing = true;
        await EveryEntityWritesAsync();
        for (int round = 0; round < rounds; round++)
        {
            // The founder has the shard coordinator at first. Then three faults hit the projection's owner, and so on.
            int owner = await ProjectingAsync();
            int victim = round == 0 ? 0 : (round - 1) % 6 < 3 ? owner : _random.Next(Nodes);
            int seconds = _random.Next(2, 9);
            string fault = $"paused for {seconds} s";
            if (round % 3 == 1 && network is not null)
            {
                network.Isolate(victim);
                await Task.Delay(TimeSpan.FromSeconds(seconds), stopping);
                network.Heal();
                fault = $"partitioned for {seconds} s";
            }
            else if (round % 3 == 2)
            {
                _nodes[victim]!.Pause(seconds);
            }
            else
            {
                _nodes[victim]!.Kill();
                fault = "killed";
            }

            await ProgressAsync();
            Console.WriteLine(
                $"  {_time.Elapsed.TotalSeconds:F0} s: node {victim}{(victim == owner ? ", the owner," : "")} was "
                + $"{fault}; {_history.Of("ack").Length} events");
        }

        await ProjectingAsync();
    }

    // Until the projection has moved on since now. Returns its owner.
    private async Task<int> ProjectingAsync()
    {
        long before = Checkpoint();
        int owner = -1;
        _history.Forget("owner");
        await UntilAsync("the projection moves", () =>
        {
            owner = Array.IndexOf(_addresses, _history.Of("owner").LastOrDefault()?[0]);
            return owner >= 0 && Checkpoint() > before;
        });
        return owner;
    }

    private long Checkpoint() =>
        _history.Of("chain").Select(sample => long.Parse(sample[0], provider: null)).Append(0).Max();

    private async Task<int> CheckAsync()
    {
        Array.ForEach(_nodes, node => node!.Kill());
        _isWriting = false;
        _history.Forget("recovered");
        HashSet<string> written = [.. _history.Of("ack").Select(ack => ack[0])];
        await UntilAsync(
            "the remembered entities are back", () => written.IsSubsetOf(_history.Of("recovered").Select(r => r[0])));
        Console.WriteLine(
            $"  {_time.Elapsed.TotalSeconds:F0} s: all nodes were killed; {written.Count} entities came back");

        JournalProcess? asked = null;
        await UntilAsync("a node has printed all states", () =>
        {
            if (asked != _nodes[^1])
            {
                _history.Forget("state", "event", "final-chain", "outbox", "record");
                (asked = _nodes[^1]!).Send(JournalNode.Dump);
            }

            return asked!["dumped"] > 0;
        });

        var figures = new Figures();
        figures.Add("events-acknowledged", _history.Of("ack").Length, "events");
        figures.Add("events-recovered", _history.Of("event").Length, "events");
        figures.Add("events-read-by-tag", _history.Of("read").Length, "events");
        figures.Add("projection-samples", _history.Of("chain").Length, "samples");
        figures.Add("outbox-items", int.Parse(_history.Of("outbox")[0][0], provider: null), "items");
        figures.Add("writers-fenced", _history.Of("fenced").Length, "actors");
        figures.Add("repairs", _history.Of("record").Length, "repairs");
        string[][] mails = _history.Of("mail-repaired");
        figures.Add("repairs-before-the-projection", mails.Count(mail => mail[1] == "unseen"), "repairs");
        figures.Add("repairs-after-the-projection", mails.Count(mail => mail[1] == "listed"), "repairs");
        figures.Add("responses-lost", mails.Count(mail => mail[2] == "NothingToDo"), "repairs");
        figures.Add("node-starts", _starts, "starts");
        figures.Print(Console.Out);
        string[] violations = [.. _history.Violations().Take(20)];
        Array.ForEach(violations, violation => Console.WriteLine($"VIOLATION: {violation}"));
        Console.WriteLine(violations is []
            ? "ok: every acknowledged event was recovered once and in order; no reader or projection missed one"
            : "FAILED");
        return violations is [] ? 0 : 1;
    }

    // Until every node has had writes acknowledged and has read events since now.
    private Task ProgressAsync()
    {
        var before = _nodes.OfType<JournalProcess>()
            .ToDictionary(node => node, node => (Acks: node["ack"], Reads: node["read"]));
        return UntilAsync("every node writes and reads", () => _nodes.All(node =>
            before.GetValueOrDefault(node!) is var (acks, reads) && node!["ack"] > acks + 200
                && node["read"] > reads + 200));
    }

    // Meanwhile it restarts the nodes that have ended, as a supervisor would.
    private async Task UntilAsync(string what, Func<bool> condition)
    {
        for (var waited = Stopwatch.StartNew(); ; await Task.Delay(100, stopping))
        {
            // Without a member of Akka.Cluster, nodes that wait to join it would wait for ever.
            if (!_nodes.Any(node => node is { IsRunning: true } && (node == _founder || node["up"] > 0)))
            {
                Array.ForEach(_nodes, node => node?.Kill());
                _founder = Start(0, isFounder: true);
            }

            for (int node = 0; node < Nodes; node++)
            {
                _ = _nodes[node] is { IsRunning: true } ? null : Start(node, isFounder: false);
            }

            if (condition())
            {
                return;
            }

            if (waited.Elapsed > Limit)
            {
                IEnumerable<string> logs =
                    _nodes.Select((node, i) => $"\nnode {i}, {node!["ack"]} acks, {node["read"]} reads:\n{node.Log}");
                IEnumerable<string> errors =
                    _history.Of("error").Take(3).Select(words => $"\n{string.Join(' ', words)}");
                throw new TimeoutException(
                    $"Waited {Limit} in vain until {what}.{string.Concat([.. errors, .. logs])}");
            }
        }
    }

    private JournalProcess Start(int index, bool isFounder)
    {
        _nodes[index]?.Dispose();
        string[] command =
        [
            .. network?.Wrapper(index) ?? [],
            "dotnet", _programs[index], JournalNode.Verb,
            "--members", string.Join(',', _addresses),
            "--nodes", $"{index}",
            "--case", isFounder ? "founder" : "joiner",
            "--folder", Path.Combine(_root, $"{index}"),
            "--seed", $"{(seed % 100_000 * 10_000) + ++_starts}",
            "--transport", Transports.Of(seed),
        ];
        JournalProcess started = _nodes[index] = new JournalProcess(command, _history.Record);
        if (_isWriting)
        {
            started.Send("write");
        }

        if (_isWriting && _isRepairing)
        {
            started.Send(RepairLoad.Command);
        }

        return started;
    }
}
