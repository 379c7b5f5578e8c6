using System.Buffers.Binary;
using System.IO.Hashing;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// An incremental hash of the whole keyspace: the sum, modulo 2^64, of a hash (XXH3, 64 bits) of every key with its
/// record, every lease with its record, and every attachment of a key to a lease. It depends only on the content, not
/// on the order of changes, batches, pages or restarts. Replicas compare it at equal applied indexes. It detects
/// accidental divergence, and is no defence against deliberate collisions.
/// </summary>
/// <remarks>
/// Part of the replicated state: kept in the state record, so its definition is part of the keyspace's format.
/// </remarks>
internal struct StateHash
{
    /// <summary>Resumes from a stored hash. An empty keyspace has the hash 0.</summary>
    public StateHash(ulong value)
    {
        Value = value;
    }

    /// <summary>The hash.</summary>
    public ulong Value { get; private set; }

    /// <summary>Adds a key with its stored record.</summary>
    /// <param name="key">The key.</param>
    /// <param name="stored">The record.</param>
    /// <param name="part">
    /// The part of the state that the key belongs to, so that equal bytes in different parts hash differently. 0 for
    /// users' keys.
    /// </param>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored, ulong part = 0) =>
        Value = unchecked(Value + HashOf(part, key, stored));

    /// <summary>Removes a key with its stored record.</summary>
    /// <inheritdoc cref="Add" path="/param"/>
    public void Remove(ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored, ulong part = 0) =>
        Value = unchecked(Value - HashOf(part, key, stored));

    /// <summary>Adds all entries of a snapshot's tree, if it exists.</summary>
    /// <param name="transaction">The snapshot.</param>
    /// <param name="name">The tree's name.</param>
    /// <param name="part">As in <see cref="Add"/>.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public void AddTree(
        ReadTransaction transaction, ReadOnlySpan<byte> name, ulong part, CancellationToken cancellationToken = default)
    {
        if (new TreeView(transaction, name) is { IsEmpty: false } tree)
        {
            using var cursor = tree.OpenCursor();
            for (var found = cursor.SeekCeiling([]); found; found = cursor.Next())
            {
                cancellationToken.ThrowIfCancellationRequested();
                using var scope = new JoinScope();
                Add(cursor.Key, tree.Whole(cursor.Value), part);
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
