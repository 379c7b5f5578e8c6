using Akka.Actor;
using Akka.Event;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>After the start, rebuilds each outdated index, and warns of one that is not built.</summary>
internal static class IndexCheck
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    public static async Task RunAsync(ActorSystem system, HarmonyCollectionsOptions options)
    {
        BackgroundWork.Begin();
        var remaining = new Queue<IndexDefinition>(options.Indexes);
        while (remaining.TryPeek(out IndexDefinition? index) && !system.WhenTerminated.IsCompleted)
        {
            try
            {
                HarmonyCollections collections = HostedCollections.Collections(system, options.Database);
                await collections.CheckIndexAsync(index, default).ConfigureAwait(false);
                remaining.Dequeue();
            }
            catch (CollectionException e)
            {
                Logging.GetLogger(system, typeof(HarmonyCollections)).Warning("{0}", e.Message);
                remaining.Dequeue();
            }
            catch (Exception e) when (e is HarmonyException or ObjectDisposedException)
            {
                // The database has no quorum yet, or is stopping.
                await Task.WhenAny(system.WhenTerminated, Task.Delay(RetryInterval)).ConfigureAwait(false);
            }
        }
    }
}
