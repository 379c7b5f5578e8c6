using System.Diagnostics;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Commits;

/// <summary>
/// <c>commits</c>: transactions that mix reads of entries, streams and tags, on three embedded members, a node without
/// data and a connected application, while members crash, are cut off and lose their leadership.
/// </summary>
internal sealed class CommitsRun
{
    private const int ProgressTransactions = 400;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly TestCluster _cluster;
    private readonly CancellationToken _stopping;
    private readonly CommitClients _clients;
    private volatile HarmonyCollections[] _running = [];

    private CommitsRun(TestCluster cluster, CancellationToken stopping)
    {
        _cluster = cluster;
        _stopping = stopping;
        _clients = new CommitClients(() => _running);
        UseNodesExcept(null);
    }

    // That of a node without data, which no fault stops.
    private IEventStreams Journal =>
        _cluster.Nodes.Except(_cluster.Members).First().Database.WithTimeout(Limit).Streams();

    public static async Task<int> RunAsync(int rounds, bool hasReadLeases, int seed, CancellationToken token)
    {
        Console.WriteLine($"commits: {rounds} faults, read leases {(hasReadLeases ? "on" : "off")}, seed {seed}");
        await using TestCluster cluster = await TestCluster.StartAsync(new()
        {
            NodesWithoutData = 1,
            ConnectedNodes = 1,
            Hocon = hasReadLeases ? "harmony.raft.lease-reads = everywhere" : "",
        });
        var run = new CommitsRun(cluster, token);
        await run.InjectAsync(rounds, seed);
        List<long> journal = await run.Journal.ReadAsync(new(), token).SelectMany(page => page)
            .Where(e => e.Stream != CommitClients.Noise).Select(e => BitConverter.ToInt64(e.Data.Span))
            .ToListAsync(token);

        var figures = new Figures();
        figures.Add("transactions", run._clients.Succeeded, "transactions");
        figures.Add("commits", journal.Count, "transactions");
        figures.Add("outcomes-unknown", run._clients.History.Count(t => t.Succeeded is null), "transactions");
        figures.Print(Console.Out);
        string? violation = CommitChecker.FindViolation(run._clients.History, journal);
        Console.WriteLine(violation is null ? "ok: the history is strictly serializable" : $"FAILED: {violation}");
        return violation is null ? 0 : 1;
    }

    private void UseNodesExcept(string? name) => _running =
        [.. _cluster.Nodes.Where(node => node.Name != name).Select(node => new HarmonyCollections(node.Database))];

    private async Task InjectAsync(int rounds, int seed)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_stopping);
        Task load = _clients.RunAsync(seed, stop.Token);
        try
        {
            await ProgressAsync(load);
            for (int round = 0; round < rounds; round++)
            {
                string fault = await HitLeaderAsync(round, load);
                await ProgressAsync(load);
                Console.WriteLine($"  {fault}; {_clients.Succeeded} transactions");
            }
        }
        finally
        {
            await stop.CancelAsync();
            await load;
        }
    }

    private async Task<string> HitLeaderAsync(int round, Task load)
    {
        string leader = (await _cluster.LeaderAsync()).Name;
        switch (round % 3)
        {
            case 0:
                UseNodesExcept(leader);
                await _cluster.CrashAsync(leader);
                await _cluster.StartNodeAsync(leader);
                UseNodesExcept(null);
                return $"{leader} crashed";
            case 1:
                // Its callers go on asking it.
                _cluster.Isolate(leader);
                await Task.WhenAny(load, Task.Delay(TimeSpan.FromSeconds(2), _stopping));
                _cluster.Heal();
                return $"{leader} cut off";
            default:
                await _cluster.MoveLeaderAsync();
                return $"{leader} gave up its leadership";
        }
    }

    // Its deletes must disturb no read of other streams.
    private async Task ProgressAsync(Task load)
    {
        int goal = _clients.Succeeded + ProgressTransactions;
        for (var waited = Stopwatch.StartNew(); _clients.Succeeded < goal; await Task.Delay(50, _stopping))
        {
            await (load.IsFaulted ? load : Journal.DeleteAsync(CommitClients.Noise, long.MaxValue, _stopping));
            if (waited.Elapsed > Limit)
            {
                throw new TimeoutException($"Waited {Limit} in vain for {ProgressTransactions} transactions.");
            }
        }
    }
}
