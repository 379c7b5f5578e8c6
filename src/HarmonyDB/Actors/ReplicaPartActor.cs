using Akka.Actor;
using HarmonyDB.Messages;

namespace HarmonyDB.Actors;

/// <summary>An actor that gets <see cref="CoreMessage"/>s. Its handlers are for their content.</summary>
internal abstract class ReplicaPartActor : ReceiveActor
{
    /// <inheritdoc/>
    protected override bool AroundReceive(Receive receive, object message) =>
        base.AroundReceive(receive, CoreMessage.Open(message));
}
