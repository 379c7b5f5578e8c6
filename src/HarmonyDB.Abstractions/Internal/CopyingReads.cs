namespace HarmonyDB.Client;

/// <summary>The reads with a callback, for databases whose store is in another process.</summary>
internal static class CopyingReads
{
    /// <summary><see cref="IHarmonyDb.ReadAsync"/> by means of a range.</summary>
    public static async ValueTask<TResult> ReadAsync<TState, TResult>(
        IHarmonyDb database,
        ReadOnlyMemory<byte> key,
        TState state,
        KeyReader<TState, TResult> read,
        ReadConsistency consistency,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(read);
        var request = new RangeRequest(key) { Consistency = consistency };
        return Read(await database.RangeAsync(request, cancellationToken).ConfigureAwait(false), state, read);
    }

    /// <summary>Gives a reader the one key of a result.</summary>
    public static TResult Read<TState, TResult>(RangeResult result, TState state, KeyReader<TState, TResult> read) =>
        read(new KeyEntry(result.KeyValues is [var found] ? found : null, result.Header.Revision), state);

    /// <summary><see cref="IHarmonyDb.ReadRangeAsync"/> by means of a scan.</summary>
    public static async ValueTask<long> ReadRangeAsync<TState>(
        IHarmonyDb database,
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> rangeEnd,
        TState state,
        KeyReader<TState, bool> read,
        ReadConsistency consistency,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(read);
        var scan = new ScanRequest(key, rangeEnd) { Consistency = consistency };
        return await ReadAsync(database.ScanPagesAsync(scan, cancellationToken), state, read, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Gives a reader the keys of a scan, until it wants no more.</summary>
    /// <returns>The revision of the scan.</returns>
    public static async ValueTask<long> ReadAsync<TState>(
        IAsyncEnumerable<ScanPage> pages,
        TState state,
        KeyReader<TState, bool> read,
        CancellationToken cancellationToken)
    {
        long revision = 0;
        await foreach (ScanPage page in pages.ConfigureAwait(false))
        {
            revision = page.Header.Revision;
            foreach (KeyValue keyValue in page.KeyValues)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (!read(new KeyEntry(keyValue, revision), state))
                {
                    return revision;
                }
            }
        }

        return revision;
    }
}
