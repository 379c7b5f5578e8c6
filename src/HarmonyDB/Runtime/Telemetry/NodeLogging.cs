using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Telemetry;

/// <summary>Where the node of an ActorSystem logs. An extension, so that each of its actors finds it.</summary>
internal sealed class NodeLogging : IExtension
{
    private NodeLogging(ActorSystem system, ILoggerFactory? given)
    {
        Given = given;
        Factory = given ?? new AkkaLoggerFactory(system);
    }

    /// <summary>The loggers that the node was given; null when it writes to Akka's log.</summary>
    public ILoggerFactory? Given { get; }

    /// <summary>The loggers that the node was given, or those that write to Akka's log.</summary>
    public ILoggerFactory Factory { get; }

    /// <summary>Sets the loggers of an ActorSystem, unless they are set already.</summary>
    public static NodeLogging Register(ActorSystem system, ILoggerFactory? given) => new Provider(given).Apply(system);

    private sealed class Provider(ILoggerFactory? given) : ExtensionIdProvider<NodeLogging>
    {
        public override NodeLogging CreateExtension(ExtendedActorSystem system) => new(system, given);
    }

    private sealed class AkkaLoggerFactory(ActorSystem system) : ILoggerFactory
    {
        public void AddProvider(ILoggerProvider provider) =>
            throw new NotSupportedException("These loggers write to the ActorSystem's log only.");

        public ILogger CreateLogger(string categoryName) =>
            new AkkaLogger(Akka.Event.Logging.GetLogger(system, categoryName));

        public void Dispose()
        {
            // The log is the ActorSystem's.
        }
    }
}
