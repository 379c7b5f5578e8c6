using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The stored state below a transaction. It must not appear to change while the transaction runs.</summary>
internal interface ICollectionReader
{
    /// <summary>Whether <see cref="ReadAhead.Keys"/> is probably a better way to read many keys than a get.</summary>
    bool ReadsAhead => false;

    /// <summary>The database, if a transaction on this reader may write to it; otherwise null.</summary>
    IHarmonyDb? Database => null;

    /// <summary>Where the parts of its long reads count.</summary>
    MemoryBudget Memory => Budgets.ReadAhead;

    /// <summary>Reads a key or a range. The reader chooses the revision and the consistency.</summary>
    ValueTask<RangeResult> RangeAsync(RangeRequest request, CancellationToken cancellationToken);

    /// <summary>Starts a read that runs beside other calls; null if the reader cannot, or would gain nothing.</summary>
    /// <returns>A task that never fails: its result is null instead.</returns>
    Task<RangeResult?>? StartRange(RangeRequest request, CancellationToken cancellationToken) => null;

    /// <summary>Reads up to 128 keys; null for a missing one.</summary>
    ValueTask<KeyValue?[]> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancellationToken) =>
        this.GetByRangesAsync(keys, cancellationToken);
}

/// <summary>Reads of keys for any <see cref="ICollectionReader"/>.</summary>
internal static class CollectionReaders
{
    private static readonly ReadAhead Alone = ReadAhead.Of([], PartSizer.MinBytes);

    /// <summary>Reads a key, and the first of those that follow, in one request.</summary>
    /// <returns>Their versions, in order; null for a missing one.</returns>
    public static async ValueTask<KeyValue?[]> GetAheadAsync(
        this ICollectionReader reader, byte[] key, ReadAhead following, CancellationToken token)
    {
        // A lone key is a part too, so that it waits for room at the server as the rest of its read does.
        ReadAhead? alone = reader.ReadsAhead ? Alone : null;
        var request = new RangeRequest(key) { Ahead = following.Keys.Count > 0 ? following : alone };
        RangeResult result = await reader.RangeAsync(request, token).ConfigureAwait(false);
        return [result.KeyValues is [var found] ? found : null, .. result.Ahead];
    }

    /// <summary>Reads all keys, in as many requests as that takes.</summary>
    public static async ValueTask<KeyValue?[]> GetByRangesAsync(
        this ICollectionReader reader, IReadOnlyList<byte[]> keys, CancellationToken token)
    {
        List<KeyValue?> found = [];
        while (found.Count < keys.Count)
        {
            var following = ReadAhead.Of(keys.Skip(found.Count + 1));
            found.AddRange(await reader.GetAheadAsync(keys[found.Count], following, token).ConfigureAwait(false));
        }

        return [.. found];
    }
}
