using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Runs a projection on one node: campaigns for the owner key, and runs a worker while it holds the key.
/// </summary>
internal sealed class ProjectionRunner(ProjectionContext context, ProjectionBalancer balancer)
{
    private const int AttemptsPerOwner = 3;
    private const int DelayPerOwnedMilliseconds = 20;
    private const int MaxOwnedDelayMilliseconds = 160;
    private const int WithoutDataDelayMilliseconds = 200;
    private static readonly TimeSpan ErrorDelay = TimeSpan.FromSeconds(5);

    // The failure with which this node's last term ended.
    private ProjectionFailure? _ownFailure;

    private ProjectionKeys Keys => context.Keys;

    private OwnerLease Lease => balancer.Lease;

    /// <summary>Runs until it is cancelled or the node has stopped. It does not fail.</summary>
    /// <param name="stopping">Ends it after the batch in progress.</param>
    /// <param name="aborted">Also cancels that batch.</param>
    public async Task RunAsync(CancellationToken stopping, CancellationToken aborted)
    {
        int failures = 0;
        string? logged = null;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await CampaignAsync(stopping, aborted).ConfigureAwait(false);
                failures = 0;
                logged = null;
            }
            catch (TermEndedException)
            {
                // The next campaign finds out what has happened.
            }
            catch (NodeStoppedException)
            {
                return;
            }
            catch (Exception e)
            {
                if (!stopping.IsCancellationRequested && e.Message != logged)
                {
                    context.Log.Interrupted(e);
                    logged = e.Message;
                }

                TimeSpan delay =
                    e is HarmonyException { IsTransient: true } or ClusterChangedException or LeaseException
                        ? Backoff.After(++failures)
                        : ErrorDelay;
                await Task.Delay(delay, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    // Takes the one step that the stored state calls for.
    private async Task CampaignAsync(CancellationToken stopping, CancellationToken aborted)
    {
        StoredProjection stored =
            await StoredProjection.ReadAsync(context.Database, Keys, stopping).ConfigureAwait(false);
        if (stored.Dropping is not null)
        {
            await context.Catalog.FinishDropAsync(Keys, stopping).ConfigureAwait(false);
            return;
        }

        context.ThrowIfDefinitionDiffers(
            stored.Checkpoint is { } value ? ProjectionJson.DecodeCheckpoint(value) : null);
        if (stored.Owner is null)
        {
            // Nodes that are busy or hold no data let the others go first.
            int delay = Math.Min(Lease.Owned * DelayPerOwnedMilliseconds, MaxOwnedDelayMilliseconds)
                + (context.HoldsData ? 0 : WithoutDataDelayMilliseconds)
                + Random.Shared.Next(DelayPerOwnedMilliseconds);
            await Task.WhenAll(Lease.GetAsync().WaitAsync(stopping), Task.Delay(delay, stopping)).ConfigureAwait(false);
            await ClaimAsync(stored, stopping).ConfigureAwait(false);
        }
        else if (stored.Owner.Lease == Lease.Id)
        {
            await OwnAsync(stored, stopping, aborted).ConfigureAwait(false);
        }
        else
        {
            await StandByAsync(stored, stopping).ConfigureAwait(false);
        }
    }

    private async Task StandByAsync(StoredProjection stored, CancellationToken stopping)
    {
        balancer.Standby[(Keys.Name, Keys.Version)] = context;
        try
        {
            if (!await stored.WaitForChangeAsync(context.Database, Keys.Failure, Keys.Owner, TurnIn(stored), stopping)
                .ConfigureAwait(false))
            {
                await ClaimAsync(stored, stopping).ConfigureAwait(false);
            }
        }
        finally
        {
            balancer.Standby.TryRemove((Keys.Name, Keys.Version), out _);
        }
    }

    // When this node takes over from an owner that keeps failing; null for not now. That falls into the owner's pause
    // between two attempts. Nodes that have not tried go first, and before the attempt that would park the event.
    private TimeSpan? TurnIn(StoredProjection stored)
    {
        if (stored is not { Failure: { } value, Paused: null } || value.ModRevision < stored.Owner!.ModRevision)
        {
            _ownFailure = stored.Failure is null ? null : _ownFailure;
            return null;
        }

        ProjectionFailure failure = ProjectionJson.DecodeFailure(value);
        if (_ownFailure?.Position == failure.Position)
        {
            return failure.Attempts >= _ownFailure.Attempts + AttemptsPerOwner
                ? Attempts.DelayAfter(failure.Attempts) * 0.75
                : null;
        }

        int first = Math.Clamp((context.Projection.ParkAfterAttempts ?? int.MaxValue) - 1, 1, AttemptsPerOwner);
        return failure.Attempts >= first && !context.Projection.Parks(failure) ? TimeSpan.Zero : null;
    }

    private async Task ClaimAsync(StoredProjection stored, CancellationToken stopping)
    {
        long lease = await Lease.GetAsync().WaitAsync(stopping).ConfigureAwait(false);
        var claim = new TxnRequest
        {
            Compares =
            [
                stored.IsUnchanged(Keys.Owner),
                stored.IsUnchanged(Keys.Failure),
                TxnCompare.CreateRevision(
                    Keys.Checkpoint, TxnCompareResult.Equal, stored.Checkpoint?.CreateRevision ?? 0),
            ],
            Success = MakeOwner(Encoding.UTF8.GetBytes(context.NodeName), lease),
        };
        await context.Database.TxnAsync(claim, stopping).ConfigureAwait(false);
    }

    // Returns only when the handler has, so a node never has two calls of one lane in progress.
    private async Task OwnAsync(StoredProjection owned, CancellationToken stopping, CancellationToken aborted)
    {
        ProjectionTerm term = await ProjectionTerm.BeginAsync(context, owned, stopping).ConfigureAwait(false);
        context.Log.Owned(term.Checkpoint.Position, isPaused: term.Stored.Paused is not null);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        using var finishing = CancellationTokenSource.CreateLinkedTokenSource(stopping, ended.Token);
        var worker = new ProjectionWorker(context, term, finishing.Token, ended.Token);
        Task watching = WatchOwnerAsync(term.Stored, finishing, ended);
        Lease.CountOwned(1);
        try
        {
            await worker.RunAsync().ConfigureAwait(false);
        }
        catch (Exception) when (finishing.IsCancellationRequested)
        {
            // The owner key is gone or asked for, or the node stops.
        }
        finally
        {
            Lease.CountOwned(-1);
            _ownFailure = term.Failure;
            context.TermEnded(hasFailed: term.Failure is not null);
            bool resigns = term.Stalled.IsCompleted || finishing.IsCancellationRequested;
            await ended.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.WhenAll(watching, worker.Call, resigns ? ResignAsync(owned, stopping) : Task.CompletedTask)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WatchOwnerAsync(
        StoredProjection began, CancellationTokenSource finishing, CancellationTokenSource ended)
    {
        try
        {
            for (StoredProjection stored = began; stored.Owner?.ModRevision == began.Owner!.ModRevision;)
            {
                await (stored.Handover is null ? Task.CompletedTask : finishing.CancelAsync()).ConfigureAwait(false);
                await stored.WaitForChangeAsync(context.Database, Keys.Handover, Keys.Owner, null, ended.Token)
                    .ConfigureAwait(false);
                stored = await StoredProjection.ReadAsync(context.Database, Keys, ended.Token).ConfigureAwait(false);
            }
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
        }
    }

    // Gives the owner key to the node that has asked for it, or frees it. A node that stops revokes its lease instead.
    private async Task ResignAsync(StoredProjection owned, CancellationToken stopping)
    {
        for (int failures = 1; !stopping.IsCancellationRequested; failures++)
        {
            try
            {
                StoredProjection stored =
                    await StoredProjection.ReadAsync(context.Database, Keys, stopping).ConfigureAwait(false);
                if (stored.Owner?.ModRevision == owned.Owner!.ModRevision)
                {
                    var resignation = new TxnRequest
                    {
                        Compares = [stored.IsUnchanged(Keys.Owner)],
                        Success = stored.Handover is { } next
                            ? MakeOwner(next.Value, next.Lease)
                            : [new DeleteRangeRequest(Keys.Owner)],
                    };
                    await context.Database.TxnAsync(resignation, stopping).ConfigureAwait(false);
                }

                return;
            }
            catch (HarmonyException e) when (e is not NodeStoppedException)
            {
                await Task.Delay(Backoff.After(failures), stopping).ConfigureAwait(false);
            }
        }
    }

    private TxnOperation[] MakeOwner(ReadOnlyMemory<byte> node, long lease) =>
        [new PutRequest(Keys.Owner, node) { Lease = lease }, new DeleteRangeRequest(Keys.Handover)];
}
