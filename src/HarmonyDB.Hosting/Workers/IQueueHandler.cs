using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>Handles the items of a queue for <c>AddHarmonyWorker</c>. Each item has its own service scope.</summary>
/// <typeparam name="T">The type of the items.</typeparam>
public interface IQueueHandler<T>
{
    /// <summary>Handles an item, at least once. Returning acknowledges it, and an exception retries it.</summary>
    /// <remarks>
    /// The worker leaves an item alone that the handler has acknowledged, retried or deferred. For writes that happen
    /// exactly once, acknowledge it at the end of their transaction.
    /// Returning after the token was cancelled does not acknowledge the item.
    /// </remarks>
    /// <param name="delivery">The item. Its claim is renewed until the task ends.</param>
    /// <param name="cancellationToken">Cancelled by a lost claim, the timeout, or the end of the time to drain.</param>
    Task HandleAsync(Delivery<T> delivery, CancellationToken cancellationToken);
}
