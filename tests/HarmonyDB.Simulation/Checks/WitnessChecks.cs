using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Simulation;

/// <summary>
/// Checks every witnessed read that an application could make. Such a read begins just before one of its two
/// responses, and gets the other at any later step. Also checks every read that a lone voter could serve.
/// </summary>
internal sealed class WitnessChecks
{
    private readonly Dictionary<(Term, MemberId), LeaderClaim> _staleClaims = [];

    // The commit index of the cluster when each was last given.
    private readonly Dictionary<Testimony, LogIndex> _testimonies = [];

    /// <summary>Checks a node's responses against the last entry that is committed anywhere.</summary>
    public void Check(SimulatedNode node, LogIndex commit)
    {
        if (node.Raft is not ({ IsWitness: true } or { MayClaimReads: true }))
        {
            return;
        }

        ReplicaView view = node.Replica!.View;
        if (view.Testimony is { } testimony)
        {
            _testimonies[testimony] = commit;
            bool confirms = _staleClaims.Values.Any(stale => stale.IsConfirmedBy(testimony));
            ClusterChecks.Require(!confirms, node, $"it would confirm a stale read in term {view.Term}");
        }

        ulong applied = node.Files!.Keyspace.AppliedIndex;
        ClusterChecks.Require(
            applied >= commit.Value || !view.MayReadAlone(applied),
            node,
            $"it would read alone without the committed entry {commit}");
        if (applied >= commit.Value || view.ClaimRead(applied) is not { } claim)
        {
            return;
        }

        _staleClaims[(claim.Term, claim.Leader)] = claim;
        foreach ((Testimony given, LogIndex committed) in _testimonies)
        {
            ClusterChecks.Require(
                committed.Value <= applied || !claim.IsConfirmedBy(given),
                node,
                $"{given.Witness} would confirm its read without the committed entry {committed}");
        }
    }
}
