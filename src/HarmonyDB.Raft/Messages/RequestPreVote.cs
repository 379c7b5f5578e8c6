namespace HarmonyDB.Raft.Messages;

/// <summary>
/// Asks whether the sender would get a vote if it campaigned (Raft dissertation, section 9.6). Neither side changes its
/// term or vote, so a member that cannot win causes no disruption (R36). Needs no flush.
/// </summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Term">The sender's term, which it keeps while it asks; may be zero.</param>
/// <param name="CandidateTerm">
/// The term in which the sender would campaign: the one after <paramref name="Term"/>.
/// </param>
/// <param name="LastLogIndex">The last index of the sender's log.</param>
/// <param name="LastLogTerm">The term of that entry.</param>
public sealed record RequestPreVote(
    MemberId From, MemberId To, Term Term, Term CandidateTerm, LogIndex LastLogIndex, Term LastLogTerm)
    : RaftMessage(From, To, Term);
