using System.Buffers.Binary;
using System.IO.Hashing;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// A hash of the whole keyspace that costs each change only what it changes: the sum, modulo 2^64, of a hash (XXH3, 64 bits) of every key with its record,
/// of every lease with its own, and of every key's attachment to one.
/// It is of the content alone: neither the order of changes, nor batches, pages or restarts show in it. Replicas compare it at equal
/// applied indexes. It finds what went wrong by accident; it is no defence against someone who builds collisions.
/// </summary>
/// <remarks>Part of the replicated state: kept in the state record, so its definition is part of the keyspace's format.</remarks>
internal struct StateHash
{
    /// <summary>Takes up a hash that was stored; 0 is that of a keyspace without keys.</summary>
    public StateHash(ulong value)
    {
        Value = value;
    }

    /// <summary>The hash.</summary>
    public ulong Value { get; private set; }

    /// <summary>A key came to have this stored record.</summary>
    /// <param name="key">The key.</param>
    /// <param name="stored">The record.</param>
    /// <param name="part">Which part of the state the key is of: the same bytes mean another thing in another. 0 for the user's keys.</param>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored, ulong part = 0) => Value = unchecked(Value + HashOf(part, key, stored));

    /// <summary>A key no longer has this stored record.</summary>
    /// <inheritdoc cref="Add" path="/param"/>
    public void Remove(ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored, ulong part = 0) => Value = unchecked(Value - HashOf(part, key, stored));

    /// <summary>Adds all that a tree of a snapshot has, if it is there.</summary>
    /// <param name="transaction">The snapshot.</param>
    /// <param name="name">The tree's name.</param>
    /// <param name="part">As in <see cref="Add"/>.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public void AddTree(
        ReadTransaction transaction, ReadOnlySpan<byte> name, ulong part, CancellationToken cancellationToken = default)
    {
        if (transaction.TryOpenTree(name, out var tree))
        {
            using var cursor = tree.OpenCursor();
            for (var found = cursor.SeekCeiling([]); found; found = cursor.Next())
            {
                cancellationToken.ThrowIfCancellationRequested();
                Add(cursor.Key, cursor.Value, part);
            }
        }
    }


    // A hash of hashes, so that bytes cannot move between key and record without a trace.
    private static ulong HashOf(ulong part, ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored)
    {
        Span<byte> parts = stackalloc byte[3 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(parts, part);
        BinaryPrimitives.WriteUInt64LittleEndian(parts[sizeof(ulong)..], XxHash3.HashToUInt64(key));
        BinaryPrimitives.WriteUInt64LittleEndian(parts[(2 * sizeof(ulong))..], XxHash3.HashToUInt64(stored));
        return XxHash3.HashToUInt64(parts);
    }

}
