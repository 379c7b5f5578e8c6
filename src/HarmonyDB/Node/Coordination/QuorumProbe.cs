using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.RemoteAccess;
using HarmonyDB.Replication;
using Member = Akka.Cluster.Member;

namespace HarmonyDB.Coordination;

/// <summary>
/// Finds out who votes, and whether they have a quorum. A node that cannot confirm that itself asks another member: it
/// may hold no data, be receiving a snapshot, or be cut off from the leader alone. Nothing is written.
/// </summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="system">The node's ActorSystem.</param>
/// <param name="database">The database's name; empty for the unnamed one.</param>
/// <param name="timeout">How long to wait for a quorum.</param>
internal sealed class QuorumProbe(ExtendedActorSystem system, string database, TimeSpan timeout)
{
    /// <summary>Confirmed voters; after the timeout those last known, or null.</summary>
    public async Task<VoterSets?> AskAsync()
    {
        OpenDatabase open = await Task.Run(() => DatabaseRegistry.Open(system, database is "" ? null : database, null))
            .ConfigureAwait(false);
        var member = open.Database as HarmonyDb;
        ReplicaView? before = member?.View;
        using var done = new CancellationTokenSource();
        List<Task<VoterSets?>> attempts = [OrNullAsync(AskOthersAsync(open.Settings, before, done.Token))];
        if (member?.WithTimeout(timeout) is IMemberDatabase own)
        {
            attempts.Add(OrNullAsync(ConfirmAsync(own, done.Token)));
        }

        await foreach (Task<VoterSets?> attempt in Task.WhenEach(attempts).ConfigureAwait(false))
        {
            if (await attempt.ConfigureAwait(false) is { } confirmed)
            {
                await done.CancelAsync().ConfigureAwait(false);
                return confirmed;
            }
        }

        if (member is null)
        {
            return await OrNullAsync(LastKnownAsync(open)).ConfigureAwait(false);
        }

        // A read also waits for the store. With check-quorum, a leader without a quorum would have stepped down by now.
        ReplicaView view = member.View;
        bool keptLeading = before!.IsLeader && view.IsLeader && open.Settings.Raft.CheckQuorum;

        // If only other nodes know a leader, this one's voters may be old, or those of another database.
        bool isOutsider = view.Leader.IsNone && view.Readiness.SeesQuorum;
        return member.Completion.IsCompleted || isOutsider ? null : VoterSets.Of(view, keptLeading);
    }

    private static async Task<VoterSets?> ConfirmAsync(IMemberDatabase member, CancellationToken done) =>
        await member.ConfirmVotersAsync(done).ConfigureAwait(false);

    private async Task<VoterSets?> AskOthersAsync(NodeSettings settings, ReplicaView? own, CancellationToken done)
    {
        (long started, ulong clusterId) = (Stopwatch.GetTimestamp(), 0);
        var cluster = Cluster.Get(system);
        var paths = new ActorPaths(system, settings.DatabaseName);
        string self = ClusterReader.AddressOf(cluster.SelfAddress);
        await Task.Delay(own is null ? TimeSpan.Zero : timeout / 8, done).ConfigureAwait(false);
        var stopped = new CancellationTokenSource();
        IActorRef client = system.SystemActorOf(
            RemoteClientActor.Props(new RemoteClientSettings(
                new PeerTransport(
                    () => DataNodes(cluster.State.Members, settings),
                    address => VoterSets.Normalize(address) == self ? ActorRefs.Nobody : paths.RemoteServer(address)),
                settings.Raft.ElectionTimeoutMaximum / 2,
                () => Stopwatch.GetElapsedTime(started),
                Client: Props.Empty,
                Started: _ => { },
                Publish: state => Volatile.Write(ref clusterId, state.ClusterId),
                Stopped: _ => stopped.CancelAsync())),
            $"quorum-probe-{Guid.NewGuid():N}");
        try
        {
            VoterSets voters = await new RemoteCaller(client, timeout, stopped.Token)
                .CallAsync(RemoteMethods.Voters, default, done)
                .WaitAsync(own is null ? timeout : timeout * 7 / 8, done).ConfigureAwait(false);
            return own is not { Identity.IsBlank: false } || own.Identity.ClusterId == Volatile.Read(ref clusterId)
                ? voters
                : null;
        }
        finally
        {
            client.Tell(PoisonPill.Instance, ActorRefs.NoSender);
        }
    }

    // If no node with data is reachable, it does not matter which of them vote.
    private async Task<VoterSets?> LastKnownAsync(OpenDatabase open)
    {
        ClusterEvent.CurrentClusterState state = Cluster.Get(system).State;
        return DataNodes(state.Members.Except(state.Unreachable), open.Settings).Any()
            ? VotersOf(await open.Database.WithTimeout(timeout / 8).StatusAsync().ConfigureAwait(false))
            : new VoterSets([[""]]);
    }

    private static IEnumerable<string> DataNodes(IEnumerable<Member> nodes, NodeSettings settings) => nodes
        .Where(node => !settings.Discovery.IsOn || node.HasRole(settings.Discovery.Role))
        .Select(node => ClusterReader.AddressOf(node.Address));

    // A status does not show the outgoing voters of a joint configuration.
    private static VoterSets VotersOf(NodeStatus status)
    {
        return new VoterSets([[.. status.Members.Where(member => !member.IsLearner).Select(m => AddressOf(m.Id))]])
        {
            Leader = AddressOf(status.Leader),
            Silent = [.. status.MemberProgress.Where(member => member.IsDown).Select(m => AddressOf(m.MemberId))],
        };

        string AddressOf(ulong id) => VoterSets.Normalize(status.Members.FirstOrDefault(m => m.Id == id)?.RaftAddress);
    }

    private static async Task<VoterSets?> OrNullAsync(Task<VoterSets?> attempt)
    {
        try
        {
            return await attempt.ConfigureAwait(false);
        }
        catch (Exception e) when (e is HarmonyException or TimeoutException)
        {
            return null;
        }
    }
}
