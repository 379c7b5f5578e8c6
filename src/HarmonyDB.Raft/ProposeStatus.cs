namespace HarmonyDB.Raft;

/// <summary>
/// The outcome of a proposal. Besides the redirection to the leader (Raft paper, section 8), these are limits and the
/// rules for membership changes (section 6).
/// </summary>
public enum ProposeStatus
{
    /// <summary>
    /// Appended to the leader's log. It may still be lost when leadership changes before it is committed.
    /// </summary>
    Accepted,

    /// <summary>This member is not the leader; <see cref="ProposeResult.Leader"/> names the leader, if known.</summary>
    NotLeader,

    /// <summary>
    /// <see cref="RaftOptions.MaximumUncommittedBytes"/> or <see cref="RaftOptions.MaximumUncommittedEntries"/> already
    /// wait for a quorum (R59). Nothing was appended; try later.
    /// </summary>
    TooManyUncommitted,

    /// <summary>
    /// Leadership is being transferred to another member (Raft dissertation, section 3.10). Nothing was appended; retry
    /// soon, here or at the target.
    /// </summary>
    TransferInProgress,

    /// <summary>The payload exceeds <see cref="RaftOptions.MaximumEntryBytes"/>. Trying again will not help.</summary>
    TooLarge,

    /// <summary>
    /// A change of membership is not committed yet, or its joint configuration is not left yet: one at a time (R2).
    /// Nothing was appended; try later.
    /// </summary>
    ConfigurationInFlight,

    /// <summary>
    /// No entry of the leader's own term is committed yet, and until then it may not change the membership (R1).
    /// Nothing was appended; try again in a moment.
    /// </summary>
    NoCommitInOwnTerm,

    /// <summary>
    /// A proposed voter is not a learner yet, or is a learner that lags by more than
    /// <see cref="RaftOptions.MaximumPromotionLagEntries"/> or was not heard from for
    /// <see cref="RaftOptions.ElectionTimeoutMaximum"/>. Nothing was appended; try again when it has caught up.
    /// </summary>
    NotCaughtUp,

    /// <summary>
    /// The configuration has no voter, or is joint: a leader goes through joint ones by itself. Trying again will not
    /// help.
    /// </summary>
    IllegalConfiguration,

    /// <summary>
    /// The leader's state machine is <see cref="RaftOptions.MaximumUnappliedEntries"/> or more behind what is
    /// committed. Nothing was appended; try later.
    /// </summary>
    TooManyUnapplied,
}
