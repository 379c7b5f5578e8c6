namespace HarmonyDB.Collections;

/// <summary>Decides whether a worker takes a due item now. Pure; times are UTC ticks.</summary>
/// <param name="maxAttempts">The number of an item's last attempt.</param>
/// <param name="roster">The queue's other workers.</param>
/// <param name="isolation">The suspects that run in this process.</param>
internal sealed class WorkerRules(int maxAttempts, Roster roster, Isolation isolation)
{
    /// <summary>How long other nodes have to take a retry. A broken node could otherwise win every race.</summary>
    public static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(1);

    private volatile bool _isFailing;
    private long _nextTrial;

    public Roster Roster => roster;

    public Isolation Isolation => isolation;

    /// <summary>Notes how this worker's latest attempt has ended. Thread-safe.</summary>
    public void NoteOutcome(bool hasFailed) => _isFailing = hasFailed;

    /// <summary>Takes an item, or makes it wait. A change of the roster or the isolation ends a wait early.</summary>
    /// <returns>A suspect's permit, which the caller owns; and the end of the wait, or the given time.</returns>
    public (IDisposable? Permit, long WaitsUntil) Admit(QueueRecord item, long now)
    {
        bool isLast = item.Attempts + 1 == maxAttempts;
        bool isOwnRetry = item.Attempts > 0 && roster.IsSelf(item.Notes.Worker);
        if (isOwnRetry && roster.HasOthers(now))
        {
            if (now < item.Due + HeadStart.Ticks)
            {
                return (null, item.Due + HeadStart.Ticks);
            }

            // The others are busy or gone. This node may be broken, so the last attempt is theirs while they answer.
            long askAgainAt = roster.Ask(now);
            if (isLast)
            {
                return (null, askAgainAt);
            }

            // Until it succeeds again, it risks one retry per head start instead of the backlog's spare attempts.
            if (_isFailing && now < _nextTrial)
            {
                return (null, _nextTrial);
            }

            _nextTrial = now + HeadStart.Ticks;
        }
        else if (isOwnRetry && isLast && now < roster.ReturnDeadline)
        {
            return (null, roster.ReturnDeadline);
        }

        return item.Notes.LostClaims > 0 ? isolation.TryEnter(new(item.Notes.LostClaims, isLast), now) : (null, now);
    }
}
