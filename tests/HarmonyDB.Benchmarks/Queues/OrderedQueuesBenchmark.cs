using System.Diagnostics;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Queues;

/// <summary>An ordered queue against an ordinary one, beside a held key, and with all producers on one key.</summary>
internal sealed class OrderedQueuesBenchmark(
    Arguments arguments, string[] only, ApplicationCluster cluster, CancellationToken cancellationToken)
{
    public const string Verb = "ordered-queues";

    private const int Producers = 100;
    private const int Keys = 1000;
    private const int Steps = 4;
    private const double MiB = 1 << 20;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxStall = TimeSpan.FromMinutes(1);

    private static readonly ClusterFigure[] All =
    [
        new("ordered-enqueue", Verb, "enqueues/s with 1,000 keys, over an ordinary queue's", 0.7),
        new("ordered-drain", Verb, "items/s of a backlog with 1,000 keys, over an ordinary queue's", 0.7),
        new("held-enqueue", Verb, "enqueues/s beside a held key, over those without", 0.9),
        new("held-drain", Verb, "items/s of a backlog beside a held key, over those without", 0.9),
        new("held-memory", Verb, "private memory beside a held key, over that before", 1.1, IsCeiling: true),
        new("hot-plain-failed", Verb, "failed enqueues of 100 producers on one key", 0, IsCeiling: true),
        new("hot-transact-failed", Verb, "the same inside transactions", 0, IsCeiling: true),
    ];

    private readonly int _seconds = arguments.Number("--seconds", 1, 1, 3600);
    private readonly int _rounds = arguments.Number("--rounds", 9, 1, 1_000);
    private readonly int _heldItems = arguments.Number("--keys", 1_000_000, Steps * QueueNode.Batch, 100_000_000);
    private readonly TimeSpan _warmUp = TimeSpan.FromSeconds(arguments.Number("--warm-up", 180, 1, 3600));
    private readonly Figures _figures = new();

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        ClusterFigure.CheckSelection(only, All);
        await cluster.AskAllAsync("count ordered");
        await WarmUp.RunAsync(Verb, cluster.Hosts, _warmUp, i => MeasureAsync(i % 2 == 0 ? "ordered" : "ordinary"));
        if (Wants("ordered") || Wants("held"))
        {
            double memory = await CompareAsync("ordered", "ordinary");
            if (Wants("held"))
            {
                string items = await HoldAsync();
                _figures.Add("held-memory", await CompareAsync("held", "ordered") / memory, "x");
                Expect(await cluster.Nodes[0].AskAsync("count held") == items, "The held key has not kept its items.");
            }
        }

        if (Wants("hot"))
        {
            // Last, since one key is consumed far more slowly than it fills, and so leaves a backlog.
            await cluster.AskAllAsync("open");
            await ContendAsync("transact");
            await ContendAsync("plain");
        }

        return ClusterFigure.Report(_figures, check, All);
    }

    private static void Expect(bool condition, string otherwise)
    {
        if (!condition)
        {
            throw new InvalidOperationException(otherwise);
        }
    }

    private bool Wants(string group) => only.Length == 0 || All.Any(figure =>
        ClusterFigure.Selects(group, figure.Name) && only.Any(part => ClusterFigure.Selects(part, figure.Name)));

    // Returns a node's private memory in MiB.
    private async Task<double> CompareAsync(string queue, string baseline)
    {
        List<(Round Own, Round Base)> rounds = [];
        for (int i = 0; i < _rounds; i++)
        {
            Round? first = i % 2 == 0 ? await MeasureAsync(baseline) : null;
            rounds.Add((await MeasureAsync(queue), first ?? await MeasureAsync(baseline)));
            Console.WriteLine($"{queue}: {rounds[^1].Own}; {baseline}: {rounds[^1].Base}");
        }

        Add($"{queue}-enqueue", round => round.Enqueued);
        Add($"{queue}-drain", round => round.Drained);
        double memory = Quantile.Median(rounds.Select(pair => pair.Own.Memory));
        _figures.Add($"{queue}-private", memory, "MiB");
        _figures.Add($"{queue}-heap", (await MeasureAllAsync("heap")).Average(node => node[0]) / MiB, "MiB");
        return memory;

        void Add(string figure, Func<Round, double> rate)
        {
            _figures.Add($"{figure}-rate", Quantile.Median(rounds.Select(pair => rate(pair.Own))), "items/s");
            _figures.Add($"{figure}-base-rate", Quantile.Median(rounds.Select(pair => rate(pair.Base))), "items/s");
            _figures.Add(figure, Quantile.Median(rounds.Select(pair => rate(pair.Own) / rate(pair.Base))), "x");
        }
    }

    // Fills the held key in steps, to show whether memory grows with it. Returns the number of its items.
    private async Task<string> HoldAsync()
    {
        double items = 0;
        for (int step = 1; step <= Steps; step++)
        {
            items += (await cluster.Nodes[0].MeasureAsync($"hold {_heldItems / Steps / QueueNode.Batch}"))[0];
            _figures.Add($"held-private-{step}-of-{Steps}", PrivateMiB(), "MiB");
        }

        await MeasureAsync("held");
        return $"{items}";
    }

    private double PrivateMiB() => cluster.Nodes.Average(node => ProcessTimes.PrivateBytes(node.Id)) / MiB;

    // Builds a backlog while the handlers wait, and then lets them drain it.
    private async Task<Round> MeasureAsync(string queue)
    {
        Production made = await ProduceAsync(queue, Keys, "plain", _seconds);
        Expect(made.Failed == 0, $"{made.Failed} enqueues failed.");
        await cluster.AskAllAsync("open");
        var clock = Stopwatch.StartNew();
        (double handled, double seconds) = (0, 0);
        while (handled < made.Items)
        {
            Expect(clock.Elapsed.TotalSeconds - seconds < MaxStall.TotalSeconds, $"The workers of {queue} stalled.");
            await Task.Delay(PollInterval, cancellationToken);
            (handled, seconds) = await HandledAsync();
        }

        Expect(handled == made.Items, $"{made.Items} items were handled {handled} times.");
        await cluster.AskAllAsync("close");
        return new(made.Rate, handled / seconds, PrivateMiB());
    }

    private async Task ContendAsync(string how)
    {
        (double before, _) = await HandledAsync();
        Production made = await ProduceAsync("ordered", keys: 1, how, 4 * _rounds * _seconds);
        _figures.Add($"hot-{how}-failed", made.Failed, "enqueues");
        _figures.Add($"hot-{how}-rate", made.Rate, "items/s");
        _figures.Add($"hot-{how}-slowest", made.SlowestMilliseconds, "ms");
        _figures.Add($"hot-{how}-handled", ((await HandledAsync()).Items - before) / made.Seconds, "items/s");
    }

    private async Task<Production> ProduceAsync(string queue, int keys, string how, int seconds)
    {
        var clock = Stopwatch.StartNew();
        double[][] nodes = await Task.WhenAll(cluster.Nodes.Select((node, i) =>
            node.MeasureAsync($"enqueue {queue} {keys} {how} {(Producers + i) / cluster.Nodes.Length} {seconds}")));
        return new(nodes.Sum(n => n[0]), nodes.Sum(n => n[1]), nodes.Max(n => n[2]), clock.Elapsed.TotalSeconds);
    }

    private async Task<(double Items, double Seconds)> HandledAsync()
    {
        double[][] nodes = await MeasureAllAsync("handled");
        return (nodes.Sum(node => node[0]), Math.Max(0, nodes.Max(node => node[1])));
    }

    private Task<double[][]> MeasureAllAsync(string command) =>
        Task.WhenAll(cluster.Nodes.Select(node => node.MeasureAsync(command)));

    private sealed record Production(double Items, double Failed, double SlowestMilliseconds, double Seconds)
    {
        public double Rate => Items / Seconds;
    }

    private sealed record Round(double Enqueued, double Drained, double Memory)
    {
        public override string ToString() => $"{Enqueued:N0}/s enqueued, {Drained:N0}/s drained, {Memory:N0} MiB";
    }
}
