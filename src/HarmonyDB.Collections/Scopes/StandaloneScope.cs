using System.Runtime.CompilerServices;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Runs each operation in a transaction of its own.</summary>
internal sealed class StandaloneScope(Catalog catalog, TransactionRunner runner, bool isReadOnly = false)
    : Scope(catalog)
{
    // One handle for each definition, so that its callers share batches and one claimer.
    private readonly ConditionalWeakTable<CollectionDefinition, object> _handles = [];

    public override TransactionRunner? Standalone => isReadOnly ? null : runner;

    /// <summary>A scope whose reads are linearizable, and whose writes throw.</summary>
    public static ICollectionScope ReadOnly(Catalog catalog, IHarmonyDb database) =>
        new StandaloneScope(catalog, new TransactionRunner(database, new CollectionOptions()), isReadOnly: true);

    public override THandle Open<THandle>(CollectionDefinition<THandle> definition)
    {
        ArgumentNullException.ThrowIfNull(definition);
        return (THandle)_handles.GetOrAdd(
            definition,
            static (key, scope) => ((CollectionDefinition<THandle>)key).Open(scope, scope.Catalog.Of(key))!,
            this);
    }

    public override ValueTask<T> RunAsync<T>(
        Func<Transaction, ValueTask<T>> operation, CancellationToken cancellationToken) =>
        isReadOnly ? ReadAsync(operation, cancellationToken) : runner.RunAsync(operation, cancellationToken);

    public override ValueTask<T> ReadAsync<T>(
        Func<Transaction, ValueTask<T>> operation, CancellationToken cancellationToken) =>
        operation(runner.BeginRead());

    protected override Scope Snapshot() => new TransactionScope(Catalog, runner.BeginRead());
}
