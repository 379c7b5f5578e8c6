namespace HarmonyDB.Raft.Messages;

/// <summary>
/// A leader sends entries, or asks where the logs agree (Raft paper, section 5.3). May be sent before the leader's own
/// flush.
/// </summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="PrevLogIndex">The index before the first entry.</param>
/// <param name="PrevLogTerm">The term of the leader's entry there.</param>
/// <param name="Entries">Contiguous entries from <paramref name="PrevLogIndex"/> on; may be empty.</param>
/// <param name="LeaderCommit">The leader's commit index, which may be beyond the entries.</param>
public sealed record AppendEntries(
    MemberId From,
    MemberId To,
    Term Term,
    LogIndex PrevLogIndex,
    Term PrevLogTerm,
    IReadOnlyList<Entry> Entries,
    LogIndex LeaderCommit)
    : RaftMessage(From, To, Term)
{
    /// <summary>
    /// Whether the message only announces the commit index. It has no entries, and gets a response only if it is
    /// rejected.
    /// </summary>
    public bool IsNotice { get; init; }

    /// <summary>
    /// The leader has flushed its log up to here, and is a quorum together with the receiver. So the receiver may
    /// commit those entries of this term that it has flushed too. Zero if nothing is delegated.
    /// </summary>
    public LogIndex Delegated { get; init; }

    /// <summary>Whether the receiver holds a read lease, and responds with a receipt before its flush.</summary>
    internal bool WantsReceipt { get; init; }
}
