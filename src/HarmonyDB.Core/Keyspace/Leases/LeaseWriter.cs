using System.Buffers.Binary;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The leases, and which keys are attached to which, in a store transaction. No clock: a lease lives until a command
/// ends it. Batches that have nothing to do with leases never open its trees.
/// </summary>
internal sealed class LeaseWriter
{
    private readonly WriteTransaction _transaction;
    private TreeWriter? _leases;
    private TreeWriter? _keys;
    private StateHash _hash;

    /// <summary>Creates a writer for a transaction, which the caller still owns.</summary>
    public LeaseWriter(WriteTransaction transaction)
    {
        _transaction = transaction;
    }

    /// <summary>What the changes so far add to the state hash, modulo 2^64.</summary>
    public ulong HashDifference => _hash.Value;

    /// <summary>The changes so far, in order.</summary>
    public List<LeaseChange> Changes { get; } = [];

    private TreeWriter Leases => _leases ??= _transaction.OpenTree(KeyspaceLayout.LeasesTree);

    /// <summary>The tree of the attached keys, to read.</summary>
    public TreeWriter Keys => _keys ??= _transaction.OpenTree(KeyspaceLayout.LeaseKeysTree);

    /// <summary>Whether there is such a lease.</summary>
    /// <param name="lease">Its id.</param>
    /// <param name="grantedAt">The entry that must have granted it; 0 for any.</param>
    public bool Exists(long lease, ulong grantedAt = 0)
    {
        Span<byte> id = stackalloc byte[KeyspaceLayout.LeaseIdBytes];
        KeyspaceLayout.WriteLeaseId(id, lease);
        return Leases.TryGet(id, out var stored) && (grantedAt == 0 || LeaseRecord.Read(stored).GrantedAt == grantedAt);
    }

    /// <summary>Creates a lease.</summary>
    /// <returns>Whether it was; false when there is one with this id.</returns>
    public bool TryGrant(long lease, long timeToLive, ulong index)
    {
        if (Exists(lease))
        {
            return false;
        }

        Write(lease, new LeaseRecord(timeToLive, 0) { GrantedAt = index }, LeaseChangeKind.Granted);
        return true;
    }

    /// <summary>
    /// Records a lease's remaining time, or resets it to the full time. Does nothing if the lease ended while the
    /// command was in flight.
    /// </summary>
    /// <param name="lease">Its id.</param>
    /// <param name="remaining">
    /// Seconds; 0 for the full time. A value above the granted time also means the full time.
    /// </param>
    /// <param name="grantedAt">The entry that must have granted it; 0 for any.</param>
    public void Checkpoint(long lease, long remaining, ulong grantedAt)
    {
        if (!Exists(lease, grantedAt))
        {
            return;
        }

        Span<byte> id = stackalloc byte[KeyspaceLayout.LeaseIdBytes];
        KeyspaceLayout.WriteLeaseId(id, lease);
        if (Leases.TryGet(id, out var stored))
        {
            var before = LeaseRecord.Read(stored);
            _hash.Remove(id, stored, KeyspaceLayout.LeasesHashPart);
            Write(
                lease,
                before with { Checkpointed = remaining < before.TimeToLive ? remaining : 0 },
                LeaseChangeKind.Checkpointed);
        }
    }

    /// <summary>Removes a lease; its keys must be gone already.</summary>
    public void Remove(long lease)
    {
        Span<byte> id = stackalloc byte[KeyspaceLayout.LeaseIdBytes];
        KeyspaceLayout.WriteLeaseId(id, lease);
        if (!Leases.TryGet(id, out var stored))
        {
            throw new KeyspaceCorruptException($"Lease {lease:x} was just there and is not any more.");
        }

        _hash.Remove(id, stored, KeyspaceLayout.LeasesHashPart);
        Leases.Delete(id);
        Changes.Add(new LeaseChange(LeaseChangeKind.Revoked, lease, default));
    }

    /// <summary>Attaches a key to another lease than before.</summary>
    /// <param name="key">The key.</param>
    /// <param name="before">The lease it was attached to; 0 for none.</param>
    /// <param name="after">The lease it is attached to from now on; 0 for none.</param>
    public void Move(ReadOnlySpan<byte> key, long before, long after)
    {
        if (before == after)
        {
            return;
        }

        Span<byte> attached = stackalloc byte[KeyspaceLayout.LeaseIdBytes + key.Length];
        key.CopyTo(attached[KeyspaceLayout.LeaseIdBytes..]);
        if (before != 0)
        {
            BinaryPrimitives.WriteInt64BigEndian(attached, before);
            if (!Keys.Delete(attached))
            {
                throw new KeyspaceCorruptException(
                    $"A key says that it is attached to lease {before:x}, which does not have it.");
            }

            _hash.Remove(attached, [], KeyspaceLayout.LeaseKeysHashPart);
        }

        if (after != 0)
        {
            BinaryPrimitives.WriteInt64BigEndian(attached, after);
            Keys.Put(attached, []);
            _hash.Add(attached, [], KeyspaceLayout.LeaseKeysHashPart);
        }
    }

    /// <summary>The first key attached to a lease.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="key">Receives a copy of it; at least <see cref="KeyspaceLayout.KeyBytesMax"/> long.</param>
    /// <param name="length">Its length.</param>
    public bool TryFirstKey(long lease, Span<byte> key, out int length)
    {
        Span<byte> id = stackalloc byte[KeyspaceLayout.LeaseIdBytes];
        KeyspaceLayout.WriteLeaseId(id, lease);
        using var cursor = Keys.OpenCursor();
        if (!cursor.SeekCeiling(id) || !cursor.Key.StartsWith(id))
        {
            length = 0;
            return false;
        }

        length = cursor.Key.Length - id.Length;
        cursor.Key[id.Length..].CopyTo(key);
        return true;
    }

    private void Write(long lease, LeaseRecord record, LeaseChangeKind kind)
    {
        Span<byte> id = stackalloc byte[KeyspaceLayout.LeaseIdBytes];
        Span<byte> stored = stackalloc byte[LeaseRecord.Bytes];
        KeyspaceLayout.WriteLeaseId(id, lease);
        record.Write(stored);
        _hash.Add(id, stored, KeyspaceLayout.LeasesHashPart);
        Leases.Put(id, stored);
        Changes.Add(new LeaseChange(kind, lease, record));
    }
}
