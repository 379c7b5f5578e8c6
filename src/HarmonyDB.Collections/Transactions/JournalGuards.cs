using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The streams and tags that an attempt has read, which its commit checks. Not thread-safe.</summary>
internal sealed class JournalGuards
{
    private readonly Dictionary<(string Name, bool IsTag), JournalGuard> _guards = [];
    private int _firstEvents;

    public IReadOnlyCollection<JournalGuard> All => _guards.Values;

    public JournalGuard? Find(string name, bool isTag) => _guards.GetValueOrDefault((name, isTag));

    public JournalGuard? Find(EventQuery query) => Find(query.Stream ?? query.Tag!, isTag: query.Stream is null);

    /// <summary>Rejects reads whose guards no commit could hold.</summary>
    public void ThrowIfTooMany(EventQuery[] queries)
    {
        if (_guards.Count + queries.Count(query => Find(query) is null) > JournalCommit.MaxGuards)
        {
            throw new TransactionTooLargeException(
                $"The transaction reads more than {JournalCommit.MaxGuards} streams and tags.");
        }
    }

    /// <summary>Records a read. The first guard of a stream or a tag stays.</summary>
    public void Add(JournalGuard guard, IReadOnlyList<StoredEvent> events)
    {
        // Until a read of a tag returns an event, no delete can change its result.
        JournalGuard known = Find(guard.Name, guard.IsTag) ?? guard with { Deletions = null };
        _guards[(guard.Name, guard.IsTag)] =
            guard.Deletions is { } deletions && events.Count > 0 ? GuardDeletes(known, deletions, events) : known;
    }

    private JournalGuard GuardDeletes(JournalGuard known, long deletions, IReadOnlyList<StoredEvent> events)
    {
        if (known is { Deletions: not null, FirstEvents.Count: 0 })
        {
            return known;
        }

        _firstEvents -= known.FirstEvents.Count;
        int free = JournalCommit.MaxFirstEvents - _firstEvents;
        IEnumerable<long> added = events.DistinctBy(e => e.Stream).Select(e => e.Position);
        long[] first = [.. known.FirstEvents.Union(added).Take(free + 1)];

        // With more streams than a commit can name, any delete in the journal is a conflict.
        first = first.Length > free ? [] : first;
        _firstEvents += first.Length;
        return known with { Deletions = known.Deletions ?? deletions, FirstEvents = first };
    }
}
