using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// One batch of the only writer under a prefix, such as a projection. Its reads need no guards, and its owner commits
/// the buffered writes in a request of its own. Create one for each batch; keep the catalog.
/// </summary>
/// <remarks>
/// An operation that brings the batch over <see cref="Transaction.MaxWrites"/> keys throws
/// <see cref="TransactionTooLargeException"/>, and stays buffered until <see cref="Rollback"/>.
/// </remarks>
/// <param name="catalog">The prefix and the indexes.</param>
/// <param name="reader">Reads the state after the owner's last commit. Only keys and values are used.</param>
internal sealed class WriterScope(Catalog catalog, ICollectionReader reader)
    : TransactionScope(catalog, new Transaction(reader, TransactionMode.Exclusive))
{
    // 64 groups of 48 leave room for 16 operations and 80 comparisons of the owner in a request of 128.
    private const int GroupSize = 48;

    /// <summary>The number of keys written.</summary>
    public int WriteCount => Transaction.Writes.Count;

    /// <summary>The bytes of the keys and values written.</summary>
    public long WriteBytes => Transaction.Writes.Bytes;

    /// <summary>Sets the savepoint, in place of any earlier one.</summary>
    public void Save() => Transaction.Writes.Save();

    /// <summary>Discards the writes since the savepoint.</summary>
    public void Rollback() => Transaction.Writes.Rollback();

    /// <summary>A put or a delete for each key written, in key order.</summary>
    public TxnOperation[] Writes() => Transaction.Writes.ToOperations();

    /// <summary>The writes as at most 64 operations of a request, to which the owner may add 16.</summary>
    public TxnOperation[] ToOperations() => CommitRequest.Nest(Writes(), GroupSize);
}
