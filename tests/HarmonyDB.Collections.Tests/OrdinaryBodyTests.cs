using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>Transactions as applications write them, slips included.</summary>
[Collection(nameof(SharedCluster))]
public sealed class OrdinaryBodyTests
{
    private readonly DictionaryDefinition<int, int> _prices = new(NewName());
    private readonly IndexDefinition<int, int> _byPrice;
    private readonly HarmonyCollections _shop;
    private readonly SharedCluster _shared;
    private int _runs;

    public OrdinaryBodyTests(SharedCluster shared)
    {
        _shared = shared;
        _byPrice = new(_prices, "price", price => price);
        _shop = new HarmonyCollections(shared.Database, _byPrice);
    }

    private HarmonyDictionary<int, int> Prices => _shop.Open(_prices);

    [Fact]
    public async Task IndexScan_WhoseBodyMovesEntries_VisitsEachOnce_WithItsCurrentValue()
    {
        await Prices.LoadAsync(new Dictionary<int, int> { [1] = 10, [2] = 50, [3] = 60, [4] = 70 });
        await _shop.TransactAsync(async scope =>
        {
            await foreach ((int id, int price) in scope.Open(_prices).FindAsync(_byPrice, Bounds.Before(100)))
            {
                await scope.Open(_prices).SetAsync(id, price + 5);
                if (id == 1)
                {
                    await scope.Open(_prices).SetAsync(2, 1);
                    await scope.Open(_prices).SetAsync(3, 200);
                    await scope.Open(_prices).RemoveAsync(4);
                }
            }
        });

        Assert.Equal([15, 6, 200], await Prices.ScanAsync().Select(entry => entry.Value).ToListAsync());
    }

    [Fact]
    public async Task Scan_WhoseBodyAddsLaterKeys_DoesNotVisitThem()
    {
        await Prices.SetAsync(1, 1);
        await _shop.TransactAsync(async scope =>
        {
            await foreach ((int id, int price) in scope.Open(_prices).ScanAsync())
            {
                await scope.Open(_prices).SetAsync(id + 1, price);
            }
        });

        Assert.Equal(2, await Prices.CountAsync());
    }

    [Fact]
    public async Task OuterHandles_AndNestedTransactions_TakePart_SoARetryRepeatsNoWrite()
    {
        var visits = new CounterDefinition(NewName());
        var jobs = new QueueDefinition<int>(NewName());
        string ids = NewName();
        await Prices.SetAsync(1, 100);

        long id = await _shop.TransactAsync(async scope =>
        {
            await Prices.SetAsync(1, (await Prices.TryGetAsync(1)).Value - 10);
            await _shop.Open(visits).AddAsync();
            await _shop.TransactAsync(inner => inner.Open(jobs).EnqueueAsync(7).AsTask());
            await ConflictTwiceAsync(scope);
            return await _shop.NextAsync(ids);
        });

        Assert.Equal((3, 1, 90), (_runs, id, (await Prices.TryGetAsync(1)).Value));
        Assert.Equal((1, 1), (await _shop.Open(visits).GetAsync(), await _shop.Open(jobs).CountAsync()));
    }

    [Fact]
    public async Task WriteThroughOtherCollections_IsNotRepeated_AndTheErrorSaysThatItStays()
    {
        HarmonyCounter visits = new HarmonyCollections(_shared.Database).Open(new CounterDefinition(NewName()));

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => _shop.TransactAsync(async scope =>
        {
            await visits.AddAsync();
            await ConflictTwiceAsync(scope);
        }));

        Assert.Contains("it stays", error.Message);
        Assert.Equal(1, await visits.GetAsync());
    }

    [Fact]
    public async Task NestedTransaction_FailsHalfway_AndIsCaught_NothingIsWritten()
    {
        await Assert.ThrowsAsync<InvalidOperationException>(() => _shop.TransactAsync(_ =>
            Assert.ThrowsAsync<DivideByZeroException>(() => _shop.TransactAsync(async inner =>
            {
                await inner.Open(_prices).SetAsync(1, 1);
                throw new DivideByZeroException();
            }))));

        Assert.Equal(0, await Prices.CountAsync());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task EveryAttempt_StartsOnTheCallersScheduler()
    {
        TaskScheduler caller = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        List<TaskScheduler> seen = [];

        await new TaskFactory(caller).StartNew(() => _shop.TransactAsync(scope =>
        {
            seen.Add(TaskScheduler.Current);
            return ConflictTwiceAsync(scope);
        })).Unwrap();

        Assert.Equal([caller, caller, caller], seen);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Caller_ThatBlocksItsUiThread_GetsItsRetriesOnThePool()
    {
        await Task.Run(() =>
        {
            SynchronizationContext.SetSynchronizationContext(new BlockedContext());
            Task transaction = _shop.TransactAsync(scope => Task.Run(() => ConflictTwiceAsync(scope)));
            SynchronizationContext.SetSynchronizationContext(null);
            return transaction;
        }).WaitAsync(TimeSpan.FromSeconds(30));

        Assert.Equal(3, _runs);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Retry_WaitsForABusyScheduler()
    {
        var caller = new TaskFactory(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);
        using var retried = new ManualResetEventSlim();
        Task<bool>? overlapped = null;

        await await caller.StartNew(() => _shop.TransactAsync(scope =>
        {
            if (overlapped is not null)
            {
                retried.Set();
            }

            overlapped ??= caller.StartNew(() => retried.Wait(TimeSpan.FromSeconds(3)));
            return Task.Run(() => ConflictTwiceAsync(scope));
        }));

        Assert.False(await overlapped!);
        Assert.Equal(3, _runs);
    }

    [Fact]
    public async Task Retry_OnASchedulerThatItsCallerBlocks_FailsWithTheRemedy()
    {
        var caller = new TaskFactory(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);
        int starts = 0;

        var error = await Assert.ThrowsAsync<TransactionConflictException>(() => caller.StartNew(
            () => new CallerContext().RunAsync(() => Task.FromResult(++starts), TimeSpan.FromMilliseconds(50), default)
                .GetAwaiter().GetResult()));

        Assert.Contains("Task.Run", error.Message);
        Assert.Equal(0, await caller.StartNew(() => starts));
    }

    private async Task ConflictTwiceAsync(ICollectionScope scope)
    {
        await scope.Open(_prices).SetAsync(0, 0);
        if (++_runs <= 2)
        {
            await Concurrently(() => Prices.SetAsync(0, _runs).AsTask());
        }
    }

    private sealed class BlockedContext : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state)
        {
        }
    }
}
