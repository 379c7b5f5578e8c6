using System.Text;
using Akka.Actor;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Benchmarks.Projections;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;

namespace HarmonyDB.Benchmarks.Cost;

/// <summary>Writes for a time or, if that is zero, a number of times for each caller.</summary>
/// <returns>The number of writes, and their latencies if the load times them.</returns>
internal delegate Task<(long Writes, double[] Milliseconds)> WriteLoad(TimeSpan duration, int count);

/// <summary>The loads of one member. They may use only the public API of 0.7.0.</summary>
internal sealed class WriteLoads(ActorSystem system, IHarmonyDb database, int member)
{
    private const int Keys = 10_000;
    private const int DepositsPerSecond = 1000;
    private const string Projection = "live";

    private static readonly byte[] Value = new byte[200];
    private static readonly DictionaryDefinition<long, Customer> Customers = new("customers");
    private static readonly IndexDefinition<Customer, string> ByEmail = new(Customers, "email", c => c.Email, true);

    private readonly Random _random = new(1);

    public static WriteLoad Idle { get; } = (_, _) => Task.FromResult<(long, double[])>((0, []));

    /// <summary>Does all that a load needs beforehand, so that it is not counted.</summary>
    public async Task<WriteLoad> PrepareAsync(string[] load) => load switch
    {
        ["idle"] => Idle,
        ["put", var callers] => Repeat(Number(callers), await FillAsync(), PutAsync),
        ["txn", var callers] => Repeat(Number(callers), await FillAsync(), CompareAndPutAsync),
        ["bulk"] => await BulkAsync(),
        ["event", var actors] => Persist(await StartWritersAsync(Number(actors))),
        ["random-event", var actors, var callers] => Repeat(
            Number(callers), await StartWritersAsync(Number(actors)), to => to.Ask<long>(new EventWriter.Write(1))),
        ["project"] => await ProjectAsync(),
        ["deposit"] => await DepositAsync(),
        _ => throw new FormatException($"'{string.Join(' ', load)}' is no load."),
    };

    private static int Number(string text) => int.Parse(text, provider: null);

    private static WriteLoad Persist(IActorRef[] writers)
    {
        long total = 0;
        return async (duration, count) =>
        {
            using var stop = new CancellationTokenSource(duration);
            EventWriter.Write write = duration == TimeSpan.Zero ? new(count) : new(long.MaxValue, Stop: stop.Token);
            long before = total;
            total = (await Task.WhenAll(writers.Select(writer => writer.Ask<long>(write)))).Sum();
            return (total - before, []);
        };
    }

    private WriteLoad Repeat<T>(int callers, T[] targets, Func<T, Task> write) => async (duration, count) =>
    {
        var calls = await Links.Calls.MeasureAsync(() => write(Choose(targets)), duration, callers, count);
        return (calls.Milliseconds.Length, calls.Milliseconds);
    };

    private T Choose<T>(T[] targets)
    {
        lock (_random)
        {
            return targets[_random.Next(targets.Length)];
        }
    }

    private async Task<byte[][]> FillAsync()
    {
        byte[][] keys = [.. Enumerable.Range(0, Keys).Select(i => Encoding.UTF8.GetBytes($"/cost/{i:D8}"))];
        foreach (byte[][] chunk in keys.Chunk(100))
        {
            await database.TxnAsync(new TxnRequest { Success = [.. chunk.Select(key => new PutRequest(key, Value))] });
        }

        return keys;
    }

    private async Task PutAsync(byte[] key) => await database.PutAsync(key, Value);

    private async Task CompareAndPutAsync(byte[] key)
    {
        TxnResult result = await database.TxnAsync(new TxnRequest
        {
            Compares = [TxnCompare.Version(key, TxnCompareResult.Greater, 0)],
            Success = [new PutRequest(key, Value), new PutRequest("/cost/last"u8.ToArray(), key)],
        });
        if (!result.Succeeded)
        {
            throw new InvalidOperationException("A transaction did not find its key.");
        }
    }

    private async Task<WriteLoad> BulkAsync()
    {
        HarmonyDictionary<long, Customer> customers = new HarmonyCollections(database, ByEmail).Open(Customers);
        await customers.CountAsync();
        return async (_, count) =>
        {
            await customers.LoadAsync(Enumerable.Range(0, count).Select(id => KeyValuePair.Create(
                (long)id, new Customer($"{(uint)id * 2654435761:x8}@example.org", $"Name {id}", id))));
            return (await customers.TryGetAsync(count - 1)) is (true, _)
                ? (count, [])
                : throw new InvalidOperationException("The load lost its last entry.");
        };
    }

    private async Task<IActorRef[]> StartWritersAsync(int count) =>
        await new ActorLoads(system).StartAsync(count, name: $"member-{member}");

    private async Task<WriteLoad> ProjectAsync()
    {
        var projections = new HarmonyProjections(system);
        projections.Start(new Balances(Projection));
        await projections.WaitAsync(Projection);
        return Idle;
    }

    // The member that has started the projection first stays its owner.
    private async Task<WriteLoad> DepositAsync()
    {
        await ProjectAsync();
        PacedDeposits deposits = await PacedDeposits.StartAsync(system, Projection);
        return async (duration, count) =>
        {
            int events = duration == TimeSpan.Zero ? count : (int)(duration.TotalSeconds * DepositsPerSecond);
            return (events, await deposits.MeasureAsync(events, DepositsPerSecond));
        };
    }

    private sealed record Customer(string Email, string Name, int Points);
}
