namespace HarmonyDB.Raft.Messages;

/// <summary>
/// A leader proves that it is alive (Raft paper, section 5.2, where that is an empty AppendEntries), and asks the
/// receiver to confirm that it still leads (Raft dissertation, section 6.4). Needs no flush.
/// </summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="LeaderCommit">The leader's commit index, but never beyond what the receiver is known to hold.</param>
/// <param name="Round">The heartbeat round. It increases within a term and is never reused (R18).</param>
public sealed record Heartbeat(MemberId From, MemberId To, Term Term, LogIndex LeaderCommit, ulong Round)
    : RaftMessage(From, To, Term)
{
    /// <summary>The term of the entry at <see cref="LeaderCommit"/>; zero if the leader does not know or say.</summary>
    public Term CommitTerm { get; init; }

    /// <inheritdoc cref="AppendEntries.Delegated"/>
    public LogIndex Delegated { get; init; }
}
