using Akka;
using Akka.Actor;
using HarmonyDB.Hosting;

namespace HarmonyDB.Persistence;

/// <summary>
/// A plugin's part in the coordinated shutdown: the database waits for the calls that the plugin was sent, and the
/// calls wait only briefly for a quorum.
/// </summary>
internal static class PluginShutdown
{
    /// <summary>Registers the current actor, which must pass its other messages to <see cref="Receive"/>.</summary>
    public static void Register(IActorContext context, PluginStore store)
    {
        IActorRef plugin = context.Self;
        var system = (ExtendedActorSystem)context.System;

        // A message, so that it follows what the actors sent when they stopped.
        ShutdownOrder.AfterActorsStop(system, () => plugin.Ask<Done>(new Drain()));
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, plugin.Path.Name, () =>
        {
            _ = Task.Run(() => store.StopWaitingWithoutQuorumAsync(system.WhenTerminated));
            return Task.FromResult(Done.Instance);
        });
    }

    /// <summary>Handles the shutdown's message; false for any other.</summary>
    public static bool Receive(IActorContext context, PluginStore store, object message)
    {
        if (message is Drain)
        {
            store.IdleAsync().PipeTo(context.Sender, success: () => Done.Instance);
        }

        return message is Drain;
    }

    private sealed record Drain : INoSerializationVerificationNeeded;
}
