using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Dataless;
using HarmonyDB.Replication;
using HarmonyDB.Requests;

namespace HarmonyDB.Node;

/// <summary>Decides when a node's store is recent enough for a read.</summary>
internal static class ReadBarrier
{
    private static readonly TimeSpan CatchUpInterval = TimeSpan.FromMilliseconds(100);
    private static readonly Task<DivertedRead?> Confirmed = Task.FromResult<DivertedRead?>(null);

    /// <summary>Waits until a read of the local store has the requested consistency.</summary>
    public static Task ConfirmReadAsync(
        this LocalNode node, ReadConsistency consistency, TimeSpan timeout, CancellationToken cancellationToken) =>
        node.ConfirmOrDivertAsync(consistency, timeout, mayDivert: false, cancellationToken);

    /// <summary>The same, unless the read may be diverted and the store is behind.</summary>
    /// <returns>Null if the caller may read the local store now; otherwise its way to the other members.</returns>
    public static Task<DivertedRead?> ConfirmOrDivertAsync(
        this LocalNode node, ReadConsistency consistency, TimeSpan timeout, bool mayDivert, CancellationToken token)
    {
        node.ThrowIfStopped();
        return node.MayReadNow(consistency, mayDivert, token) ? Confirmed : consistency switch
        {
            ReadConsistency.Serializable when !(mayDivert && node.Diversion.OverridesStore) =>
                AfterAsync(node.Incarnation.ReleasedAsync(timeout, token)),
            ReadConsistency.Local when node.Freshness.IsCurrent => AfterAsync(TimeSlice.YieldAsync(token)),
            ReadConsistency.Local => node.Freshness.ConfirmAsync(timeout, mayDivert, token),
            _ => ReadIndexAsync(node, timeout, mayDivert, token),
        };
    }

    /// <summary>Waits as a linearizable read does, or makes the call on another member if it is diverted.</summary>
    /// <returns>That member's response; null if the caller may read the local store now.</returns>
    public static async Task<TResult?> ConfirmOrCallAsync<TRequest, TResult>(
        this LocalNode node,
        RemoteMethod<TRequest, TResult> method,
        TRequest request,
        RequestOptions options,
        CancellationToken token)
        where TResult : class =>
        await node.ConfirmOrDivertAsync(ReadConsistency.Linearizable, options.Timeout, options.IsApplication, token)
            .ConfigureAwait(false) is { } diverted
            ? await diverted.CallAsync(method, request, token).ConfigureAwait(false)
            : null;

    /// <summary>Whether a read with this consistency may begin without waiting.</summary>
    public static bool MayReadNow(
        this LocalNode node, ReadConsistency consistency, bool mayDivert, CancellationToken cancellationToken) =>
        consistency switch
        {
            ReadConsistency.Serializable => !node.Incarnation.IsHeld && !(mayDivert && node.Diversion.OverridesStore),
            ReadConsistency.Lease => HoldsLease(node),
            ReadConsistency.Local =>
                node.Freshness.IsCurrent && !cancellationToken.IsCancellationRequested && TimeSlice.TryContinue(),
            _ => node.Settings.Raft.LeaseReads == LeaseReadMode.On && HoldsLease(node),
        };

    /// <summary>Repeats ReadIndex requests in the background until the store lacks nothing that callers need.</summary>
    /// <remarks>It runs on the thread pool, because the caller may be the actor that has to respond.</remarks>
    public static void CatchUp(this LocalNode node, NodeIncarnation incarnation) => _ = Task.Run(async () =>
    {
        while ((incarnation.LacksData || node.Diversion is { HasSeenMore: true, IsOn: false })
            && !incarnation.Ended.IsCancellationRequested)
        {
            try
            {
                await ReadIndexAsync(node, node.Settings.Limits.RequestTimeout, mayDivert: false, incarnation.Ended)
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
        if (!node.UsesLeaseReads && node.Settings.Raft.KeepsLeases)
        {
            node.UsesLeaseReads = true;
        }

        ReplicaView view = node.View;
        return view.LeaseUntil is { } until && node.Clock() < until && node.Incarnation.OpenFiles is { } files
            && files.Keyspace.AppliedIndex >= view.Commit.Value;
    }

    private static async Task<DivertedRead?> AfterAsync(Task wait)
    {
        await wait.ConfigureAwait(false);
        return null;
    }

    // A store that lacked data has caught up once a ReadIndex request of its own incarnation succeeds.
    private static async Task<DivertedRead?> ReadIndexAsync(
        LocalNode node, TimeSpan timeout, bool mayDivert, CancellationToken token)
    {
        if (mayDivert && node.Diversion.IsOn)
        {
            return new DivertedRead(node, timeout);
        }

        long responses = node.Diversion.Responses;
        NodeIncarnation incarnation;
        do
        {
            incarnation = node.Incarnation;
            if (await node.Gateway.ReadIndexAsync(timeout, token, mayDivert).ConfigureAwait(false) is { } left)
            {
                return new DivertedRead(node, left);
            }
        }
        while (incarnation != node.Incarnation);

        if (incarnation.LacksData)
        {
            incarnation.CaughtUp();
        }

        node.Diversion.Cover(responses);
        return null;
    }
}
