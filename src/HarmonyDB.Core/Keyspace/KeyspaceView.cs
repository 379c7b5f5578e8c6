using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>The trees that keyspace reads need, in a snapshot or in the current state of a write transaction.</summary>
internal readonly struct KeyspaceView
{
    /// <summary>Reads a snapshot.</summary>
    /// <param name="transaction">The snapshot.</param>
    /// <param name="state">Its state.</param>
    public KeyspaceView(ReadTransaction transaction, KeyspaceState state)
    {
        State = state;
        Latest = new TreeView(transaction, KeyspaceLayout.LatestTree);
        Events = new TreeView(transaction, KeyspaceLayout.HistoryTree);
        Deleted = new TreeView(transaction, KeyspaceLayout.DeletedTree);
    }

    /// <summary>Reads a write transaction.</summary>
    public KeyspaceView(PackingWriter latest, PackingWriter events, TreeWriter deleted, KeyspaceState state)
    {
        State = state;
        Latest = new TreeView(latest);
        Events = new TreeView(events);
        Deleted = new TreeView(deleted);
    }

    /// <summary>The revision, and which others can be read.</summary>
    public KeyspaceState State { get; }

    /// <summary>The latest versions.</summary>
    public TreeView Latest { get; }

    /// <summary>The events.</summary>
    public TreeView Events { get; }

    /// <summary>The deleted keys.</summary>
    public TreeView Deleted { get; }

    /// <summary>Whether its records may lack their values, which saves joining split ones.</summary>
    public bool OmitsValues { get; init; }

    /// <summary>Finds an event.</summary>
    /// <exception cref="KeyspaceCorruptException">It is missing or corrupt.</exception>
    public EventRecord Event(HistoryKey at, bool omitsValue = false)
    {
        Span<byte> key = stackalloc byte[HistoryKey.Bytes];
        at.Write(key);
        return !Events.TryGetStored(key, out var stored)
            ? throw new KeyspaceCorruptException($"The event {at} is not in the history.")
            : omitsValue ? EventRecord.ReadHead(at, Events, stored) : EventRecord.Read(at, Events.Whole(stored));
    }

    /// <summary>Finds the version of a key at a revision that can be read.</summary>
    /// <param name="key">The key.</param>
    /// <param name="revision">The revision.</param>
    /// <param name="record">The version; valid as in <see cref="TreeView.TryGet"/>.</param>
    /// <returns>Whether the key existed at that revision.</returns>
    public bool TryGet(scoped ReadOnlySpan<byte> key, long revision, out KeyRecord record)
    {
        if (Latest.TryGetStored(key, out var stored))
        {
            return TryGetLatest(stored, revision, out record);
        }

        record = default;
        return revision < State.Revision && Deleted.TryGet(key, out stored)
            && TryGetDeleted(stored, revision, out record);
    }

    /// <summary>Finds an existing key's version at a revision.</summary>
    /// <param name="stored">Its entry in the tree of latest versions.</param>
    /// <param name="revision">The revision.</param>
    /// <param name="record">The version; valid as in <see cref="TreeView.TryGet"/>.</param>
    /// <inheritdoc cref="TryGet" path="/returns"/>
    public bool TryGetLatest(ReadOnlySpan<byte> stored, long revision, out KeyRecord record)
    {
        var omitted = 0;
        var rest = OmitsValues ? Latest.Head(stored, KeyRecord.HasHeader, out omitted) : Latest.Whole(stored);
        var pointers = SkipPointers.Read(ref rest);
        record = KeyRecord.Read(rest) with { OmittedBytes = omitted };
        return record.ModRevision <= revision || TryGetBefore(record.ModifiedAt, pointers, revision, out record);
    }

    /// <summary>Finds a deleted key's version at a revision.</summary>
    /// <param name="stored">Its entry in the tree of deleted keys.</param>
    /// <param name="revision">The revision.</param>
    /// <param name="record">The version; valid as in <see cref="TreeView.TryGet"/>.</param>
    /// <inheritdoc cref="TryGet" path="/returns"/>
    public bool TryGetDeleted(ReadOnlySpan<byte> stored, long revision, out KeyRecord record)
    {
        var delete = Predecessor.ReadDelete(stored);
        record = default;
        return delete.At.Revision > revision && TryGetBefore(delete.At, delete.Pointers, revision, out record);
    }

    // The history holds every change after a readable revision, and the version that was current at it. Older events
    // may be gone, and are never visited.
    private bool TryGetBefore(HistoryKey at, SkipPointers pointers, long revision, out KeyRecord record)
    {
        var change = Event(pointers.OldestAfter(at, revision), omitsValue: true);
        while (change.HasPredecessor && change.Predecessor.Revision > revision)
        {
            change = Event(change.Predecessor, omitsValue: true);
            var oldest = change.Pointers.OldestAfter(change.At, revision);
            change = oldest == change.At ? change : Event(oldest, omitsValue: true);
        }

        record = change.HasPrevious ? Event(change.Predecessor, OmitsValues).Record : default;
        return change.HasPrevious;
    }
}
