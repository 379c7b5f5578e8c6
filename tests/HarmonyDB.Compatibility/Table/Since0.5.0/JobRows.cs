using System.Threading.Channels;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static HarmonyDB.Compatibility.Samples;

namespace HarmonyDB.Compatibility;

/// <summary>Recurring jobs. Each deployment is a host of its own on the run's database.</summary>
internal sealed class JobRows() : RowSet("0.5.0")
{
    private static readonly CronSchedule EverySecond = new("* * * * * *", "UTC");
    private static readonly CronSchedule Nightly = new("30 2 * * *", "Europe/Berlin");

    public override IEnumerable<Row> Rows()
    {
        // These occurrences never succeed, so each observation finds them again.
        yield return new("job/missed", () => DeclareInThePastAsync("missed"), async () =>
            (await RunsAsync("missed", Nightly, 1, fails: true)).Select(run => (run.Name, run.Due)).Single());
        yield return new("job/missed-by-both-schedules", () => DeclareInThePastAsync("moved"), async () =>
            (await RunsAsync("moved", new("@hourly", "UTC"), 1, fails: true))[0].Due);

        yield return new("job/succeeds", async () =>
            Progress(await RunsAsync($"{Guid.NewGuid()}", EverySecond, 2, fails: false)));
        yield return new("job/gives-up", async () =>
            Progress(await RunsAsync($"{Guid.NewGuid()}", EverySecond, 3, fails: true, maxAttempts: 2)));
        yield return new("job/declarations", async () => await Task.WhenAll(
            FailureOfAsync("a.B-c_1", "@daily"),
            FailureOfAsync("a b", "@daily"),
            FailureOfAsync("a", "daily"),
            FailureOfAsync("a", "0 0 30 2 *")));
    }

    private static string[] Progress(JobRun[] runs) =>
        [.. runs.Select(run => $"attempt {run.Attempt}, {(run.Due > runs[0].Due ? "later" : "first")} occurrence")];

    private static Task<string> FailureOfAsync(string name, string cron) =>
        Row.FailureOfAsync(() => Task.FromResult(new ServiceCollection().AddHarmonyJob<Job>(name, cron)));

    private async Task DeclareInThePastAsync(string name)
    {
        using IHost host = await StartAsync(new StoppedClock(), new Job(fails: true), name, Nightly, maxAttempts: 1);

        // docs/internals/format.md has the keys.
        byte[] item = Bytes($"/harmony/collections/harmony.jobs.{name}/q/");
        while ((await Db.RangeAsync(new RangeRequest(item, RangeEnd.OfPrefix(item)))).Count == 0)
        {
            await Task.Delay(20);
        }

        await host.StopAsync();
    }

    private async Task<JobRun[]> RunsAsync(string name, CronSchedule cron, int count, bool fails, int maxAttempts = 100)
    {
        var job = new Job(fails);
        using IHost host = await StartAsync(TimeProvider.System, job, name, cron, maxAttempts);
        JobRun[] runs = await job.Runs.Reader.ReadAllAsync().Take(count).ToArrayAsync();
        await host.StopAsync();
        return runs;
    }

    private async Task<IHost> StartAsync(TimeProvider time, Job job, string name, CronSchedule cron, int maxAttempts)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(new HarmonyCollections(Db, new CollectionOptions { TimeProvider = time }))
            .AddSingleton(job)
            .AddHarmonyJob<Job>(name, cron, options => options.MaxAttempts = maxAttempts);
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private sealed class StoppedClock : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => Opening;
    }

    private sealed class Job(bool fails) : IRecurringJob
    {
        public Channel<JobRun> Runs { get; } = Channel.CreateBounded<JobRun>(10);

        public Task RunAsync(JobRun run, CancellationToken cancellationToken)
        {
            Runs.Writer.TryWrite(run);
            return fails ? throw new IOException("The printer is offline.") : Task.CompletedTask;
        }
    }
}
