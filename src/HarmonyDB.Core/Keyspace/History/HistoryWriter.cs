using System.Buffers;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The history in a store transaction. It appends each change's event, records deleted keys, and sweeps compacted
/// events a few at a time.
/// </summary>
/// <remarks>
/// A compaction to revision C visits each event before C once, in order. The version that the event replaced ended
/// before C, and is removed. A delete event is removed too. So is a put whose version is still the latest: the tree of
/// latest versions has it, and returns it to the history when it is replaced. Of the events before C, only the versions
/// remain that were current at C and are no longer the latest.
/// </remarks>
internal sealed class HistoryWriter
{
    /// <summary>
    /// Values are read whole, possibly from the device, so a sweep step ends after this many bytes. It is the same on
    /// all members, since they must stop at the same event.
    /// </summary>
    private const int SweptBytesMax = 4 << 20;

    private readonly PackingWriter _latest;
    private readonly PackingWriter _events;
    private readonly TreeWriter _deleted;
    private readonly ReadBudget _reads;

    /// <summary>Creates a writer for a transaction, which the caller still owns.</summary>
    public HistoryWriter(
        WriteTransaction transaction, PackingWriter latest, KeyspaceState state, ReadBudget reads, PackingRule packing)
    {
        _latest = latest;
        _reads = reads;
        _events = new PackingWriter(transaction, KeyspaceLayout.HistoryTree, packing);
        _deleted = transaction.OpenTree(KeyspaceLayout.DeletedTree);
        CompactedRevision = state.CompactedRevision;
        Swept = state.Swept;
    }

    /// <summary>The events.</summary>
    public PackingWriter Events => _events;

    /// <summary>The deleted keys.</summary>
    public TreeWriter Deleted => _deleted;

    /// <summary>The newest revision that a compaction was requested for.</summary>
    public long CompactedRevision { get; private set; }

    /// <summary>Where the sweep continues.</summary>
    public HistoryKey Swept { get; private set; }

    /// <summary>Whether a compaction has more to do.</summary>
    public bool IsSweeping => Swept.Revision < CompactedRevision;

    /// <summary>Compacts the revisions before this one. <see cref="Sweep"/> removes their events.</summary>
    /// <param name="revision">Above <see cref="CompactedRevision"/>, at most the newest revision.</param>
    public void Compact(long revision) => CompactedRevision = revision;

    /// <summary>Adds an event.</summary>
    /// <param name="at">Its position, after all events so far.</param>
    /// <param name="stored">The event, as it is stored.</param>
    public void Append(HistoryKey at, ReadOnlySpan<byte> stored)
    {
        Span<byte> key = stackalloc byte[HistoryKey.Bytes];
        at.Write(key);
        _events.Append(key, stored);
    }

    /// <summary>Adds the event of a delete, and records the key as deleted.</summary>
    /// <param name="at">Its position, after all events so far.</param>
    /// <param name="key">The user key.</param>
    /// <param name="version">The version that is deleted; none if it was compacted before an import.</param>
    /// <param name="storedLatest">Its entry in the tree of latest versions.</param>
    public void AppendDelete(
        HistoryKey at, ReadOnlySpan<byte> key, Predecessor version, ReadOnlySpan<byte> storedLatest)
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

    /// <summary>The deletion of an absent key, if the history still has it.</summary>
    /// <exception cref="KeyspaceCorruptException">Its record is corrupt.</exception>
    public Predecessor FindDelete(ReadOnlySpan<byte> key) =>
        _deleted.Count > 0 && _deleted.TryGet(key, out var stored) ? Predecessor.ReadDelete(stored) : default;

    /// <summary>A deleted key was created again.</summary>
    public void ForgetDelete(ReadOnlySpan<byte> key) => _deleted.Delete(key);

    /// <summary>
    /// A version is superseded. If its event was swept while it was the latest version, the event is restored, since
    /// only the history holds it from now on.
    /// </summary>
    /// <param name="key">The user key.</param>
    /// <param name="version">The position of the change that created the version.</param>
    /// <param name="storedLatest">Its entry in the tree of latest versions.</param>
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

    /// <summary>Runs one step of a compaction.</summary>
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
        using var cursor = _events.Tree.OpenCursor();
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

            using var scope = new JoinScope();
            var value = _events.View.Whole(cursor.Value);
            var read = value.Length + SweepEvent(EventRecord.Read(at, value));
            bytes += read;
            _reads.Count(read);
        }

        Swept = end;
    }

    // Returns how much it had to read of the latest version, in bytes.
    private int SweepEvent(EventRecord @event)
    {
        // The event is in pages that change below.
        Span<byte> key = stackalloc byte[@event.Key.Length];
        @event.Key.CopyTo(key);
        var (at, isDelete) = (@event.At, @event.IsDelete);
        if (@event.HasPrevious && !TryRemove(@event.Predecessor))
        {
            throw new KeyspaceCorruptException(
                $"The event {at} follows on {@event.Predecessor}, which is not in the history.");
        }

        if (isDelete && FindDelete(key).At == at)
        {
            ForgetDelete(key);
        }

        ReadOnlySpan<byte> stored = default;
        if (isDelete || (_latest.View.TryGet(key, out stored) && KeyRecord.ReadLatest(stored).ModifiedAt == at))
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
