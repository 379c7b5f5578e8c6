using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Fixtures;

/// <summary>The jobs in <c>files.tar.gz</c>, named after their state. Their writer and tests share this file.</summary>
internal static class ReleasedJobs
{
    private const string EverySecond = "* * * * * *";

    public static void AddJobs(this IServiceCollection services, Action<JobRun> work) => services
        .AddSingleton(new Job(work))
        .AddHarmonyJob<Job>("waiting", ReleasedSite.LeapDays)
        .AddHarmonyJob<Job>("failed", EverySecond, options => options.RetryDelay = TimeSpan.FromMinutes(5))
        .AddHarmonyJob<Job>("crashed", EverySecond);

    private sealed class Job(Action<JobRun> work) : IRecurringJob
    {
        public Task RunAsync(JobRun run, CancellationToken cancellationToken) =>
            Task.Run(() => work(run), cancellationToken);
    }
}
