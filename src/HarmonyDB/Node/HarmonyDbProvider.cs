using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace HarmonyDB;

/// <summary>The provider through which Akka.NET creates the extension.</summary>
internal sealed class HarmonyDbProvider : ExtensionIdProvider<HarmonyDb>
{
    private readonly ILoggerFactory? _loggers;

    /// <summary>For a node that logs to the ActorSystem's log.</summary>
    public HarmonyDbProvider()
    {
    }

    internal HarmonyDbProvider(ILoggerFactory? loggers)
    {
        _loggers = loggers;
    }

    /// <inheritdoc/>
    public override HarmonyDb CreateExtension(ExtendedActorSystem system) =>
        DatabaseRegistry.OpenMember(system, null, _loggers);
}
