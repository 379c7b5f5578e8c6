namespace HarmonyDB.Raft;

/// <summary>
/// Gives an election the time that slow disks need. If votes take longer than the election timeout to become durable,
/// every election would otherwise be abandoned just before it is won.
/// </summary>
internal sealed class ElectionPace(RaftNode node)
{
    // In maximum election timeouts.
    private const int LongestWait = 20;

    // Without pre-votes the term also rises on a member that is cut off, which says nothing about disks.
    private const int LongestAllowanceWithoutPreVote = 2;

    // Terms that a member has missed count as failed elections, but a candidate may also skip a million.
    private const ulong MostTermsAtOnce = 5;

    private long _termsWithoutLeader;
    private TimeSpan? _savingSince;
    private TimeSpan? _othersSavedAt;

    /// <summary>
    /// The time added to the election timeout for each election that has failed: other disks may be slower than this.
    /// </summary>
    public TimeSpan Allowance => AtMost(
        node.Options.PreVote ? LongestWait : LongestAllowanceWithoutPreVote,
        Math.Max(0, _termsWithoutLeader - 1) * node.Options.ElectionTimeoutMinimum);

    /// <summary>Whether disks as slow as this member's may still be saving the votes of the current term.</summary>
    public bool AwaitsVotes => _savingSince is not null || node.Now < _othersSavedAt;

    /// <summary>This member has moved to a higher term.</summary>
    public void TermBegan(Term previous)
    {
        _termsWithoutLeader += (long)Math.Min(node.Term.Value - previous.Value, MostTermsAtOnce);
        _savingSince = node.Now;
    }

    /// <summary>This member has a new vote to save.</summary>
    public void Voted() => _savingSince ??= node.Now;

    /// <summary>A write has become durable.</summary>
    public void Persisted()
    {
        var saved = node.Log.Durability.HardState;
        if (_savingSince is { } since && saved.Term == node.Term && saved.Vote == node.Vote)
        {
            // A voter may have to finish another flush before that of its vote.
            _othersSavedAt = node.Now + AtMost(LongestWait, 2 * (node.Now - since));
            _savingSince = null;
        }
    }

    /// <summary>The current term has a leader.</summary>
    public void LeaderKnown()
    {
        _termsWithoutLeader = 0;
        _savingSince = null;
        _othersSavedAt = null;
    }

    private TimeSpan AtMost(int electionTimeouts, TimeSpan time) =>
        TimeSpan.FromTicks(Math.Min(time.Ticks, electionTimeouts * node.Options.ElectionTimeoutMaximum.Ticks));
}
