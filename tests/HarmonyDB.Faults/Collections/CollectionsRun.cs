using System.Diagnostics;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Collections;

/// <summary>
/// <c>collections</c>: random transactions and two queues on three servers, while servers and consumers are killed,
/// paused and cut off. Afterwards it takes guards out of the commits, which the checker must notice.
/// </summary>
internal sealed class CollectionsRun : IDisposable
{
    private const int Nodes = 3;
    private const int ProgressTransactions = 60;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly ClusterProcesses _cluster;
    private readonly NetworkNamespaces? _network;
    private readonly int _seed;
    private readonly CancellationToken _stopping;
    private readonly Random _random;
    private readonly HarmonyDbClient[] _clients;
    private readonly HarmonyDbClient _patient;
    private readonly TransactionClients _transactions;
    private readonly QueueClients _queue;
    private Task _load = Task.CompletedTask;

    private CollectionsRun(ClusterProcesses cluster, NetworkNamespaces? network, int seed, CancellationToken stopping)
    {
        _cluster = cluster;
        _network = network;
        _seed = seed;
        _stopping = stopping;
        _random = new Random(seed);
        string[] endpoints = [.. cluster.Nodes.Select(node => $"{node.Endpoint}")];

        // Each caller stays with one node, so that some ask a leader that is cut off.
        _clients =
            [.. endpoints.Select(one => new HarmonyDbClient(new() { Endpoints = [one], RequestTimeout = Limit / 60 }))];
        _patient = new HarmonyDbClient(new() { Endpoints = endpoints, RequestTimeout = Limit });
        _transactions = new TransactionClients("guarded", _clients);
        _queue = new QueueClients(endpoints, seed);
    }

    public static async Task<int> RunAsync(int rounds, int seed, CancellationToken cancellationToken)
    {
        Console.WriteLine($"collections: transactions and queues on {Nodes} nodes, {rounds} faults, seed {seed}");
        string? obstacle = NetworkNamespaces.Obstacle();
        if (obstacle is not null)
        {
            Console.WriteLine($"  pauses in place of partitions, which need network namespaces: {obstacle}");
        }

        using NetworkNamespaces? network = obstacle is null ? NetworkNamespaces.Create(Nodes) : null;
        await using var cluster = new ClusterProcesses(new() { Nodes = Nodes, Network = network });
        await cluster.StartAsync(cancellationToken);
        using var run = new CollectionsRun(cluster, network, seed, cancellationToken);
        await run.InjectAsync(rounds);
        if (await run.FindViolationAsync() is { } violation)
        {
            Console.WriteLine($"VIOLATION: {violation}");
            return 1;
        }

        await run.TakeGuardsOutAsync();
        Console.WriteLine("ok: the transactions are strictly serializable, and each job took effect once and in order");
        return 0;
    }

    public void Dispose()
    {
        _queue.Dispose();
        _patient.Dispose();
        Array.ForEach(_clients, client => client.Dispose());
    }

    private async Task InjectAsync(int rounds)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_stopping);
        Task[] load = [_transactions.RunAsync(_seed, stop.Token), _queue.ProduceAsync(_clients[0], stop.Token)];
        _load = Task.WhenAny(load).Unwrap();
        try
        {
            await ProgressAsync();
            for (int round = 0; round < rounds; round++)
            {
                int worker = _random.Next(QueueClients.Workers);
                Task paused = round % 2 == 0 ? _queue.PauseAsync(worker, 2) : Task.CompletedTask;
                if (round % 2 == 1)
                {
                    _queue.KillAndRestart(worker);
                }

                string fault = await HitServersAsync(round);
                await paused;
                await ProgressAsync();
                Console.WriteLine($"  {fault}, worker {worker} {(round % 2 == 0 ? "paused" : "killed")}; "
                    + $"{_transactions.Succeeded.Sum()} transactions, {_queue.Acknowledged} jobs");
            }

            await UntilAsync("a late acknowledgement was rejected", () => Task.FromResult(_queue.Late > 0));
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(load);
        }
    }

    private async Task<string> HitServersAsync(int round)
    {
        // The first four rounds hit the leader with each kind of fault.
        NodeProcess any = _cluster.Nodes[_random.Next(Nodes)];
        var duration = TimeSpan.FromMilliseconds(_random.Next(1500, 3000));
        NodeProcess victim = round < 4 ? await _cluster.LeaderAsync(_cluster.Nodes, _stopping) : any;
        switch (round % 4)
        {
            case 0 or 3:
                NodeProcess[] killed = round % 4 == 0 ? [victim] : [.. _cluster.Nodes];
                Array.ForEach(killed, node => node.Kill());
                Array.ForEach(killed, node => node.Start());
                return $"{string.Join(" and ", killed.Select(node => node.Name))} killed";
            case 1 when _network is not null:
                _network.Isolate(ClusterProcesses.PositionOf(victim));
                await Task.Delay(duration, _stopping);
                _network.Heal();
                return $"{victim.Name} cut off";
            default:
                await victim.PauseAsync(duration, _stopping);
                return $"{victim.Name} paused";
        }
    }

    private async Task<string?> FindViolationAsync()
    {
        var collections = new HarmonyCollections(_patient);
        foreach (QueueDefinition<long> jobs in new[] { QueueWorker.Jobs, QueueWorker.OrderedJobs })
        {
            await UntilAsync($"{jobs.Name} is empty", async () => await collections.Open(jobs).CountAsync() == 0);
        }

        var figures = new Figures();
        figures.Add("transactions", _transactions.Succeeded.Sum(), "transactions");
        figures.Add("outcomes-unknown", _transactions.History.Count(t => t.Succeeded is null), "transactions");
        figures.Add("jobs-acknowledged", _queue.Acknowledged, "jobs");
        figures.Add("acknowledgements-rejected", _queue.Late, "jobs");
        figures.Print(Console.Out);
        return await _transactions.FindViolationAsync(_patient) ?? await _queue.FindViolationAsync(collections);
    }

    private async Task TakeGuardsOutAsync()
    {
        foreach ((string name, Func<TxnCompare, bool> isGuard) in UnguardedDatabase.Guards)
        {
            var unguarded = new TransactionClients(name, [.. _clients.Select(c => UnguardedDatabase.Of(c, isGuard))]);
            int runs = 0;
            await UntilAsync($"the checker fails without the guards of {name}", async () =>
            {
                using var stop = new CancellationTokenSource(TimeSpan.FromMilliseconds(300));
                string? violation;
                try
                {
                    await unguarded.RunAsync(_seed ^ runs++, stop.Token);
                    violation = await unguarded.FindViolationAsync(_patient);
                }
                catch (CollectionException e)
                {
                    // The library itself found an index that no longer matches its entries.
                    violation = e.Message;
                }

                Console.Write(violation is null ? "" : $"  found without the guards of {name}: {violation}\n");
                return violation is not null;
            });
        }
    }

    private Task ProgressAsync()
    {
        int[] before = _transactions.Succeeded;
        int jobs = _queue.Acknowledged;
        return UntilAsync("every node commits, and jobs are done", () => Task.FromResult(
            _transactions.Succeeded.Zip(before).All(node => node.First > node.Second + ProgressTransactions)
            && _queue.Acknowledged > jobs));
    }

    private async Task UntilAsync(string what, Func<Task<bool>> condition)
    {
        for (var waited = Stopwatch.StartNew(); !await condition(); await Task.Delay(20, _stopping))
        {
            await (_load.IsFaulted ? _load : Task.CompletedTask);
            _queue.ThrowIfEnded();
            if (waited.Elapsed > Limit)
            {
                throw new TimeoutException($"Waited {Limit} in vain until {what}.");
            }
        }
    }
}
