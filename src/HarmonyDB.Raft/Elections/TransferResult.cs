namespace HarmonyDB.Raft;

/// <summary>
/// The response to <see cref="RaftNode.TransferLeadership(MemberId)"/> (Raft dissertation, section 3.10).
/// </summary>
/// <param name="Status">Whether the transfer began, and if not, why.</param>
/// <param name="Target">The intended leader; <see cref="MemberId.None"/> unless the transfer started.</param>
public readonly record struct TransferResult(TransferStatus Status, MemberId Target);
