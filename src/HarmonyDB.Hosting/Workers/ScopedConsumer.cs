using HarmonyDB.Client;
using HarmonyDB.Collections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting;

/// <summary>A consumer whose handler is a scoped service. It logs under the handler's name.</summary>
internal abstract partial class ScopedConsumer<TItem, THandler>(
    IServiceProvider services, HarmonyQueue<TItem> queue, TimeSpan claimFor, int maxPrefetch = 0)
    : QueueConsumer<TItem>(queue, claimFor, maxPrefetch)
    where THandler : class
{
    protected ILogger Logger { get; } = services.GetRequiredService<ILogger<THandler>>();

    protected async Task InScopeAsync(Func<THandler, Task> call, CancellationToken token)
    {
        // A handler that blocks must hold up neither the claiming nor its own renewal.
        await Task.Yield();
        BackgroundWork.End();
        AsyncServiceScope scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await call(scope.ServiceProvider.GetRequiredService<THandler>()).ConfigureAwait(false);

            // A cancelled handler may have returned with its work half done.
            token.ThrowIfCancellationRequested();
        }
    }

    protected override void LogWarning(Exception cause, string message) =>
        Log(Logger, LogLevel.Warning, cause, message);

    protected override void LogError(Exception? cause, string message) => Log(Logger, LogLevel.Error, cause, message);

    [LoggerMessage(Message = "{Problem}")]
    private static partial void Log(ILogger logger, LogLevel level, Exception? cause, string problem);
}
