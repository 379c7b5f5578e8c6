using System.Reflection;
using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace HarmonyDB.Persistence;

/// <summary>
/// Makes a plugin's health check fail with the status that the application has passed to <c>WithHealthCheck</c>.
/// Akka.Hosting uses that only for a check that throws, and a plugin cannot see it.
/// </summary>
internal sealed class ChosenFailureStatus(IAkkaHealthCheck check, HealthStatus status) : IAkkaHealthCheck
{
    /// <summary>Changes the checks that a journal's or a snapshot store's builder has got.</summary>
    public static void Apply(object pluginBuilder)
    {
        Type builder = pluginBuilder.GetType();
        var registrations = builder.GetField("HealthCheckRegistrations", BindingFlags.Instance | BindingFlags.NonPublic)
            ?.GetValue(pluginBuilder) as IEnumerable<AkkaHealthCheckRegistration>;

        // Degraded is also what a call without a status passes.
        foreach (AkkaHealthCheckRegistration chosen in
            registrations?.Where(registration => registration.FailureStatus != HealthStatus.Degraded) ?? [])
        {
            Func<IServiceProvider, IAkkaHealthCheck> create = chosen.Factory;
            chosen.Factory = services =>
            {
                IAkkaHealthCheck created = create(services);
                bool isApplications = created.GetType().Assembly != builder.Assembly;
                return isApplications ? created : new ChosenFailureStatus(created, chosen.FailureStatus);
            };
        }
    }

    public async Task<HealthCheckResult> CheckHealthAsync(
        AkkaHealthCheckContext context, CancellationToken cancellationToken = default)
    {
        HealthCheckResult result = await check.CheckHealthAsync(context, cancellationToken).ConfigureAwait(false);
        return result.Status == HealthStatus.Healthy
            ? result
            : new HealthCheckResult(status, result.Description, result.Exception, result.Data);
    }
}
