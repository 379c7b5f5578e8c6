using System.Runtime.CompilerServices;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Runs each operation in a transaction of its own, or in the one whose body calls it.</summary>
internal sealed class StandaloneScope(Catalog catalog, TransactionRunner runner, bool isReadOnly = false)
    : Scope(catalog)
{
    // One handle for each definition, so that its callers share batches and one claimer.
    private readonly ConditionalWeakTable<CollectionDefinition, object> _handles = [];

    public override TransactionRunner? Standalone => isReadOnly ? null : runner;

    public IHarmonyDb Database => runner.Database;

    public TimeProvider Time => runner.Time;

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

    public override bool CommitsAlone()
    {
        if (isReadOnly || UserTransaction.ScopeOf(runner) is not null)
        {
            return false;
        }

        UserTransaction.NoteOutsideWrite();
        return true;
    }

    public override ValueTask<T> RunAsync<T>(
        Func<Transaction, ValueTask<T>> operation, CancellationToken cancellationToken) =>
        CommitsAlone() ? runner.RunAsync(operation, cancellationToken) : ReadAsync(operation, cancellationToken);

    public override ValueTask<T> ReadAsync<T>(
        Func<Transaction, ValueTask<T>> operation, CancellationToken cancellationToken) =>
        UserTransaction.ScopeOf(runner)?.RunAsync(operation, cancellationToken) ?? operation(runner.BeginRead());

    protected override Scope Snapshot() =>
        UserTransaction.ScopeOf(runner) ?? new TransactionScope(Catalog, runner.BeginRead());
}
