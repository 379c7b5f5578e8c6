using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>A node's load. Like a web server, it finishes its requests when the host stops.</summary>
internal sealed class Customers(IServiceProvider services, ShopSettings settings) : BackgroundService
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);
    private static readonly DistributedCacheEntryOptions Expiry = new() { SlidingExpiration = TimeSpan.FromMinutes(2) };

    private readonly TaskCompletionSource _admitted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Random _deposits = new(settings.Seed);
    private readonly string _visitor = $"{settings.Seed}";
    private long _visitsTried;
    private long _visitsDone;
    private long _cacheEntries;

    /// <summary>Starts the load, as a load balancer does once the node is ready.</summary>
    public void Admit() => _admitted.TrySetResult();

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await _admitted.Task.WaitAsync(stoppingToken);
        await Task.WhenAll(
            RepeatAsync(DepositAsync, 1500), RepeatAsync(VisitAsync, 500), RepeatAsync(CacheAsync, 2000));

        async Task RepeatAsync(Func<Task> request, int pauseMilliseconds)
        {
            while (!stoppingToken.IsCancellationRequested)
            {
                await Task.Delay(pauseMilliseconds, CancellationToken.None);
                await request();
            }
        }
    }

    private static void Check(bool holds, string otherwise)
    {
        if (!holds)
        {
            new WrongData(otherwise).Print();
        }
    }

    private async Task DepositAsync()
    {
        var deposit = new Deposit($"a{_deposits.Next(Account.Count)}", _deposits.NextInt64(1, 1L << 46));
        IActorRef region = services.GetRequiredService<ActorRegistry>().Get<Account>();
        new DepositSent(deposit.Account, deposit.Amount).Print();
        Receipt? receipt = null;
        await new Call("ask an entity", isRequest: true).TryAsync(async () =>
            receipt = await region.Ask<Receipt>(new ShardingEnvelope(deposit.Account, deposit), RequestTimeout));
        if (receipt is not null)
        {
            receipt.Print();
            await ReadBalanceAsync(receipt);
        }
    }

    private async Task ReadBalanceAsync(Receipt receipt)
    {
        var projections = services.GetRequiredService<HarmonyProjections>();
        using var timeout = new CancellationTokenSource(RequestTimeout);
        var wait = new Call("wait for the projection", isRequest: true);
        if (!await wait.TryAsync(() => projections.WaitAsync(BalanceProjection.Id, timeout.Token)))
        {
            return;
        }

        await new Call("read the read model").TryAsync(async () =>
        {
            var balances = projections.ReadModel(BalanceProjection.Id).Open(Schema.Balances);
            (_, long balance) = await balances.TryGetAsync(receipt.Account);
            Check(balance >= receipt.Balance, $"The read model has {balance} after {receipt}.");
        });
    }

    private async Task VisitAsync()
    {
        var collections = services.GetRequiredService<HarmonyCollections>();
        long count = 0;
        _visitsTried++;
        if (!await new Call("update").TryAsync(async () =>
            count = await collections.Open(Schema.Visits).AddOrUpdateAsync(_visitor, 1, (_, old) => old + 1)))
        {
            return;
        }

        // An update that failed may have applied. It cannot apply later, since it compares the value that it read.
        Check(count > _visitsDone && count <= _visitsTried, $"An update of {_visitsDone} returned {count}.");
        _visitsDone = _visitsTried = count;
        var local = collections.Open(Schema.Visits, ReadConsistency.Local);
        await new Call("read locally").TryAsync(async () => Check(
            (await local.TryGetAsync(_visitor)).Value == count, "A local read missed the node's own write."));
        await new Call("find by index").TryAsync(async () => Check(
            await local.FindAsync(Schema.VisitsByCount, count).AnyAsync(entry => entry.Key == _visitor),
            "The index lacks the node's own write."));
    }

    private async Task CacheAsync()
    {
        var cache = services.GetRequiredService<IDistributedCache>();
        string key = $"{_visitor}/{_cacheEntries++}";
        string value = key.PadRight(400, '.');
        if (await new Call("write the cache").TryAsync(() => cache.SetStringAsync(key, value, Expiry)))
        {
            await new Call("read the cache").TryAsync(async () => Check(
                await cache.GetStringAsync(key) == value, $"The cache lost {key}."));
        }
    }
}
