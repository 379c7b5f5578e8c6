namespace HarmonyDB.Raft.Roles;

/// <summary>
/// How long a member waits before it acts on its peers' silence: an election timeout, drawn at random each time (Raft
/// paper, section 5.2).
/// </summary>
internal sealed class ElectionTimer(RaftNode node)
{
    private bool _wasExtended;

    /// <summary>When it elapses.</summary>
    public TimeSpan Deadline { get; private set; }

    /// <summary>Restarts the timer with a random timeout.</summary>
    public void Restart() => Restart(node.Options.DrawElectionTimeout(node.Random));

    /// <summary>Restarts the timer with a given timeout.</summary>
    public void Restart(TimeSpan timeout)
    {
        Deadline = node.Now + timeout;
        _wasExtended = false;
    }

    /// <summary>
    /// Whether it has elapsed. After a late tick, timely messages may still be queued, so the timer is extended by two
    /// heartbeat intervals. It is extended only once, or a member that is always late would wait forever.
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
