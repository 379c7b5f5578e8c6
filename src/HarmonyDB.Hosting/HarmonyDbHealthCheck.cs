using HarmonyDB.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace HarmonyDB.Hosting;

/// <summary>Healthy: this node can serve a linearizable read. Degraded: only what it has applied. Unhealthy: it has stopped.</summary>
internal sealed class HarmonyDbHealthCheck : IHealthCheck
{
    private static readonly byte[] AnyKey = "health"u8.ToArray();
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1.5);

    private readonly IHarmonyDb _database;
    private readonly Func<string?> _shortage;

    /// <summary>Creates the check.</summary>
    /// <param name="database">What it reads from.</param>
    /// <param name="shortage">The members that the database is waiting for, with the remedy; null if none.</param>
    public HarmonyDbHealthCheck(IHarmonyDb database, Func<string?> shortage)
    {
        _database = database.WithTimeout(Timeout);
        _shortage = shortage;
    }

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        try
        {
            await _database.GetAsync(AnyKey, cancellationToken: cancellationToken).ConfigureAwait(false);
            return HealthCheckResult.Healthy();
        }
        catch (NodeStoppedException stopped)
        {
            return HealthCheckResult.Unhealthy(stopped.Message, stopped);
        }
        catch (HarmonyException failure)
        {
            return HealthCheckResult.Degraded(_shortage() ?? failure.Message, failure);
        }
    }
}
