using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>Decides a node's <see cref="Readiness"/> from the census. Pure.</summary>
/// <remarks>
/// A node is Unhealthy while a rollout must not continue without it. Once it has joined Akka.Cluster, it never is while
/// it waits for a node that an ordered rollout starts only after this one is ready.
/// </remarks>
internal sealed class ReadinessJudge(
    Census census,
    PresenceTracker presence,
    MemberZones zones,
    TimeSpan startedAt,
    bool needsJoin,
    EarlierDatabase? earlier)
{
    private const string JoinRemedy =
        "Check akka.cluster.seed-nodes, that the first seed node runs, and the log for failed TLS handshakes. On "
        + "Kubernetes, set publishNotReadyAddresses: true, and for Cluster Bootstrap podManagementPolicy: Parallel.";

    // After this time, a node's health has the remedy. With ready-needs-join = off, the node then counts as ready.
    private static readonly TimeSpan JoinGrace = TimeSpan.FromSeconds(30);

    // A restarted member responds to its leader some seconds before it has joined Akka.Cluster again.
    private static readonly TimeSpan SplitGrace = TimeSpan.FromSeconds(10);

    // The cause is usually common to all members, and taking them all out of service would be an outage.
    private static readonly HealthVerdict Slow = new(
        HealthLevel.Degraded,
        "This node is current, but its read took too long. Check the leader's disk and CPU, and the network.");

    private readonly LagTracker _lag = new();
    private bool _wasReady;
    private bool _hasSeenServing;
    private TimeSpan? _splitSince;

    /// <summary>Judges the node.</summary>
    /// <param name="state">Its replica.</param>
    /// <param name="own">Its report.</param>
    /// <param name="conflict">The message about another database that was seen lately; else null.</param>
    /// <param name="now">The time.</param>
    public Readiness Judge(ReplicaState state, NodeReport own, string? conflict, TimeSpan now)
    {
        _lag.Update(state, now);
        _hasSeenServing |= census.Responding.Any(entry => entry.Report!.Phase == NodePhase.Serving);
        bool isJoining = census.Self is not { Node.Status: not ClusterNodeStatus.Joining };
        bool mustWait = isJoining && (needsJoin || now - startedAt < JoinGrace);
        bool othersHaveQuorum = census.Responding.Any(
            entry => entry is { Report.HasQuorum: true, Node.IsReachable: true }
                && now - entry.HeardAt < 3 * Census.ReportInterval);
        ClusterMember[] outside = MembersOutside(state);
        _splitSince = outside.Length == 0 ? null : _splitSince ?? now;
        string? split = now - _splitSince >= SplitGrace ? DescribeSplit(outside) : null;
        bool isSplitOff = outside.Length > 0 && HaveMostVotes(outside, state.Configuration!);
        _wasReady |= state.HasLeader && !mustWait && !isSplitOff && !IsAboutToVote(state, own);

        if (isSplitOff && split is not null)
        {
            _wasReady = false;
        }

        HealthVerdict waiting = new(HealthLevel.Unhealthy, mustWait ? NotJoined(now)
            : isSplitOff ? split ?? "This node is not in the Akka.Cluster of the other members."
            : "This node is catching up with the database.");
        bool hasToCatchUp = _wasReady
            ? state.HasLeader && !_lag.KeepsUp
            : mustWait || othersHaveQuorum || own.HasQuorum || (census.Self is not null && !census.IsComplete(now));
        string? warning = conflict ?? split ?? SingleVoter(state) ?? zones.NeedlessMajority(state.Configuration);
        HealthVerdict onceReady = new(warning is null ? HealthLevel.Healthy : HealthLevel.Degraded, warning);
        return new Readiness(_wasReady ? onceReady : waiting, IfNotReadable())
        {
            KnowsDatabase = own.KnowsDatabase,
            SeesQuorum = own.HasQuorum || othersHaveQuorum,
            MayHaveRival = conflict is not null || !census.IsComplete(now),
            MayStop = own.IsLeaving && !(own.HasQuorum && AwaitsSuccessor(state)),
        };

        HealthVerdict IfNotReadable()
        {
            if (state.Identity.IsBlank)
            {
                return Blank(own, mustWait ? waiting : null);
            }

            if (conflict is not null && own.Phase == NodePhase.Held)
            {
                return Contested(conflict, othersHaveQuorum);
            }

            return hasToCatchUp ? waiting : Stalled(state);
        }
    }

    private static bool HaveMostVotes(ClusterMember[] members, ClusterConfiguration configuration) =>
        2 * members.Count(member => !member.IsLearner) > configuration.Members.Count(member => !member.IsLearner);

    private static string DescribeSplit(ClusterMember[] outside) =>
        "The database's members are in different Akka.Clusters: "
        + $"{string.Join(", ", outside.Select(member => member.RaftAddress))} respond, but are not in this node's. "
        + "Singletons and shards may run twice. Restart the nodes of the smaller Akka.Cluster with several seed nodes, "
        + "or use Cluster Bootstrap.";

    private string NotJoined(TimeSpan now) =>
        $"This node has not joined Akka.Cluster yet.{(now - startedAt < JoinGrace ? "" : $" {JoinRemedy}")}";

    private HealthVerdict Stalled(ReplicaState state) =>
        state.HasLeader ? Slow : new(HealthLevel.Degraded, NoQuorum(state));

    // Without a majority, the nodes that an ordered start has yet to create may decide the contest.
    private HealthVerdict Contested(string conflict, bool othersHaveQuorum) => new(
        othersHaveQuorum || (census.Self is { } self && Rivals.HasMajority(census, self))
            ? HealthLevel.Unhealthy
            : HealthLevel.Degraded,
        conflict);

    private HealthVerdict Blank(NodeReport own, HealthVerdict? joining)
    {
        int up = census.Nodes.Count(entry => entry.Node.Status == ClusterNodeStatus.Up);
        int needed = census.Responding.Select(entry => entry.Report!.MemberCount).Append(own.ExpectedVoters).Max();
        HealthLevel level = _hasSeenServing || up >= needed ? HealthLevel.Unhealthy : HealthLevel.Degraded;
        CensusEntry? holder = census.Responding.FirstOrDefault(entry => !entry.Identity!.IsBlank);
        string? text = holder is null ? WhyNoBootstrap(own)
            : $"This node has no data yet, and is waiting to be admitted to cluster {holder.Identity!.ClusterId:x16}, "
                + (holder.Report!.MemberCount >= MemberChanges.MembersMaximum
                    ? $"which has {MemberChanges.MembersMaximum} members already. Remove the role from this node."
                    : $"which needs a quorum for that. If it has none, see the health of {holder.Address}.");
        return joining ?? new HealthVerdict(level, text);
    }

    private string? WhyNoBootstrap(NodeReport own) =>
        earlier is null ? Founders.Obstacle(census, own.ExpectedVoters) : $"This node has no data. {earlier.Text}";

    // The rollout must not stop another voter before this node has the vote that it came to take.
    private bool IsAboutToVote(ReplicaState state, NodeReport own) =>
        state.Configuration is not { } configuration
        || !state.IsConfigurationSettled
        || state.Self is not { } self
        || (self.IsLearner && (self.WantsVote || Staying(configuration) < own.ExpectedVoters));

    private int Staying(ClusterConfiguration configuration) => configuration.Members.Count(
        member => !member.IsLearner && presence.Of(member, configuration.ClusterId) < MemberPresence.Departed
            && (presence.Responds(member) || presence.NodeOf(member, configuration.ClusterId) is not null));

    private bool AwaitsSuccessor(ReplicaState state) => state is { Configuration: { } configuration, Self: { } self }
        && (!state.IsConfigurationSettled || (!self.IsLearner && configuration.Members.Any(member => member.IsLearner
            && presence.Responds(member)
            && presence.NodeOf(member, configuration.ClusterId) is { IsAvailable: true })));

    // The members that respond to the leader, but are not in this node's Akka.Cluster.
    private ClusterMember[] MembersOutside(ReplicaState state) =>
        state is { HasLeader: true, Configuration: { } configuration }
            ? [.. configuration.Members.Where(member => member != state.Self && presence.Responds(member)
                && presence.NodeOf(member, configuration.ClusterId) is null)]
            : [];

    private string? SingleVoter(ReplicaState state) =>
        census.Nodes.Count(entry => entry.IsAvailable) is >= 3 and var nodes
        && state.Configuration?.Members.Count(member => !member.IsLearner) == 1
            ? $"The database has one voter among {nodes} nodes, so the loss of that node stops it. Set "
                + "harmony.cluster.expected-members (ExpectedMembers) to 3."
            : null;

    private string? NoQuorum(ReplicaState state)
    {
        if (census.Self is null)
        {
            return "This node has not joined an Akka.Cluster, and serves nothing until it has. " + JoinRemedy;
        }

        if (state.Configuration is not { } configuration)
        {
            return "The database has no quorum, and this node has not received its data yet.";
        }

        ClusterMember[] voters = [.. configuration.Members.Where(member => !member.IsLearner)];
        string[] missing = [.. voters
            .Where(m => presence.NodeOf(m, configuration.ClusterId) is not { Report: not null, Node.IsReachable: true })
            .Select(m => $"member {m.Id} (last at {m.RaftAddress})")];
        return 2 * missing.Length < voters.Length
            ? "The database has no leader at the moment."
            : $"The database has no quorum: {missing.Length} of {voters.Length} voters are missing, "
                + $"{string.Join(", ", missing)}. Start them with their data directories, at any address. If those are "
                + "lost, stop all nodes, call DataDirectoryRecovery.Recover (or run harmony recover) on one "
                + "surviving directory, empty the others, and start all nodes.";
    }
}
