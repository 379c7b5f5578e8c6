using System.Collections.Concurrent;
using System.Diagnostics;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Contention;

/// <summary>
/// <c>contention</c>: transfers, a stock and unique names that all callers want, on three embedded members and two
/// connected applications, while leaders and applications crash.
/// </summary>
internal sealed class ContentionRun
{
    private const int Callers = 40;
    private const int Accounts = 5;
    private const int ProgressCalls = 1000;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);
    private static readonly DictionaryDefinition<string, Holding> Entries = new("entries");

    private readonly TestCluster _cluster;
    private readonly CancellationToken _stopping;
    private readonly ConcurrentDictionary<string, HarmonyCollections> _running = [];
    private readonly ConcurrentQueue<ContendedCall> _history = [];
    private long _lastId;
    private int _committed;

    private ContentionRun(TestCluster cluster, CancellationToken stopping)
    {
        _cluster = cluster;
        _stopping = stopping;
        foreach (TestNode node in cluster.Nodes)
        {
            _running[node.Name] = new(node.Database);
        }
    }

    public static async Task<int> RunAsync(int rounds, int seed, CancellationToken token)
    {
        Console.WriteLine($"contention: {rounds} faults, seed {seed}");
        await using TestCluster cluster = await TestCluster.StartAsync(new() { ConnectedNodes = 2 });
        var run = new ContentionRun(cluster, token);
        await run.InjectAsync(rounds, seed);

        // A commit of unknown outcome may still arrive, so the entries and the events are read from one state.
        IHarmonyDb database = cluster.Members[0].Database.WithTimeout(Limit);
        (long[] journal, Dictionary<string, Holding> entries) = await new HarmonyCollections(database).TransactAsync(
            async scope => (
                (await scope.Streams().ReadTaggedAsync(["call"], 0, token))
                    .Select(e => BitConverter.ToInt64(e.Data.Span)).ToArray(),
                await scope.Open(Entries).ScanAsync(default, token).ToDictionaryAsync(cancellationToken: token)),
            token);

        var figures = new Figures();
        foreach (CallEnd outcome in Enum.GetValues<CallEnd>())
        {
            figures.Add($"{outcome}".ToLowerInvariant(), run._history.Count(call => call.Outcome == outcome), "calls");
        }

        figures.Add("log-entries", (await database.StatusAsync(token)).AppliedIndex, "entries");
        figures.Print(Console.Out);
        string? violation = ContentionChecker.FindViolation(run._history, journal, entries);
        Console.WriteLine(violation is null ? "ok: the history is strictly serializable" : $"FAILED: {violation}");
        return violation is null ? 0 : 1;
    }

    // It writes before it decides, so that a refusal has something to take back. Each tenth call fails anyway.
    private static async Task RunBodyAsync(ICollectionScope scope, ContendedCall call)
    {
        bool isRefused = call.Id % 10 == 0;
        await scope.Streams().AppendAsync(call.Changes[0].Key, BitConverter.GetBytes(call.Id), ["call"]);
        foreach ((int i, (string key, long amount)) in call.Changes.Index())
        {
            call.Seen[i] = await scope.Open(Entries).TryGetAsync(key) is (true, var found)
                ? found
                : ContentionChecker.Initial(key);
            long next = call.Seen[i].Amount + amount;
            await scope.Open(Entries).SetAsync(key, new(next, call.Id));
            isRefused |= next < 0 || (key[0] == 'n' && next > 1);
        }

        if (isRefused)
        {
            throw new ArithmeticException("The call is refused.");
        }
    }

    private ContendedCall Draw(Random random)
    {
        long id = Interlocked.Increment(ref _lastId);
        (int from, int amount) = (random.Next(Accounts), random.Next(1, 15));
        (string, long)[] changes = random.Next(3) switch
        {
            0 => [($"a{from}", -amount), ($"a{(from + random.Next(1, Accounts)) % Accounts}", amount)],
            1 => [("stock", random.Next(12) == 0 ? 10 : -1)],
            _ => [($"n{id / Callers}", 1)],
        };
        return new(id, changes, Stopwatch.GetTimestamp());
    }

    private async Task CallAsync(Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            HarmonyCollections[] nodes = [.. _running.Values];
            ContendedCall call = Draw(random);
            CallEnd outcome = CallEnd.Committed;
            try
            {
                await nodes[random.Next(nodes.Length)]
                    .TransactAsync(scope => RunBodyAsync(scope, call), CancellationToken.None);
                Interlocked.Increment(ref _committed);
            }
            catch (ArithmeticException)
            {
                outcome = CallEnd.Refused;
            }
            catch (HarmonyException e) when (e is not CollectionException)
            {
                outcome = e.MayHaveHappened ? CallEnd.Unknown : CallEnd.Failed;
            }

            _history.Enqueue(call with { End = Stopwatch.GetTimestamp(), Outcome = outcome });
        }
    }

    private async Task InjectAsync(int rounds, int seed)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_stopping);
        Task[] callers =
        [
            .. Enumerable.Range(0, Callers).Select(caller => Task.Run(
                () => CallAsync(new Random(unchecked((seed * 100) + caller)), stop.Token), CancellationToken.None)),
        ];
        try
        {
            await ProgressAsync(callers);
            for (int round = 0; round < rounds; round++)
            {
                string name = round % 2 == 0 ? (await _cluster.LeaderAsync()).Name : $"a{1 + (round / 2 % 2)}";
                await _cluster.CrashAsync(name);
                _running.TryRemove(name, out _);
                _running[name] = new((await _cluster.StartNodeAsync(name)).Database);
                await ProgressAsync(callers);
                Console.WriteLine($"  {name} crashed; {_committed} commits");
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(callers);
        }
    }

    private async Task ProgressAsync(Task[] callers)
    {
        int goal = Volatile.Read(ref _committed) + ProgressCalls;
        for (var waited = Stopwatch.StartNew(); Volatile.Read(ref _committed) < goal; await Task.Delay(50, _stopping))
        {
            await (Array.Find(callers, caller => caller.IsFaulted) ?? Task.CompletedTask);
            if (waited.Elapsed > Limit)
            {
                throw new TimeoutException($"Waited {Limit} in vain for {ProgressCalls} commits.");
            }
        }
    }
}
