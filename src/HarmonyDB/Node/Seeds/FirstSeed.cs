using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using HarmonyDB.Messages;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>Keeps the first seed node from founding a second Akka.Cluster. On other nodes it does nothing.</summary>
/// <remarks>
/// The first seed node founds a cluster if no other seed node responds within a few seconds. With passive connections
/// off, the response needs a new connection back to this node. That fails for as long as DNS still has this node's old
/// address. An only seed node asks nobody, so it is withheld from Akka.Cluster.
/// </remarks>
internal sealed class FirstSeed : IExtension
{
    private readonly IActorRef? _actor;

    private FirstSeed(ExtendedActorSystem system)
    {
        IReadOnlyList<Address> seeds = SeedNodes.Of(system);
        bool isFirst = seeds is [var first, ..] && first == Cluster.Get(system).SelfAddress;
        bool isWithheld = seeds is [_] && SeedNodes.IsWithheld(system);
        bool mustDecide = isFirst && (isWithheld || SeedNodes.NameAnotherNode(system));
        if (mustDecide && FirstSeedActor.IsSupported)
        {
            _actor = system.SystemActorOf(Props.Create<FirstSeedActor>());
            return;
        }

        if (mustDecide)
        {
            system.Log.Warning("HarmonyDB cannot query the seed nodes of this Akka.NET version, so a first seed node "
                + "that restarts may found a second Akka.Cluster. Upgrade HarmonyDB.");
        }

        if (isWithheld)
        {
            Cluster.Get(system).JoinSeedNodes(seeds);
        }
    }

    /// <summary>
    /// Returns the system's instance. From the first call until <see cref="Release"/>, the node may join a cluster, but
    /// does not found one.
    /// </summary>
    public static FirstSeed Hold(ActorSystem system) => new Provider().Apply(system);

    /// <summary>Adds what a data directory knows of the other members.</summary>
    public void AddMembers(NodeIdentity self, IReadOnlyList<ClusterMember> members)
    {
        ClusterMember[] others = [.. members.Where(member => member.Id.Value != self.MemberId)];

        // A directory at another address may be a copy, which must not join the original's Akka.Cluster.
        bool isInPlace = members.Except(others).Any(member => member.IsAt(self.RaftAddress));
        string[] addresses = isInPlace ? [.. others.Select(member => member.RaftAddress)] : [];
        string[] voters = [.. others.Where(member => !member.IsLearner).Select(member => member.RaftAddress)];
        _actor?.Tell(new FirstSeedActor.Members(addresses, voters, members.Except(others).Any(own => !own.IsLearner)));
    }

    /// <summary>Allows the node to found a cluster, once <see cref="FoundingRule"/> agrees.</summary>
    public void Release(NodeLog log) => _actor?.Tell(new FirstSeedActor.Release(log));

    private sealed class Provider : ExtensionIdProvider<FirstSeed>
    {
        public override FirstSeed CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
