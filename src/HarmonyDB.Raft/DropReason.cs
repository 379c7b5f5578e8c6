namespace HarmonyDB.Raft;

/// <summary>
/// Why a message was dropped without effect. Late and duplicate messages are normal and not counted. Has no counterpart
/// in the paper, whose members trust each other.
/// </summary>
public enum DropReason
{
    /// <summary>It names another member as its receiver (R61).</summary>
    Misaddressed,

    /// <summary>
    /// It cannot come from an honest sender: no sender, an impossible term, entries that are not contiguous or of
    /// falling terms.
    /// </summary>
    Malformed,

    /// <summary>It carries a configuration that cannot be read.</summary>
    UnreadableConfiguration,

    /// <summary>
    /// It requests a vote while this member hears from a leader, or leads with a quorum itself (Raft dissertation,
    /// section 4.2.3; R36).
    /// </summary>
    LeaderAlive,

    /// <summary>
    /// It asks this member to take over leadership, but this member is no voter, or its disk or state machine is behind
    /// (R11, R14).
    /// </summary>
    CannotStand,

    /// <summary>It comes from a second leader of one term.</summary>
    SecondLeader,

    /// <summary>It would replace an entry that is committed.</summary>
    ConflictsWithCommitted,

    /// <summary>It reports entries as committed that this member once acknowledged and no longer has (R41).</summary>
    CommitBeyondLast,

    /// <summary>It acknowledges entries beyond the leader's log.</summary>
    MatchBeyondLast,

    /// <summary>Too many entries wait for this member's disk already. The sender tries again.</summary>
    Overloaded,

    /// <summary>
    /// A peer rejects entries that it acknowledged in this term: its disk lost data (R41). It stays behind, and counts
    /// for no commit of this leader, until it is replaced by a member with a new id.
    /// </summary>
    AssertedEntriesLost,
}
