using System.ComponentModel;
using Akka.Actor;
using HarmonyDB.Node;
using Microsoft.Extensions.Logging;

namespace HarmonyDB;

/// <summary>Makes the extension; Akka.NET asks for it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class HarmonyDbProvider : ExtensionIdProvider<HarmonyDb>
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
    public override HarmonyDb CreateExtension(ExtendedActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        var node = LocalNode.Start(system, _loggers);

        // Late, so that the application's own tasks of the phases before can still read and write.
        var shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "harmony-stop", async () =>
        {
            node.IsDowned = shutdown.ShutdownReason is CoordinatedShutdown.ClusterDowningReason or CoordinatedShutdown.ClusterJoinUnsuccessfulReason;
            await node.StopAsync(TimeSpan.FromSeconds(10)).ConfigureAwait(false);
            return Akka.Done.Instance;
        });
        return new HarmonyDb(node);
    }
}
