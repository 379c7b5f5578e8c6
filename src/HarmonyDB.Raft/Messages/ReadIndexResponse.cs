namespace HarmonyDB.Raft.Messages;

/// <summary>The response to <see cref="ReadIndexRequest"/> (Raft dissertation, section 6.4).</summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Term">The sender's term.</param>
/// <param name="RequestId">The id of the request.</param>
/// <param name="Index">What must be applied before reading; zero when rejected.</param>
/// <param name="Rejected">Whether the sender does not lead and so cannot respond.</param>
public sealed record ReadIndexResponse(
    MemberId From, MemberId To, Term Term, ulong RequestId, LogIndex Index, bool Rejected)
    : RaftMessage(From, To, Term)
{
    /// <summary>
    /// Whether <see cref="Index"/> is not known to be committed, but is <see cref="AppendEntries.Delegated"/>.
    /// </summary>
    public bool IsDelegated { get; init; }

    /// <summary>Grants a read lease, from when the receiver has this entry of this term. Zero for no grant.</summary>
    internal LogIndex LeaseFloor { get; init; }
}
