using System.ComponentModel;
using Akka.Actor;
using Akka.Cluster;
using Akka.Coordination;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Coordination;

/// <summary>
/// Makes Akka.NET's <c>lease-majority</c> strategy keep the side with the Raft quorum: a node gets this lease if its
/// side has one. It is for the split brain resolver only, since it does not exclude other nodes of the same side.
/// </summary>
/// <remarks>
/// Thread-safe. It writes nothing, so it works on a full disk. Unlike with <see cref="HarmonyLease"/>, a second failure
/// does not find the lease held by the node that decided on the first.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class QuorumLease(LeaseSettings settings, ExtendedActorSystem system) : Lease(settings)
{
    private TimeSpan Timeout => Settings.TimeoutSettings.OperationTimeout;

    /// <summary>Always false: each decision asks again.</summary>
    public override bool CheckLease() => false;

    /// <summary>Whether this side has a quorum. Waits up to <c>lease-operation-timeout</c> for a leader.</summary>
    public override async Task<bool> Acquire()
    {
        // The resolver will down these nodes even if the partition heals meanwhile, so their votes must not count.
        // Otherwise both sides could find the quorum, and down each other.
        HashSet<string> otherSide = new(
            Cluster.Get(system).State.Unreachable
                .Select(node => PeerAddress.Normalize($"{node.Address.Host}:{node.Address.Port}")),
            StringComparer.OrdinalIgnoreCase);
        string name = Settings.LeaseConfig.GetString("database", "");
        IHarmonyDb database =
            await Task.Run(() => HarmonyDb.Connect(system, name.Length == 0 ? null : name)).ConfigureAwait(false);
        try
        {
            if (!await ReachesQuorumAsync(database).ConfigureAwait(false))
            {
                return false;
            }

            NodeStatus status = await database.WithTimeout(Timeout).StatusAsync().ConfigureAwait(false);
            string[] voters = [.. status.Members.Where(voter => !voter.IsLearner).Select(voter => voter.RaftAddress)];
            return 2 * voters.Count(voter => !otherSide.Contains(voter)) > voters.Length;
        }
        catch (HarmonyException)
        {
            return false;
        }
    }

    /// <inheritdoc cref="Acquire()"/>
    public override Task<bool> Acquire(Action<Exception> leaseLostCallback) => Acquire();

    /// <summary>Always true: nothing is held.</summary>
    public override Task<bool> Release() => Task.FromResult(true);

    private async Task<bool> ReachesQuorumAsync(IHarmonyDb database)
    {
        try
        {
            await database.WithTimeout(Timeout).GetAsync("quorum"u8.ToArray()).ConfigureAwait(false);
            return true;
        }
        catch (HarmonyException)
        {
            // This node may be catching up. Without check-quorum, a leader's word proves nothing.
            return database is HarmonyDb { Completion.IsCompleted: false, Settings.Raft.CheckQuorum: true } member
                && member.Readiness.SeesQuorum;
        }
    }
}
