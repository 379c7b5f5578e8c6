using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using HarmonyDB.Testing;
using Microsoft.Extensions.Time.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

[Collection(nameof(SharedCluster))]
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1063", Justification = "No subclass owns anything.")]
[System.Diagnostics.CodeAnalysis.SuppressMessage("Usage", "CA1816", Justification = "No subclass has a finalizer.")]
public class QueueTests(SharedCluster shared) : IDisposable
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly QueueDefinition<int> _jobs = new(NewName()) { MaxAttempts = 4 };
    private readonly FakeTimeProvider _time = new();
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromSeconds(50));

    private HarmonyCollections Collections => field ??= With(_time);

    private HarmonyQueue<int> Jobs => Collections.Open(_jobs);

    public void Dispose() => _limit.Dispose();

    [Fact]
    public async Task Items_AreDeliveredWhenDue_InOrder_AndCanBeReplacedAndCancelled()
    {
        await Jobs.EnqueueAsync(0, _time.GetUtcNow() + Second, "later");
        await Jobs.EnqueueAsync(4, _time.GetUtcNow() + Minute, "later");
        await Jobs.CancelAsync(await Jobs.EnqueueAsync(0));
        await using var consumer = Consume(Jobs, TimeSpan.FromDays(1));
        for (int item = 1; item <= 3; item++)
        {
            await Jobs.EnqueueAsync(item);
        }

        for (int item = 1; item <= 3; item++)
        {
            Assert.Equal(item, (await NextAsync(consumer)).Item);
        }

        Task<Delivery<int>> later = NextAsync(consumer);
        _time.Advance(Minute - Second);
        Assert.Equal(0, (await Jobs.PeekAsync("later"))!.Attempts);
        _time.Advance(Second);
        Assert.Equal((4, "later", 1), ((await later).Item, (await later).Id, (await later).Attempts));
    }

    [Fact]
    public async Task Item_NeverAcknowledged_ComesBackWithBackoff_AndBecomesADeadLetter()
    {
        List<string> events = [];
        using var listener = new MeterListener { InstrumentPublished = (i, l) => l.EnableMeasurementEvents(i) };
        listener.SetMeasurementEventCallback<long>((_, _, tags, _) =>
        {
            if (tags is [{ Key: "queue" } queue, var what] && _jobs.Name.Equals(queue.Value))
            {
                events.Add($"{what.Value}");
            }
        });
        listener.Start();
        await Jobs.EnqueueAsync(7, id: "job");
        await using var consumer = Consume(Jobs, Minute);
        foreach (int backoff in new[] { 1, 2, 4, 0 })
        {
            Delivery<int> delivery = await NextAsync(consumer);
            Assert.Equal(Minute + (backoff * Second), delivery.Due - _time.GetUtcNow());
            _time.SetUtcNow(delivery.Due);
        }

        Task<Delivery<int>> next = NextAsync(consumer);
        await Poll.UntilAsync("the item is dead", () => events.Contains("dead"));
        QueueItem<int> dead = await Jobs.DeadLettersAsync().SingleAsync();

        Assert.Equal(["enqueued", "claimed", "claimed", "claimed", "claimed", "dead"], events);
        Assert.Equal(("job", 7, 4, 0), (dead.Id, dead.Item, dead.Attempts, await Jobs.CountAsync()));
        Assert.True(await Jobs.RequeueAsync("job"));
        Assert.Equal(1, (await next).Attempts);
        Assert.False(await Jobs.DiscardAsync("job"));
    }

    [Fact]
    public async Task UndecodableItem_FailsOnlyItsHandler_AndKeepsItsErrorAsADeadLetter()
    {
        await Collections.Open(new QueueDefinition<string>(_jobs.Name)).EnqueueAsync("text", id: "bad");
        await using var consumer = Consume(Jobs, Minute);
        for (int attempt = 1; attempt <= 4; attempt++)
        {
            Delivery<int> delivery = await NextAsync(consumer);
            await Jobs.RetryAsync(delivery, Assert.Throws<CollectionDecodeException>(() => delivery.Item).Message);
            _time.Advance(4 * Second);
        }

        Assert.Contains($"\"{_jobs.Name}\", key \"bad\"", (await Jobs.DeadLettersAsync().SingleAsync()).LastError);
        await Jobs.EnqueueAsync(1, id: "bad");
        Assert.False(await Jobs.RequeueAsync("bad"));
        Assert.True(await Jobs.DiscardAsync("bad"));
    }

    [Fact]
    public async Task LateAcknowledgement_AfterAConsumerAnHourAhead_FailsWithItsWrites()
    {
        var done = new CounterDefinition(NewName());
        HarmonyCollections ahead = With(new FakeTimeProvider(_time.GetUtcNow().AddHours(1)));
        await Jobs.EnqueueAsync(1);
        Delivery<int> first = await Jobs.ReceiveAsync(Minute).FirstAsync(_limit.Token);
        Delivery<int> second = await ahead.Open(_jobs).ReceiveAsync(Minute).FirstAsync(_limit.Token);

        await Assert.ThrowsAsync<DeliveryLostException>(() => Jobs.AckAsync(first).AsTask());
        await Assert.ThrowsAsync<DeliveryLostException>(() => Jobs.DeferAsync(first, Minute).AsTask());
        await Assert.ThrowsAsync<DeliveryLostException>(() => HandleAsync(first));
        Delivery<int> extended = await ahead.Open(_jobs).DeferAsync(second, Minute);
        await HandleAsync(second);
        await Assert.ThrowsAsync<DeliveryLostException>(() => HandleAsync(extended));

        Assert.Equal(1, await Collections.Open(done).GetAsync());
        Assert.Single(await shared.KeysAsync(_jobs.Name));

        Task HandleAsync(Delivery<int> delivery) => Collections.TransactAsync(async scope =>
        {
            await scope.Open(done).AddAsync();
            await scope.Open(_jobs).AckAsync(delivery);
        });
    }

    [Fact]
    public async Task Acknowledgements_OfOneDelivery_SucceedOnce()
    {
        await Jobs.EnqueueAsync(1);
        Delivery<int> delivery = await Jobs.ReceiveAsync(Minute).FirstAsync(_limit.Token);

        Exception?[] errors = await Task.WhenAll(
            Enumerable.Range(0, 8).Select(_ => Record.ExceptionAsync(() => Jobs.AckAsync(delivery).AsTask())));

        Assert.Equal(7, errors.Count(error => error is DeliveryLostException));
    }

    [Fact]
    public async Task PrefetchedItems_AreGivenBackWithoutAnAttempt()
    {
        string[] ids = [await Jobs.EnqueueAsync(1), await Jobs.EnqueueAsync(2), await Jobs.EnqueueAsync(3)];
        await using (var consumer = Consume(Jobs, Minute))
        {
            await Jobs.AckAsync(await NextAsync(consumer));
            Assert.Equal(1, (await Jobs.PeekAsync(ids[2]))!.Attempts);
            _time.Advance(Minute);
            Delivery<int> second = await NextAsync(consumer);
            Assert.Equal((2, 1, Minute), (second.Item, second.Attempts, second.ClaimedUntil - _time.GetUtcNow()));
            await Jobs.EnqueueAsync(4);
        }

        await Jobs.ReceiveAsync(Minute).FirstAsync(_limit.Token);
        Delivery<int> last = await Jobs.ReceiveAsync(Minute).FirstAsync(_limit.Token);
        Assert.Equal((4, 1), (last.Item, last.Attempts));
    }

    [Fact]
    public async Task PrefetchedItem_HasItsWholeClaim_OrIsGivenBackWhileItsConsumerIsBusy()
    {
        await Task.WhenAll(Enumerable.Range(1, 3).Select(i => Jobs.EnqueueAsync(i, id: $"{i}").AsTask()));
        await using var consumer = Consume(Jobs, Minute);
        await NextAsync(consumer);
        _time.Advance(4 * Second);
        Assert.InRange((await NextAsync(consumer)).ClaimedUntil - _time.GetUtcNow(), Minute, Minute + Second);

        _time.Advance(2 * Second);
        Delivery<int> third = await Jobs.ReceiveAsync(Minute).FirstAsync(_limit.Token);
        Assert.Equal((3, 1), (third.Item, third.Attempts));
    }

    [Fact]
    public async Task DeadLetters_WithOneId_AreAllKept_AndRequeuedUnderIt()
    {
        string id = new('x', 1024);
        HarmonyQueue<int> queue = Collections.Open(new QueueDefinition<int>(NewName()) { MaxAttempts = 1 });
        await using var consumer = Consume(queue, Minute);
        for (int item = 1; item <= 3; item++)
        {
            await queue.EnqueueAsync(item, id: id);
            Delivery<int> delivery = await NextAsync(consumer);
            await (item < 3 ? queue.RetryAsync(delivery) : ValueTask.CompletedTask);
        }

        _time.Advance(Minute);
        Task<Delivery<int>> next = NextAsync(consumer);
        await Poll.UntilAsync("the last claim has run out", async () => await queue.CountAsync() == 0);
        List<QueueItem<int>> dead = await queue.DeadLettersAsync().ToListAsync();

        Assert.Equal([1, 2, 3], dead.Select(letter => letter.Item));
        Assert.True(await queue.RequeueAsync(dead[1].Id));
        Assert.Equal((id, 2), ((await next).Id, (await next).Item));
    }

    [Fact]
    public async Task DeadLetters_AreAllRequeuedOrDiscarded_AndTheirErrorsStayWhole()
    {
        const string Error = "failed\n\u001e{";
        HarmonyQueue<int> queue = Collections.Open(new QueueDefinition<int>(NewName()) { MaxAttempts = 1 });
        await Collections.TransactAsync(
            _ => Task.WhenAll(Enumerable.Range(0, 70).Select(i => queue.EnqueueAsync(i, id: $"{i}").AsTask())));
        await Task.WhenAll(Enumerable.Range(0, 70).Select(
            async _ => await queue.RetryAsync(await queue.ReceiveAsync(Minute, 1).FirstAsync(_limit.Token), Error)));
        await queue.EnqueueAsync(0, id: "7");

        Assert.Equal(69, await queue.RequeueAllAsync());
        Assert.Equal(Error, (await queue.DeadLettersAsync().SingleAsync()).LastError);
        Assert.Equal((1, 0), (await queue.DiscardAllAsync(), await queue.DiscardAllAsync()));
        Assert.Equal(70, await queue.CountAsync());
    }

    [Fact]
    public async Task IdleConsumer_SendsNothing_UntilAnItemIsDue()
    {
        int requests = 0;
        var observed = new HarmonyCollections(
            ObservedDatabase.Of(shared.Database, _ => Interlocked.Increment(ref requests)),
            new CollectionOptions { TimeProvider = _time });
        await using var consumer = Consume(observed.Open(_jobs), Minute);
        Task<Delivery<int>> next = NextAsync(consumer);
        await Poll.UntilAsync("the watch, the head and the definition were requested", () => requests == 3);

        for (int hour = 0; hour < 24; hour++)
        {
            await Jobs.EnqueueAsync(0, _time.GetUtcNow().AddDays(7));
            _time.Advance(TimeSpan.FromHours(1));
        }

        Assert.Equal(3, requests);
        await Jobs.EnqueueAsync(1);
        Assert.Equal(1, (await next).Item);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Consumers_OnAllNodes_GetEachItemOnce_AcrossAChangeOfLeader()
    {
        var handled = new ConcurrentBag<int>();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_limit.Token);
        HarmonyQueue<int>[] queues = [.. shared.OnEachNode().Select(collections => collections.Open(_jobs))];
        Task consumers = Task.WhenAll(queues.Concat(queues).Select(async queue =>
        {
            await foreach (Delivery<int> delivery in queue.ReceiveAsync(TimeSpan.FromHours(1), 8, stop.Token))
            {
                await queue.AckAsync(delivery);
                handled.Add(delivery.Item);
            }
        }));

        await Task.WhenAll(Enumerable.Range(0, 200).Select(item => queues[item % 4].EnqueueAsync(item).AsTask()));
        await shared.Cluster.MoveLeaderAsync();
        await Task.WhenAll(Enumerable.Range(200, 200).Select(item => queues[item % 4].EnqueueAsync(item).AsTask()));
        await Poll.UntilAsync("all items are handled", () => handled.Count >= 400 || consumers.IsCompleted);
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => consumers);
        Assert.Equal(Enumerable.Range(0, 400), handled.Order());
    }

    [Fact]
    public async Task Claimer_ThatLostARace_TakesTheNextItemAtOnce()
    {
        var link = CountedDatabase.Of(shared.Database);
        var collections = new HarmonyCollections(link.Database, new CollectionOptions { TimeProvider = _time });
        var round = new ClaimRound(collections.Open(_jobs).Store);
        var demand = new Demand(Minute, () => 1);
        await Jobs.EnqueueAsync(1);
        link.BeforeWrite = _ => Jobs.ReceiveAsync(Minute).FirstAsync(_limit.Token).AsTask();
        await round.RunAsync([demand], _limit.Token);
        link.BeforeWrite = _ => Task.CompletedTask;
        Assert.False(demand.Done.Task.IsCompleted);

        await Jobs.EnqueueAsync(2);
        await round.RunAsync([demand], _limit.Token);
        Assert.True(demand.Done.Task.IsCompleted);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task LargeItems_AreClaimedWithinARequest_AndLargerOnesAreRejected()
    {
        HarmonyQueue<byte[]> queue = Collections.Open(new QueueDefinition<byte[]>(NewName(), ValueCodec.Bytes));
        await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => queue.EnqueueAsync(new byte[64 << 10]).AsTask()));

        Assert.Equal(40, await queue.ReceiveAsync(Minute, 64).Take(40).CountAsync(_limit.Token));
        await Assert.ThrowsAsync<ArgumentException>(() => queue.EnqueueAsync(new byte[(64 << 10) + 1]).AsTask());
    }

    [Fact]
    public async Task Receive_FromAnotherTypeOrInATransaction_IsRejected()
    {
        await Collections.NextAsync(_jobs.Name);

        await Assert.ThrowsAsync<CollectionDefinitionException>(
            () => Jobs.ReceiveAsync(Minute).FirstAsync(_limit.Token).AsTask());
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => Collections.TransactAsync(scope => Task.FromResult(scope.Open(_jobs).ReceiveAsync(Minute))));
    }

    [Fact]
    public async Task Job_ThatEnqueuesItsOwnId_AndIsThenAcknowledged_RunsAgain()
    {
        await Jobs.EnqueueAsync(1, id: "poll");
        await using var consumer = Consume(Jobs, Minute);
        Delivery<int> first = await NextAsync(consumer);

        await Collections.TransactAsync(RepeatAsync);

        Assert.Equal(2, (await NextAsync(consumer)).Item);
        await Assert.ThrowsAsync<DeliveryLostException>(() => Collections.TransactAsync(RepeatAsync));

        async Task RepeatAsync(ICollectionScope scope)
        {
            await scope.Open(_jobs).EnqueueAsync(2, id: "poll");
            await scope.Open(_jobs).AckAsync(first);
        }
    }

    private static async Task<Delivery<int>> NextAsync(IAsyncEnumerator<Delivery<int>> consumer)
    {
        Assert.True(await consumer.MoveNextAsync());
        return consumer.Current;
    }

    private IAsyncEnumerator<Delivery<int>> Consume(HarmonyQueue<int> queue, TimeSpan claimFor) =>
        queue.ReceiveAsync(claimFor).GetAsyncEnumerator(_limit.Token);

    private HarmonyCollections With(TimeProvider time) =>
        new(shared.Database, new CollectionOptions { TimeProvider = time });

    [Collection(nameof(ConnectedCluster))]
    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedCluster shared) : QueueTests(shared);
}
