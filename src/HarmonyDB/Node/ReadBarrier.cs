using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>Decides when a node's store is recent enough for a read.</summary>
internal static class ReadBarrier
{
    private static readonly TimeSpan CatchUpInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Waits until a read of the local store has the requested consistency.</summary>
    public static Task ConfirmReadAsync(
        this LocalNode node, ReadConsistency consistency, TimeSpan timeout, CancellationToken cancellationToken)
    {
        node.ThrowIfStopped();
        return node.MayReadNow(consistency, cancellationToken) ? Task.CompletedTask : consistency switch
        {
            ReadConsistency.Serializable => node.Incarnation.ReleasedAsync(timeout, cancellationToken),
            ReadConsistency.Local when node.Freshness.IsCurrent => TimeSlice.YieldAsync(cancellationToken),
            ReadConsistency.Local => node.Freshness.ConfirmAsync(timeout, cancellationToken),
            _ => ReadIndexAsync(node, timeout, cancellationToken),
        };
    }

    /// <summary>Whether a read with this consistency may begin without waiting.</summary>
    public static bool MayReadNow(
        this LocalNode node, ReadConsistency consistency, CancellationToken cancellationToken) => consistency switch
        {
            ReadConsistency.Serializable => !node.Incarnation.IsHeld,
            ReadConsistency.Lease => HoldsLease(node),
            ReadConsistency.Local =>
                node.Freshness.IsCurrent && !cancellationToken.IsCancellationRequested && TimeSlice.TryContinue(),
            _ => node.Settings.Raft.LeaseReads == LeaseReadMode.On && HoldsLease(node),
        };

    /// <summary>Repeats ReadIndex requests in the background until the incarnation no longer lacks data.</summary>
    /// <remarks>It runs on the thread pool, because the caller may be the actor that has to respond.</remarks>
    public static void CatchUp(this LocalNode node, NodeIncarnation incarnation) => _ = Task.Run(async () =>
    {
        while (incarnation.LacksData && !incarnation.Ended.IsCancellationRequested)
        {
            try
            {
                await ReadIndexAsync(node, node.Settings.Limits.RequestTimeout, incarnation.Ended)
                    .ConfigureAwait(false);
            }
            catch (Exception e) when (e is HarmonyException or OperationCanceledException)
            {
                // The node is not a member yet, or there is no quorum.
                await Task.Delay(CatchUpInterval).ConfigureAwait(false);
            }
        }
    });

    // With a running leader lease and all commits applied, a snapshot begun next is linearizable (Raft dissertation,
    // section 6.4.1). The clock is read after the call began and after the view, so no other leader can have
    // acknowledged anything earlier. This leader publishes its commit index here before it sends it to any follower.
    private static bool HoldsLease(LocalNode node)
    {
        ReplicaView view = node.View;
        return view.LeaseUntil is { } until && node.Clock() < until && node.Incarnation.OpenFiles is { } files
            && files.Keyspace.AppliedIndex >= view.Commit.Value;
    }

    // A store that lacked data has caught up once a ReadIndex request of its own incarnation succeeds.
    private static async Task ReadIndexAsync(LocalNode node, TimeSpan timeout, CancellationToken cancellationToken)
    {
        NodeIncarnation incarnation;
        do
        {
            incarnation = node.Incarnation;
            await node.Gateway.ReadIndexAsync(timeout, cancellationToken).ConfigureAwait(false);
        }
        while (incarnation != node.Incarnation);

        if (incarnation.LacksData)
        {
            incarnation.CaughtUp();
        }
    }
}
