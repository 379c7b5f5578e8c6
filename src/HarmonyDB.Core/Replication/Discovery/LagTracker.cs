namespace HarmonyDB.Replication;

/// <summary>Decides whether a member keeps up with what its leader commits. Pure.</summary>
/// <remarks>
/// It times how long the member takes to apply up to the leader's commit index, again and again. A slow leader or
/// quorum delays the commit index itself, and so makes no member lag.
/// </remarks>
internal sealed class LagTracker
{
    private static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(5);

    private ulong _target = ulong.MaxValue;
    private TimeSpan? _targetSince;
    private TimeSpan? _currentSince;

    /// <summary>Whether the member has caught up, and has stayed current for longer than it may lag.</summary>
    public bool KeepsUp { get; private set; }

    public void Update(ReplicaState state, TimeSpan now)
    {
        // The reported lag is older than the commit index, so their sum can be too high until the next report.
        if (state.Node is { } node
            && state.Progress.FirstOrDefault(member => member.MemberId == state.Identity.MemberId)
                is { IsDown: false, Lag: { } lag })
        {
            _target = Math.Min(_target, node.Commit.Value + (ulong)lag);
        }

        // Without a leader there is nothing to lag behind.
        _targetSince = state.HasLeader ? _targetSince ?? now : null;
        if (state.Node?.Applied.Value >= _target)
        {
            _target = ulong.MaxValue;
            _targetSince = null;
            _currentSince ??= now;
            KeepsUp = now - _currentSince > MaxLag;
        }
        else if (now - _targetSince > MaxLag)
        {
            _currentSince = null;
            KeepsUp = false;
        }
    }
}
