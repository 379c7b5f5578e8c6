using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Faults.KillLeader;
using HarmonyDB.Faults.Registers;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Partitions;

/// <summary>One cut after the other, with what is asked meanwhile and what came of it.</summary>
internal sealed class PartitionsRun
{
    private readonly NetworkNamespaces _network;
    private readonly WriteHistory _history;
    private readonly List<string> _problems = [];
    private readonly Durations _gaps = new();
    private readonly Durations _refusals = new();
    private readonly Durations _stepDowns = new();
    private readonly Durations _healings = new();
    private string _belonging = "";

    public PartitionsRun(NetworkNamespaces network, WriteHistory history)
    {
        _network = network;
        _history = history;
    }

    /// <summary>What was done that must not be.</summary>
    public IReadOnlyList<string> Problems => _problems;

    /// <summary>How the last round went.</summary>
    public string LastRound { get; private set; } = "";

    /// <summary>Notes what all nodes belong to, before anything is cut.</summary>
    public async Task BeginAsync(ClusterProcesses cluster, CancellationToken cancellationToken)
    {
        _belonging = await Belonging.OfAsync(cluster.Nodes[0], cancellationToken);
        Console.WriteLine($"  {_belonging}");
        await CheckBelongingAsync(cluster.Nodes, "before the first round", cancellationToken);
    }

    /// <summary>
    /// Partitions the network, probes the nodes without a majority, waits for the others to make progress, and heals
    /// it.
    /// </summary>
    public async Task RoundAsync(
        ClusterProcesses cluster, Cut cut, int? leader, int round, int writers, CancellationToken cancellationToken)
    {
        var lonely = cut.Lonely.Select(n => new LonelyNode(cluster, cluster.Nodes[n])).ToList();
        var hasMajority = 2 * cut.Lonely.Count < cluster.Nodes.Count;
        var since = Stopwatch.StartNew();
        cut.Make(_network);
        try
        {
            var asking = Task.WhenAll(
                lonely.Select((n, i) => n.AskAsync(_history, $"lonely/{round:D5}/{i}", cancellationToken)));
            if (hasMajority)
            {
                await Progress.WaitAsync(cluster.Nodes, _history, writers, cancellationToken);
                _gaps.Add(since.Elapsed);
            }

            await asking;
            await CheckBelongingAsync(lonely.Select(n => n.Node), $"round {round}, {cut.Name}", cancellationToken);
        }
        finally
        {
            _network.Heal();
        }

        var gap = since.Elapsed;
        since.Restart();
        await cluster.LeaderAsync(cluster.Nodes, cancellationToken);
        await Progress.WaitAsync(cluster.Nodes, _history, writers, cancellationToken);
        _healings.Add(since.Elapsed);
        await CheckBelongingAsync(cluster.Nodes, $"after round {round}, {cut.Name}", cancellationToken);
        foreach (var node in lonely)
        {
            _refusals.Add(node.SlowestRefusal);
            _problems.AddRange(node.Problems.Select(p => $"round {round}, {cut.Name}: {p}"));
        }

        if (leader is { } position && cut.Lonely.Contains(position))
        {
            _stepDowns.Add(lonely[cut.Lonely.ToList().IndexOf(position)].SteppedDownAfter);
        }

        LastRound = string.Create(
            CultureInfo.InvariantCulture,
            $"cut for {gap.TotalSeconds:F1} s, {(hasMajority ? "the majority went on" : "nobody had a majority")}, "
                + $"one leader {since.Elapsed.TotalSeconds:F1} s after");
    }

    /// <summary>Adds what was measured.</summary>
    public void AddTo(Figures figures)
    {
        figures.Add("partitions", _healings.Count, "cuts");
        figures.Add("partitions-of-leader", _stepDowns.Count, "cuts");
        AddWorst(figures, "partition-write-gap-worst", _gaps);
        AddWorst(figures, "minority-refusal-worst", _refusals);
        AddWorst(figures, "leader-steps-down-worst", _stepDowns);
        AddWorst(figures, "partition-heal-worst", _healings);
    }

    private async Task CheckBelongingAsync(
        IEnumerable<NodeProcess> nodes, string when, CancellationToken cancellationToken)
    {
        foreach (var node in nodes)
        {
            if (await Belonging.OfAsync(node, cancellationToken) is var belonging && belonging != _belonging)
            {
                _problems.Add($"{when}: {node.Name} belongs to {belonging}");
            }
        }
    }

    private static void AddWorst(Figures figures, string name, Durations durations)
    {
        if (durations.Count > 0)
        {
            figures.Add(name, durations.Milliseconds(1), "ms");
        }
    }
}
