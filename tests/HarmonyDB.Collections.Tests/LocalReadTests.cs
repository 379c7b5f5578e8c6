using System.Diagnostics;
using Akka.Actor;
using HarmonyDB.Testing;
using static HarmonyDB.Client.ReadConsistency;

namespace HarmonyDB.Collections.Tests;

/// <summary>Local reads on a follower whose store lags. No read outlasts the shared cluster's bound.</summary>
[Collection(nameof(SharedCluster))]
[Trait("Speed", "Slow")]
public sealed class LocalReadTests(SharedCluster shared) : IAsyncLifetime
{
    private static readonly CollectionOptions LocalOptions = new() { ReadConsistency = Local };
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(20);

    private readonly DictionaryDefinition<int, int> _numbers = new(SharedCluster.NewName());
    private readonly byte[] _key = SharedCluster.Key(SharedCluster.NewName(), "raw")[1..];
    private readonly List<IInternalActorRef> _stalled = [];
    private TestNode _leader = null!;
    private TestNode _follower = null!;

    public async Task InitializeAsync()
    {
        _leader = await shared.Cluster.LeaderAsync();
        _follower = shared.Cluster.Members.First(node => node != _leader);
        await Numbers(_leader.Database).SetAsync(1, 1);
    }

    public Task DisposeAsync()
    {
        ResumeStores();
        shared.Cluster.LeaderKeeper.IsOn = true;
        return Task.CompletedTask;
    }

    [Fact]
    public async Task LaggingStore_ServesTheLocalReadsOfEveryType()
    {
        var list = new ListDefinition<int>(SharedCluster.NewName());
        var set = new SetDefinition<int>(SharedCluster.NewName());
        await StallStoreAsync(_follower);
        await Numbers(_leader.Database).SetAsync(1, 2);

        var application = new HarmonyCollections(_follower.Database, LocalOptions);
        Assert.Equal((true, 1), await Numbers(_follower.Database).TryGetAsync(1));
        Assert.Equal((true, 1), await application.Open(_numbers).TryGetAsync(1));
        Assert.Equal(1, (await application.Open(_numbers).GetManyAsync([1, 2]))[1]);
        Assert.Equal(1, (await application.Open(_numbers).ScanAsync().SingleAsync()).Value);
        Assert.Equal(1, await application.Open(_numbers).CountAsync());
        Assert.False((await application.Open(list).PeekFirstAsync()).Found);
        Assert.False(await application.Open(set).ContainsAsync(1));
        Assert.Equal(0, await application.Open(new CounterDefinition(SharedCluster.NewName())).GetAsync());
    }

    [Fact]
    public async Task LaggingStore_ServesNoDefaultRead_AndNoDecision()
    {
        await StallStoreAsync(_follower);
        await Numbers(_leader.Database).RemoveAsync(1);
        IHarmonyDb database = _follower.Database.WithTimeout(Short);
        var local = new HarmonyCollections(database, LocalOptions);
        var queue = new QueueDefinition<int>(SharedCluster.NewName());
        Task<DictionaryChange<int, int>> watched = local.Open(_numbers).WatchAsync().FirstAsync().AsTask();

        await AssertWaitAsync(
            new HarmonyCollections(database).Open(_numbers).TryGetAsync(1).AsTask(),
            local.Open(_numbers, Linearizable).TryGetAsync(1).AsTask(),
            local.Open(_numbers).TryAddAsync(1, 2).AsTask(),
            local.Open(_numbers).GetOrAddAsync(1, _ => 2).AsTask(),
            local.Open(queue).PeekAsync("id").AsTask(),
            local.TransactAsync(scope => scope.Open(_numbers, Local).TryGetAsync(1).AsTask()),
            local.TransactAsync(_ => local.Open(_numbers).TryGetAsync(1).AsTask()),
            local.TransactAsync(_ => Numbers(database).TryGetAsync(1).AsTask()));
        Assert.Same(local.Open(queue), local.Open(queue, Linearizable));

        // A watch outlasts the timeout, and never shows the removed entry.
        await Numbers(_leader.Database).SetAsync(2, 2);
        Assert.False(watched.IsCompleted);
        ResumeStores();
        Assert.Equal(2, (await watched.WaitAsync(TimeSpan.FromSeconds(50))).Key);
    }

    [Theory]
    [InlineData("put")]
    [InlineData("without session")]
    [InlineData("delete nothing")]
    [InlineData("failed comparison")]
    [InlineData("revoke")]
    [InlineData("rejected")]
    [InlineData("result left out")]
    [InlineData("lease not found")]
    public async Task AfterAResponseFromTheLeader_ReadsWaitForTheStore(string call)
    {
        IHarmonyDb own = _follower.Database;
        long lease = (await own.GrantLeaseAsync(new(TimeSpan.FromHours(1)))).Id;
        for (byte i = 0; call == "result left out" && i < 3; i++)
        {
            await own.PutAsync((byte[])[.. _key, i], new byte[1 << 20]);
        }

        await StallStoreAsync(_follower);
        await Numbers(_leader.Database).SetAsync(1, 2);

        await (call switch
        {
            "put" => own.PutAsync(_key, _key),
            "without session" => ((HarmonyDb)own).WithoutSession.PutAsync(_key, _key),
            "delete nothing" => own.DeleteRangeAsync(new(_key)),
            "failed comparison" => own.TxnAsync(new()
            {
                Compares = [TxnCompare.ModRevision(_key, TxnCompareResult.Equal, 1)],
                Success = [new PutRequest(_key, _key)],
            }),
            "revoke" => own.RevokeLeaseAsync(lease),
            "rejected" => Assert.ThrowsAsync<LeaseException>(() => own.RevokeLeaseAsync(lease ^ 1)),
            "result left out" => Assert.ThrowsAsync<OutcomeUnknownException>(() => own.TxnAsync(
                new() { Success = [new PutRequest(_key, _key), new RangeRequest(_key, RangeEnd.OfPrefix(_key))] })),
            _ => (Task)Assert.ThrowsAsync<LeaseException>(() => own.KeepAliveAsync(lease ^ 1)),
        });

        await AssertWaitAsync(EveryRead(own.WithTimeout(Short)));
        ResumeStores();
        Assert.Equal((true, 2), await Numbers(own).TryGetAsync(1));
    }

    [Fact]
    public async Task LaggingStore_OtherMembersRespond_ServesCollectionsThroughThem()
    {
        await StallStoreAsync(_follower, silent: []);
        await Numbers(_leader.Database).SetAsync(1, 2);
        HarmonyDictionary<int, int> local = Numbers(_follower.Database);
        Task watched = local.WatchAsync().FirstAsync(change => change.Value == 3).AsTask();

        Assert.Equal((true, 2), await new HarmonyCollections(_follower.Database).Open(_numbers).TryGetAsync(1));
        Assert.Equal((true, 2), await local.TryGetAsync(1));
        await local.SetAsync(1, 3);
        Assert.Equal((true, 3), await local.TryGetAsync(1));
        await watched.WaitAsync(TimeSpan.FromSeconds(50));
    }

    [Fact]
    public async Task NodeWithoutData_ReadsLinearizably()
    {
        IHarmonyDb database = shared.Cluster["c1"].Database;
        Assert.Equal((true, 1), await Numbers(database).TryGetAsync(1));

        // The leader still takes writes, but a follower has to serve the calls.
        await SuspendAsync(_leader, "/system/harmony");
        TestNode serving = shared.Cluster[(await database.StatusAsync()).Name];
        Assert.NotSame(_leader, serving);

        await StallStoreAsync(serving, silent: shared.Cluster.Members.Except([_leader]));
        await database.PutAsync(_key, _key);

        await AssertWaitAsync(EveryRead(database.WithTimeout(10 * Short)));
    }

    [Fact]
    public async Task WritesOfAnotherInstance_AndWhatTheNodeHasSeen_AreReadAtOnce()
    {
        var other = new HarmonyCollections(_follower.Database);
        HarmonyDictionary<int, int> local = Numbers(_follower.Database);
        HarmonyDictionary<int, int> remote = Numbers(_leader.Database);
        Func<int, Task>[] steps =
        [
            async value => await other.Open(_numbers).SetAsync(1, value),
            value => other.TransactAsync(scope => scope.Open(_numbers).SetAsync(1, value).AsTask()),
            value => other.Open(_numbers).LoadAsync([KeyValuePair.Create(1, value)]),
            async value =>
            {
                await remote.SetAsync(1, value);
                Assert.False(await other.Open(_numbers).TryAddAsync(1, 0));
            },
            async value =>
            {
                Task seen = local.WatchAsync().FirstAsync(change => change.Value == value).AsTask();
                await remote.SetAsync(1, value);
                await seen;
            },
        ];

        for (int value = 2; value < 52; value++)
        {
            await steps[value % steps.Length](value);
            Assert.Equal((true, value), await local.TryGetAsync(1));
        }
    }

    [Fact]
    public async Task Arguments_AreChecked_AndLongKeysAreRead()
    {
        var collections = new HarmonyCollections(_follower.Database);
        var texts = collections.Open(new DictionaryDefinition<string, int>(SharedCluster.NewName()), Local);
        await texts.SetAsync(new string('k', 600), 1);

        Assert.True(await texts.ContainsKeyAsync(new string('k', 600)));
        Assert.False(await texts.ContainsKeyAsync(new string('k', 100_000)));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => texts.TryGetAsync("k", new(true)).AsTask());
        Assert.Throws<ArgumentOutOfRangeException>(() => collections.Open(_numbers, Serializable));
        Assert.Throws<ArgumentOutOfRangeException>(() => new CollectionOptions { ReadConsistency = Lease });
    }

    // The pool has a thread for each of 100 callers, but not of 200.
    [Theory]
    [InlineData(100)]
    [InlineData(200)]
    public async Task CallersInATightLoop_AllMakeProgress_AndCauseNoElection(int count)
    {
        HarmonyDictionary<int, int> local = Numbers(_follower.Database);
        await _follower.Database.GetAsync(_key);
        await local.TryGetAsync(1);
        shared.Cluster.LeaderKeeper.IsOn = false;
        ulong term = (await _leader.Database.StatusAsync()).Header.RaftTerm;
        int[] reads = new int[count];
        using var stop = new CancellationTokenSource();

        // A timer would need the pool to end the loops.
        var running = Stopwatch.StartNew();
        Task callers = Task.WhenAll(reads.Select((_, caller) => Task.Run(async () =>
        {
            while (!stop.IsCancellationRequested && running.Elapsed < TimeSpan.FromSeconds(30))
            {
                reads[caller] += (await local.TryGetAsync(1)).Value;
            }
        })));

        int writes = 0;
        while (!callers.IsCompleted && writes < 50)
        {
            await _leader.Database.PutAsync(_key, _key);
            writes += reads.Min() > 0 ? 1 : 0;
        }

        await stop.CancelAsync();
        await callers;
        Assert.Equal(term, (await _follower.Database.StatusAsync()).Header.RaftTerm);
        Assert.True(writes == 50, "A caller or the writer was starved.");
    }

    [Fact]
    public async Task DeposedRestartedOrStalledMember_ServesNothingBeyondTheBound()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new()
        {
            StableLeader = true,
            Hocon = "harmony { raft.max-read-staleness = 200ms, limits.request-timeout = 30s }",
        });
        TestNode old = await cluster.LeaderAsync();
        await Numbers(old.Database).SetAsync(1, 1);
        Assert.Equal((true, 1), await Numbers(old.Database).TryGetAsync(1));

        // An election takes longer than the bound.
        cluster.Isolate(old.Name);
        HarmonyDictionary<int, int> majority = Numbers((await cluster.LeaderAsync()).Database);
        await majority.SetAsync(1, 2);
        Assert.Equal((true, 2), await majority.TryGetAsync(1));
        await AssertWaitAsync(EveryRead(old.Database.WithTimeout(Short)));

        await cluster.CrashAsync(old.Name);
        old = await cluster.StartNodeAsync(old.Name);
        await AssertWaitAsync(EveryRead(old.Database.WithTimeout(Short)));
        cluster.Heal();
        Assert.Equal((true, 2), await Numbers(old.Database).TryGetAsync(1));

        // It hears the leader all the time.
        await StallStoreAsync(old, cluster.Members);
        await majority.SetAsync(1, 3);
        await Poll.UntilAsync("it stops serving", async () => await Record.ExceptionAsync(
            () => old.Database.WithTimeout(Short).GetAsync(_key, Local)) is RequestTimeoutException);
        ResumeStores();
        Assert.Equal((true, 3), await Numbers(old.Database).TryGetAsync(1));
    }

    private static Task AssertWaitAsync(params Task[] reads) =>
        Assert.AllAsync(reads, read => Assert.ThrowsAsync<RequestTimeoutException>(() => read));

    private HarmonyDictionary<int, int> Numbers(IHarmonyDb database) =>
        new HarmonyCollections(database).Open(_numbers, Local);

    private Task[] EveryRead(IHarmonyDb database) =>
    [
        Numbers(database).TryGetAsync(1).AsTask(),
        Numbers(database).GetManyAsync([1, 2]).AsTask(),
        database.GetAsync(_key, Local),
        database.ReadRangeAsync(_key, RangeEnd.OfPrefix(_key), 0, (_, _) => true, Local).AsTask(),
    ];

    /// <summary>Brings a member up to date, and keeps it from applying further entries.</summary>
    // By default no other member serves remote calls, so that a read has only this store.
    private async Task StallStoreAsync(TestNode node, IEnumerable<TestNode>? silent = null)
    {
        await node.Database.GetAsync(_key);
        await node.Database.GetAsync(_key, Local);
        await SuspendAsync(node, "/user/harmony/storage");
        foreach (TestNode other in (silent ?? shared.Cluster.Members).Except([node]))
        {
            await SuspendAsync(other, "/system/harmony");
        }
    }

    private async Task SuspendAsync(TestNode node, string path)
    {
        _stalled.Add((IInternalActorRef)await node.System.ActorSelection(path).ResolveOne(TimeSpan.FromSeconds(30)));
        _stalled[^1].Suspend();
    }

    private void ResumeStores()
    {
        _stalled.ForEach(storage => storage.Resume());
        _stalled.Clear();
    }
}
