using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The stored state below a transaction. It must not appear to change while the transaction runs.</summary>
internal interface ICollectionReader
{
    /// <summary>Reads a key or a range. The reader chooses the revision and the consistency.</summary>
    ValueTask<RangeResult> RangeAsync(RangeRequest request, CancellationToken cancellationToken);

    /// <summary>Reads up to 128 keys; null for a missing one.</summary>
    async ValueTask<KeyValue?[]> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancellationToken)
    {
        var found = new KeyValue?[keys.Count];
        for (int i = 0; i < found.Length; i++)
        {
            RangeResult result = await RangeAsync(new RangeRequest(keys[i]), cancellationToken).ConfigureAwait(false);
            found[i] = result.KeyValues is [var keyValue] ? keyValue : null;
        }

        return found;
    }
}
