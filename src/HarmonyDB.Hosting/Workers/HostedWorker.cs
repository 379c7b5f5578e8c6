using HarmonyDB.Client;
using HarmonyDB.Collections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting;

/// <summary>Runs a handler for a queue's items while all other hosted services run.</summary>
internal sealed partial class HostedWorker<TItem, THandler>(
    IServiceProvider services, QueueDefinition<TItem> queue, HarmonyWorkerOptions options)
    : IHostedLifecycleService, IDisposable
    where THandler : class, IQueueHandler<TItem>
{
    // For cancelled handlers to end, and their items to be released.
    private static readonly TimeSpan AbortTimeout = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _abort = new();
    private Task _running = Task.CompletedTask;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        HarmonyCollections collections = services.GetKeyedService<HarmonyCollections>(options.Database)
            ?? throw new InvalidOperationException(
                $"The worker of \"{queue.Name}\" needs the service HarmonyCollections. Call WithHarmonyCollections, "
                + "and services.AddHarmonyDb() if the callback of AddAkka has a block body.");
        var consumer = new Consumer(services, collections.Open(queue), options);
        _running = Background.RunAsync(() => consumer.RunAsync(_stop.Token, _abort.Token));

        // The host stops its services in turn; this makes all workers drain at the same time.
        services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.Register(() =>
        {
            _stop.Cancel();
            _abort.CancelAfter(options.DrainTimeout);
        });
        return Task.CompletedTask;
    }

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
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

    [LoggerMessage(Message = "{Problem}")]
    private static partial void Log(ILogger logger, LogLevel level, Exception? cause, string problem);

    private sealed class Consumer(IServiceProvider services, HarmonyQueue<TItem> queue, HarmonyWorkerOptions options)
        : QueueConsumer<TItem>(queue, options.ClaimFor)
    {
        private readonly ILogger _log = services.GetRequiredService<ILogger<THandler>>();

        protected override int Limit => options.MaxConcurrency;

        protected override async Task HandleAsync(Delivery<TItem> delivery, CancellationToken token)
        {
            // A handler that blocks must hold up neither the claiming nor its own renewal.
            await Task.Yield();
            BackgroundWork.End();
            AsyncServiceScope scope = services.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
            {
                await scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(delivery, token)
                    .ConfigureAwait(false);

                // A cancelled handler may have returned with its work half done.
                token.ThrowIfCancellationRequested();
            }
        }

        protected override void LogWarning(Exception cause, string message) =>
            Log(_log, LogLevel.Warning, cause, message);

        protected override void LogError(Exception? cause, string message) => Log(_log, LogLevel.Error, cause, message);
    }
}
