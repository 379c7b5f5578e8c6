using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Reads events for one attempt of a transaction, and collects their guards. The first read fixes a state of the
/// journal, and later ones ask for that. A guard also bounds all later reads of its stream or tag.
/// </summary>
/// <remarks>One call at a time.</remarks>
/// <param name="streams">The journal.</param>
/// <param name="keys">Reads the attempt's keys. The first read of either kind fixes their revision.</param>
/// <param name="isMember">Whether the store is in this process, where only the first read needs a barrier.</param>
/// <param name="readsNewest">Whether each read takes the newest state, which shortens the time for conflicts.</param>
internal sealed class JournalReader(IOwnStreams streams, SnapshotReader keys, bool isMember, bool readsNewest)
{
    private const int MaxConcurrentReads = 32;

    // The objects of a stored event and of its envelope.
    private const int EventOverheadBytes = 96;

    private readonly Lock _counting = new();
    private IOwnStreams? _behindBarrier;
    private bool _hasRead;
    private JournalPoint? _point;
    private StorePoint? _served;
    private bool _hasLeftPoint;

    // Of the running call: the pages that it keeps, and those that found no room.
    private long _keptBytes;
    private long _wantedBytes;

    public JournalGuards Guards { get; } = new();

    /// <summary>Serves the reads of an attempt in a shared commit; null for any other.</summary>
    public SharedJournal? Shared { get; init; }

    /// <summary>The size of an event's content once its reader has it, which compression can hide.</summary>
    public Func<StoredEvent, long> SizeOf { get; set; } = static stored => stored.Data.Length;

    /// <summary>Whether all events and keys are those of one state of the store.</summary>
    public bool IsOneSnapshot =>
        _served?.Revision == keys.Revision || (!_hasLeftPoint && _point?.Revision == keys.Revision);

    /// <summary>Whether the cluster can serve an earlier state of the journal.</summary>
    public bool HasPoint => _point is not null;

    /// <summary>Fixes the state of the journal and of the keys, before the attempt reads either.</summary>
    public async Task PinAsync(CancellationToken token)
    {
        var fetch = new EventFetch(new EventQuery { Limit = 0 });
        await FetchAsync([fetch], token).ConfigureAwait(false);
        NoteState(fetch);
    }

    /// <summary>Reads different streams or tags. Over a network they share a round trip.</summary>
    /// <exception cref="TransactionTooLargeException">They are too many, or do not fit into memory.</exception>
    public async ValueTask<List<EventFetch>> ReadAsync(EventQuery[] queries, CancellationToken token)
    {
        Guards.ThrowIfTooMany(queries);
        if (Shared is { } shared)
        {
            return await ((SharedView)keys).WatchAsync(ReadAsync(shared, queries, token)).ConfigureAwait(false);
        }

        _keptBytes = 0;
        List<EventFetch> results = new(queries.Length);
        foreach (EventQuery[] together in queries.Chunk(isMember ? 1 : MaxConcurrentReads))
        {
            EventFetch[] fetches = Array.ConvertAll(together, query => new EventFetch(Bounded(query)));
            await FetchAsync(fetches, token).ConfigureAwait(false);
            foreach (EventFetch fetch in fetches)
            {
                NoteState(fetch);
                Guards.Add(fetch.Guard!, fetch.Events);
                results.Add(fetch);
            }
        }

        return results;
    }

    private async ValueTask<List<EventFetch>> ReadAsync(
        SharedJournal shared, EventQuery[] queries, CancellationToken token)
    {
        List<EventFetch> results = new(queries.Length);
        foreach (EventQuery query in queries)
        {
            results.Add(await shared.ReadAsync(query, SizeOf, token).ConfigureAwait(false));
            Guards.Add(results[^1].Guard!, []);
        }

        return results;
    }

    private EventQuery Bounded(EventQuery query) => query with
    {
        Through = Guards.Find(query) switch
        {
            null => query.Through,
            var known => known.IsTag ? known.Position : known.Highest,
        },
        AsOf = readsNewest ? null : _point,
        FollowsReadOfKeys = keys.Revision != 0,
    };

    private void NoteState(EventFetch fetch)
    {
        if (!_hasRead)
        {
            _hasRead = true;
            _point = fetch.Point;
            _served = fetch.Served;
            keys.Revision = keys.Revision != 0 ? keys.Revision : _point?.Revision ?? _served?.Revision ?? 0;
        }

        _hasLeftPoint |= fetch.IsAltered || fetch.Point != _point;
        _served = fetch.Served == _served ? _served : null;
    }

    private async Task FetchAsync(EventFetch[] fetches, CancellationToken token)
    {
        IOwnStreams source =
            isMember ? streams : _behindBarrier ??= streams.Behind(new SharedBarrier());
        ReadConsistency consistency = _hasRead || (keys is { Revision: not 0, Consistency: ReadConsistency.Local })
            ? ReadConsistency.Serializable
            : keys.Consistency;
        try
        {
            while (!await keys.AdmitAsync(isMember && consistency != ReadConsistency.Linearizable, ReadAsync, token)
                .ConfigureAwait(false))
            {
                await keys.Admission!.WaitForEventsAsync(_wantedBytes, token).ConfigureAwait(false);
            }
        }
        catch (HarmonyException e)
        {
            keys.Failure = e;
            throw;
        }

        async Task<bool> ReadAsync()
        {
            _wantedBytes = 0;
            await Task.WhenAll(fetches.Where(fetch => !fetch.IsComplete)
                .Select(fetch => fetch.ContinueAsync(source, consistency, TryKeep, token))).ConfigureAwait(false);
            return Array.TrueForAll(fetches, fetch => fetch.IsComplete);
        }
    }

    private bool TryKeep(GuardedPage page)
    {
        long bytes = page.Events.Sum(stored => EventOverheadBytes + SizeOf(stored));
        long maxBytes = Budgets.Process.MaxBytes / TransactionAdmission.MemoryPerByteRead;
        lock (_counting)
        {
            if (_keptBytes + bytes > maxBytes)
            {
                throw new TransactionTooLargeException(
                    $"One read of the transaction has more than {maxBytes} bytes of events, a third of the runtime "
                    + $"option {Budgets.Option}. Keep a state in a collection, and read only the events after it.");
            }

            if (keys.Admission?.TryKeepEvents(bytes) == false)
            {
                _wantedBytes += bytes;
                return false;
            }

            _keptBytes += bytes;
            return true;
        }
    }
}
