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

    private HarmonyCollections With(IHarmonyDb db) => new(db, new CollectionOptions { TimeProvider = _time });

    private Task<Handler> NextAsync() => _begun.Reader.ReadAsync().AsTask().WaitAsync(Limit);

    private Task<string[]> EnqueueAsync(int count) =>
        Task.WhenAll(Enumerable.Range(1, count).Select(i => Jobs.EnqueueAsync(i, id: $"{i}").AsTask()));

    private async Task<IHost> StartAsync(TimeSpan drain, int concurrency = 2)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(Collections).AddSingleton(_begun).AddHarmonyWorker<int, Handler>(
            _jobs, options => (options.MaxConcurrency, options.DrainTimeout) = (concurrency, drain));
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
