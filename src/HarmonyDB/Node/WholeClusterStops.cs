using Akka.Actor;

namespace HarmonyDB.Node;

/// <summary>The reason of a shutdown of all nodes at once. No member could take over a vote or leadership.</summary>
internal sealed class WholeClusterStops : CoordinatedShutdown.Reason
{
    /// <inheritdoc/>
    public override int ExitCode => 0;
}
