namespace HarmonyDB.Raft.Roles;

/// <summary>
/// The votes of one election or pre-vote. Each voter's first response counts (etcd's RecordVote and TallyVotes).
/// </summary>
internal sealed class Votes(RaftNode node)
{
    private readonly Dictionary<MemberId, bool> _votes = [];

    /// <summary>Counts a response, unless it is a duplicate or comes from a non-voter.</summary>
    public VoteOutcome Record(MemberId voter, bool isGranted) =>
        node.Configuration.IsVoter(voter) && _votes.TryAdd(voter, isGranted)
            ? Quorum.Tally(node.Configuration, _votes)
            : VoteOutcome.Pending;
}
