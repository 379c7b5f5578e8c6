namespace HarmonyDB.Raft.Roles;

/// <summary>A leader's record of one member's read lease. A member that delays commits gets none for a while.</summary>
internal sealed class ReadHolder(MemberId member)
{
    private const int MaxPenaltySeconds = 30;

    private static readonly TimeSpan SlowAfter = TimeSpan.FromMilliseconds(25);

    // A garbage collection is no reason to refuse it. Slow waits are, once they exceed a tenth of the time by this.
    private static readonly TimeSpan Allowance = TimeSpan.FromMilliseconds(100);

    private TimeSpan _forgivenAt = TimeSpan.MinValue;
    private LogIndex _received;
    private (LogIndex Index, TimeSpan Since)? _awaited;
    private TimeSpan _refusedUntil = TimeSpan.MinValue;
    private int _penaltySeconds;

    public MemberId Member => member;

    /// <summary>When its last grant has surely ended. Nothing but time ends a grant.</summary>
    public TimeSpan Until { get; private set; } = TimeSpan.MinValue;

    /// <summary>How long commits have waited for it, in all.</summary>
    public TimeSpan CommitDelay { get; private set; }

    public bool IsAwaited => _awaited is not null;

    public bool Holds(TimeSpan now) => now < Until;

    public bool TryGrant(LogIndex floor, TimeSpan until, TimeSpan now)
    {
        if (now < _refusedUntil || now - _awaited?.Since >= SlowAfter)
        {
            return false;
        }
        // A lease that is running does not wait for the new floor.
        _received = Holds(now) ? _received : floor;
        Until = until > Until ? until : Until;
        return true;
    }

    /// <summary>Takes a receipt, and returns whether it is news that a commit waits for.</summary>
    public bool Receive(LogIndex index, TimeSpan now)
    {
        var isAwaited = IsAwaited && index > _received;
        _received = LogIndex.Max(_received, index);
        EndWait(now);
        return isAwaited;
    }

    /// <summary>How far its lease allows commits, at most to an index.</summary>
    public LogIndex Limit(LogIndex wanted, TimeSpan now)
    {
        EndWait(now);
        if (!Holds(now) || _received >= wanted)
        {
            return wanted;
        }
        _awaited ??= (wanted, now);
        return _received;
    }

    private void EndWait(TimeSpan now)
    {
        if (_awaited is not { } awaited || (Holds(now) && _received < awaited.Index))
        {
            return;
        }
        _awaited = null;
        var waited = now - awaited.Since;
        CommitDelay += waited;
        if (waited < SlowAfter || now < _refusedUntil)
        {
            return;
        }
        _forgivenAt = (_forgivenAt > now ? _forgivenAt : now) + (10 * waited);
        if (!Holds(now) || _forgivenAt - now >= 10 * Allowance)
        {
            // It doubles for a member that is slow again before it has kept up for as long as it was refused.
            var isRepeated = now < _refusedUntil + TimeSpan.FromSeconds(_penaltySeconds);
            _penaltySeconds = isRepeated ? Math.Min(2 * _penaltySeconds, MaxPenaltySeconds) : 1;
            _forgivenAt = _refusedUntil = now + TimeSpan.FromSeconds(_penaltySeconds);
        }
    }
}
