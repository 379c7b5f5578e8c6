namespace HarmonyDB.Raft;

/// <summary>
/// Whether <see cref="RaftNode.TransferLeadership(MemberId)"/> began a transfer (Raft dissertation, section 3.10).
/// Success shows as a leader change.
/// </summary>
public enum TransferStatus
{
    /// <summary>
    /// The transfer is in progress. Proposals are rejected until the target takes over, or until
    /// <see cref="RaftOptions.ElectionTimeoutMaximum"/> has passed and this member continues as leader (R12).
    /// </summary>
    Started,

    /// <summary>This member does not lead; nothing happened.</summary>
    NotLeader,

    /// <summary>The target is this member, which leads already.</summary>
    AlreadyLeader,

    /// <summary>The target is unknown, a learner, or about to lose its vote (R11).</summary>
    NotVoter,

    /// <summary>
    /// The target was not heard from recently, its log position is unknown, or it lags by more than
    /// <see cref="RaftOptions.MaximumPromotionLagEntries"/>. It could not take over in time (R11).
    /// </summary>
    NotReady,

    /// <summary>A transfer to another target is already in progress.</summary>
    InProgress,
}
