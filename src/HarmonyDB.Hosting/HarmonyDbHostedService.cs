using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Hosting;

/// <summary>Starts a node with its host. <see cref="LastStop"/> stops it.</summary>
internal sealed class HarmonyDbHostedService : IHostedService
{
    private readonly HarmonyDbHost _host;
    private readonly HarmonyDbHostOptions _options;
    private readonly IHostApplicationLifetime _lifetime;

    /// <summary>Creates the service; the host does.</summary>
    public HarmonyDbHostedService(HarmonyDbHost host, HarmonyDbHostOptions options, IHostApplicationLifetime lifetime)
    {
        _host = host;
        _options = options;
        _lifetime = lifetime;
    }

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (_host.IsUsed && _host.Database is HarmonyDb database && _options.StopsHostOnFailure)
        {
            StopOnFailure(database, _lifetime);
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Stops the host, with an exit code, when the node fails.</summary>
    public static void StopOnFailure(HarmonyDb node, IHostApplicationLifetime? lifetime) =>
        node.Completion.ContinueWith(
            completion =>
            {
                if (completion.Result.Failed)
                {
                    // For supervisors that restart a process only after a failure, as systemd's Restart=on-failure
                    // does.
                    Environment.ExitCode = Environment.ExitCode == 0 ? 1 : Environment.ExitCode;
                    lifetime?.StopApplication();
                }
            },
            TaskScheduler.Default);
}
