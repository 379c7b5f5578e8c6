using Akka.Actor;

namespace HarmonyDB.Node;

/// <summary>
/// The shutdown reason for when all nodes stop at once. Members then do not try to transfer their vote or leadership,
/// since no member could take it.
/// </summary>
internal sealed class WholeClusterStops : CoordinatedShutdown.Reason
{
    /// <inheritdoc/>
    public override int ExitCode => 0;
}
