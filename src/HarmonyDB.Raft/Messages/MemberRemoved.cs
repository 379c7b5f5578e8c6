namespace HarmonyDB.Raft.Messages;

/// <summary>
/// Notifies a member that campaigns or probes that it was removed, in case it was partitioned at the time (R5; the
/// disruptive server of the Raft dissertation, section 4.2.3). Ids are never reused, so this holds in every term.
/// </summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Term">The sender's term, which the receiver ignores.</param>
/// <param name="ConfigurationIndex">The index of a committed configuration that does not list the receiver.</param>
public sealed record MemberRemoved(MemberId From, MemberId To, Term Term, LogIndex ConfigurationIndex)
    : RaftMessage(From, To, Term);
