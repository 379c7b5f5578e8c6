namespace HarmonyDB.Client;

/// <summary>The state keys of one version of a projection at one revision. Each is null if it does not exist.</summary>
/// <param name="keys">The projection.</param>
/// <param name="range">The result of <see cref="Request"/>.</param>
internal sealed class StoredProjection(ProjectionKeys keys, RangeResult range)
{
    public ResponseHeader Header => range.Header;

    public KeyValue? Checkpoint => Find(keys.Checkpoint);

    public KeyValue? Owner => Find(keys.Owner);

    public KeyValue? Paused => Find(keys.Paused);

    public KeyValue? Dropping => Find(keys.Dropping);

    public KeyValue? Failure => Find(keys.Failure);

    /// <summary>Reads the state keys.</summary>
    public static RangeRequest Request(ProjectionKeys keys) => new(keys.State, RangeEnd.OfPrefix(keys.State));

    /// <summary>Reads the state keys linearizably.</summary>
    public static async Task<StoredProjection> ReadAsync(
        IHarmonyDb database, ProjectionKeys keys, CancellationToken cancellationToken) =>
        new(keys, await database.RangeAsync(Request(keys), cancellationToken).ConfigureAwait(false));

    /// <summary>Returns when a key has changed since this state was read, or when that is no longer known.</summary>
    public async Task WaitForChangeAsync(IHarmonyDb database, byte[] key, CancellationToken cancellationToken)
    {
        try
        {
            await database.WatchAsync(new WatchRequest(key) { StartRevision = Header.Revision + 1 }, cancellationToken)
                .AnyAsync(response => response.Events.Count > 0, cancellationToken).ConfigureAwait(false);
        }
        catch (CompactedRevisionException)
        {
            // The caller reads the state again.
        }
    }

    private KeyValue? Find(byte[] key) => range.KeyValues.FirstOrDefault(found => found.Key.Span.SequenceEqual(key));
}
