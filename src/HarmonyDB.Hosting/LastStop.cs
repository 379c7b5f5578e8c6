using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Hosting;

/// <summary>Stops the databases after all of the host's services, in whatever order those were added.</summary>
internal sealed class LastStop(IServiceProvider provider) : IHostedLifecycleService
{
    private Lazy<Func<Task>?>? _stopSystem;
    private HarmonyDbHost? _host;

    /// <summary>Adds it as the first service, which the host stops last.</summary>
    public static void Register(IServiceCollection services)
    {
        if (!services.Any(service => !service.IsKeyedService && service.ImplementationType == typeof(LastStop)))
        {
            services.Insert(0, ServiceDescriptor.Singleton<IHostedService, LastStop>());
        }
    }

    // A host can be stopped twice at once, as by WebApplicationFactory, and the faster stop disposes the services.
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        IHostedService[] services = [.. provider.GetServices<IHostedService>()];
        _stopSystem = new(() => AkkaStop.TakeOver(services));
        _host = provider.GetService<HarmonyDbHost>();
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        _ = _stopSystem?.Value;
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (_stopSystem?.Value is { } stopSystem)
        {
            await stopSystem().ConfigureAwait(false);
        }

        if (_host is not null)
        {
            await _host.StopAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }
}
