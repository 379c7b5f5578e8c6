namespace HarmonyDB.Raft;

/// <summary>A member's role (Raft paper, figure 4; Raft dissertation, section 9.6 for the pre-candidate).</summary>
public enum Role
{
    /// <summary>Follows the leader of its term, or waits for one.</summary>
    Follower,

    /// <summary>Asks whether it would win an election, without changing its term.</summary>
    PreCandidate,

    /// <summary>Asks for votes.</summary>
    Candidate,

    /// <summary>Orders and replicates entries.</summary>
    Leader,
}
