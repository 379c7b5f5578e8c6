using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Keeps a freshly restored member out of Raft until it has asked the other listed members which cluster they are in. A
/// member that was restored alone has a quorum by itself, and could otherwise serve beside another cluster. Pure.
/// </summary>
internal sealed class RestoreCheck
{
    // The others may not exist yet: they are added after the restore.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly ulong _clusterId;
    private readonly List<string> _unanswered;
    private bool _hasFailed;

    /// <summary>Starts the check of a member for which it <see cref="IsNeeded"/>.</summary>
    public RestoreCheck(NodeIdentity self, IReadOnlyList<NodeIdentity> listed, TimeSpan now)
    {
        _clusterId = self.ClusterId;
        _unanswered = [.. listed.Where(member => member.Name != self.Name).Select(member => member.RaftAddress)];
        EndsAt = now + Timeout;
    }

    /// <summary>When silent addresses are no longer waited for.</summary>
    public TimeSpan EndsAt { get; private set; }

    /// <summary>Whether a member was restored, has logged nothing since, and lists other members.</summary>
    public static bool IsNeeded(ReplicaOptions options, ReplicaRestore restore) =>
        options is { Discovery: null, Members.Count: > 1 }
        && restore.Configuration?.Lineage is { Restores: > 0 } lineage
        && lineage.RestoredIndex == restore.LastIndex.Value;

    /// <summary>Whether the member may take part in Raft.</summary>
    public bool HasPassed(TimeSpan now) => !_hasFailed && (_unanswered.Count == 0 || now >= EndsAt);

    /// <summary>A node described itself.</summary>
    /// <returns>Why this member stops; null if it does not.</returns>
    public string? Heard(NodeIdentity peer)
    {
        bool isListed = _unanswered.RemoveAll(address => PeerAddress.AreSame(address, peer.RaftAddress)) > 0;
        if (_hasFailed || !isListed || peer.IsBlank || peer.ClusterId == _clusterId)
        {
            return null;
        }

        _hasFailed = true;
        EndsAt = TimeSpan.MaxValue;
        return $"This member was restored as cluster {_clusterId:x16}, but the listed member {peer.Name} at "
            + $"{peer.RaftAddress} belongs to cluster {peer.ClusterId:x16}. Both would serve different data, so this "
            + "node stops. Stop all members, and restore each with the same snapshot and the same --initial-cluster. "
            + "Or restore only one, and add the others with empty data directories: harmony member add.";
    }
}
