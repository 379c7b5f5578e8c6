using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Fills an empty store with a history that another database wrote, keeping its revisions and versions. The result
/// counts as log entry 1 at the newest cluster version.
/// </summary>
/// <remarks>
/// Changes must come in order, each after <see cref="Last"/>. Up to the compacted revision they may have gaps. The
/// import commits and sweeps as it goes, so neither memory nor the file holds compacted history. For one thread.
/// </remarks>
internal sealed class KeyspaceImport : IDisposable
{
    private const ulong Index = 1;
    private const int BytesPerCommit = 8 << 20;
    private const int RecordOverheadBytes = 128;

    private readonly Store _store;
    private readonly long _compactedRevision;
    private WriteTransaction _transaction;
    private KeyspaceWriter _writer;
    private long _uncommittedBytes;

    /// <summary>Begins the first transaction.</summary>
    /// <param name="store">An empty store; the caller still owns it.</param>
    /// <param name="compactedRevision">The revision that the history was compacted at; 0 for none.</param>
    public KeyspaceImport(Store store, long compactedRevision)
    {
        _store = store;
        _compactedRevision = compactedRevision;
        _transaction = store.BeginWrite();
        _writer = new KeyspaceWriter(
            _transaction, KeyspaceState.Initial with { ClusterVersion = ClusterVersion.Newest }, store.PageSizeBytes);
    }

    /// <summary>The position of the last change.</summary>
    public HistoryKey Last { get; private set; } = new(KeyspaceLayout.FirstRevision, uint.MaxValue);

    /// <summary>Adds a lease with a new id. Times are in seconds; <paramref name="remaining"/> is 0 for all.</summary>
    public void AddLease(long id, long timeToLive, long remaining)
    {
        _writer.TryGrantLease(id, timeToLive, Index);
        _writer.CheckpointLease(id, remaining, Index);
        Added(bytes: 0);
    }

    /// <summary>Adds a version of a key. Its lease need not exist.</summary>
    public void Put(ReadOnlySpan<byte> key, KeyRecord record)
    {
        _writer.ImportPut(key, record);
        Last = record.ModifiedAt;
        Added(key.Length + record.Value.Length);
    }

    /// <summary>Adds a deletion.</summary>
    /// <returns>False if the key does not exist, although no compaction can have removed its last version.</returns>
    public bool TryDelete(HistoryKey at, ReadOnlySpan<byte> key)
    {
        bool existed = _writer.ImportDelete(at, key);
        Last = at;
        Added(key.Length);
        return existed || at.Revision <= _compactedRevision;
    }

    /// <summary>Raises the revision without a change.</summary>
    public void Skip(HistoryKey at)
    {
        _writer.RaiseRevision(at.Revision - _writer.Revision);
        Last = at;
    }

    /// <summary>Commits the rest. It is durable after the store's next checkpoint.</summary>
    public void Finish()
    {
        // The newest changes may have been deletions that the compaction removed.
        _writer.RaiseRevision(Math.Max(0, _compactedRevision - _writer.Revision));
        Commit();
    }

    /// <inheritdoc/>
    public void Dispose() => _transaction.Dispose();

    private void Added(int bytes)
    {
        _uncommittedBytes += bytes + RecordOverheadBytes;
        if (_uncommittedBytes >= BytesPerCommit)
        {
            Commit();
            KeyspaceState state = _writer.State;
            _transaction.Dispose();
            _transaction = _store.BeginWrite();
            _writer = new KeyspaceWriter(_transaction, state, _store.PageSizeBytes);
            _uncommittedBytes = 0;
        }
    }

    private void Commit()
    {
        _writer.Compact(Math.Min(_compactedRevision, _writer.Revision));
        while (_writer.State.IsSweeping)
        {
            _writer.Sweep(int.MaxValue);
        }

        _writer.WriteState();
        _transaction.Mark = Index;
        _transaction.Commit(Durability.Deferred);
    }
}
