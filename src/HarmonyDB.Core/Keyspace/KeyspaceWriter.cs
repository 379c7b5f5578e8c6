using System.Buffers;
using Google.Protobuf;
using Google.Protobuf.Collections;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Executes commands in a store transaction. It knows nothing of the log, and continues from the revision that it is
/// given.
/// </summary>
internal sealed class KeyspaceWriter
{
    private readonly PackingWriter _latest;
    private readonly TreeWriter _system;
    private readonly LeaseWriter _leases;
    private readonly SessionWriter _sessions;
    private readonly HistoryWriter _history;
    private StateHash _stateHash;
    private uint _changes;

    public KeyspaceWriter(WriteTransaction transaction, KeyspaceState state, int pageBytes)
    {
        Packing = new PackingRule(pageBytes);
        _latest = new PackingWriter(transaction, KeyspaceLayout.LatestTree, Packing);
        _system = transaction.OpenTree(KeyspaceLayout.SystemTree);
        _leases = new LeaseWriter(transaction);
        _sessions = new SessionWriter(transaction);
        _history = new HistoryWriter(transaction, _latest, state, Reads, Packing);
        _stateHash = state.Hash;
        Revision = state.Revision;
        ClusterVersion = state.ClusterVersion;
    }

    /// <summary>The alarms; null where there are none to change.</summary>
    public AlarmWriter? Alarms { get; init; }

    /// <summary>The users and roles; null where there are none to change.</summary>
    public AuthWriter? Auth { get; init; }

    /// <summary>The tree of the keys that are attached to leases.</summary>
    public TreeView LeaseKeys => new(_leases.Keys);

    /// <summary>The event streams; null until a command needs them.</summary>
    public EventStreamWriter? Streams { get; set; }

    /// <summary>The memory budget of the current command's result.</summary>
    public ResultBudget Answer { get; } = new();

    /// <summary>The transaction's budget for reads.</summary>
    public ReadBudget Reads { get; } = new();

    /// <summary>The keyspace's current state.</summary>
    public KeyspaceState State => new(
        Revision,
        new StateHash(unchecked(
            _stateHash.Value + _leases.HashDifference + _sessions.HashDifference + (Alarms?.HashDifference ?? 0)
            + (Streams?.HashDifference ?? 0) + (Auth?.HashDifference ?? 0))),
        _history.CompactedRevision,
        _history.Swept)
    {
        ClusterVersion = ClusterVersion,
    };

    /// <inheritdoc cref="KeyspaceState.ClusterVersion"/>
    public int ClusterVersion
    {
        get;
        private set
        {
            field = value;
            Packing.IsEnabled = Replay.PacksValues;
        }
    }

    /// <inheritdoc cref="KeyspaceState.Replay"/>
    public ReplayRules Replay => new(ClusterVersion);

    /// <summary>Which values are split.</summary>
    public PackingRule Packing { get; }

    /// <summary>The sessions and their cached results.</summary>
    public SessionWriter Sessions => _sessions;

    /// <summary>Added to new session ids, because a restored cluster uses the old one's log indexes again.</summary>
    public ulong SessionIdOffset =>
        Replay.SkipsAtRestore ? (ulong)new RestoreMarks(new TreeView(_system)).Floor : 0;

    /// <summary>The lease changes so far, in order.</summary>
    public List<LeaseChange> LeaseChanges => _leases.Changes;

    /// <summary>The revision of the last command that wrote something and has ended.</summary>
    public long Revision { get; private set; }

    /// <summary>Skips revisions, between two commands.</summary>
    public void RaiseRevision(long count) => Revision = checked(Revision + count);

    /// <summary>
    /// Ends a command. All that it changed has one revision; a command that changed nothing spends none.
    /// </summary>
    public void EndCommand()
    {
        Revision += _changes > 0 ? 1 : 0;
        _changes = 0;
    }

    /// <summary>The keyspace as it is now, with what the command has changed so far; until the next change.</summary>
    public KeyspaceView View =>
        new(_latest, _history.Events, _history.Deleted, State with { Revision = Revision + (_changes > 0 ? 1 : 0) });

    /// <summary>Why a put is rejected.</summary>
    public CommandRefusal Refusal(PutCommand put)
    {
        var lacksKey = (put.IgnoreValue || put.IgnoreLease) && !_latest.Tree.TryGet(put.Key.Span, out _);

        return !HasLease(put.Lease) && (!lacksKey || Replay.ChecksLeaseBeforeKey)
            ? CommandRefusal.LeaseNotFound
            : lacksKey ? CommandRefusal.KeyNotFound
            : CommandRefusal.NotRefused;
    }

    /// <summary>Executes a put that has no <see cref="Refusal"/>.</summary>
    /// <param name="put">The put.</param>
    /// <param name="previous">Receives the previous version; null if it was not requested.</param>
    public void Put(PutCommand put, RepeatedField<StoredKeyValue>? previous)
    {
        var value = put.Value.Span;
        var lease = put.Lease;
        if ((put.IgnoreValue || put.IgnoreLease) && _latest.View.TryGet(put.Key.Span, out var stored))
        {
            var before = KeyRecord.ReadLatest(stored);
            value = put.IgnoreValue ? before.Value.ToArray() : value;
            lease = put.IgnoreLease ? before.Lease : lease;
        }

        Put(put.Key.Span, value, lease, previous);
    }

    /// <summary>Stores a value. This is a change even if the value is the same.</summary>
    /// <param name="key">Not empty, and not changed by this command before.</param>
    /// <param name="value">May be empty.</param>
    /// <param name="lease">
    /// The lease to attach the key to, instead of the one it has; 0 for none. It must exist (<see cref="HasLease"/>).
    /// </param>
    /// <param name="previous">Receives the previous version; null if it was not requested.</param>
    public void Put(
        ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lease, RepeatedField<StoredKeyValue>? previous) =>
        Put(NextChange(), key, value, lease, previous, imported: null);

    /// <summary>
    /// Stores a version with the numbers that it has, and moves to its revision. See <see cref="KeyspaceImport"/>.
    /// </summary>
    public void ImportPut(ReadOnlySpan<byte> key, KeyRecord record)
    {
        Put(
            record.ModifiedAt,
            key,
            record.Value,
            record.Lease,
            previous: null,
            (record.CreateRevision, record.Version));
        Revision = record.ModRevision;
    }

    /// <summary>
    /// Records a deletion at the given position, and moves to its revision. See <see cref="KeyspaceImport"/>.
    /// </summary>
    /// <returns>Whether the key existed.</returns>
    public bool ImportDelete(HistoryKey at, ReadOnlySpan<byte> key)
    {
        Revision = at.Revision;
        if (_latest.Tree.TryGet(key, out var stored))
        {
            Delete(at, key, stored, previous: null);
            return true;
        }

        _history.AppendDelete(at, key, version: default, storedLatest: []);
        return false;
    }

    private void Put(
        HistoryKey at,
        ReadOnlySpan<byte> key,
        ReadOnlySpan<byte> value,
        long lease,
        RepeatedField<StoredKeyValue>? previous,
        (long CreateRevision, long Version)? imported)
    {
        var (createRevision, version, leaseBefore) = (at.Revision, 1L, 0L);
        Predecessor predecessor;
        using var scope = new JoinScope();
        var isReplaced = _latest.Tree.TryGetForPut(key, out var stored);
        if (isReplaced)
        {
            stored = _latest.Take(stored);
            var rest = stored;
            var pointers = SkipPointers.Read(ref rest);
            var before = KeyRecord.Read(rest);
            createRevision = before.CreateRevision;
            version = checked(before.Version + 1);
            leaseBefore = before.Lease;
            predecessor = new Predecessor(before.ModifiedAt, isDelete: false, pointers);
            Keep(key, before, previous);
            _stateHash.Remove(key, rest);
        }
        else
        {
            predecessor = _history.FindDelete(key);
        }

        (createRevision, version) = imported ?? (createRevision, version);
        var record = new KeyRecord(createRevision, at.Revision, version, lease, value, at.SubRevision);
        var buffer = ArrayPool<byte>.Shared.Rent(EventRecord.StoredBytesMax(key.Length, record.StoredBytesMax));
        try
        {
            // The event ends with exactly the bytes that the tree of latest versions gets, so they are built once.
            // Nothing is changed before that, so the memory that was read is still valid.
            var head = EventRecord.WriteHead(buffer, at, isDelete: false, key, predecessor);
            var length = head + predecessor.Pointers.WriteNext(buffer.AsSpan(head), at, predecessor.At);
            var written = record.Write(buffer.AsSpan(length));
            length += written.Length;
            _stateHash.Add(key, written);
            if (isReplaced)
            {
                _history.Keep(key, predecessor.At, stored);
            }
            else if (predecessor.Exists)
            {
                _history.ForgetDelete(key);
            }

            _latest.Put(key, buffer.AsSpan(head, length - head));
            _history.Append(at, buffer.AsSpan(0, length));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        _leases.Move(key, leaseBefore, lease);
    }

    /// <summary>
    /// Compacts the revisions before this one, which then cannot be read. <see cref="Sweep"/> removes their events.
    /// </summary>
    /// <param name="revision">The oldest revision that can still be read.</param>
    public CommandRefusal Compact(long revision)
    {
        if (revision > Revision)
        {
            return CommandRefusal.FutureRevision;
        }

        if (revision <= _history.CompactedRevision)
        {
            return CommandRefusal.Compacted;
        }

        _history.Compact(revision);
        return CommandRefusal.NotRefused;
    }

    /// <inheritdoc cref="HistoryWriter.Sweep"/>
    public void Sweep(int eventsMax) => _history.Sweep(eventsMax);

    /// <summary>Whether keys can be attached to this lease: it exists, or the id is 0.</summary>
    public bool HasLease(long lease) => lease == 0 || _leases.Exists(lease);

    /// <summary>Creates a lease. Spends no revision.</summary>
    /// <returns>Whether it was created; false when there is one with this id.</returns>
    /// <param name="lease">Its id.</param>
    /// <param name="timeToLive">Seconds.</param>
    /// <param name="index">The entry that grants it.</param>
    public bool TryGrantLease(long lease, long timeToLive, ulong index) => _leases.TryGrant(lease, timeToLive, index);

    /// <summary>Notes how many seconds are left of a lease; 0 for all of them. Spends no revision.</summary>
    public void CheckpointLease(long lease, long remaining, ulong grantedAt) =>
        _leases.Checkpoint(lease, remaining, grantedAt);

    /// <summary>Ends a lease and deletes every key attached to it, in key order.</summary>
    /// <param name="lease">Its id.</param>
    /// <param name="grantedAt">The entry that must have granted it; 0 for any.</param>
    /// <returns>Number of keys deleted; null when there is no such lease.</returns>
    public long? RevokeLease(long lease, ulong grantedAt)
    {
        if (!_leases.Exists(lease, grantedAt))
        {
            return null;
        }

        var deleted = 0L;
        Span<byte> key = stackalloc byte[KeyspaceLayout.KeyBytesMax];
        while (_leases.TryFirstKey(lease, key, out var length))
        {
            // Deleting the key detaches it, so the next one becomes the first.
            deleted += DeleteKey(key[..length], previous: null) == 1
                ? 1
                : throw new KeyspaceCorruptException($"Lease {lease:x} has a key that does not exist.");
        }

        _leases.Remove(lease);
        return deleted;
    }

    /// <summary>Deletes every key of a range.</summary>
    /// <param name="range">The keys.</param>
    /// <param name="previous">Receives what was deleted, in key order; null when it was not requested.</param>
    /// <returns>Number of keys deleted.</returns>
    public long DeleteRange(RangeBounds range, RepeatedField<StoredKeyValue>? previous) =>
        range.IsSingleKey ? DeleteKey(range.Start, previous) : DeleteKeys(range, previous);

    /// <summary>Writes the state record; the last thing before the commit.</summary>
    public void WriteState()
    {
        Span<byte> record = stackalloc byte[StateRecord.Bytes];
        StateRecord.Write(record, State);
        _system.Put(KeyspaceLayout.StateKey, record);
    }

    /// <summary>Stores the configuration entry at this index, and adopts its cluster version.</summary>
    /// <exception cref="KeyspaceCorruptException">This build does not support that version.</exception>
    public void WriteConfiguration(ulong index, ReadOnlySpan<byte> payload)
    {
        ClusterVersion = Math.Max(ClusterVersion, ConfigurationRecord.ClusterVersionOf(payload));
        _system.Put(KeyspaceLayout.ConfigurationKey, ConfigurationRecord.Write(index, payload));
    }

    /// <inheritdoc cref="ArchiveRecords.Apply"/>
    public ArchiveRecord Mark(MarkCommand mark, ulong index) => ArchiveRecords.Apply(_system, mark, index);

    private void Keep(ReadOnlySpan<byte> key, KeyRecord before, RepeatedField<StoredKeyValue>? previous)
    {
        if (previous is not null && Answer.TryTake(key.Length + before.Value.Length))
        {
            previous.Add(Copy(key, before));
        }
    }

    private static StoredKeyValue Copy(ReadOnlySpan<byte> key, KeyRecord record) => new()
    {
        Key = ByteString.CopyFrom(key),
        Value = ByteString.CopyFrom(record.Value),
        CreateRevision = record.CreateRevision,
        ModRevision = record.ModRevision,
        Version = record.Version,
        Lease = record.Lease,
    };

    private long DeleteKey(ReadOnlySpan<byte> key, RepeatedField<StoredKeyValue>? previous)
    {
        if (!_latest.Tree.TryGet(key, out var stored))
        {
            return 0;
        }

        Delete(NextChange(), key, stored, previous);
        return 1;
    }

    private long DeleteKeys(RangeBounds range, RepeatedField<StoredKeyValue>? previous)
    {
        var deleted = 0L;
        using var cursor = _latest.Tree.OpenCursor();
        for (var found = cursor.SeekCeiling(range.Start); found && range.IsBeforeEnd(cursor.Key); found = cursor.Next())
        {
            // The cursor continues after its key is deleted, so the keys need not be collected first.
            Delete(NextChange(), cursor.Key, cursor.Value, previous);
            deleted++;
        }

        return deleted;
    }

    private void Delete(
        HistoryKey at, ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored, RepeatedField<StoredKeyValue>? previous)
    {
        using var scope = new JoinScope();
        stored = _latest.Take(stored);
        var rest = stored;
        var pointers = SkipPointers.Read(ref rest);
        var before = KeyRecord.Read(rest);
        var lease = before.Lease;
        Reads.Count(stored.Length);
        Keep(key, before, previous);
        _stateHash.Remove(key, rest);
        _history.AppendDelete(at, key, new Predecessor(before.ModifiedAt, isDelete: false, pointers), stored);
        _leases.Move(key, lease, after: 0);
        if (!_latest.Tree.Delete(key))
        {
            throw new KeyspaceCorruptException("A key that was just read is not there to be deleted.");
        }
    }

    private HistoryKey NextChange() => new(checked(Revision + 1), _changes++);
}
