using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>Transfers leadership from a member with a damaged store to a voter with a better one. Pure.</summary>
/// <remarks>Until a successor is up to date, the member leads and replicates its log as usual.</remarks>
/// <param name="stores">The peers' stores.</param>
/// <param name="fullPeers">The peers whose disk is full.</param>
/// <param name="pause">
/// How long a voter is skipped after a transfer to it was tried. Each attempt blocks writes while it lasts.
/// </param>
internal sealed class DamageHandover(PeerStores stores, FullPeers fullPeers, TimeSpan pause)
{
    private (MemberId Member, TimeSpan Until) _passedOver;

    /// <summary>
    /// Skips a voter as a successor for a while, because it was just tried, or has given up its leadership and may be
    /// stopping.
    /// </summary>
    public void PassOver(MemberId member, TimeSpan now) => _passedOver = (member, now + pause);

    /// <summary>Starts a transfer if a successor is ready.</summary>
    public void TryTransfer(RaftNode node, StoreHealth own, TimeSpan now)
    {
        // A full disk would hand the leadership back.
        IEnumerable<MemberId> successors = node.Peers.Select(peer => peer.Member)
            .Where(peer => stores.HealthOf(peer) < own && !fullPeers.Contains(peer))
            .Where(peer => peer != _passedOver.Member || now >= _passedOver.Until)
            .OrderByDescending(peer => stores.HealthOf(peer) == StoreHealth.Sound)
            .ThenBy(stores.HealthOf);
        foreach (MemberId successor in successors)
        {
            if (node.TransferLeadership(successor).Status == TransferStatus.Started)
            {
                PassOver(successor, now);
                return;
            }
        }
    }
}
