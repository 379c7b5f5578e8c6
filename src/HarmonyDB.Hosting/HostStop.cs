using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Hosting;

/// <summary>
/// Notes that the host has begun to stop its services. <c>StopApplication</c> only asks for that, and nothing responds
/// unless <c>Main</c> is in <c>RunAsync</c> or <c>WaitForShutdownAsync</c>.
/// </summary>
internal sealed class HostStop : IHostedLifecycleService
{
    private volatile bool _hasBegun;

    public bool HasBegun => _hasBegun;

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
}
