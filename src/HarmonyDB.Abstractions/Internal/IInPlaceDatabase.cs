namespace HarmonyDB.Client;

/// <summary>A database whose store is in this process, so that one zero-copy read can cover several keys.</summary>
internal interface IInPlaceDatabase : IOwnDatabase
{
    /// <summary>As <see cref="IHarmonyDb.ReadAsync"/> of a scope's key. The reader must stay in the scope.</summary>
    ValueTask<TResult> ReadInScopeAsync<TState, TResult>(
        in ReadScope scope,
        TState state,
        KeyReader<TState, TResult> read,
        ReadConsistency consistency,
        CancellationToken cancellationToken);

    /// <summary>Reads another key at the revision of an entry. The result is valid as long as that entry.</summary>
    /// <param name="entry">
    /// What this database's <see cref="IHarmonyDb.ReadAsync"/> gave to the calling reader, with a
    /// <see cref="KeyEntry.SnapshotOwner"/>. An entry from another member has none.
    /// </param>
    /// <param name="key">The other key; not empty.</param>
    KeyEntry ReadBeside(scoped in KeyEntry entry, ReadOnlySpan<byte> key);
}
