using Akka.Actor;

namespace HarmonyDB.Actors;

/// <summary>The parts of a node that RaftActor works with.</summary>
internal sealed record PartRefs(
    IActorRef Log, IActorRef Storage, IActorRef Snapshots, IActorRef Client, IActorRef Members)
{
    /// <summary>LeaseActor. Made last: it works with the ClientActor.</summary>
    public IActorRef Leases { get; init; } = ActorRefs.Nobody;

    /// <summary>HousekeepingActor, which works with it, too.</summary>
    public IActorRef Housekeeping { get; init; } = ActorRefs.Nobody;
}
