using Akka.Actor;
using Akka.Actor.Setup;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Configuration;

/// <summary>
/// What an application's host adds to the start and stop of an ActorSystem's databases. It travels with the system, so
/// it applies whichever caller opens a database first.
/// </summary>
/// <param name="prepare">Runs before each start: checks the host's settings, and returns its loggers.</param>
/// <param name="stopPhase">The phase of the coordinated shutdown in which the databases stop.</param>
internal sealed class HostSetup(Func<ExtendedActorSystem, ILoggerFactory?> prepare, string stopPhase) : Setup
{
    /// <summary>The phase of the coordinated shutdown in which the databases stop.</summary>
    public string StopPhase => stopPhase;

    /// <summary>A system's setup; null if it has none.</summary>
    public static HostSetup? Of(ActorSystem system) =>
        system.Settings.Setup.Get<HostSetup>() is { HasValue: true } setup ? setup.Value : null;

    /// <summary>Checks the host's settings, and returns its loggers.</summary>
    /// <exception cref="ConfigurationProblemException">With every problem. Nothing was changed on disk.</exception>
    public ILoggerFactory? Prepare(ExtendedActorSystem system) => prepare(system);
}
