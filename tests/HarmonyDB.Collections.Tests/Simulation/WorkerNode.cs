using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HarmonyDB.Collections.Tests;

/// <summary>A simulated node, which runs the product's consumers, and is their handler.</summary>
internal sealed class WorkerNode(WorkerWorld world, string name, HarmonyWorkerOptions options)
    : IQueueHandler<int>, IRecurringJob
{
    private readonly List<Work> _running = [];
    private SimulatedProcess _process = new(world.Loop) { HasEnded = true };
    private HarmonyCollections? _collections;
    private Action? _stop;

    /// <summary>What each attempt throws at once; null on a sound node.</summary>
    public Func<Exception>? Fault { get; set; }

    public TimeSpan Skew { get; set; }

    public SimulatedDatabase.Link Link { get; set; } = new(1);

    /// <summary>The seconds until it starts again after its process has ended; null for never.</summary>
    public double? RestartsAfter { get; set; } = 2;

    /// <summary>If set, it also runs a job that is due every minute, and takes an hour.</summary>
    public HarmonyJobOptions? Job { get; set; }

    public int JobAttempts { get; private set; }

    public bool HasEnded => _process.HasEnded;

    /// <summary>Since when it has been claiming, with a free slot, and has begun nothing.</summary>
    public TimeSpan? IdleSince
    {
        get => _stop is null || _running.Count == options.MaxConcurrency ? null : field;
        private set;
    }

    public void Break() => Fault = () => new IOException("The mail server is down.");

    public void Start()
    {
        _process = new SimulatedProcess(world.Loop, Skew);
        _collections = world.Database.Connect(_process, name, Link);
        IdleSince = world.Now;
        world.Observe(_process.RunAsync(RunHostAsync));
    }

    public void Stop()
    {
        _stop?.Invoke();
        _stop = null;
    }

    public void Kill()
    {
        if (!HasEnded)
        {
            (_process.HasEnded, _stop) = (true, null);
            _running.Clear();
            if (RestartsAfter is { } seconds)
            {
                world.Loop.After(TimeSpan.FromSeconds(seconds), Start);
            }
        }
    }

    public async Task HandleAsync(Delivery<int> delivery, CancellationToken cancellationToken)
    {
        Work work = world.Begin(delivery.Item, this);
        _running.Add(work);
        IdleSince = world.Now;
        world.Check(2, _running.Count <= options.MaxConcurrency, "an item was claimed without a free slot");
        try
        {
            if (_running.Count > 1 && _running.Exists(each => each.Does == Does.NeedAllMemory))
            {
                await CrashAsync();
            }

            await (Fault is null ? DoAsync(work, delivery, cancellationToken) : Task.FromException(Fault()));
        }
        finally
        {
            _running.Remove(work);
            IdleSince = world.Now;
        }
    }

    public Task RunAsync(JobRun run, CancellationToken cancellationToken)
    {
        JobAttempts++;
        return Fault is null ? _process.DelayAsync(TimeSpan.FromHours(1), cancellationToken) : throw Fault();
    }

    private Task CrashAsync()
    {
        Kill();
        return new TaskCompletionSource().Task;
    }

    private async Task DoAsync(Work work, Delivery<int> delivery, CancellationToken token)
    {
        token = work.IgnoresCancellation ? CancellationToken.None : token;
        bool hangs = work is { Does: Does.HangOnce, Attempts.Count: 1 };
        await _process.DelayAsync(TimeSpan.FromSeconds(hangs ? 3600 : work.Seconds), token);
        HarmonyQueue<int> queue = _collections!.Open(world.Definition);
        switch (work.Does)
        {
            case Does.Fail:
            case Does.FailOnce when !work.HasFailed:
                work.HasFailed = true;
                throw new InvalidOperationException("The item fails.");
            case Does.RetryTwice when delivery.Attempts < 3:
                await queue.RetryAsync(delivery, "Not yet.", token);
                return;
            case Does.DeferTwice when delivery.Attempts < 3:
                await queue.DeferAsync(delivery, TimeSpan.FromSeconds(1), token);
                return;
            case Does.EndProcess:
                await CrashAsync();
                return;
        }

        work.Succeeded ??= world.Now;
        if (work.Does == Does.AcknowledgeInTransaction)
        {
            await _collections.TransactAsync(scope => AcknowledgeAsync(scope, delivery), token);
            world.Check(1, ++work.Acknowledgements == 1, "an item was acknowledged twice");
        }
    }

    private async Task AcknowledgeAsync(ICollectionScope scope, Delivery<int> delivery)
    {
        if (world.Definition.OrderedBy is not null)
        {
            await scope.Open(WorkerWorld.Effects).SetAsync(delivery.Item, delivery.Item);
        }

        await scope.Open(world.Definition).AckAsync(delivery);
    }

    private async Task RunHostAsync()
    {
        using var stop = new CancellationTokenSource();
        using var abort = new CancellationTokenSource();
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton(this)
            .AddSingleton<StuckHandlers>()
            .AddSingleton<ILogger<WorkerNode>>(NullLogger<WorkerNode>.Instance)
            .BuildServiceProvider();
        _stop = () =>
        {
            _process.Soon(stop.Cancel);
            _process.After(options.DrainTimeout, abort.Cancel);
        };
        var worker = new HandlerConsumer<int, WorkerNode>(services, _collections!.Open(world.Definition), options);
        Task working = worker.RunAsync(stop.Token, abort.Token);
        if (Job is not null)
        {
            var job = new JobStore(_collections, "report", new JobSchedule("* * * * *", "UTC"), Job);
            await job.DeclareAsync(new JobDeclarer(job.Own, _process.Clock.GetUtcNow()), default);
            await new JobConsumer<WorkerNode>(services, job, Job).RunAsync(stop.Token, abort.Token);
        }

        await working;
        await HeldClaims.Of(_collections.Runner.Database).StopAsync(_process);
        Kill();
    }
}
