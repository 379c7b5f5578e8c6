namespace HarmonyDB.Raft.Roles;

/// <summary>
/// The votes of one election, or of the question whether it would be won. Each voter's first answer counts (etcd's
/// RecordVote and TallyVotes).
/// </summary>
internal sealed class Votes(RaftNode node)
{
    private readonly Dictionary<MemberId, bool> _votes = [];

    /// <summary>Counts an answer, unless it decides nothing: one of a stranger, or a second one.</summary>
    public VoteOutcome Record(MemberId voter, bool isGranted) =>
        node.Configuration.IsVoter(voter) && _votes.TryAdd(voter, isGranted)
            ? Quorum.Tally(node.Configuration, _votes)
            : VoteOutcome.Pending;
}
