namespace HarmonyDB.Raft.Roles;

/// <summary>
/// How long a member waits for others before it acts on their silence: an election timeout, drawn afresh each time
/// (Raft paper, section 5.2).
/// </summary>
internal sealed class ElectionTimer(RaftNode node)
{
    private bool _wasExtended;

    /// <summary>When it elapses.</summary>
    public TimeSpan Deadline { get; private set; }

    /// <summary>Somebody was heard, or is waited for from now on.</summary>
    public void Restart() => Restart(node.Options.DrawElectionTimeout(node.Random));

    /// <summary>The same, for a given time.</summary>
    public void Restart(TimeSpan timeout)
    {
        Deadline = node.Now + timeout;
        _wasExtended = false;
    }

    /// <summary>
    /// Whether it has elapsed. Where the host could not run, what others said in time may not have been taken yet: then
    /// it lasts two more heartbeat intervals, but once only, or a member that is always late would wait for ever.
    /// </summary>
    public bool HasElapsed(bool isLate)
    {
        if (node.Now >= Deadline && isLate && !_wasExtended)
        {
            Deadline = node.Now + (2 * node.Options.HeartbeatInterval);
            _wasExtended = true;
        }
        return node.Now >= Deadline;
    }
}
