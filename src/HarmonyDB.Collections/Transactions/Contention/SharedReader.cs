using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Reads keys for the bodies of a <see cref="SharedCommit"/>: one revision, each key once, with the writes of the
/// earlier bodies. One call at a time.
/// </summary>
/// <param name="database">The database.</param>
/// <param name="stored">Reads that revision.</param>
/// <param name="appends">The events of the earlier bodies.</param>
/// <param name="margin">As for <see cref="SharedJournal"/>.</param>
internal sealed class SharedReader(IHarmonyDb database, SnapshotReader stored, SharedAppends appends, long margin)
{
    // It is not known yet, and 0 stands for a transaction's own writes.
    private const long UnknownRevision = -1;
    private const int MaxKeptBytes = 4 << 20;
    private const int MaxPrefetchedKeys = 512;
    private const int MinPageKeys = 32;

    private readonly Dictionary<byte[], KeyValue?> _keys = new(ByteOrder.Instance);
    private readonly List<byte[]> _written = [];
    private readonly Dictionary<string, RangeResult> _pages = [];
    private long _keptBytes;

    public SnapshotReader Stored => stored;

    /// <summary>That of the first body that has used a journal; null if none has.</summary>
    public SharedJournal? Journal { get; private set; }

    public bool IsFull => _keptBytes + (Journal?.Bytes ?? 0) >= MaxKeptBytes;

    /// <summary>The reader of a journal; null if the commit has another one.</summary>
    public SharedJournal? JournalOf(string name, IOwnStreams streams)
    {
        Journal ??= new(name, new(streams, stored, database is IInPlaceDatabase, readsNewest: true), appends, margin);
        return Journal.Name == name ? Journal : null;
    }

    /// <summary>Whether an earlier body has written a key.</summary>
    public bool IsWritten(byte[] key) => _written.BinarySearch(key, ByteOrder.Instance) >= 0;

    /// <summary>Saves the bodies their round trips. It never throws: a body's own read reports a failure.</summary>
    public async Task PrefetchAsync(IEnumerable<byte[]> keys)
    {
        IEnumerable<byte[]> wanted = database is IInPlaceDatabase ? [] : keys.Distinct(ByteOrder.Instance);
        foreach (byte[][] some in wanted.Take(MaxPrefetchedKeys).Chunk(RangePages.MaxPageKeys))
        {
            Task read = GetAsync(some, default).AsTask();
            await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!read.IsCompletedSuccessfully)
            {
                return;
            }
        }
    }

    /// <summary>Gives back the room for what was read, once no body can read more.</summary>
    public void EndAfter(Task bodies) => bodies.ContinueWith(
        _ => stored.Admission?.AttemptEnded(),
        default,
        TaskContinuationOptions.ExecuteSynchronously,
        TaskScheduler.Default);

    /// <summary>Shows the writes of a body to the later ones.</summary>
    public void Apply(TxnOperation[] writes, ReadSet reads)
    {
        foreach (TxnOperation write in writes)
        {
            var put = write as PutRequest;
            byte[] key = (put?.Key ?? ((DeleteRangeRequest)write).Key).ToArray();

            // Only a sequence needs the version, and it reads before it writes.
            reads.TryGet(key, out KeyValue? before);
            _keys[key] = put is null
                ? null
                : new KeyValue(key, put.Value, UnknownRevision, UnknownRevision, (before?.Version ?? 0) + 1, put.Lease);
            if (_written.BinarySearch(key, ByteOrder.Instance) is < 0 and var place)
            {
                _written.Insert(~place, key);
            }
        }
    }

    /// <inheritdoc cref="ICollectionReader.GetAsync"/>
    public async ValueTask<KeyValue?[]> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken token)
    {
        byte[][] unknown = [.. keys.Where(key => !_keys.ContainsKey(key))];
        KeyValue?[] found = unknown is [] ? [] : await stored.GetAsync(unknown, token).ConfigureAwait(false);
        KeyValue?[] results = new KeyValue?[keys.Count];
        for (int i = 0, next = 0; i < keys.Count; i++)
        {
            results[i] = _keys.TryGetValue(keys[i], out KeyValue? known) ? known : found[next++];
        }

        for (int i = 0; i < unknown.Length && !IsFull; i++)
        {
            _keys[unknown[i]] = found[i];
            _keptBytes += unknown[i].Length + (found[i]?.Value.Length ?? 0);
        }

        return results;
    }

    /// <summary>Reads a page of a range, but not a single key. It may exceed its limit.</summary>
    /// <remarks>A count leaves out the earlier bodies. A transaction only learns from it whether it can scan.</remarks>
    public async ValueTask<RangeResult> RangeAsync(RangeRequest request, CancellationToken token)
    {
        ArgumentOutOfRangeException.ThrowIfZero(request.RangeEnd.Length);
        bool descending = request.SortOrder == RangeSortOrder.Descend;
        var rest = new KeyRange(request.Key.ToArray(), request.RangeEnd.ToArray());
        while (true)
        {
            RangeResult page = await ReadPageAsync(request, rest, token).ConfigureAwait(false);
            if (request.CountOnly)
            {
                return page;
            }

            KeyRange? beyond = page.More ? rest.Past(page.KeyValues[^1].Key.Span, descending) : null;
            KeyRange covered = descending
                ? rest with { Start = beyond?.End ?? rest.Start }
                : rest with { End = beyond?.Start ?? rest.End };
            IReadOnlyList<KeyValue> merged = Merge(page.KeyValues, covered, descending);
            if (merged.Count > 0 || beyond is not { IsEmpty: false } next)
            {
                return page with { KeyValues = merged, More = beyond is { IsEmpty: false } };
            }

            rest = next;
        }
    }

    private async ValueTask<RangeResult> ReadPageAsync(RangeRequest request, KeyRange range, CancellationToken token)
    {
        string name = $"{Convert.ToBase64String(range.Start)} {Convert.ToBase64String(range.End)} {request.Limit} "
            + $"{request.SortOrder} {request.KeysOnly} {request.CountOnly}";
        if (!_pages.TryGetValue(name, out RangeResult? page))
        {
            // The later bodies often want the keys that follow, as in a row of pops.
            ReadAhead? ahead = request.Ahead is { } own
                ? own with { Keys = [], Link = null, Limit = Math.Max(own.Limit, MinPageKeys) }
                : null;
            request = request with { Key = range.Start, RangeEnd = range.End, Ahead = ahead };
            page = await stored.RangeAsync(request, token).ConfigureAwait(false);
            if (!IsFull)
            {
                _pages[name] = page;
                _keptBytes += page.KeyValues.Sum(found => (long)found.Key.Length + found.Value.Length);
            }
        }

        return page;
    }

    private IReadOnlyList<KeyValue> Merge(IReadOnlyList<KeyValue> page, KeyRange covered, bool descending)
    {
        (int first, int end) = (Ceiling(covered.Start), Ceiling(covered.End));
        if (first >= end)
        {
            return page;
        }

        List<KeyValue> merged = new(page.Count + end - first);
        foreach (KeyValue next in descending ? page.Reverse() : page)
        {
            int order = 1;
            while (first < end && (order = _written[first].AsSpan().SequenceCompareTo(next.Key.Span)) < 0)
            {
                AddWritten(first++);
            }

            if (order != 0)
            {
                merged.Add(next);
            }
        }

        while (first < end)
        {
            AddWritten(first++);
        }

        if (descending)
        {
            merged.Reverse();
        }

        return merged;

        void AddWritten(int index)
        {
            if (_keys[_written[index]] is { } put)
            {
                merged.Add(put);
            }
        }
    }

    private int Ceiling(byte[] key) => _written.BinarySearch(key, ByteOrder.Instance) is var i && i >= 0 ? i : ~i;
}
