using System.Runtime.CompilerServices;

namespace HarmonyDB.Client;

/// <summary>Shorthands for the most common requests. They fail as the methods that they call do.</summary>
public static class HarmonyDbExtensions
{
    /// <summary>Reads a key; the result is a copy.</summary>
    /// <remarks>Under a read lease, it does not bring the member up to date on other keys. A range does.</remarks>
    /// <param name="database">The database.</param>
    /// <param name="key">The key; at least 1 byte.</param>
    /// <param name="consistency">The read's consistency level.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The key, or null if it does not exist.</returns>
    /// <inheritdoc cref="IHarmonyDb.RangeAsync" path="/exception"/>
    public static async Task<KeyValue?> GetAsync(
        this IHarmonyDb database,
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        var request = new RangeRequest(key) { Consistency = consistency, HidesRevision = database is IInPlaceDatabase };
        RangeResult result = await database.RangeAsync(request, cancellationToken).ConfigureAwait(false);
        return result.KeyValues.Count == 0 ? null : result.KeyValues[0];
    }

    /// <summary>Reads a value into pooled memory. Dispose the result to return the memory.</summary>
    /// <inheritdoc cref="GetAsync" path="/param"/>
    /// <returns>The value; null when there is no such key.</returns>
    /// <inheritdoc cref="IHarmonyDb.RangeAsync" path="/exception"/>
    public static ValueTask<PooledValue?> RentAsync(
        this IHarmonyDb database,
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        return database.ReadKeyAsync<object?, PooledValue?>(
            key, null, static (entry, _) => entry.Exists ? new PooledValue(entry.Value, entry.ModRevision) : null,
            consistency, cancellationToken);
    }

    /// <summary>Stores a value under a key.</summary>
    /// <inheritdoc cref="IHarmonyDb.PutAsync" path="/returns"/>
    /// <inheritdoc cref="IHarmonyDb.PutAsync" path="/exception"/>
    public static Task<PutResult> PutAsync(
        this IHarmonyDb database,
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        return database.PutAsync(new PutRequest(key, value), cancellationToken);
    }

    /// <summary>
    /// Reads a range of any size, key by key, all as it was at one revision, with a page in memory at a time.
    /// </summary>
    /// <inheritdoc cref="IHarmonyDb.ScanPagesAsync" path="/param"/>
    /// <inheritdoc cref="IHarmonyDb.ScanPagesAsync" path="/exception"/>
    public static IAsyncEnumerable<KeyValue> ScanAsync(
        this IHarmonyDb database, ScanRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        return KeysAsync(database.ScanPagesAsync(request, cancellationToken), cancellationToken);
    }

    private static async IAsyncEnumerable<KeyValue> KeysAsync(
        IAsyncEnumerable<ScanPage> pages, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (ScanPage page in pages.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            foreach (KeyValue keyValue in page.KeyValues)
            {
                yield return keyValue;
            }
        }
    }

    /// <summary>As <see cref="IHarmonyDb.ReadAsync"/>, for a reader that does not look at the revision.</summary>
    internal static ValueTask<TResult> ReadKeyAsync<TState, TResult>(
        this IHarmonyDb database,
        ReadOnlyMemory<byte> key,
        TState state,
        KeyReader<TState, TResult> read,
        ReadConsistency consistency,
        CancellationToken cancellationToken) => database is IInPlaceDatabase member
        ? member.ReadInScopeAsync(new ReadScope(ReadExtent.Keys, key), state, read, consistency, cancellationToken)
        : database.ReadAsync(key, state, read, consistency, cancellationToken);
}
