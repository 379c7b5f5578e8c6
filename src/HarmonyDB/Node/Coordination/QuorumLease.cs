using Akka.Actor;
using Akka.Cluster;
using Akka.Coordination;
using HarmonyDB.Replication;

namespace HarmonyDB.Coordination;

/// <summary>
/// Makes Akka.NET's <c>lease-majority</c> strategy keep the side with the Raft quorum: a node gets this lease if its
/// side has one. It is for the split brain resolver only, since it does not exclude other nodes of the same side.
/// </summary>
/// <remarks>
/// Thread-safe. It writes nothing, so it works on a full disk. Unlike with <see cref="HarmonyLease"/>, a second failure
/// does not find the lease held by the node that decided on the first. No lease can resolve a partial partition:
/// prefer the default of <see cref="QuorumSplitBrainResolverProvider"/>.
/// </remarks>
internal sealed class QuorumLease(LeaseSettings settings, ExtendedActorSystem system) : Lease(settings)
{
    /// <summary>Always false: each decision asks again.</summary>
    public override bool CheckLease() => false;

    /// <summary>Whether this side has a quorum. Waits up to <c>lease-operation-timeout</c> for a leader.</summary>
    public override async Task<bool> Acquire()
    {
        // The resolver will down the others even if the partition heals meanwhile, so their votes must not count.
        // Otherwise both sides could find the quorum, and down each other.
        ClusterEvent.CurrentClusterState state = Cluster.Get(system).State;
        string[] side = [.. state.Members.Except(state.Unreachable).Where(ClusterReader.Stays)
            .Select(node => ClusterReader.AddressOf(node.Address))];
        var probe = new QuorumProbe(
            system, Settings.LeaseConfig.GetString("database", ""), Settings.TimeoutSettings.OperationTimeout);
        VoterSets? voters = await probe.AskAsync().ConfigureAwait(false);
        return voters is { IsConfirmed: true } && voters.HaveQuorumIn(side);
    }

    /// <inheritdoc cref="Acquire()"/>
    public override Task<bool> Acquire(Action<Exception> leaseLostCallback) => Acquire();

    /// <summary>Always true: nothing is held.</summary>
    public override Task<bool> Release() => Task.FromResult(true);
}
