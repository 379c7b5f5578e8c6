namespace HarmonyDB.Raft.Messages;

/// <summary>
/// The response to <see cref="Heartbeat"/> (Raft dissertation, section 6.4). Needs no flush: it asserts only what is
/// durable already.
/// </summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Term">The follower's term.</param>
/// <param name="Round">The round that is confirmed; zero when the sender was rejected.</param>
public sealed record HeartbeatResponse(MemberId From, MemberId To, Term Term, ulong Round)
    : RaftMessage(From, To, Term)
{
    /// <summary>How much of <see cref="Heartbeat.Delegated"/> the sender has committed.</summary>
    public LogIndex Commit { get; init; }
}
