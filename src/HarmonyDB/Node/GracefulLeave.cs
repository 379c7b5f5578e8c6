using Akka;
using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Raft;

namespace HarmonyDB.Node;

/// <summary>
/// Before a member stops, transfers its vote and its leadership to others, and lets its read lease expire.
/// </summary>
/// <remarks>Thread-safe. After a timeout the node stops anyway, as if it had crashed.</remarks>
internal sealed class GracefulLeave(LocalNode node)
{
    // Within the 5 s that Akka.NET gives a phase of the coordinated shutdown.
    private static readonly TimeSpan VoteTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private volatile ICanTell? _cluster;
    private volatile bool _isLeaving;
    private volatile bool _hasTimedOut;

    /// <summary>Whether the node has begun to leave.</summary>
    public bool IsLeaving => _isLeaving;

    /// <summary>
    /// Registers a shutdown task that transfers this member's vote to a spare. It runs before the node leaves
    /// Akka.Cluster, while the other nodes still see it.
    /// </summary>
    /// <param name="system">The node's ActorSystem.</param>
    /// <param name="root">The node's root actor.</param>
    public void AddShutdownTask(ActorSystem system, IActorRef root)
    {
        _cluster = system.ActorSelection(root.Path / ClusterMembershipActor.Name);
        var shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeClusterShutdown, "harmony-leave", async () =>
        {
            if (shutdown.ShutdownReason is not CoordinatedShutdown.ClusterDowningReason)
            {
                await GiveVoteAsync().ConfigureAwait(false);
            }

            return Done.Instance;
        });
    }

    /// <summary>
    /// Transfers the vote if that is still to do, then the leadership, and waits for the read lease to expire. Call it
    /// just before the node stops.
    /// </summary>
    public async Task RunAsync()
    {
        if (node.StopsWithCluster)
        {
            return;
        }

        if (!node.IsDowned)
        {
            await GiveVoteAsync().ConfigureAwait(false);
        }

        Task leaseEnded = node.LeaseReads.LeaveAsync();
        await TransferLeadershipAsync().ConfigureAwait(false);
        await leaseEnded.ConfigureAwait(false);
    }

    private async Task GiveVoteAsync()
    {
        if (_cluster is not { } cluster || _hasTimedOut)
        {
            return;
        }

        _isLeaving = true;
        cluster.Tell(ClockTick.Instance, ActorRefs.NoSender);
        long started = TimeProvider.System.GetTimestamp();
        while (!node.View.Readiness.MayStop && !node.Completion.IsCompleted && !_hasTimedOut)
        {
            await Task.Delay(PollInterval).ConfigureAwait(false);
            _hasTimedOut = TimeProvider.System.GetElapsedTime(started) >= VoteTimeout;
        }
    }

    private async Task TransferLeadershipAsync()
    {
        if (!node.View.IsLeader || !(node.View.Configuration?.Members.Count(m => !m.IsLearner) > 1))
        {
            return;
        }

        TimeSpan timeout = 2 * node.Settings.Raft.ElectionTimeoutMaximum;
        try
        {
            NodeIncarnation incarnation = node.Incarnation;
            NodeActors actors = await incarnation.ActorsAsync(timeout, CancellationToken.None).ConfigureAwait(false);
            await actors.Parts.Members
                .Ask<ChangeResponse>(new SubmitTransfer(MemberId.None, timeout), 2 * timeout, incarnation.Ended)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException or HarmonyException)
        {
            // The others elect a leader once they miss this one.
        }
    }
}
