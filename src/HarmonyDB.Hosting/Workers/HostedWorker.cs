using HarmonyDB.Collections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Hosting;

/// <summary>Runs until it is stopped and has drained. <paramref name="abort"/> cancels its handlers.</summary>
internal delegate Task WorkerLoop(CancellationToken stop, CancellationToken abort);

/// <summary>Runs the loop of a worker or a job while all other hosted services run.</summary>
internal sealed class HostedWorker(
    IServiceProvider services, string title, HarmonyWorkerOptions options, Func<HarmonyCollections, WorkerLoop> create)
    : IHostedLifecycleService, IDisposable
{
    // For cancelled handlers to end, and their items to be released.
    private static readonly TimeSpan AbortTimeout = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _abort = new();
    private Task _running = Task.CompletedTask;

    /// <summary>Whether the host has begun to stop it.</summary>
    public bool IsStoppedByHost { get; private set; }

    public bool IsRunning => !_running.IsCompleted;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        HarmonyCollections collections = services.GetKeyedService<HarmonyCollections>(options.Database)
            ?? throw new InvalidOperationException(
                $"{title} needs the service HarmonyCollections. Call WithHarmonyCollections, "
                + "and services.AddHarmonyDb() if the callback of AddAkka has a block body.");
        WorkerLoop loop = create(collections);
        _running = Background.RunAsync(() => loop(_stop.Token, _abort.Token));
        _ = Background.RunAsync(() => WorkGauges.RunAsync(collections, options.Database, _stop.Token));

        // The host stops its services in turn; this makes all workers drain at the same time.
        services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.Register(() =>
        {
            _stop.Cancel();
            _abort.CancelAfter(options.DrainTimeout);
        });
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        IsStoppedByHost = true;
        services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        return DrainAsync(cancellationToken);
    }

    /// <summary>Waits for the handlers until their time to drain or a token ends, and then cancels them.</summary>
    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        _ = _stop.CancelAsync();
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _abort.Token);
        await _running.WaitAsync(over.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ = _abort.CancelAsync();
        await _running.WaitAsync(AbortTimeout, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        _stop.Cancel();
        _ = _abort.CancelAsync();
    }
}
