namespace HarmonyDB.Coordination;

/// <summary>Who may down nodes, by how long some have been unreachable.</summary>
internal enum DowningStage
{
    /// <summary>All nodes are reachable, or <c>stable-after</c> has not passed.</summary>
    Waiting,

    /// <summary>The same nodes have been unreachable for <c>stable-after</c>. The Raft leader goes first.</summary>
    LeaderDecides,

    /// <summary>No decision of a leader has arrived.</summary>
    AllDecide,

    /// <summary>Reachability has kept changing for so long that another side may have downed this node.</summary>
    Unstable,
}

/// <summary>Times one node's downing decision. Pure.</summary>
/// <param name="stableAfter">The resolver's <c>stable-after</c>.</param>
/// <param name="unstableAfter">Its <c>down-all-when-unstable</c>; zero for off.</param>
/// <param name="quorumTimeout">How long a node may take to find out that it has no quorum.</param>
internal sealed class DowningTimer(TimeSpan stableAfter, TimeSpan unstableAfter, TimeSpan quorumTimeout)
{
    private readonly TimeSpan _headStart = quorumTimeout < stableAfter / 2 ? quorumTimeout : stableAfter / 2;
    private IReadOnlySet<string> _unreachable = new HashSet<string>();
    private TimeSpan _firstChange;
    private TimeSpan _lastChange;
    private TimeSpan _staleUntil;

    /// <summary>The process was paused, so its view is old, and a request for a quorum may have timed out.</summary>
    public void Resumed(TimeSpan now) => _staleUntil = now + quorumTimeout;

    /// <summary>Takes the node's current view, and the time on its monotonic clock.</summary>
    public DowningStage Observe(Connectivity view, TimeSpan now)
    {
        // A node that was downed is no change: otherwise the nodes of a losing side would delay each other.
        string[] before = [.. view.Nodes.Where(_unreachable.Contains)];
        _firstChange = before is [] ? now : _firstChange;
        _lastChange = view.Unreachable.SetEquals(before) ? _lastChange : now;
        _unreachable = view.Unreachable;

        TimeSpan overdue = now - _firstChange - stableAfter;
        bool isUnstable =
            unstableAfter > TimeSpan.Zero && overdue >= _headStart && overdue >= unstableAfter - quorumTimeout;
        if (_unreachable.Count == 0 || !view.Nodes.Contains(view.Self) || now < _staleUntil)
        {
            return DowningStage.Waiting;
        }

        if (now - _lastChange >= stableAfter + _headStart)
        {
            return DowningStage.AllDecide;
        }

        if (isUnstable)
        {
            return DowningStage.Unstable;
        }

        if (now - _lastChange >= stableAfter)
        {
            return DowningStage.LeaderDecides;
        }

        return DowningStage.Waiting;
    }
}
