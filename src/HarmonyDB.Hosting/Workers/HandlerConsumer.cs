using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>Gives each item of a queue to an <see cref="IQueueHandler{T}"/>.</summary>
internal sealed class HandlerConsumer<TItem, THandler>(
    IServiceProvider services, HarmonyQueue<TItem> queue, HarmonyWorkerOptions options)
    : ScopedConsumer<TItem, THandler>(services, queue, options.ClaimFor, options.MaxPrefetch)
    where THandler : class, IQueueHandler<TItem>
{
    protected override int Limit => options.MaxConcurrency;

    protected override int MaxUnacknowledged => options.MaxConcurrency;

    protected override Task HandleAsync(Delivery<TItem> delivery, CancellationToken token) =>
        InScopeAsync(handler => handler.HandleAsync(delivery, token), token);
}
