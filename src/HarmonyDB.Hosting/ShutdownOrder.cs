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
          actor-system-terminate.depends-on = [{{StopDatabases}}]
        }
        """;

    private const string StopActors = "harmony-stop-actors";

    /// <summary>Adds the task that stops every top-level actor but the databases.</summary>
    public static void StopActorsFirst(ExtendedActorSystem system) =>
        CoordinatedShutdown.Get(system).AddTask(StopActors, StopActors, async () =>
        {
            IEnumerable<string> databases = DatabaseRegistry.ActorNamesOf(system);
            IActorRef[] actors =
                [.. ((ActorRefWithCell)system.Guardian).Children.Where(actor => !databases.Contains(actor.Path.Name))];
            Task stopped = Task.WhenAll(actors.Select(actor => actor.WatchAsync()));
            Array.ForEach(actors, system.Stop);
            await stopped.ConfigureAwait(false);
            return Done.Instance;
        });
}
