using System.Buffers;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The history in a store transaction: each change's event is put at the end, keys that are deleted are noted, and what a compaction lets go of is taken away a few events at
/// a time.
/// </summary>
/// <remarks>
/// A compaction to revision C looks once at each event before C, in order. The version that the event replaced ended before C, and goes. A delete
/// goes itself. So does a put whose version is still the latest: the tree of latest versions has it, and gives it back to the history when it is replaced. What is
/// left of the events before C is each version that was current at C and is not the latest any more.
/// </remarks>
internal sealed class HistoryWriter
{
    /// <summary>Values are read whole, and may have to come from the device: a part of a compaction is over after so much. The same on all members, for they must stop at the same event.</summary>
    private const int SweptBytesMax = 4 << 20;

    private readonly TreeWriter _latest;
    private readonly TreeWriter _events;
    private readonly TreeWriter _deleted;

    /// <summary>Creates it for a transaction, which stays its owner's.</summary>
    public HistoryWriter(WriteTransaction transaction, TreeWriter latest, KeyspaceState state)
    {
        _latest = latest;
        _events = transaction.OpenTree(KeyspaceLayout.HistoryTree);
        _deleted = transaction.OpenTree(KeyspaceLayout.DeletedTree);
        CompactedRevision = state.CompactedRevision;
        Swept = state.Swept;
    }

    /// <summary>The events.</summary>
    public TreeWriter Events => _events;

    /// <summary>The keys that are not there any more.</summary>
    public TreeWriter Deleted => _deleted;

    /// <summary>The newest revision that a compaction was asked for.</summary>
    public long CompactedRevision { get; private set; }

    /// <summary>Where a compaction goes on.</summary>
    public HistoryKey Swept { get; private set; }

    /// <summary>Whether a compaction has more to do.</summary>
    public bool IsSweeping => Swept.Revision < CompactedRevision;

    /// <summary>Lets the revisions before this one go. <see cref="Sweep"/> does the work.</summary>
    /// <param name="revision">Above <see cref="CompactedRevision"/>, at most the newest revision.</param>
    public void Compact(long revision) => CompactedRevision = revision;

    /// <summary>Adds an event.</summary>
    /// <param name="at">When it happens, after all events so far.</param>
    /// <param name="stored">The event, as it is stored.</param>
    public void Append(HistoryKey at, ReadOnlySpan<byte> stored)
    {
        Span<byte> key = stackalloc byte[HistoryKey.Bytes];
        at.Write(key);
        _events.Append(key, stored);
    }

    /// <summary>Adds the event of a delete, and notes that the key is not there any more.</summary>
    /// <param name="at">When it happens, after all events so far.</param>
    /// <param name="key">The user key.</param>
    /// <param name="version">The version that is deleted; none if it was compacted before an import.</param>
    /// <param name="storedLatest">What the tree of latest versions still has of it.</param>
    public void AppendDelete(HistoryKey at, ReadOnlySpan<byte> key, Predecessor version, ReadOnlySpan<byte> storedLatest)
    {
        Span<byte> stored = stackalloc byte[EventRecord.StoredBytesMax(key.Length, 0)];
        Span<byte> deleted = stackalloc byte[Predecessor.StoredBytesMax];
        var head = EventRecord.WriteHead(stored, at, isDelete: true, key, version);
        var length = head + version.Pointers.WriteNext(stored[head..], at, version.At);
        at.Write(deleted);
        stored[head..length].CopyTo(deleted[HistoryKey.Bytes..]);
        if (version.Exists)
        {
            Keep(key, version.At, storedLatest);
        }

        Append(at, stored[..length]);
        _deleted.Put(key, deleted[..(HistoryKey.Bytes + length - head)]);
    }

    /// <summary>The delete of a key that is not there, if the history still has it.</summary>
    /// <exception cref="KeyspaceCorruptException">Its record is damaged.</exception>
    public Predecessor FindDelete(ReadOnlySpan<byte> key) =>
        _deleted.Count > 0 && _deleted.TryGet(key, out var stored) ? Predecessor.ReadDelete(stored) : default;

    /// <summary>A key that was deleted is there again.</summary>
    public void ForgetDelete(ReadOnlySpan<byte> key) => _deleted.Delete(key);

    /// <summary>
    /// A version ends. If its event was let go of while the tree of latest versions had it, it comes back: from here on only the history has it.
    /// </summary>
    /// <param name="key">The user key.</param>
    /// <param name="version">When the version came to be.</param>
    /// <param name="storedLatest">What the tree of latest versions still has of it.</param>
    public void Keep(ReadOnlySpan<byte> key, HistoryKey version, ReadOnlySpan<byte> storedLatest)
    {
        if (!(version < Swept))
        {
            return;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(EventRecord.StoredBytesMax(key.Length, storedLatest.Length));
        try
        {
            Span<byte> eventKey = stackalloc byte[HistoryKey.Bytes];
            version.Write(eventKey);
            var head = EventRecord.WriteHead(buffer, version, isDelete: false, key, predecessor: default);
            storedLatest.CopyTo(buffer.AsSpan(head));
            _events.Put(eventKey, buffer.AsSpan(0, head + storedLatest.Length));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Does a part of a compaction.</summary>
    /// <param name="eventsMax">Most events to look at.</param>
    public void Sweep(int eventsMax)
    {
        if (!IsSweeping)
        {
            return;
        }

        var end = new HistoryKey(CompactedRevision, 0);
        Span<byte> from = stackalloc byte[HistoryKey.Bytes];
        Swept.Write(from);
        long bytes = 0;
        using var cursor = _events.OpenCursor();
        for (var found = cursor.SeekCeiling(from); found; found = cursor.Next())
        {
            var at = HistoryKey.Read(cursor.Key);
            if (!(at < end))
            {
                break;
            }

            if (eventsMax-- == 0 || bytes >= SweptBytesMax)
            {
                Swept = at;
                return;
            }

            var value = cursor.Value;
            bytes += value.Length + LetGo(EventRecord.Read(at, value));
        }

        Swept = end;
    }

    // Returns how much it had to read of the latest version, in bytes.
    private int LetGo(EventRecord @event)
    {
        // The event lies in pages that change below.
        Span<byte> key = stackalloc byte[@event.Key.Length];
        @event.Key.CopyTo(key);
        var (at, isDelete) = (@event.At, @event.IsDelete);
        if (@event.HasPrevious && !TryRemove(@event.Predecessor))
        {
            throw new KeyspaceCorruptException($"The event {at} follows on {@event.Predecessor}, which is not in the history.");
        }

        if (isDelete && FindDelete(key).At == at)
        {
            ForgetDelete(key);
        }

        ReadOnlySpan<byte> stored = default;
        if (isDelete || (_latest.TryGet(key, out stored) && KeyRecord.ReadLatest(stored).ModifiedAt == at))
        {
            TryRemove(at);
        }

        return stored.Length;
    }

    private bool TryRemove(HistoryKey at)
    {
        Span<byte> key = stackalloc byte[HistoryKey.Bytes];
        at.Write(key);
        return _events.Delete(key);
    }
}
