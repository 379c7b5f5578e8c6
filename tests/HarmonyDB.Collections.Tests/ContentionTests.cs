using HarmonyDB.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>Many writers of one key, in one process and in several.</summary>
[Collection(nameof(SharedCluster))]
public sealed class ContentionTests(SharedCluster shared)
{
    // No ticket counts as abandoned, and no turn runs out, because the machine is slow.
    private static readonly CollectionOptions Patient =
        new() { TurnPatience = TimeSpan.FromMinutes(1), TransactionTimeout = TimeSpan.FromMinutes(3) };

    private readonly CountedDatabase _link = CountedDatabase.Of(shared.Database);
    private readonly DictionaryDefinition<int, int> _numbers = new(NewName());

    private HarmonyCollections Collections => field ??= new(_link.Database, Patient);

    private HarmonyDictionary<int, int> Numbers => Collections.Open(_numbers);

    [Fact]
    public async Task WaitingUpdates_ShareACommit_EachWithItsOwnOutcomeAndContext()
    {
        TaskCompletionSource gate = await HoldAsync(() => IncrementAsync(Collections));
        using var cancel = new CancellationTokenSource();
        var amount = new AsyncLocal<int> { Value = 10 };
        var second = Numbers.TryUpdateAsync(1, old => old + amount.Value).AsTask();
        Task failing = Numbers.TryUpdateAsync(1, _ => throw new IOException()).AsTask();
        Task cancelled = Numbers.TryUpdateAsync(1, _ => -1, cancel.Token).AsTask();
        amount.Value = 100;
        var last = Numbers.TryUpdateAsync(1, old => old + amount.Value).AsTask();
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);

        Assert.Equal("shared", await _link.TripsAsync(() =>
        {
            gate.SetResult();
            return last;
        }));
        Assert.Equal((11, 111), ((await second).Value, (await last).Value));
        await Assert.ThrowsAsync<IOException>(() => failing);
    }

    [Fact]
    public async Task WaitingUpdate_FailsAfterItsWrite_LeavesNothingInTheSharedCommit()
    {
        TaskCompletionSource gate = await HoldAsync(() => IncrementAsync(Collections));
        using var cancel = new CancellationTokenSource();
        Task failing = Numbers.TryUpdateAsync(1, CancelAndAdd, cancel.Token).AsTask();
        Task<int> next = IncrementAsync(Collections);
        gate.SetResult();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => failing);
        Assert.Equal(2, await next);

        int CancelAndAdd(int old)
        {
            cancel.Cancel();
            return old + 100;
        }
    }

    [Fact]
    public async Task WaitingUpdates_ShareACommit_AndReachAWatchOneByOne()
    {
        var plain = new HarmonyCollections(_link.Database, Patient);
        await IncrementAsync(plain);
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(50));
        await using var changes = shared.OnEachNode()[0].Open(_numbers).WatchAsync().GetAsyncEnumerator(limit.Token);
        await changes.MoveNextAsync();

        TaskCompletionSource gate = await HoldAsync(() => IncrementAsync(plain));
        Task waiting = Task.WhenAll(Enumerable.Range(0, 4).Select(_ => IncrementAsync(plain)));
        long revision = changes.Current.Revision;

        string trips = await _link.TripsAsync(() =>
        {
            gate.SetResult();
            return waiting;
        });

        Assert.Equal("shared", trips);
        for (int value = 2; value <= 6; value++)
        {
            await changes.MoveNextAsync();
            Assert.Equal((value, true), (changes.Current.Value, changes.Current.Revision > revision));
            revision = changes.Current.Revision;
        }
    }

    [Fact]
    public async Task Role_WithoutTheLines_StillWrites_AndOneWithoutTheEntriesIsDenied()
    {
        byte[] lines = new CollectionKeys(CollectionKeys.Root, _numbers.Name).Lines;
        var denied = Task.FromException(new AuthException(AuthRefusal.PermissionDenied, "Denied."));
        _link.BeforeWrite = request =>
            request.Compares.Any(compare => compare.Key.Span.StartsWith(lines)) ? denied : Task.CompletedTask;
        Assert.Equal(1, await Collections.TransactAsync(_ => IncrementAsync(Collections), default));

        _link.BeforeWrite = _ => denied;
        await Assert.ThrowsAsync<AuthException>(() => IncrementAsync(new HarmonyCollections(_link.Database)));
    }

    [Fact]
    public async Task OversizedItem_FailsOnlyItsOwnCall()
    {
        HarmonyList<byte[]> list = Collections.Open(new ListDefinition<byte[]>(NewName(), ValueCodec.Bytes));
        TaskCompletionSource gate = await HoldAsync(() => list.AddLastAsync([1]).AsTask());
        Task<long> before = list.AddLastAsync([2]).AsTask();
        Task oversized = list.AddLastAsync(new byte[3 << 20]).AsTask();
        Task<long> after = list.AddLastAsync([3]).AsTask();
        gate.SetResult();

        await Assert.ThrowsAsync<TransactionTooLargeException>(() => oversized);
        Assert.Equal([2, 3], (await Task.WhenAll(before, after)).Order());
    }

    [Fact]
    public async Task Update_BehindOneThatHangs_RunsAloneAtItsTimeout()
    {
        var hasty = new HarmonyCollections(
            _link.Database, new CollectionOptions { TransactionTimeout = TimeSpan.FromMilliseconds(50) });
        Task<int> first = null!;
        TaskCompletionSource gate = await HoldAsync(() => first = IncrementAsync(hasty));

        Assert.Equal(1, await IncrementAsync(hasty));
        gate.SetResult();
        Assert.Equal(2, await first);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Loser_GetsItsTurn_AgainstARivalThatIsAlwaysFaster(bool inTransaction)
    {
        var rival = new HarmonyCollections(shared.Cluster.Members[1].Database, Patient);
        Task last = Task.CompletedTask;
        int rivals = 0;
        _link.BeforeWrite = async request =>
        {
            if (request.Compares.Count > 0)
            {
                await last;
                Assert.InRange(++rivals, 1, 8);
                last = IncrementAsync(rival);
                await Poll.UntilAsync(
                    "the rival has won or waits", async () => last.IsCompleted || await TicketsAsync() == 2);
            }
        };

        int own = await (inTransaction
            ? Collections.TransactAsync(_ => IncrementAsync(Collections))
            : IncrementAsync(Collections));

        await last;
        Assert.Equal((rivals, 0), (own, await TicketsAsync()));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Loser_WhoseBodyOutlastsThePatienceOfTheWaiters_KeepsItsTurn()
    {
        var options = Patient with { TurnPatience = TimeSpan.FromSeconds(5) };
        var loser = new HarmonyCollections(_link.Database, options);
        var rival = new HarmonyCollections(shared.Cluster.Members[1].Database, options);
        Task<int> last = Task.FromResult(0);
        int attempts = 0;

        int own = await loser.TransactAsync(async _ =>
        {
            int value = await IncrementAsync(loser);
            await Concurrently(() => Task.FromResult(last = IncrementAsync(rival)));
            await (++attempts < 3 ? (Task)last : Task.WhenAny(last, Task.Delay(2.5 * options.TurnPatience)));
            return value;
        });

        Assert.Equal((3, 3, 4), (attempts, own, await last));
    }

    [Fact]
    public async Task Turn_ServesTheCallsThatWaitedForIt_AndThenTheNextProcess()
    {
        var plain = new HarmonyCollections(_link.Database, Patient);
        await plain.Open(_numbers).SetAsync(1, 0);
        Turn ahead = await TakeTurnAsync();
        Task<int>[] early = [IncrementAsync(plain), IncrementAsync(plain)];
        await Poll.UntilAsync("the early calls are in line", async () => await TicketsAsync() == 2);
        Task<int> rival = IncrementAsync(new HarmonyCollections(shared.Cluster.Members[1].Database, Patient));
        await Poll.UntilAsync("the rival is in line", async () => await TicketsAsync() == 3);
        Task<int>? late = null;
        _link.SendShared = send =>
        {
            late ??= IncrementAsync(plain);
            return send();
        };

        await ahead.EndAsync();

        int[] results = await Task.WhenAll([.. early, rival]);
        Assert.Equal([1, 2, 3], results);
        Assert.Equal(4, await late!);
        await Poll.UntilAsync("no ticket is left", async () => await TicketsAsync() == 0);
    }

    [Fact]
    public async Task Turn_KeptForACallThatIsCancelled_Ends()
    {
        var plain = new HarmonyCollections(_link.Database, Patient);
        using var cancel = new CancellationTokenSource();
        Turn ahead = await TakeTurnAsync();
        Task<int> first = IncrementAsync(plain);
        Task second = plain.Open(_numbers).TryUpdateAsync(1, _ => -1, cancel.Token).AsTask();
        await Poll.UntilAsync("the calls are in line", async () => await TicketsAsync() == 2);
        _link.BeforeWrite = async _ =>
        {
            await cancel.CancelAsync();
            await second.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        };

        await ahead.EndAsync();

        Assert.Equal((1, true), (await first, second.IsCanceled));
        await Poll.UntilAsync("no ticket is left", async () => await TicketsAsync() == 0);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task AbandonedTicket_IsRemovedByTheNextWriter()
    {
        await TakeTurnAsync();
        Assert.Equal(1, await TicketsAsync());

        Assert.Equal((1, 0), (await IncrementAsync(new HarmonyCollections(_link.Database)), await TicketsAsync()));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Updates_OnAllNodes_EachTakeEffectOnce()
    {
        HarmonyCollections[] nodes = shared.OnEachNode();
        int[] results = new int[120];
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async caller =>
        {
            for (int i = caller; i < results.Length; i += 8)
            {
                results[i] = await IncrementAsync(nodes[caller % nodes.Length]);
            }
        }));

        Assert.Equal(Enumerable.Range(1, results.Length), results.Order());
        await Poll.UntilAsync("no ticket is left", async () => await TicketsAsync() == 0);
    }

    private Task<int> IncrementAsync(HarmonyCollections collections) =>
        collections.Open(_numbers).AddOrUpdateAsync(1, 1, (_, old) => old + 1).AsTask();

    // The tickets of one turn count once.
    private async Task<int> TicketsAsync() =>
        (await shared.KeysAsync(_numbers.Name, "w/")).DistinctBy(ticket => ticket.CreateRevision).Count();

    private async Task<Turn> TakeTurnAsync()
    {
        var keys = new CollectionKeys(CollectionKeys.Root, _numbers.Name);
        var line = Line.Of(keys.Entry(KeyEncoding.Encode(1)), keys.Lines);
        var turn = new Turn(shared.Database, [line], Patient.TurnPatience);
        await turn.WaitAsync(TimeSpan.FromMinutes(1), default);
        return turn;
    }

    // Starts a call, and holds its first write until the result is completed.
    private async Task<TaskCompletionSource> HoldAsync(Func<Task> call)
    {
        var gate = new TaskCompletionSource();
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _link.BeforeWrite = _ => reached.TrySetResult() ? gate.Task : Task.CompletedTask;
        await await Task.WhenAny(call(), reached.Task);
        return gate;
    }
}
