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
    private const long MaxAmount = 1L << 46;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);
    private static readonly DistributedCacheEntryOptions Expiry = new() { SlidingExpiration = TimeSpan.FromMinutes(2) };

    private readonly TaskCompletionSource _admitted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Random _deposits = new(settings.Seed);
    private readonly string _visitor = $"{settings.Seed}";
    private volatile string[] _rushed = [];
    private long _visitsTried;
    private long _visitsDone;
    private long _cacheEntries;

    private IActorRef Region => services.GetRequiredService<ActorRegistry>().Get<Account>();

    /// <summary>Starts the load, as a load balancer does once the node is ready.</summary>
    public void Admit() => _admitted.TrySetResult();

    /// <summary>Keeps a deposit in flight for each of these accounts, until the next call.</summary>
    public void Rush(string[] accounts) => _rushed = accounts;

    /// <summary>Waits until every account and the projection respond.</summary>
    public async Task ReachAllAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, Account.Count).Select(Account.Id).Select(ReachAsync));
        await services.GetRequiredService<HarmonyProjections>().WaitAsync(BalanceProjection.Id, CancellationToken.None);

        async Task ReachAsync(string account)
        {
            Task asked;
            do
            {
                asked = Region.Ask<long>(new ShardingEnvelope(account, new GetBalance()), RequestTimeout);
                await asked.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            while (!asked.IsCompletedSuccessfully);
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await _admitted.Task.WaitAsync(stoppingToken);
        var wallets = ActivatorUtilities.CreateInstance<Wallets>(services, settings.Seed);
        await Task.WhenAll(
            RunKioskAsync(),
            RepeatAsync(() => wallets.TransferAsync("transfer"), 2000),
            RepeatAsync(DepositAndReadAsync, 1500),
            RepeatAsync(() => RushAsync(_rushed, stoppingToken), 100),
            RepeatAsync(VisitAsync, 500),
            RepeatAsync(CacheAsync, 2000));

        async Task RunKioskAsync()
        {
            await using Kiosk kiosk = await Task.Run(() => new Kiosk(settings), CancellationToken.None);
            await kiosk.ConnectAsync();
            await RepeatAsync(() => kiosk.ServeAsync(stoppingToken), 1000);
        }

        async Task RepeatAsync(Func<Task> request, int pauseMilliseconds)
        {
            while (!stoppingToken.IsCancellationRequested)
            {
                await Task.Delay(pauseMilliseconds, CancellationToken.None);
                await request();
            }
        }
    }

    private long Draw(long limit)
    {
        lock (_deposits)
        {
            return _deposits.NextInt64(limit);
        }
    }

    private Task RushAsync(string[] accounts, CancellationToken stoppingToken) =>
        Task.WhenAll(accounts.Select(async account =>
        {
            while (_rushed == accounts && !stoppingToken.IsCancellationRequested)
            {
                await DepositAsync(account, unit: 1);
            }
        }));

    private async Task DepositAndReadAsync()
    {
        if (await DepositAsync(Account.Id((int)Draw(Account.Count)), Deposit.PostedUnit) is { } receipt)
        {
            await ReadBalanceAsync(receipt);
        }
    }

    private async Task<Receipt?> DepositAsync(string account, int unit)
    {
        var deposit = new Deposit(account, unit * (1 + Draw(MaxAmount / unit)));
        new DepositSent(deposit.Account, deposit.Amount).Print();
        Receipt? receipt = null;
        await new Call("ask an entity", isRequest: true).TryAsync(async () =>
            receipt = await Region.Ask<Receipt>(new ShardingEnvelope(deposit.Account, deposit), RequestTimeout));
        receipt?.Print();
        return receipt;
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
            WrongData.Unless(balance >= receipt.Balance, $"The read model has {balance} after {receipt}.");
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
        WrongData.Unless(
            count > _visitsDone && count <= _visitsTried, $"An update of {_visitsDone} returned {count}.");
        _visitsDone = _visitsTried = count;
        var local = collections.Open(Schema.Visits, ReadConsistency.Local);
        await new Call("read locally").TryAsync(async () => WrongData.Unless(
            (await local.TryGetAsync(_visitor)).Value == count, "A local read missed the node's own write."));
        await new Call("find by index").TryAsync(async () => WrongData.Unless(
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
            await new Call("read the cache").TryAsync(async () => WrongData.Unless(
                await cache.GetStringAsync(key) == value, $"The cache lost {key}."));
        }
    }
}
