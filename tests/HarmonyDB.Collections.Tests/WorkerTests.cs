using System.Diagnostics;
using System.Threading.Channels;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>The hosted worker, on a node without data.</summary>
[Collection(nameof(SharedCluster))]
public sealed class WorkerTests(SharedCluster shared)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly FakeTimeProvider _time = new();
    private readonly Channel<Handler> _begun = Channel.CreateUnbounded<Handler>();
    private QueueDefinition<int> _jobs = new(NewName()) { MaxAttempts = 1 };

    private HarmonyCollections Collections
    {
        get => field ??= With(shared.Cluster.Nodes.Except(shared.Cluster.Members).Single().Database);
        set;
    }

    private HarmonyQueue<int> Jobs => Collections.Open(_jobs);

    [Fact]
    public async Task Worker_ClaimsOnlyWhatItRuns_InAScopeEach_AndRecordsErrors()
    {
        await Collections.Open(new QueueDefinition<string>(_jobs.Name)).EnqueueAsync("text", id: "0");
        await EnqueueAsync(3);
        using IHost host = await StartAsync(Limit);
        Handler[] running = [await NextAsync(), await NextAsync()];
        Assert.Equal(0, (await Jobs.PeekAsync("3"))!.Attempts);

        running[0].Done.SetException(new IOException("no card"));
        running[1].Done.SetResult();
        Handler third = await NextAsync();
        await Jobs.DeferAsync(third.Delivery, TimeSpan.FromDays(1));
        Task stopped = host.StopAsync();
        third.Done.SetResult();
        await stopped;

        Assert.All(running, handler => Assert.True(handler.IsDisposed));
        Assert.Equal((1, _time.GetUtcNow().AddDays(1)), (await Jobs.CountAsync(), (await Jobs.PeekAsync("3"))!.Due));
        Assert.Collection(
            await Jobs.DeadLettersAsync().ToListAsync(),
            dead => Assert.StartsWith(nameof(CollectionDecodeException), dead.LastError),
            dead => Assert.Equal("IOException: no card", dead.LastError));
    }

    [Fact]
    public async Task Handler_FailsForLackOfSpace_ItsItemKeepsTheAttempt()
    {
        await EnqueueAsync(1);
        using IHost host = await StartAsync(Limit);

        (await NextAsync()).Done.SetException(new IOException("not saved", new DiskSpaceException("full")));
        await host.StopAsync();

        QueueItem<int>? item = await Jobs.PeekAsync("1");
        Assert.Equal((0, _time.GetUtcNow().AddSeconds(1)), (item?.Attempts, item?.Due));
    }

    [Fact]
    public async Task Claim_IsRenewedAcrossAChangeOfLeader_AndAStopWaitsForItsHandler()
    {
        await EnqueueAsync(1);
        using IHost host = await StartAsync(Limit);
        Handler handler = await NextAsync();
        await shared.Cluster.MoveLeaderAsync();
        await Poll.UntilAsync("the first claim is long over", async () =>
        {
            TimeSpan left = (await Jobs.PeekAsync("1"))!.Due - _time.GetUtcNow();
            _time.Advance(left / 10);
            return _time.GetUtcNow() > handler.Delivery.ClaimedUntil.AddSeconds(10);
        });

        Task stopped = host.StopAsync();
        await Jobs.EnqueueAsync(2, id: "2");
        Assert.False(stopped.IsCompleted);
        handler.Done.SetResult();
        await stopped;

        Assert.Equal((1, 0), (await Jobs.CountAsync(), (await Jobs.PeekAsync("2"))!.Attempts));
        Assert.Empty(await Jobs.DeadLettersAsync().ToListAsync());
    }

    [Fact]
    public async Task Restore_CancelsTheHandlerOfALostClaim_AndAStopReleasesTheNext()
    {
        await using ServedNode node = await ServedNode.StartAsync();
        Collections = With(node.Connect(Route.WithoutData));
        await EnqueueAsync(1);
        await node.BackUpAsync();
        using IHost host = await StartAsync(TimeSpan.Zero, concurrency: 1);
        Handler before = await NextAsync();

        await node.RestoreAsync();
        await Poll.UntilAsync("the handler is cancelled", () =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return before.IsDisposed;
        });
        Assert.Equal(1, (await NextAsync()).Delivery.Attempts);
        await host.StopAsync();

        await Poll.UntilAsync("it is released", async () => await Jobs.PeekAsync("1") is { Attempts: 0 });
    }

    [Fact]
    public async Task Stop_ReleasesTheItemOfAHandlerThatReturnsWhenCancelled()
    {
        await using ServedNode node = await ServedNode.StartAsync();
        Collections = With(node.Connect(Route.WithoutData));
        await EnqueueAsync(1);
        using IHost host = await StartAsync(TimeSpan.Zero);
        (await NextAsync()).ReturnsWhenCancelled = true;

        await host.StopAsync();

        await Poll.UntilAsync("it is settled", async () => await Jobs.PeekAsync("1") is not { Attempts: 1 });
        Assert.Equal(0, (await Jobs.PeekAsync("1"))?.Attempts);
    }

    [Fact]
    public async Task Slot_DoesNotWaitForItsAcknowledgement_WithinABound_ButAStopDoes()
    {
        await EnqueueAsync(3);
        var link = CountedDatabase.Of(shared.Database);
        var acknowledge = new TaskCompletionSource();
        link.BeforeWrite = request => request.Compares.Count == 0 ? acknowledge.Task : Task.CompletedTask;
        Collections = With(link.Database);
        using IHost host = await StartAsync(Limit, concurrency: 1);

        (await NextAsync()).Done.SetResult();
        Handler second = await NextAsync();
        second.Done.SetResult();
        await Poll.UntilAsync("it has returned", () => second.IsDisposed);
        await Jobs.EnqueueAsync(4);
        Assert.Equal(0, (await Jobs.PeekAsync("3"))!.Attempts);
        Task stopped = host.StopAsync();
        await Jobs.EnqueueAsync(5);
        Assert.False(stopped.IsCompleted);
        acknowledge.SetResult();
        await stopped;

        Assert.Equal(3, await Jobs.CountAsync());
    }

    [Fact]
    public async Task QuickHandlers_GetItemsInAdvance_WhichASlowOneGivesBack()
    {
        _jobs = new(NewName());
        await EnqueueAsync(12);
        using IHost host = await StartAsync(TimeSpan.Zero, concurrency: 1);
        for (int i = 0; i < 12; i++)
        {
            (await NextAsync()).Done.SetResult();
        }

        await Poll.UntilAsync("all are acknowledged", async () => await Jobs.CountAsync() == 0);
        await Collections.TransactAsync(_ => EnqueueAsync(6));
        await NextAsync();
        Assert.Equal((4, 0), (await ClaimedAsync(), _begun.Reader.Count));

        await Poll.UntilAsync("only the running item is claimed", async () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(100));
            return await ClaimedAsync() == 1;
        });

        ValueTask<int> ClaimedAsync() => Jobs.ScanAsync("", default).CountAsync(item => item.Attempts > 0);
    }

    [Fact]
    public async Task Timeout_FailsTheAttempt_EvenIfTheHandlerReturns()
    {
        await EnqueueAsync(1);
        using IHost host = await StartAsync(Limit, timeout: TimeSpan.FromSeconds(5));
        (await NextAsync()).ReturnsWhenCancelled = true;

        _time.Advance(TimeSpan.FromSeconds(5));
        await host.StopAsync();

        Assert.StartsWith("TimeoutException", (await Jobs.DeadLettersAsync().SingleAsync()).LastError);
    }

    [Fact]
    public async Task Retry_IsLeftToOtherNodesAtFirst_AndHoldsUpNothingBehindIt()
    {
        _jobs = new(NewName()) { RetryDelay = TimeSpan.Zero };
        await EnqueueAsync(1);
        using IHost host = await StartAsync(Limit, concurrency: 1);
        Handler handler = await NextAsync();
        Task stopped = host.StopAsync();
        handler.Done.SetException(new IOException("no card"));
        await stopped;
        await Jobs.EnqueueAsync(2, id: "2");
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal([2], await ClaimAsync(Jobs));
        Assert.Equal([1], await ClaimAsync(With(shared.Database).Open(_jobs)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task LastAttempt_WaitsForABusyNode_UntilThatIsDoneOrThisOneSucceeds(bool succeedsHere)
    {
        _jobs = new(NewName()) { MaxAttempts = 2, RetryDelay = TimeSpan.Zero };
        var options = new CollectionOptions { TimeProvider = _time, NodeName = "other" };
        HarmonyQueue<int> other = new HarmonyCollections(shared.Database, options).Open(_jobs);
        await Jobs.EnqueueAsync(1);
        Delivery<int> running = Assert.Single(await DeliveriesAsync(other, isIdle: true));
        await Jobs.EnqueueAsync(2);
        Delivery<int> failed = Assert.Single(await DeliveriesAsync(Jobs, isIdle: true));
        Jobs.Store.Failures.Add(failed.Record);
        await Jobs.RetryAsync(failed);
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.Empty(await ClaimAsync(Jobs));

        if (succeedsHere)
        {
            Jobs.Store.Failures.Succeeded();
        }
        else
        {
            await other.AckAsync(running);
        }

        Assert.Equal([2], await ClaimAsync(Jobs));
    }

    [Fact]
    public void StackTrace_OfAnExceptionWithLongMessages_KeepsTheFrames()
    {
        var inner = new FormatException(new string('i', 20_000));
        var outer = new IOException(new string('o', 20_000), inner);
        Exception failure = Assert.Throws<IOException>(void () => throw outer);

        Assert.Contains(nameof(WorkerTests), new FailedAttempt("node", failure: failure).StackTrace);
    }

    [Fact]
    public async Task NodeThatFailsEverything_TakesLittle_OnlyWhileOthersSucceed()
    {
        var throttle = new FailureThrottle(Jobs.Store);
        throttle.Failed(slots: 2);
        Assert.Equal(TimeSpan.Zero, throttle.Pause);
        throttle.Failed(slots: 2);
        for (int i = 0; i < 3; i++)
        {
            await Jobs.RetryAsync(await DeliverAsync());
            await Jobs.CancelAsync(await Jobs.EnqueueAsync(0));
        }

        Assert.Equal((false, 0.1), (throttle.FailsAlone, throttle.Pause.TotalSeconds));
        await Poll.UntilAsync("it sees a success", async () =>
        {
            await Jobs.AckAsync(await DeliverAsync());
            return throttle.FailsAlone;
        });
        Assert.Equal(2, throttle.Pause.TotalSeconds);
        throttle.Reset();
        Assert.Equal(TimeSpan.Zero, throttle.Pause);

        async Task<Delivery<int>> DeliverAsync()
        {
            await Jobs.EnqueueAsync(1);
            return Assert.Single(await DeliveriesAsync(Jobs, isIdle: true));
        }
    }

    [Fact]
    public async Task ItemThatKillsItsProcess_RunsAlone_AndIsTheOnlyDeadLetter()
    {
        _jobs = new(NewName()) { MaxAttempts = 4 };
        await EnqueueAsync(3);
        Assert.Equal([1, 2, 3], await CrashAsync());
        Assert.Equal([1, 2, 3], await CrashAsync());

        Assert.Empty(await ClaimAsync(Jobs, isIdle: false));
        Assert.Equal([1], await CrashAsync());
        using (IHost host = await StartAsync(Limit))
        {
            (await NextAsync()).Done.SetResult();
            Handler last = await NextAsync();
            Assert.Equal((3, 2), (last.Delivery.Item, await Jobs.CountAsync()));
            Assert.Empty(await ClaimAsync(Jobs));
            Task stopped = host.StopAsync();
            last.Done.SetResult();
            await stopped;
        }

        Assert.Equal([1], await CrashAsync());
        Assert.Empty(await CrashAsync());
        QueueItem<int> dead = await Jobs.DeadLettersAsync().SingleAsync();
        Assert.StartsWith($"Attempt 4 on {Environment.MachineName} had no outcome", dead.LastError);
        Assert.Equal(Environment.MachineName, dead.LastAttempt?.Node);

        async Task<List<int>> CrashAsync()
        {
            List<int> items = await ClaimAsync(With(CountedDatabase.Of(shared.Database).Database).Open(_jobs));
            _time.Advance(2 * Limit);
            return items;
        }
    }

    [Fact]
    public async Task EachAttempt_IsASpanOfTheEnqueuer_AndTheDeadLetterKeepsTheLast()
    {
        _jobs = new(NewName()) { MaxAttempts = 3, RetryDelay = TimeSpan.Zero };
        using var telemetry = new WorkTelemetry(_jobs.Name);
        using Activity request = new Activity("request") { TraceStateString = "shop=1" }.Start();
        await EnqueueAsync(1);
        request.Stop();
        Assert.Null((await Jobs.PeekAsync("1"))!.LastError);
        await ClaimAsync(Jobs);
        _time.Advance(Limit);

        using IHost host = await StartAsync(Limit);
        (await NextAsync()).Done.SetException(new IOException("no line"));
        Handler last = await NextAsync();
        _time.Advance(TimeSpan.FromSeconds(2));
        last.Done.SetException(new IOException("no card"));
        await host.StopAsync();

        Assert.Equal(
            Enumerable.Repeat((request.SpanId, ActivityKind.Consumer, ActivityStatusCode.Error, "shop=1"), 2),
            telemetry.Spans.Select(span => (span.ParentSpanId, span.Kind, span.Status, span.TraceStateString!)));
        Assert.Equal(["failed 0", "failed 2"], telemetry.Recorded("harmonydb.queue.attempt.duration "));
        FailedAttempt attempt = (await Jobs.DeadLettersAsync().SingleAsync()).LastAttempt!;
        Assert.Equal((Environment.MachineName, 2), (attempt.Node, attempt.Duration?.Seconds));
        Assert.Matches("(?s)no card.*Handler.HandleAsync", attempt.StackTrace);
    }

    [Fact]
    public async Task Gauges_ShowAQueueWithoutWorkers_AndReadNothingWithoutAListener()
    {
        await EnqueueAsync(3);
        await Jobs.RetryAsync(await Jobs.ReceiveAsync(Limit, prefetch: 1).FirstAsync());
        _time.Advance(TimeSpan.FromSeconds(7));

        using var telemetry = new WorkTelemetry(_jobs.Name);
        Assert.Equal(
            ["dead_letters 1", "depth 2", "due.age 7"], await telemetry.GaugesAsync(Collections, "harmonydb.queue."));

        // A server in this process may listen to every meter that exists.
        int requests = 0;
        var unheard = new WorkGauges(With(ObservedDatabase.Of(shared.Database, _ => requests++)), null);
        unheard.Dispose();
        await unheard.SampleAsync(default);
        Assert.Equal(0, requests);
    }

    private static async Task<List<int>> ClaimAsync(HarmonyQueue<int> queue, bool isIdle = true) =>
        (await DeliveriesAsync(queue, isIdle)).ConvertAll(delivery => delivery.Item);

    // What one round claims for a worker.
    private static async Task<List<Delivery<int>>> DeliveriesAsync(HarmonyQueue<int> queue, bool isIdle)
    {
        var demand = new Demand(Limit, () => 8) { IsIdle = () => isIdle };
        var round = new ClaimRound(queue.Store);
        round.NoteNewWatch();
        await round.RunAsync([demand], long.MaxValue, default);
        demand.Done.TrySetResult([]);
        return (await demand.Done.Task).ConvertAll(queue.DeliveryOf);
    }

    private HarmonyCollections With(IHarmonyDb db) => new(db, new CollectionOptions { TimeProvider = _time });

    private Task<Handler> NextAsync() => _begun.Reader.ReadAsync().AsTask().WaitAsync(Limit);

    private Task<string[]> EnqueueAsync(int count) =>
        Task.WhenAll(Enumerable.Range(1, count).Select(i => Jobs.EnqueueAsync(i, id: $"{i}").AsTask()));

    private async Task<IHost> StartAsync(TimeSpan drain, int concurrency = 2, TimeSpan? timeout = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(Collections).AddSingleton(_begun).AddHarmonyWorker<int, Handler>(
            _jobs,
            options => (options.MaxConcurrency, options.DrainTimeout, options.Timeout) = (concurrency, drain, timeout));
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    public sealed class Handler(Channel<Handler> begun) : IQueueHandler<int>, IDisposable
    {
        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Delivery<int> Delivery { get; private set; } = null!;

        public bool IsDisposed { get; private set; }

        public bool ReturnsWhenCancelled { get; set; }

        public async Task HandleAsync(Delivery<int> delivery, CancellationToken cancellationToken)
        {
            _ = delivery.Item;
            Delivery = delivery;
            begun.Writer.TryWrite(this);
            try
            {
                await Done.Task.WaitAsync(cancellationToken);
            }
            catch (OperationCanceledException) when (ReturnsWhenCancelled)
            {
                // Like a loop that ends on IsCancellationRequested.
            }
        }

        public void Dispose() => IsDisposed = true;
    }
}
