using Akka.Hosting;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Guides;

/// <summary>Examples of docs/guide/jobs.md.</summary>
internal static class JobExamples
{
    public static void SetUp(IHostApplicationBuilder builder)
    {
        builder.Services.AddHarmonyDb();
        builder.Services.AddAkka("shop", akka => akka
            .WithHarmonyDb(db => db.DataDirectory = "data")
            .WithHarmonyCollections());
        builder.Services.AddHarmonyJob<Report>("report", new CronSchedule("30 2 * * *", "Europe/Berlin"));
    }

    public static void EtcdApi(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyDb().WithHarmonyCollections().WithEtcdApi("http://127.0.0.1:2379");
    }

    public static void Options(IHostApplicationBuilder builder)
    {
        builder.Services.AddHarmonyJob<Report>("report", "30 2 * * *", job => job.Timeout = TimeSpan.FromHours(1));
    }

    internal sealed class Report(SalesReports reports) : IRecurringJob
    {
        public Task RunAsync(JobRun run, CancellationToken cancellationToken) =>
            reports.SendAsync(until: run.Due, cancellationToken);
    }

    internal abstract class SalesReports
    {
        public abstract Task SendAsync(DateTimeOffset until, CancellationToken cancellationToken);
    }
}
