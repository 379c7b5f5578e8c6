using HarmonyDB.Client;
using HarmonyDB.Collections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace HarmonyDB.Hosting;

/// <summary>A job that this host declares.</summary>
internal sealed record DeclaredJob(string? Database, string Name);

/// <summary>Is Degraded while one of this host's jobs is given up or overdue, and never Unhealthy.</summary>
internal sealed class JobHealthCheck(IServiceProvider services) : IHealthCheck
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1.5);

    /// <summary>Adds the check to the host's, if it has any. It lacks the tag <c>ready</c>.</summary>
    public static void Register(IServiceCollection services) => services.Configure<HealthCheckServiceOptions>(
        options => options.Registrations.Add(new HealthCheckRegistration(
            "harmonydb.jobs", provider => new JobHealthCheck(provider), HealthStatus.Degraded, ["harmonydb", "jobs"])));

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        BackgroundWork.Begin();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Timeout);
        try
        {
            HarmonyJobStatus?[] jobs = await Task.WhenAll(services.GetServices<DeclaredJob>().Select(job =>
                    services.GetRequiredKeyedService<HarmonyJobs>(job.Database).GetAsync(job.Name, limit.Token)))
                .ConfigureAwait(false);
            string problems = string.Join('\n', jobs.Select(ProblemOf).OfType<string>());
            return problems.Length > 0
                ? HealthCheckResult.Degraded(problems)
                : HealthCheckResult.Healthy("No job is given up or overdue.");
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            return HealthCheckResult.Degraded($"The jobs cannot be read: {e.Message}", e);
        }
    }

    // Without the error's text, since health endpoints often need no login.
    private static string? ProblemOf(HarmonyJobStatus? job) => job switch
    {
        { IsOverdue: true } => $"The job \"{job.Name}\" is overdue. See: harmony jobs list",
        { IsGivenUp: true, IsPaused: false } =>
            $"The job \"{job.Name}\" gave up a run. See: harmony jobs history {job.Name}",
        _ => null,
    };
}
