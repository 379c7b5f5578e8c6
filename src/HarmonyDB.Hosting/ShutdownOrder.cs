using Akka;
using Akka.Actor;

namespace HarmonyDB.Hosting;

/// <summary>
/// Two phases at the end of the coordinated shutdown: the application's actors stop, and then the databases.
/// </summary>
/// <remarks>The databases are under <c>/user</c> too, so Akka.NET alone would stop all of them at once.</remarks>
internal static class ShutdownOrder
{
    /// <summary>The phase in which the databases stop.</summary>
    public const string StopDatabases = "harmony-stop";

    /// <summary>The definition of the phases.</summary>
    public const string Phases = $$"""
        akka.coordinated-shutdown.phases {
          {{StopActors}} { depends-on = [before-actor-system-terminate], timeout = 10s }
          {{StopDatabases}} { depends-on = [{{StopActors}}], timeout = 15s }
        }
        """;

    private const string StopActors = "harmony-stop-actors";

    /// <summary>Adds the task that stops every top-level actor but the databases.</summary>
    public static void StopActorsFirst(ExtendedActorSystem system) =>
        CoordinatedShutdown.Get(system).AddTask(StopActors, StopActors, async () =>
        {
            await StopActorsAsync(system).ConfigureAwait(false);
            return Done.Instance;
        });

    /// <summary>
    /// Makes the databases wait for work that the application's actors leave behind when they stop. A system without
    /// the phases stops its actors for that too.
    /// </summary>
    public static void AfterActorsStop(ExtendedActorSystem system, Func<Task> work) =>
        DatabaseRegistry.BeforeStop(system, async () =>
        {
            if (HostedDatabases.Of(system) is null)
            {
                await StopActorsAsync(system).ConfigureAwait(false);
            }

            await work().ConfigureAwait(false);
        });

    private static Task StopActorsAsync(ExtendedActorSystem system)
    {
        IEnumerable<string> databases = DatabaseRegistry.ActorNamesOf(system);
        IActorRef[] actors =
            [.. ((ActorRefWithCell)system.Guardian).Children.Where(actor => !databases.Contains(actor.Path.Name))];
        Task stopped = Task.WhenAll(actors.Select(actor => actor.WatchAsync()));
        Array.ForEach(actors, system.Stop);
        return stopped;
    }
}
