namespace HarmonyDB.Client;

/// <summary>What the outbox must know of the version that was dropped last.</summary>
/// <param name="Version">Its number.</param>
/// <param name="Position">How far it had got.</param>
/// <param name="Parked">The last positions that it and earlier dropped versions had parked, in order.</param>
internal sealed record DroppedVersion(int Version, long Position, long[] Parked);

/// <summary>
/// Finds how far a projection had got before a new version or a rebuild. The events up to there give no more items.
/// </summary>
internal static class PreviousVersion
{
    /// <summary>The most parked events that can still give their items.</summary>
    public const int MaxParked = 4096;

    /// <summary>The position for a version without a checkpoint; null if it is the first on its journal.</summary>
    public static async Task<long?> PositionAsync(
        IHarmonyDb database, ProjectionKeys keys, string journal, CancellationToken token)
    {
        // In this order, since a drop writes its record before it deletes the checkpoint.
        var states = new RangeRequest(keys.StatesOfAllVersions, RangeEnd.OfPrefix(keys.StatesOfAllVersions));
        RangeResult versions = await database.RangeAsync(states, token).ConfigureAwait(false);
        KeyValue? record =
            await database.GetAsync(keys.Dropped(journal), cancellationToken: token).ConfigureAwait(false);
        DroppedVersion? dropped = record is null ? null : ProjectionJson.DecodeDropped(record);

        // An older version may have run further beside the newest, but without the newest one's queues.
        StoredProjection? newest = StoredProjection.Split(versions)
            .Where(version => CheckpointOf(version)?.Definition.Journal == journal)
            .MaxBy(version => version.Checkpoint!.CreateRevision);
        if (newest is null)
        {
            return dropped?.Position;
        }

        // A version that has run since the drop is one that the application was rolled back to.
        if (dropped?.Version > newest.Keys.Version && record!.ModRevision > newest.Checkpoint!.ModRevision)
        {
            return dropped.Position;
        }

        return await ReachedAsync(database, CheckpointOf(newest)!, token).ConfigureAwait(false);
    }

    /// <summary>How far any version has got. After a rollback, an older one is further than the newest.</summary>
    public static async Task<long> FurthestAsync(
        IHarmonyDb database, ProjectionKeys keys, string journal, CancellationToken token)
    {
        var states = new RangeRequest(keys.StatesOfAllVersions, RangeEnd.OfPrefix(keys.StatesOfAllVersions));
        long furthest = 0;
        foreach (StoredProjection version in
            StoredProjection.Split(await database.RangeAsync(states, token).ConfigureAwait(false)))
        {
            if (CheckpointOf(version) is { } checkpoint && checkpoint.Definition.Journal == journal)
            {
                furthest = Math.Max(furthest, await ReachedAsync(database, checkpoint, token).ConfigureAwait(false));
            }
        }

        return furthest;
    }

    /// <summary>Records a version in a drop, before its parked events are deleted. Safe to repeat.</summary>
    public static async Task RecordAsync(IHarmonyDb database, StoredProjection dropping, CancellationToken token)
    {
        if (CheckpointOf(dropping) is not { } checkpoint)
        {
            return;
        }

        ProjectionKeys keys = dropping.Keys;
        byte[] key = keys.Dropped(checkpoint.Definition.Journal);
        long reached = await ReachedAsync(database, checkpoint, token).ConfigureAwait(false);
        long[] parked = await ParkedAsync(database, keys, token).ConfigureAwait(false);

        // With too many parked events, the later ones stay open.
        long position = parked.Length > MaxParked ? parked[MaxParked] - 1 : reached;
        var isDropping =
            TxnCompare.CreateRevision(keys.Dropping, TxnCompareResult.Equal, dropping.Dropping!.CreateRevision);
        while (true)
        {
            KeyValue? stored = await database.GetAsync(key, cancellationToken: token).ConfigureAwait(false);
            DroppedVersion? earlier = stored is null ? null : ProjectionJson.DecodeDropped(stored);
            if (earlier?.Version == keys.Version && stored!.ModRevision > dropping.Dropping.CreateRevision)
            {
                return;
            }

            long[] open = [.. parked.Take(MaxParked).Union(earlier?.Parked ?? []).Take(MaxParked).Order()];
            var record = new DroppedVersion(keys.Version, position, open);
            var put = new TxnRequest
            {
                Compares = [TxnCompare.ModRevision(key, TxnCompareResult.Equal, stored?.ModRevision ?? 0)],
                Success = [new PutRequest(key, ProjectionJson.Encode(record))],
            };
            TxnResult result = await database.TxnAsync(new() { Compares = [isDropping], Success = [put] }, token)
                .ConfigureAwait(false);
            if (result.Results is not [TxnResult { Succeeded: false }])
            {
                return;
            }
        }
    }

    // A checkpoint moves only with the version's own events, so the version has also passed those before its next one.
    private static async Task<long> ReachedAsync(
        IHarmonyDb database, ProjectionCheckpoint checkpoint, CancellationToken token)
    {
        long reached = checkpoint.Position;
        try
        {
            JournalStatistics journal =
                await database.Streams(checkpoint.Definition.Journal).StatisticsAsync(token).ConfigureAwait(false);
            StoredEvent? next = await new ProjectionEvents(database, checkpoint.Definition)
                .FirstAsync(checkpoint.Position, token).ConfigureAwait(false);
            reached = Math.Min(journal.Position, next?.Position - 1 ?? long.MaxValue);
        }
        catch (AuthException e) when (e.Reason == AuthRefusal.PermissionDenied)
        {
            // A drop needs no permission for the journal.
        }

        return Math.Max(reached, checkpoint.PreviousPosition ?? 0);
    }

    private static async Task<long[]> ParkedAsync(IHarmonyDb database, ProjectionKeys keys, CancellationToken token)
    {
        var request = new RangeRequest(keys.Parked, RangeEnd.OfPrefix(keys.Parked))
        {
            Limit = MaxParked + 1,
            KeysOnly = true,
            WithoutCount = true,
        };
        RangeResult found = await database.RangeAsync(request, token).ConfigureAwait(false);
        return
        [
            .. found.KeyValues.Select(key => long.TryParse(key.Key.Span[keys.Parked.Length..], out long at) ? at : 0)
                .Where(position => position > 0),
        ];
    }

    // Dropping a version, or raising it, is the remedy for a checkpoint that was overwritten.
    private static ProjectionCheckpoint? CheckpointOf(StoredProjection version)
    {
        try
        {
            return version.Checkpoint is { } stored ? ProjectionJson.DecodeCheckpoint(stored) : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }
}
