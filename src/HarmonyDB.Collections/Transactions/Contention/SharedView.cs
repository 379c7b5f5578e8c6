using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>One body's reader in a <see cref="SharedCommit"/>. Any failure voids that body's attempt.</summary>
internal sealed class SharedView(IHarmonyDb database, SharedReader shared)
    : SnapshotReader(database, shared.Stored.Consistency)
{
    public SharedReader Shared => shared;

    public override bool ReadsAhead => false;

    public override ValueTask<RangeResult> RangeAsync(RangeRequest request, CancellationToken cancellationToken) =>
        WatchAsync(shared.RangeAsync(request, cancellationToken));

    public override ValueTask<KeyValue?[]> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancellationToken) =>
        WatchAsync(shared.GetAsync(keys, cancellationToken));

    /// <summary>Notes the failure of a read, which may be due to what the other bodies have read.</summary>
    public async ValueTask<T> WatchAsync<T>(ValueTask<T> read)
    {
        try
        {
            return await read.ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Failure = e;
            throw;
        }
    }
}
