namespace HarmonyDB.Collections;

/// <summary>Where the operations on collections run: each on its own, in one transaction, or in a read model.</summary>
public interface ICollectionScope
{
    /// <summary>Returns the handle of a collection, valid as long as this scope. It reads and writes nothing.</summary>
    /// <typeparam name="THandle">The type with the collection's operations.</typeparam>
    /// <param name="definition">The collection.</param>
    THandle Open<THandle>(CollectionDefinition<THandle> definition);
}
