using HarmonyDB.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>Transactions that wait for one entry share a commit, and none can tell.</summary>
[Collection(nameof(SharedCluster))]
public sealed class SharedCommitTests(SharedCluster shared)
{
    private const int Hot = 0;

    private readonly CountedDatabase _link = CountedDatabase.Of(shared.Database);
    private readonly DictionaryDefinition<int, int> _numbers = new(NewName());
    private readonly string _journal = NewName();
    private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TimeSpan _patience = TimeSpan.FromMinutes(1);
    private int _queued;

    private HarmonyCollections Collections => field ??= new(
        _link.Database, new CollectionOptions { TurnPatience = _patience, TransactionTimeout = TimeSpan.FromHours(1) });

    private HarmonyDictionary<int, int> Numbers => Collections.Open(_numbers);

    private CollectionKeys Stored => new(CollectionKeys.Root, _numbers.Name);

    private IEventStreams Journal => shared.Database.Streams(_journal);

    [Fact]
    public async Task Bodies_SeeTheEarlierOnes_ButNothingOfOneThatThrows()
    {
        await HoldAsync();
        Task<int> first = await QueueAsync(async _ => await Numbers.AddOrUpdateAsync(7, 1, (_, old) => old + 1));
        Task<int> failing = await QueueAsync(async scope =>
        {
            await scope.Streams(_journal).AppendAsync("a", default);
            await Numbers.AddOrUpdateAsync(7, 0, (_, old) => old + 100);
            return _gate.Task.IsCompleted ? throw new IOException() : 0;
        });
        Task<int> last = await QueueAsync(async scope => await Numbers.AddOrUpdateAsync(7, 0, (_, old) => old + 10)
            + (int)await scope.Streams(_journal).GetHighestSequenceNumberAsync("a"));

        Assert.Equal("shared", await _link.TripsAsync(() =>
        {
            _gate.SetResult();
            return last;
        }));

        Assert.Equal((1, 11, 3), (await first, await last, await ReadHotAsync()));
        await Assert.ThrowsAsync<IOException>(() => failing);
        Assert.Equal(0, (await Journal.StatisticsAsync()).Events);
    }

    [Fact]
    public async Task ResultsAndExceptions_WaitForTheCommit_AndAreVoidAfterAConflict()
    {
        await HoldAsync();
        Task<int> first = await QueueAsync(async _ => (await Numbers.TryGetAsync(Hot)).Value);
        Task<int> refusing = await QueueAsync(
            async _ => (await Numbers.TryGetAsync(Hot)).Value == 3 ? throw new IOException() : 0);
        bool wasEarly = false;
        _link.SendShared = async send =>
        {
            _link.SendShared = again => again();
            await shared.Database.PutAsync(Stored.Entry(KeyEncoding.Encode(Hot)), "100"u8.ToArray());
            wasEarly = first.IsCompleted || refusing.IsCompleted;
            return await send();
        };

        _gate.SetResult();

        Assert.Equal((101, 0, false), (await first, await refusing, wasEarly));
    }

    [Fact]
    public async Task UnknownOutcome_ReachesEveryWriter_AndNoBodyRunsAgain()
    {
        await HoldAsync();
        Task[] writers = [await QueueAsync(_ => Task.FromResult(0)), await QueueAsync(_ => Task.FromResult(0))];
        Task refusing = await QueueAsync(_ => _gate.Task.IsCompleted ? throw new IOException() : Task.FromResult(0));
        _link.SendShared = async send =>
        {
            await send();
            throw new OutcomeUnknownException("The response is lost.");
        };

        _gate.SetResult();

        await Assert.AllAsync(writers, writer => Assert.ThrowsAsync<OutcomeUnknownException>(() => writer));
        await Assert.ThrowsAsync<RequestTimeoutException>(() => refusing);
        Assert.Equal(3, await ReadHotAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EventsOfEarlierBodies_HaveTheirNumbersAndPositions(bool isOutrun)
    {
        await Journal.AppendAsync(new("a", [new(1, default) { Tags = ["t"] }]));
        await HoldAsync();
        List<Task<(long, long)[]>> calls = [];
        for (int i = 0; i < 4; i++)
        {
            bool byTag = i % 2 == 0;
            calls.Add(await QueueAsync<(long, long)[]>(async scope =>
            {
                TransactionStreams streams = scope.Streams(_journal);
                var read = await (byTag ? streams.ReadTaggedAsync(["t"]) : streams.ReadAsync("a"));
                await streams.AppendAsync("a", default, ["t"]);
                return [.. read.Select(e => (e.SequenceNumber, e.Position))];
            }));
        }

        long others = 0;
        _link.SendShared = async send =>
        {
            await (isOutrun ? Journal.AppendAsync(new("other", [new(++others, default)])) : Task.CompletedTask);
            return await send();
        };
        _gate.SetResult();
        await Task.WhenAll(calls);

        (long, long)[] stored = await Journal.ReadAsync(new() { Stream = "a" }).SelectMany(page => page)
            .Select(e => (e.SequenceNumber, e.Position)).ToArrayAsync();
        Assert.Equal([stored[..1], stored[..2], stored[..3], stored[..4]], await Task.WhenAll(calls));
        Assert.Equal(isOutrun, stored[^1].Item2 > stored.Length);
    }

    [Fact]
    public async Task ScansSequencesCountersAndDeadlines_WorkAsInSeparateCommits()
    {
        var seats = Collections.Open(new SortedSetDefinition<int>(NewName()));
        HarmonySequence ids = Collections.Open(new SequenceDefinition(NewName()));
        HarmonyCounter sold = Collections.Open(new CounterDefinition(NewName()));
        await Collections.TransactAsync(async _ =>
        {
            await Task.WhenAll(Enumerable.Range(0, 50).Select(seat => seats.SetAsync(seat, seat).AsTask()));
            await Task.WhenAll(ids.NextAsync().AsTask(), sold.AddAsync(0).AsTask());
        });
        await HoldAsync();
        List<Task<(int, long, long, int)>> calls = [];
        for (int i = 0; i < 40; i++)
        {
            bool isLowest = i < 20;
            calls.Add(await QueueAsync(async _ =>
            {
                await sold.AddAsync();
                int seat = (await seats.PopAsync(!isLowest))!.Value.Key;
                int brief = await Numbers.AddOrUpdateAsync(7, 1, (_, old) => old + 1, TimeSpan.FromHours(1));
                return (seat, await ids.NextAsync(), await sold.GetAsync(), brief);
            }));
        }

        _gate.SetResult();

        Assert.Equal(
            Enumerable.Range(0, 40).Select(i => (i < 20 ? i : 69 - i, i + 2L, i + 1L, i + 1)),
            await Task.WhenAll(calls));
        Assert.Equal((42, 10), (await ids.NextAsync(), await seats.CountAsync()));
        Assert.All(await shared.KeysAsync(_numbers.Name, "t/"), deadline => Assert.NotEqual(0, deadline.Lease));
    }

    [Theory]
    [InlineData("awaits")]
    [InlineData("blocks")]
    [Trait("Speed", "Slow")]
    public async Task SlowBody_IsLeftBehind_AndCommitsOnceLater(string how)
    {
        _patience = TimeSpan.FromSeconds(8);
        var others = new TaskCompletionSource();
        await HoldAsync();
        Task<int> before = await QueueAsync(_ => Task.FromResult(0));
        Task<int> slow = await QueueAsync(async _ =>
        {
            Task wait = _gate.Task.IsCompleted ? others.Task : Task.CompletedTask;
            SpinWait.SpinUntil(() => how == "awaits" || wait.IsCompleted);
            await wait;
            return (await Numbers.TryGetAsync(Hot)).Value;
        });
        Task<int> after = await QueueAsync(_ => Task.FromResult(0));

        _gate.SetResult();
        await Task.WhenAll(before, after);
        others.SetResult();

        Assert.Equal((4, 4), (await slow, await ReadHotAsync()));
    }

    [Fact]
    public async Task IndependentCalls_ThatOnlyReadTheEntry_RunAtTheSameTime()
    {
        const int Readers = 20;
        var allRun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int running = 0;
        await HoldAsync();
        Task readers = Task.WhenAll(Enumerable.Range(1, Readers).Select(own => Collections.TransactAsync(async _ =>
        {
            int seen = (await Numbers.TryGetAsync(Hot)).Value;
            if (seen == 1 && Interlocked.Increment(ref running) == Readers)
            {
                allRun.SetResult();
            }

            await (seen == 1 ? allRun.Task : Task.CompletedTask);
            await Numbers.SetAsync(own, seen);
        })));
        await Poll.UntilAsync(
            "all are queued", () => Enumerable.Range(1, Readers).All(own => CountQueued(own) == 1));

        _gate.SetResult();

        await readers.WaitAsync(_patience / 8);
        Assert.Equal(Readers + 1, await Numbers.ScanAsync().CountAsync(entry => entry.Value == 1));
    }

    [Fact]
    public async Task BodyThatAwaitsAnotherTransaction_DoesNotWaitForItself()
    {
        await Numbers.SetAsync(7, 0);
        await HoldAsync();
        Task<int> outer = await QueueAsync(async _ =>
        {
            await HarmonyCollections.OutsideTransactionAsync(
                () => _gate.Task.IsCompleted ? IncrementAsync(7) : Task.CompletedTask);
            return 0;
        });
        Task<int> behind = await QueueAsync(_ => IncrementAsync(7));

        _gate.SetResult();

        await Task.WhenAll(outer, behind).WaitAsync(_patience / 8);
        Assert.Equal(3, await ReadHotAsync());
    }

    [Fact]
    public async Task LargeBody_AndOneOfAnotherJournal_CommitAlone()
    {
        var files = Collections.Open(new DictionaryDefinition<int, byte[]>(NewName(), ValueCodec.Bytes));
        await files.SetAsync(0, []);
        await HoldAsync();
        Task[] calls =
        [
            await QueueAsync(scope => AppendAsync(scope, _journal)),
            await QueueAsync(scope => AppendAsync(scope, $"{_journal}-other")),
            await QueueAsync(async _ => await files.TryAddAsync(1, new byte[1 << 20])),
        ];
        Task tooLarge = await QueueAsync(async _ => await files.TryAddAsync(2, new byte[3 << 20]));
        Task<bool> last = await QueueAsync(scope => AppendAsync(scope, _journal));

        _gate.SetResult();

        await Task.WhenAll([.. calls, last]);
        await Assert.ThrowsAsync<TransactionTooLargeException>(() => tooLarge);
        Assert.Equal((5, 2), (await ReadHotAsync(), (await Journal.StatisticsAsync()).Events));

        static async Task<bool> AppendAsync(ICollectionScope scope, string journal)
        {
            await scope.Streams(journal).AppendAsync("a", default);
            return true;
        }
    }

    private int CountQueued(int key) =>
        Collections.Runner.CountWriters(Line.Of(Stored.Entry(KeyEncoding.Encode(key)), Stored.Lines));

    private async Task<int> ReadHotAsync() =>
        (await new HarmonyCollections(shared.Database).Open(_numbers).TryGetAsync(Hot)).Value;

    private Task<int> IncrementAsync(int key) => Numbers.AddOrUpdateAsync(key, 1, (_, old) => old + 1).AsTask();

    // The entry becomes 1, in a commit that waits for the gate.
    private async Task HoldAsync()
    {
        await Numbers.SetAsync(Hot, 0);
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _link.BeforeWrite = _ => reached.TrySetResult() ? _gate.Task : Task.CompletedTask;
        await await Task.WhenAny(IncrementAsync(Hot), reached.Task);
        _queued = 1;
    }

    // Starts a transaction that adds 1 to the entry and then runs the body, and waits until it is in the queue.
    private async Task<Task<T>> QueueAsync<T>(Func<ICollectionScope, Task<T>> body)
    {
        Task<T> call = Task.Run(() => Collections.TransactAsync(async scope =>
        {
            await IncrementAsync(Hot);
            return await body(scope);
        }));
        _queued++;
        await Poll.UntilAsync("it is queued", () => call.IsCompleted || CountQueued(Hot) == _queued);
        Assert.False(call.IsCompleted, $"{call.Exception}");
        return call;
    }
}
