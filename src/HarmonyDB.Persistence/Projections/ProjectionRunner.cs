using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Runs a projection on one node: campaigns for the owner key, and runs a worker while it holds the key.
/// </summary>
internal sealed class ProjectionRunner(ProjectionContext context, OwnerLease lease)
{
    private const int DelayPerOwnedMilliseconds = 20;
    private const int MaxOwnedDelayMilliseconds = 160;
    private const int WithoutDataDelayMilliseconds = 100;
    private static readonly TimeSpan ErrorDelay = TimeSpan.FromSeconds(5);

    private ProjectionKeys Keys => context.Keys;

    /// <summary>Runs until it is cancelled or the node has stopped. It does not fail.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        int failures = 0;
        string? logged = null;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await CampaignAsync(stopping).ConfigureAwait(false);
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
    private async Task CampaignAsync(CancellationToken stopping)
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
            await ClaimAsync(stored, stopping).ConfigureAwait(false);
        }
        else if (stored.Owner.Lease == lease.Id)
        {
            await OwnAsync(stored, stopping).ConfigureAwait(false);
        }
        else
        {
            await stored.WaitForChangeAsync(context.Database, Keys.Owner, stopping).ConfigureAwait(false);
        }
    }

    private async Task ClaimAsync(StoredProjection stored, CancellationToken stopping)
    {
        // Nodes that are busy or hold no data let the others go first.
        int delay = Math.Min(lease.Owned * DelayPerOwnedMilliseconds, MaxOwnedDelayMilliseconds)
            + (context.HoldsData ? 0 : WithoutDataDelayMilliseconds)
            + Random.Shared.Next(DelayPerOwnedMilliseconds);
        Task<long> leaseId = lease.GetAsync();
        await Task.WhenAll(leaseId, Task.Delay(delay, stopping)).ConfigureAwait(false);
        var claim = new TxnRequest
        {
            Compares =
            [
                TxnCompare.Version(Keys.Owner, TxnCompareResult.Equal, 0),
                TxnCompare.CreateRevision(
                    Keys.Checkpoint, TxnCompareResult.Equal, stored.Checkpoint?.CreateRevision ?? 0),
            ],
            Success = [new PutRequest(Keys.Owner, Encoding.UTF8.GetBytes(context.NodeName)) { Lease = leaseId.Result }],
        };
        await context.Database.TxnAsync(claim, stopping).ConfigureAwait(false);
    }

    // Returns only when the worker has ended, so a node never has two calls of one lane in progress.
    private async Task OwnAsync(StoredProjection owned, CancellationToken stopping)
    {
        ProjectionTerm term = await ProjectionTerm.BeginAsync(context, owned, stopping).ConfigureAwait(false);
        context.Log.Owned(term.Checkpoint.Position, isPaused: term.Stored.Paused is not null);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        Task watching = WatchOwnerAsync(term, ended);
        Task working = Task.Run(() => new ProjectionWorker(context, term).RunAsync(ended.Token), ended.Token);
        lease.CountOwned(1);
        try
        {
            if (await Task.WhenAny(working, term.Stalled).ConfigureAwait(false) != working)
            {
                await ResignAsync(term, working, stopping).ConfigureAwait(false);
            }

            await working.ConfigureAwait(false);
        }
        catch (Exception) when (ended.IsCancellationRequested)
        {
            // The owner key is gone, or the node stops.
        }
        finally
        {
            lease.CountOwned(-1);
            await ended.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.WhenAll(watching, working).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WatchOwnerAsync(ProjectionTerm term, CancellationTokenSource ended)
    {
        await term.Stored.WaitForChangeAsync(context.Database, Keys.Owner, ended.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await ended.CancelAsync().ConfigureAwait(false);
    }

    // Records the stall, fences the worker, and frees the owner key. It tries for as long as the stall lasts.
    private async Task ResignAsync(ProjectionTerm term, Task working, CancellationToken stopping)
    {
        var error = new TimeoutException($"The handler on {context.NodeName} ignores its cancellation token.");
        ProjectionFailure failure = ProjectionWorker.Describe(error, term.Stalled.Result, term.Failure?.Attempts ?? 1);
        context.Log.Stalled(failure);
        var resignation = new TxnRequest
        {
            Compares = [TxnCompare.ModRevision(Keys.Owner, TxnCompareResult.Equal, term.Stored.Owner!.ModRevision)],
            Success =
            [
                new PutRequest(Keys.Failure, ProjectionJson.Encode(failure)),
                new PutRequest(Keys.Checkpoint, default) { IgnoreValue = true },
                new DeleteRangeRequest(Keys.Owner),
            ],
        };
        for (int failures = 1; !working.IsCompleted; failures++)
        {
            try
            {
                await context.Database.TxnAsync(resignation, stopping).ConfigureAwait(false);
                return;
            }
            catch (HarmonyException)
            {
                await Task.Delay(Backoff.After(failures), stopping).ConfigureAwait(false);
            }
        }
    }
}
