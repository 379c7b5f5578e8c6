using System.Diagnostics;
using System.Threading.Channels;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>The hosted worker, on a node without data.</summary>
[Collection(nameof(SharedCluster))]
public class WorkerTests(SharedCluster shared)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly FakeTimeProvider _time = new();
    private readonly Channel<Handler> _begun = Channel.CreateUnbounded<Handler>();
    private QueueDefinition<int> _jobs = new(NewName()) { MaxAttempts = 1 };

    private HarmonyCollections Collections
    {
        get => field ??= With(shared.WithoutData);
        set;
    }

    private HarmonyQueue<int> Jobs => Collections.Open(_jobs);

    [Fact]
    [Trait("Speed", "Slow")]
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
    [Trait("Speed", "Slow")]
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
        Collections = With(node.Connect(shared.Route));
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
        Collections = With(node.Connect(shared.Route));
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
    [Trait("Speed", "Slow")]
    public async Task ItemsBehindQuickOnes_AreNotClaimedInAdvance_SoACancelledOneNeverBegins()
    {
        _jobs = new(NewName());
        await Task.WhenAll(Enumerable.Range(10, 40).Select(i => Jobs.EnqueueAsync(i, id: $"{i}").AsTask()));
        using IHost host = await StartAsync(TimeSpan.Zero, concurrency: 1);
        for (int item = 10; item < 50; item += 2)
        {
            Handler handler = await NextAsync();
            Assert.Equal(item, handler.Delivery.Item);
            Assert.True(await Jobs.CancelAsync($"{item + 1}"));
            handler.Done.SetResult();
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Timeout_FailsTheAttempt_EvenIfTheHandlerReturns()
    {
        await EnqueueAsync(1);
        using IHost host = await StartAsync(Limit, timeout: TimeSpan.FromSeconds(5));
        (await NextAsync()).ReturnsWhenCancelled = true;

        _time.Advance(TimeSpan.FromSeconds(5));
        await host.StopAsync();

        Assert.StartsWith("TimeoutException", (await Jobs.DeadLettersAsync().SingleAsync()).LastError);
    }

    [Theory]
    [InlineData(null, 30)]
    [InlineData(45, 45)]
    [Trait("Speed", "Slow")]
    public async Task Handler_ThatRunsForLong_DegradesTheHealth_UntilItReturns(int? timeoutMinutes, int limitMinutes)
    {
        await EnqueueAsync(1);
        using IHost host = await StartAsync(
            Limit, concurrency: 1, timeout: timeoutMinutes is { } minutes ? TimeSpan.FromMinutes(minutes) : null);
        HealthCheckService health = host.Services.GetRequiredService<HealthCheckService>();
        Handler handler = await NextAsync();
        var end = new TaskCompletionSource();
        handler.CleanUp = end.Task;

        _time.Advance(TimeSpan.FromMinutes(limitMinutes) - TimeSpan.FromSeconds(1));
        Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync()).Status);
        _time.Advance(TimeSpan.FromSeconds(1));

        HealthReportEntry stuck = (await health.CheckHealthAsync()).Entries["harmonydb.handlers"];
        Assert.Equal(HealthStatus.Degraded, stuck.Status);
        Assert.Contains($"{nameof(Handler)} of {_jobs.Name}", stuck.Description, StringComparison.Ordinal);
        Assert.Equal(timeoutMinutes is not null, handler.Token.IsCancellationRequested);
        handler.Done.SetResult();
        end.SetResult();
        await Poll.UntilAsync(
            "it is healthy", async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy);
        await host.StopAsync();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task LoneNode_RetriesOnItsClockAlone_AndCountsAHandlersOwnRetryAsAFailure()
    {
        _jobs = new(NewName()) { MaxAttempts = 3 };
        using var telemetry = new WorkTelemetry(_jobs.Name);
        await EnqueueAsync(1);
        using IHost host = await StartAsync(Limit);
        for (int attempt = 0; attempt < 3; attempt++)
        {
            _time.Advance(TimeSpan.FromSeconds(attempt));
            Handler handler = await NextAsync();
            await Jobs.RetryAsync(attempt == 0 ? await Jobs.DeferAsync(handler.Delivery, Limit) : handler.Delivery);
            handler.Done.SetResult();
            await Poll.UntilAsync("it is measured", () => Durations().Count > attempt);
        }

        Assert.Equal(Enumerable.Repeat("failed 0", 3), Durations());
        Assert.Equal(Enumerable.Repeat(ActivityStatusCode.Error, 3), telemetry.Spans.Select(span => span.Status));

        List<string> Durations() => telemetry.Recorded("harmonydb.queue.attempt.duration ");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Speed", "Slow")]
    public async Task LastAttempts_WaitForABusyNodeUntilItIsGone_AndHoldUpNothing(bool crashes)
    {
        _jobs = new(NewName()) { MaxAttempts = 2, RetryDelay = TimeSpan.Zero };
        var options = new CollectionOptions { TimeProvider = _time, NodeName = "other" };
        QueueStore store = new HarmonyCollections(shared.Database, options).Open(_jobs).Store;
        using var busy = new Claimer(store, store.NewWorker(2, Limit));
        await EnqueueAsync(300);
        await Poll.UntilAsync("the other is listed", async () => (await RosterAsync())?.Version == 1);
        using IHost host = await StartAsync(TimeSpan.Zero, concurrency: 16);
        for (int i = 0; i < 300; i++)
        {
            (await NextAsync()).Done.SetException(new IOException("no line"));
        }

        await Poll.UntilAsync("all have failed", async () => (await RosterAsync())?.Version == 2
            && await Jobs.ScanAsync("", default).AllAsync(item => item.LastError is not null));
        _time.Advance(WorkerRules.HeadStart);
        await Poll.UntilAsync("the other was asked, and answered", async () => (await RosterAsync())?.Version == 4);
        await Jobs.EnqueueAsync(0);
        Assert.Equal(0, (await NextAsync()).Delivery.Item);

        busy.Dispose();
        await (crashes ? Task.CompletedTask : busy.LeaveAsync());
        Assert.Equal(crashes ? 4 : 5, (await RosterAsync())?.Version);
        await Poll.UntilAsync("a last attempt begins", () =>
        {
            _time.Advance(TimeSpan.FromSeconds(2));
            return _begun.Reader.TryRead(out Handler? handler) && handler.Delivery.Item > 0;
        });

        async Task<KeyValue?> RosterAsync() =>
            (await shared.Database.RangeAsync(new RangeRequest(store.Keys.Workers))).KeyValues.SingleOrDefault();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task DelayedItem_BeginsATrace_ThatLinksToItsSender()
    {
        using var telemetry = new WorkTelemetry(_jobs.Name);
        using Activity request = new Activity("request").Start();
        await Jobs.EnqueueAsync(1, _time.GetUtcNow() + Limit);
        request.Stop();
        _time.Advance(Limit);

        using IHost host = await StartAsync(Limit);
        (await NextAsync()).Done.SetResult();
        await host.StopAsync();

        Activity span = Assert.Single(telemetry.Spans);
        Assert.NotEqual(request.TraceId, span.TraceId);
        Assert.Equal(request.SpanId, Assert.Single(span.Links).Context.SpanId);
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
    [Trait("Speed", "Slow")]
    public async Task ItemThatKillsItsProcess_RunsApartFromOtherSuspects_AndIsTheOnlyDeadLetter()
    {
        _jobs = new(NewName()) { MaxAttempts = 4 };
        await EnqueueAsync(3);
        Assert.Equal([1, 2, 3], await CrashAsync());
        Assert.Equal([1, 2, 3], await CrashAsync());

        Assert.Equal([1], await CrashAsync());
        using (IHost host = await StartAsync(Limit))
        {
            (await NextAsync()).Done.SetResult();
            Handler last = await NextAsync();
            Assert.Equal((3, 2), (last.Delivery.Item, await Jobs.CountAsync()));
            Assert.Empty(await ClaimAsync(Jobs));
            await Jobs.EnqueueAsync(4);

            // The suspect has the worker to itself for this long.
            _time.Advance(TimeSpan.FromSeconds(30));
            Handler fresh = await NextAsync();
            Assert.Equal(4, fresh.Delivery.Item);
            fresh.Done.SetResult();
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
        await ClaimAsync(With(CountedDatabase.Of(shared.Database).Database).Open(_jobs));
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
    [Trait("Speed", "Slow")]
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

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Gauges_OfAnOrderedQueue_CountWaitingItems_AndABoundedNumberOfHeldKeys()
    {
        const int Bound = HeldKeyScan.MaxSampleRecords;
        _jobs = new(_jobs.Name) { MaxAttempts = 1, OrderedBy = item => $"{item}" };
        await Task.WhenAll(Enumerable.Repeat(1, 3).Select(i => Jobs.EnqueueAsync(i).AsTask()));
        await Jobs.RetryAsync(await Jobs.ReceiveAsync(Limit).FirstAsync());

        // A worker's first attempt holds no key, but is one of the records that are read.
        await Task.WhenAll(Enumerable.Repeat(2, 2).Select(i => Jobs.EnqueueAsync(i).AsTask()));
        Assert.Equal([2], await ClaimAsync(Jobs));
        DateTimeOffset later = _time.GetUtcNow().AddDays(1);
        await Task.WhenAll(Enumerable.Range(3, Bound).Select(i => Jobs.EnqueueAsync(i, later).AsTask()));

        using var telemetry = new WorkTelemetry(_jobs.Name);
        Assert.Equal(
            [
                "dead_letters 1", $"depth {Bound + 4}", "due.age 0",
                "held.items dead_letter 2", "held.items delay 0", "held.items retry 0",
                "held.keys dead_letter 1", $"held.keys delay {Bound - 1}", "held.keys retry 0",
            ],
            await telemetry.GaugesAsync(Collections, "harmonydb.queue."));
    }

    // What one round claims for a lone worker.
    private static async Task<List<int>> ClaimAsync(HarmonyQueue<int> queue)
    {
        var demand = new Demand(Limit, () => 8);
        WorkerRules rules = queue.Store.NewWorker(queue.Store.Retries.MaxAttempts, Limit);
        rules.Roster.Update([], queue.Store.Now);
        var round = new ClaimRound(queue.Store, rules);
        round.NoteNewWatch();
        await round.RunAsync([demand], default);
        demand.Done.TrySetResult([]);
        return (await demand.Done.Task).ConvertAll(claim => queue.DeliveryOf(claim).Item);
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
        builder.Services.AddHealthChecks();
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

        public CancellationToken Token { get; private set; }

        /// <summary>What it waits for at its end, whatever its token says.</summary>
        public Task CleanUp { get; set; } = Task.CompletedTask;

        public async Task HandleAsync(Delivery<int> delivery, CancellationToken cancellationToken)
        {
            _ = delivery.Item;
            (Delivery, Token) = (delivery, cancellationToken);
            begun.Writer.TryWrite(this);
            try
            {
                await Done.Task.WaitAsync(cancellationToken);
            }
            catch (OperationCanceledException) when (ReturnsWhenCancelled)
            {
                // Like a loop that ends on IsCancellationRequested.
            }
            finally
            {
                await CleanUp;
            }
        }

        public void Dispose() => IsDisposed = true;
    }

    [Collection(nameof(ConnectedCluster))]
    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedCluster shared) : WorkerTests(shared);
}
