namespace HarmonyDB.Raft.Messages;

/// <summary>
/// The response to <see cref="RequestPreVote"/> (Raft dissertation, section 9.6). As in etcd, it carries two terms. The
/// voter's own lets a sender with an old term learn the current one (R29, R33). The proposed one lets a voter with an
/// old term be counted (R32), and a late response be ignored. Needs no flush.
/// </summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Term">The voter's term; may be zero, and lower or higher than the requester's.</param>
/// <param name="CandidateTerm">The term that was asked about.</param>
/// <param name="VoteGranted">Whether the voter would grant its vote now.</param>
public sealed record RequestPreVoteResponse(MemberId From, MemberId To, Term Term, Term CandidateTerm, bool VoteGranted)
    : RaftMessage(From, To, Term)
{
    /// <summary>Whether the voter may have forgotten a term (<see cref="RaftRestore.MayBeOldCopy"/>).</summary>
    public bool MayBeOldCopy { get; init; }
}
