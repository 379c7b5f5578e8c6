using HarmonyDB.Keyspace;

namespace HarmonyDB.Housekeeping;

/// <summary>
/// Decides which sessions expire, as the index of an entry that was applied here a full timeout ago: sessions last used
/// at or before it have expired. A lagging node expires fewer sessions, never more. Every node records the times; only
/// a leader proposes. Pure.
/// </summary>
internal sealed class SessionExpiry
{
    private const int SamplesPerTimeout = 20;

    private readonly TimeSpan _interval;
    private readonly Timeline _applied;
    private TimeSpan? _lookedAt;

    /// <summary>Starts with no samples.</summary>
    /// <param name="expireAfter">How long an unused session lives.</param>
    public SessionExpiry(TimeSpan expireAfter)
    {
        _interval = expireAfter / SamplesPerTimeout;
        _applied = new Timeline(expireAfter, _interval);
    }

    /// <summary>Records the applied index. Every node calls it periodically.</summary>
    public void Observe(TimeSpan now, ulong appliedIndex) => _applied.Observe(now, (long)appliedIndex);

    /// <summary>The index since which the expired sessions were unused; null if none has expired.</summary>
    /// <param name="now">The time.</param>
    /// <param name="sessions">Reads all sessions. It is called only occasionally.</param>
    public ulong? Due(TimeSpan now, Func<IReadOnlyList<(ulong Id, SessionRecord Record)>> sessions)
    {
        if (_applied.SpanAgo(now) is not { } unusedSince || now - _lookedAt < _interval)
        {
            return null;
        }

        IReadOnlyList<(ulong Id, SessionRecord Record)> found = sessions();
        int old = found.Count(s => s.Record.LastUsed <= (ulong)unusedSince);

        // Each command expires only a few.
        _lookedAt = old > KeyspaceLayout.SessionsExpiredPerCommand ? _lookedAt : now;
        return old > 0 ? (ulong)unusedSince : null;
    }
}
