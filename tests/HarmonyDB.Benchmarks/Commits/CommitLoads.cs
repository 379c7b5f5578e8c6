using System.Diagnostics;
using Akka.Actor;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using HarmonyDB.Benchmarks.Projections;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;

namespace HarmonyDB.Benchmarks.Commits;

/// <summary>The loads of <c>commits</c> in one application. <c>marten-peer.cs</c> has the same.</summary>
internal sealed class CommitLoads(ActorSystem system, HarmonyCollections collections, int seed)
{
    /// <summary>The name and the prefix of the rule that is adopted.</summary>
    public const string Adopted = "adopted";

    private const int Accounts = 10_000;
    private const int SeatLimit = 1_000_000;
    private const int Batch = 1000;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly DictionaryDefinition<Guid, long> Entries = new("entries");
    private static readonly DictionaryDefinition<string, Balance> States = new("states");
    private static readonly DictionaryDefinition<int, long> Numbers = new("numbers");

    private readonly HarmonyEvents _events = new(system);
    private readonly Random _seeds = new(seed);
    private readonly Dictionary<string, IActorRef> _actors = [];

    public static QueueDefinition<string> Outbox { get; } = new("outbox");

    /// <summary>Runs the command of a line, and returns its figures.</summary>
    public async Task<double[]> RunAsync(string line) => line.Split(' ') switch
    {
        [JitTime.Command] => [Environment.ProcessId],
        ["open-accounts"] => [await FillAsync("account", Accounts, n => new(1_000_000, n))],
        ["adopt", var events] => await AdoptAsync(Number(events)),
        [var load, var callers, var milliseconds, _] =>
            await RepeatAsync(load, Number(callers), Task.Delay(Number(milliseconds))),
        _ => throw new FormatException($"'{line}' is no command."),
    };

    private static int Number(string text) => int.Parse(text, provider: null);

    private static long Total(IReadOnlyList<EventEnvelope> events) => events.Sum(e => ((Deposited)e.Event).Amount);

    private static void Expect(bool condition, string otherwise)
    {
        if (!condition)
        {
            throw new InvalidOperationException(otherwise);
        }
    }

    private static async Task TransferAsync(TransactionEvents journal, ICollectionScope scope, int from, int other)
    {
        Expect(Total(await journal.ReadAsync($"account-{from}")) >= 1, "An account is overdrawn.");
        await journal.AppendAsync($"account-{from}", new Deposited(-1, 0));
        await journal.AppendAsync($"account-{other}", new Deposited(1, 0));
        await scope.Open(Entries).SetAsync(Guid.CreateVersion7(), 1);
    }

    private static async Task JoinAsync(TransactionEvents journal, ICollectionScope scope, int course, int student)
    {
        string[] tags = [$"course-{course}", $"student-{student}"];
        Expect(Total(await journal.ReadTaggedAsync(tags)) < SeatLimit, "A course is full.");
        await journal.AppendAsync(tags[1], new Tagged(new Deposited(1, 0), tags));
        await scope.Open(Entries).SetAsync(Guid.CreateVersion7(), 1);
    }

    // The entry is the stream's state, so that no call reads all its events.
    private static async Task ExtendAsync(TransactionEvents journal, ICollectionScope scope)
    {
        (bool found, Balance state) = await scope.Open(States).TryGetAsync("hot");
        state = found ? state : new(0, 0, 0);
        IReadOnlyList<EventEnvelope> newer = await journal.ReadAsync("hot", state.Count);
        await journal.AppendAsync("hot", new Deposited(1, 0));
        await scope.Open(States).SetAsync("hot", new(state.Total + Total(newer) + 1, state.Count + newer.Count + 1, 0));
    }

    private static async Task MoveAsync(ICollectionScope scope, int from, int other)
    {
        await scope.Open(Numbers).AddOrUpdateAsync(-1 - from, -1, (_, balance) => balance - 1);
        await scope.Open(Numbers).AddOrUpdateAsync(-1 - other, 1, (_, balance) => balance + 1);
    }

    private Task IncrementAsync(int key) =>
        collections.Open(Numbers).AddOrUpdateAsync(key, 1, (_, count) => count + 1).AsTask();

    private Task MoveAsync(Random random)
    {
        int from = random.Next(10);
        int other = (from + 1 + random.Next(9)) % 10;
        return collections.TransactAsync(scope => MoveAsync(scope, from, other));
    }

    private Task TransactAsync(string load, Random random)
    {
        int first = random.Next(Accounts);
        int second = (first + 1 + random.Next(Accounts - 1)) % Accounts;
        return collections.TransactAsync(async scope =>
        {
            await (load switch
            {
                "transfers" => TransferAsync(_events.In(scope), scope, first, second),
                "tags" => JoinAsync(_events.In(scope), scope, first, second),
                _ => ExtendAsync(_events.In(scope), scope),
            });
            await scope.Open(Outbox).EnqueueAsync(load);
        });
    }

    private Func<Task> OperationOf(string load, int caller)
    {
        var random = new Random(_seeds.Next());
        string? prefix = load switch
        {
            "actors" => "user",
            "hot-stock" => "order",
            Adopted => Adopted,
            _ => null,
        };
        if (prefix is null)
        {
            return load switch
            {
                "hot-entry" => () => IncrementAsync(0),
                "zipf" => () => IncrementAsync((int)Math.Pow(Accounts, random.NextDouble())),
                "ten-accounts" => () => MoveAsync(random),
                _ => () => TransactAsync(load, random),
            };
        }

        string id = $"{prefix}-writer-{seed}-{caller}";
        if (!_actors.TryGetValue(id, out IActorRef? actor))
        {
            _actors[id] = actor = system.ActorOf(Props.Create(() => new Account(id)));
        }

        return () => actor.Ask<long>(new Deposited(1, random.NextInt64()), Timeout);
    }

    // Returns the operations a second, those that failed, and the milliseconds of the slowest.
    private async Task<double[]> RepeatAsync(string load, int callers, Task end)
    {
        var clock = Stopwatch.StartNew();
        (int done, int failed) = (0, 0);
        double[] slowest =
            await Task.WhenAll(Enumerable.Range(0, callers).Select(caller => CallAsync(OperationOf(load, caller))));
        return [done / clock.Elapsed.TotalSeconds, failed, slowest.DefaultIfEmpty().Max()];

        async Task<double> CallAsync(Func<Task> operation)
        {
            double longest = 0;
            while (!end.IsCompleted)
            {
                TimeSpan started = clock.Elapsed;
                try
                {
                    await operation();
                    Interlocked.Increment(ref done);
                }
                catch (Exception e) when (e is HarmonyException or AskTimeoutException)
                {
                    Console.WriteLine($"A call failed: {e.Message}");
                    Interlocked.Increment(ref failed);
                }

                longest = Math.Max(longest, (clock.Elapsed - started).TotalMilliseconds);
            }

            return longest;
        }
    }

    private async Task<int> FillAsync(string prefix, int events, Func<int, Deposited> eventOf)
    {
        foreach (int[] batch in Enumerable.Range(0, events).Chunk(Batch))
        {
            await collections.TransactAsync(async scope =>
            {
                foreach (int n in batch)
                {
                    await _events.In(scope).AppendAsync($"{prefix}-{n % Accounts}", eventOf(n));
                }
            });
        }

        return events;
    }

    // Returns the figures of ten actors that write meanwhile, and the adoption's seconds.
    private async Task<double[]> AdoptAsync(int events)
    {
        await FillAsync(Adopted, events, n => new(1, n));
        await RepeatAsync(Adopted, 10, Task.Delay(TimeSpan.FromSeconds(1)));
        var clock = Stopwatch.StartNew();
        Task adoption = _events.AdoptAsync(Adopted);
        double[] writers = await RepeatAsync(Adopted, 10, adoption);
        await adoption;
        return [.. writers, clock.Elapsed.TotalSeconds];
    }
}
