using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Hosting;

/// <summary>
/// Notes that the host has begun to stop its services. <c>StopApplication</c> only asks for that, and nothing responds
/// unless <c>Main</c> is in <c>RunAsync</c> or <c>WaitForShutdownAsync</c>.
/// </summary>
internal sealed class HostStop : IHostedLifecycleService
{
    private volatile bool _hasBegun;

    /// <summary>Whether the host may be stopping the application's services, which may need the database.</summary>
    public static bool MayBeRunning(IHostedService[] services)
    {
        // The host calls lifecycle services in reverse order, so one that was added later can hide the stop.
        int index = Array.FindIndex(services, service => service is HostStop);
        IEnumerable<IHostedService> unseen = index < 0 ? services : services[index..].OfType<IHostedLifecycleService>();
        return unseen.Any(IsApplications) || services.Any(
            service => service is HostStop { _hasBegun: true } or HostedWorker { IsStoppedByHost: true });
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        _hasBegun = true;
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private static bool IsApplications(IHostedService service) =>
        service is not (HostStop or LastStop or HostedWorker)
        && service.GetType().Namespace?.Split('.') is not (["Microsoft", ..] or ["Akka", "Hosting"]);
}
