namespace HarmonyDB.Raft;

/// <summary>
/// Asks the leader's host to send a snapshot to a peer, because the log no longer holds the entries that the peer lacks
/// (Raft paper, section 7; etcd's StateSnapshot). The host picks a snapshot, transfers it to the peer's host, and
/// reports <see cref="RaftNode.SnapshotSent"/> or <see cref="RaftNode.SnapshotFailed"/>. Until then the peer gets only
/// heartbeats. When the peer's host has the whole snapshot, it passes the matching
/// <see cref="Messages.InstallSnapshot"/> to its node.
/// </summary>
/// <remarks>The host can also cause one with <see cref="RaftNode.TryPreferSnapshot"/>.</remarks>
/// <param name="Peer">The peer that needs it.</param>
/// <param name="MinimumIndex">
/// The least index that a snapshot must reach, or the log could not continue from it.
/// </param>
/// <param name="Term">The leader's term, for the <see cref="Messages.InstallSnapshot"/>.</param>
public sealed record SnapshotRequest(MemberId Peer, LogIndex MinimumIndex, Term Term);
