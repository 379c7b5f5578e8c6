using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Reads one revision of the database: the first read has the given consistency, and fixes it.</summary>
internal sealed class SnapshotReader(IHarmonyDb database, ReadConsistency consistency = ReadConsistency.Linearizable)
    : ICollectionReader
{
    /// <summary>The revision; 0 before the first read.</summary>
    public long Revision { get; private set; }

    /// <summary>Why the last failed read failed; null if none did.</summary>
    public Exception? Failure { get; private set; }

    public async ValueTask<RangeResult> RangeAsync(RangeRequest request, CancellationToken cancellationToken) =>
        await ReadAsync(local => database.RangeAsync(Pinned(request, local), cancellationToken)).ConfigureAwait(false);

    public async ValueTask<KeyValue?[]> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancellationToken)
    {
        if (keys is [var single])
        {
            return [Found(await RangeAsync(new RangeRequest(single), cancellationToken).ConfigureAwait(false))];
        }

        TxnResult result = await ReadAsync(local => database.TxnAsync(
            new TxnRequest { Success = [.. keys.Select(key => Pinned(new RangeRequest(key), local))] },
            cancellationToken)).ConfigureAwait(false);
        return [.. result.Results.Select(Found)];
    }

    private static KeyValue? Found(TxnOperationResult result) =>
        ((RangeResult)result).KeyValues is [var keyValue] ? keyValue : null;

    private RangeRequest Pinned(RangeRequest request, bool local) => Revision == 0
        ? request with { Consistency = consistency }
        : request with { Revision = Revision, Serializable = local };

    private async ValueTask<T> ReadAsync<T>(Func<bool, Task<T>> read)
        where T : TxnOperationResult
    {
        try
        {
            T result = await (Revision == 0 ? read(false) : ReadPinnedAsync(read)).ConfigureAwait(false);
            Revision = Revision == 0 ? result.Header.Revision : Revision;
            return result;
        }
        catch (HarmonyException e)
        {
            Failure = e;
            throw;
        }
    }

    private static async Task<T> ReadPinnedAsync<T>(Func<bool, Task<T>> read)
    {
        try
        {
            return await read(true).ConfigureAwait(false);
        }
        catch (FutureRevisionException)
        {
            // Another member responded, and has not applied the revision yet. A linearizable read waits for it.
            return await read(false).ConfigureAwait(false);
        }
    }
}
