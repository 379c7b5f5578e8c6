using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>Steering jobs, their history, timeouts and dead letters.</summary>
internal sealed class SteeringRows() : RowSet("0.6.0")
{
    private static readonly QueueDefinition<string> Labels = new("labels") { MaxAttempts = 1 };
    private static readonly QueueDefinition<string> Posters = new("posters") { MaxAttempts = 1 };
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromMilliseconds(100);

    private HarmonyJobs Jobs => Services.GetRequiredService<HarmonyJobs>();

    private HarmonyCollections Collections => Services.GetRequiredService<HarmonyCollections>();

    public override void AddServices(IServiceCollection services, NodeSettings node, RowSet[] sets) => services
        .AddHarmonyJob<Printer>("prints")
        .AddHarmonyJob<Printer>("rests", new CronSchedule("30 2 29 2 *", "Europe/Berlin"))
        .AddHarmonyJob<Printer>("jams", options => options.MaxAttempts = 1)
        .AddHarmonyJob<Printer>("hangs", options => (options.MaxAttempts, options.Timeout) = (1, ShortTimeout))
        .AddHarmonyWorker<string, Printer>(Labels)
        .AddHarmonyWorker<string, Printer>(Posters, options => options.Timeout = ShortTimeout);

    public override IEnumerable<Row> Rows()
    {
        yield return new("job/requested", () => Jobs.RunNowAsync("prints"), () => StateAsync("prints"));
        yield return new("job/failed", () => Jobs.RunNowAsync("jams"), () => StateAsync("jams"));
        yield return new("job/timeout", () => Jobs.RunNowAsync("hangs"), () => StateAsync("hangs"));
        yield return new("job/paused", () => Jobs.PauseAsync("rests"), async () =>
        {
            HarmonyJobStatus paused = (await Jobs.GetAsync("rests"))!;
            await Jobs.ResumeAsync("rests");
            HarmonyJobStatus resumed = await Jobs.WaitAsync("rests");
            await Jobs.PauseAsync("rests");
            return (paused.IsPaused, paused.Schedule, paused.TimeZone, resumed.IsPaused, resumed.NextRun?.Day);
        });
        yield return new("job/unknown", async () =>
            (await Jobs.GetAsync("absent"), await Row.FailureOfAsync(() => Jobs.RunNowAsync("absent"))));

        HarmonyQueue<string> labels = Collections.Open(Labels);
        yield return new("queue/last-attempt", async () => await labels.EnqueueAsync("jams"), async () =>
        {
            QueueItem<string> dead = await DeadLetterAsync(labels);
            FailedAttempt attempt = dead.LastAttempt!;
            return (dead.Item, dead.LastError, attempt.Node != "", attempt.Duration.HasValue,
                attempt.StackTrace?.Contains(nameof(Printer), StringComparison.Ordinal));
        });
        yield return new("queue/timeout-requeue-and-discard", async () =>
        {
            HarmonyQueue<string> posters = Collections.Open(Posters);
            await posters.EnqueueAsync("hangs");
            string? error = TypeOf((await DeadLetterAsync(posters)).LastError);
            long requeued = await posters.RequeueAllAsync();
            await DeadLetterAsync(posters);
            return (error, requeued, await posters.DiscardAllAsync(), await posters.DeadLettersAsync().CountAsync());
        });
    }

    private static string? TypeOf(string? error) => error?.Split(':')[0];

    private static async Task<QueueItem<string>> DeadLetterAsync(HarmonyQueue<string> queue)
    {
        while (!await queue.DeadLettersAsync().AnyAsync())
        {
            await Task.Delay(20);
        }

        return await queue.DeadLettersAsync().SingleAsync();
    }

    private async Task<object?> StateAsync(string name)
    {
#if EARLIER_RELEASE
        // Up to 0.7.0, the wait can end before a requested run has begun.
        while ((await Jobs.WaitAsync(name)).LastRun is null)
        {
            await Task.Delay(20);
        }
#endif
        HarmonyJobStatus status = await Jobs.WaitAsync(name);
        return (status.Schedule, status.NextRun, status.IsGivenUp, status.LastSuccess.HasValue,
            (await Jobs.HistoryAsync(name)).Select(run => $"{run.Attempt} {run.Outcome} {TypeOf(run.Error)}"));
    }

    private sealed class Printer : IRecurringJob, IQueueHandler<string>
    {
        public Task RunAsync(JobRun run, CancellationToken cancellationToken) => DoAsync(run.Name, cancellationToken);

        public Task HandleAsync(Delivery<string> delivery, CancellationToken cancellationToken) =>
            DoAsync(delivery.Item, cancellationToken);

        private static Task DoAsync(string behavior, CancellationToken token) => behavior switch
        {
            "jams" => throw new IOException("The paper is jammed."),
            "hangs" => Task.Delay(Timeout.Infinite, token),
            _ => Task.CompletedTask,
        };
    }
}
