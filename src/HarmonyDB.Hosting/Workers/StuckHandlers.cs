using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace HarmonyDB.Hosting;

/// <summary>
/// The calls of a host's workers and jobs that have run for too long, and the health check that names them.
/// Thread-safe.
/// </summary>
internal sealed class StuckHandlers : IHealthCheck
{
    /// <summary>How long a handler may run, unless its timeout is longer.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);

    private readonly ConcurrentDictionary<Call, string> _calls = new();

    /// <summary>Adds the service once, and its check to the host's. That lacks the tag <c>ready</c>.</summary>
    public static void Register(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(StuckHandlers)))
        {
            return;
        }

        var handlers = new StuckHandlers();
        services.AddSingleton(handlers).Configure<HealthCheckServiceOptions>(options => options.Registrations.Add(
            new HealthCheckRegistration("harmonydb.handlers", handlers, HealthStatus.Degraded, ["harmonydb"])));
    }

    /// <summary>Watches a call until the result is disposed.</summary>
    /// <param name="limit">When the call counts as stuck.</param>
    /// <param name="time">The clock.</param>
    /// <param name="report">Runs at the limit, and returns the text for the health check.</param>
    public IDisposable Watch(TimeSpan limit, TimeProvider time, Func<string> report) =>
        new Call(_calls, limit, time, report);

    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        string problems = string.Join('\n', _calls.Values.Distinct().Order(StringComparer.Ordinal));
        return Task.FromResult(
            problems is "" ? HealthCheckResult.Healthy("No handler is stuck.") : HealthCheckResult.Degraded(problems));
    }

    private sealed class Call : IDisposable
    {
        private readonly ConcurrentDictionary<Call, string> _stuck;
        private readonly CancellationTokenSource _timer;
        private readonly CancellationTokenRegistration _report;

        public Call(ConcurrentDictionary<Call, string> stuck, TimeSpan limit, TimeProvider time, Func<string> report)
        {
            _stuck = stuck;
            _timer = new CancellationTokenSource(limit, time);
            _report = _timer.Token.Register(() => stuck[this] = report());
        }

        public void Dispose()
        {
            // This waits for a report in progress, so none is added after the removal.
            _report.Dispose();
            _timer.Dispose();
            _stuck.TryRemove(this, out _);
        }
    }
}
