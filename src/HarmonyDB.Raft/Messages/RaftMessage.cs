namespace HarmonyDB.Raft.Messages;

/// <summary>
/// A request or response between members (Raft paper, section 5.1, and the dissertation). Immutable. Messages may
/// safely be lost, duplicated, delayed and reordered.
/// </summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver; any other member ignores the message (R61).</param>
/// <param name="Term">The sender's term when it sent the message.</param>
public abstract record RaftMessage(MemberId From, MemberId To, Term Term);
