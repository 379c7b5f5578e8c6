using Akka.Actor;

namespace HarmonyDB.Actors;

/// <summary>The actors that RaftActor works with.</summary>
internal sealed record PartRefs(
    IActorRef Log, IActorRef Storage, IActorRef Snapshots, IActorRef Client, IActorRef Members)
{
    /// <summary>LeaseActor. Created last, since it needs the ClientActor.</summary>
    public IActorRef Leases { get; init; } = ActorRefs.Nobody;

    /// <summary>HousekeepingActor, which needs the ClientActor too.</summary>
    public IActorRef Housekeeping { get; init; } = ActorRefs.Nobody;

    /// <summary>RaftActor, which is created from the others.</summary>
    public IActorRef Raft { get; init; } = ActorRefs.Nobody;
}
