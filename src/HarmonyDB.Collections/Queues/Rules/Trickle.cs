namespace HarmonyDB.Collections;

/// <summary>
/// Limits a worker whose attempts keep failing to one retry a second, so that an outage cannot use up the attempts of a
/// backlog. Pure and thread-safe; times are UTC ticks.
/// </summary>
/// <remarks>
/// While the limit is on, the worker's ordinary reads skip all retries. Once a second there is a turn, in which one
/// retry is chosen, preferably one with the fewest attempts. For each number of attempts, a cursor marks the first
/// skipped retry, and the turn reads from there. So a turn costs the same with any backlog.
/// </remarks>
internal sealed class Trickle
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private const int FailuresToBegin = 8;

    // Items with more attempts share the last cursor.
    private const int MaxCursors = 64;

    // New failures could take all turns. So one turn in this many goes to the oldest retry, once that is overdue.
    private const int TurnsPerOverdue = 4;
    private static readonly TimeSpan OverdueAfter = TimeSpan.FromMinutes(2);

    private readonly Lock _changing = new();
    private readonly SortedList<int, QueueRecord> _cursors = [];
    private QueueRecord? _chosen;
    private byte[] _lastFailed = [];
    private volatile int _failures;
    private long _nextTurn;
    private long _turns;

    public bool IsOn => _failures >= FailuresToBegin;

    /// <summary>
    /// Counts a failure towards turning the limit on. Consecutive failures of the same item count once, since they say
    /// nothing about the worker.
    /// </summary>
    public void NoteFailure(QueueRecord item, long now)
    {
        lock (_changing)
        {
            if (!IsOn && !item.Id.AsSpan().SequenceEqual(_lastFailed))
            {
                _failures++;
                _lastFailed = item.Id;
                _nextTurn = now;
            }
        }
    }

    /// <summary>Turns the limit off, and returns whether it was on.</summary>
    public bool NoteSuccess()
    {
        lock (_changing)
        {
            bool wasOn = IsOn;
            _failures = 0;
            _chosen = null;
            _cursors.Clear();
            return wasOn;
        }
    }

    /// <summary>
    /// Whether a retry must wait for a turn. The retry that <see cref="Choose"/> has picked need not wait, and uses up
    /// the turn.
    /// </summary>
    public bool Holds(QueueRecord item)
    {
        lock (_changing)
        {
            if (!IsOn)
            {
                return false;
            }

            if (_chosen is not null && Compare(item, _chosen) == 0)
            {
                // Turns do not count from the present, so a fake clock that jumps grants all those that it passes.
                _nextTurn = TurnOf(item) + Interval.Ticks;
                _chosen = null;
                _turns++;
                return false;
            }

            if (!_cursors.TryGetValue(RankOf(item), out QueueRecord? first) || Compare(item, first) < 0)
            {
                _cursors[RankOf(item)] = At(item);
            }

            return true;
        }
    }

    /// <summary>The time of the next turn, and the item at which its read begins; null if no retry waits.</summary>
    public (long Time, QueueRecord From)? NextTurn()
    {
        lock (_changing)
        {
            return _cursors.Count > 0 && _cursors[NextRank()] is var first ? (TurnOf(first), first) : null;
        }
    }

    /// <summary>
    /// Picks the retry for a turn from the due items that were read for it. Returns its index, or null if there is
    /// none.
    /// </summary>
    public int? Choose(QueueRecord[] items, bool hasMore, long now)
    {
        lock (_changing)
        {
            if (_cursors.Count == 0)
            {
                return null;
            }

            int rank = NextRank();
            int index = Array.FindIndex(items, item => RankOf(item) == rank);
            if (index < 0 && !hasMore)
            {
                _cursors.Remove(rank);
                return null;
            }

            // The cursor stays on the item, since its claim may fail.
            _cursors[rank] = index < 0 ? After(items[^1]) : At(items[index]);
            _chosen = index >= 0 && rank == NextRank() && TurnOf(items[index]) <= now ? _cursors[rank] : null;
            return _chosen is null ? null : index;
        }
    }

    /// <summary>Moves the cursor past the chosen item, because another rule makes that item wait.</summary>
    public void SkipChosen(QueueRecord item)
    {
        lock (_changing)
        {
            _chosen = null;
            if (_cursors.ContainsKey(RankOf(item)))
            {
                _cursors[RankOf(item)] = After(item);
            }
        }
    }

    private static int RankOf(QueueRecord item) => Math.Min(item.Attempts, MaxCursors);

    private static QueueRecord At(QueueRecord item) => new(item.Id, item.Due, item.Attempts, "", default);

    private static QueueRecord After(QueueRecord item) => At(item) with { Id = [.. item.Id, 0] };

    private static int Compare(QueueRecord left, QueueRecord right) =>
        left.Due == right.Due ? left.Id.AsSpan().SequenceCompareTo(right.Id) : left.Due.CompareTo(right.Due);

    private int NextRank()
    {
        (int rank, QueueRecord oldest) = _cursors.MinBy(cursor => cursor.Value.Due);
        bool isOverdue = _nextTurn - oldest.Due >= OverdueAfter.Ticks;
        return isOverdue && _turns % TurnsPerOverdue == 0 ? rank : _cursors.GetKeyAtIndex(0);
    }

    private long TurnOf(QueueRecord item) => Math.Max(_nextTurn, item.Due);
}
