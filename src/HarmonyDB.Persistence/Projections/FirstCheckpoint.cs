using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Persistence;

/// <summary>Decides where a version of a projection begins.</summary>
internal static class FirstCheckpoint
{
    private const int EventsPerStep = 256;
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);

    /// <summary>The checkpoint of a version that was started at the given time.</summary>
    public static async Task<PutRequest> PutAsync(
        ProjectionContext context, ulong clusterId, DateTime started, CancellationToken cancellationToken)
    {
        // An outbox continues where it was, or the backlog of a failing or dropped version would give no items.
        string ledger = context.Keys.Outbox(context.Definition.Journal);
        long start = context.Projection.StartsAtEnd
            ? await QueueLedger.LastPositionAsync(new SnapshotReader(context.Database), ledger, cancellationToken)
                .ConfigureAwait(false)
                ?? await EndAtAsync(context.Streams, started, cancellationToken).ConfigureAwait(false)
            : 0;
        long? previous = await PreviousPositionAsync(context, started, cancellationToken).ConfigureAwait(false);
        long furthest = previous is null
            ? 0
            : await FurthestPositionAsync(context, started, cancellationToken).ConfigureAwait(false);
        var first = new ProjectionCheckpoint(context.Definition, clusterId)
        {
            Start = start,
            Position = start,
            IncludesInternalEvents = context.Projection.IncludesInternalEvents,
            PreviousPosition = previous,
            FurthestPosition = furthest > previous ? furthest : null,
        };
        return new PutRequest(context.Keys.Checkpoint, ProjectionJson.Encode(first));
    }

    /// <summary>Stores it unless there is one, without an owner. It waits out outages, and does not fail.</summary>
    public static async Task EnsureAsync(ProjectionContext context, DateTime started, CancellationToken stopping)
    {
        for (int failures = 1; !stopping.IsCancellationRequested; failures++)
        {
            try
            {
                StoredProjection stored =
                    await StoredProjection.ReadAsync(context.Database, context.Keys, stopping).ConfigureAwait(false);
                if (stored.Checkpoint is null)
                {
                    var create = new TxnRequest
                    {
                        Compares = [TxnCompare.Version(context.Keys.Checkpoint, TxnCompareResult.Equal, 0)],
                        Success = [await PutAsync(context, stored.Header.ClusterId, started, stopping)
                            .ConfigureAwait(false)],
                    };
                    await context.Database.TxnAsync(create, stopping).ConfigureAwait(false);
                }

                return;
            }
            catch (Exception e) when (
                e is InvalidDataException or AuthException or DiskSpaceException && !context.Projection.StartsAtEnd)
            {
                // Deletes wait for this, and must be able to free space. The projection's runner reports the error.
                return;
            }
            catch (Exception e) when (e is HarmonyException or InvalidDataException or OperationCanceledException)
            {
                await Task.Delay(Backoff.After(failures), stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    // The previous version may already have passed events of the new program, and have ignored them.
    private static async Task<long?> PreviousPositionAsync(
        ProjectionContext context, DateTime started, CancellationToken token) =>
        await PreviousVersion.PositionAsync(context.Database, context.Keys, context.Definition.Journal, token)
            .ConfigureAwait(false) is { } reached
            ? Math.Min(reached, await EndAtAsync(context.Streams, started, token).ConfigureAwait(false))
            : null;

    private static async Task<long> FurthestPositionAsync(
        ProjectionContext context, DateTime started, CancellationToken token) => Math.Min(
        await PreviousVersion.FurthestAsync(context.Database, context.Keys, context.Definition.Journal, token)
            .ConfigureAwait(false),
        await EndAtAsync(context.Streams, started, token).ConfigureAwait(false));

    // Nodes without the projection write while this one connects. Only their timestamps can show that.
    private static async Task<long> EndAtAsync(
        IEventStreams streams, DateTime time, CancellationToken cancellationToken)
    {
        long end = (await streams.StatisticsAsync(cancellationToken).ConfigureAwait(false)).Position;
        long latest = (DateTime.UtcNow + MaxClockSkew).Ticks;
        while (await streams.ReadAsync(new() { Through = end, Last = EventsPerStep }, cancellationToken)
            .SelectMany(page => page)
            .FirstOrDefaultAsync(e => e.Timestamp >= time.Ticks && e.Timestamp <= latest, cancellationToken)
            .ConfigureAwait(false) is { } newer)
        {
            end = newer.Position - 1;
        }

        return end;
    }
}
