using HarmonyDB.Messages;
using HarmonyDB.Raft;
using MemberProgress = HarmonyDB.Client.MemberProgress;

namespace HarmonyDB.Replication;

/// <summary>
/// Membership from Akka.Cluster, for one replica: when it may take part in Raft, where the other members are, when a
/// database is bootstrapped, and what its leader changes. Pure; docs/architecture.md has the reasons.
/// </summary>
internal sealed class ClusterDiscovery
{
    private static readonly TimeSpan StepInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan QuorumMemory = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ConflictMemory = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan FirstReminderAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(1);

    private readonly ReplicaOptions _options;
    private readonly int _expectedVoters;
    private readonly Action<ReplicaEffect> _emit;
    private readonly TimeSpan _stepInterval;
    private readonly Census _census;
    private readonly PresenceTracker _presence;
    private readonly ReadinessJudge _judge;

    private long _storeBytes;
    private bool _hasServed;
    private bool _isLeaving;
    private bool _knowsDatabase;
    private bool _hasEnded;
    private bool _wasVouchedFor;
    private TimeSpan? _leaderKnownAt;
    private TimeSpan? _outsiderHeardAt;
    private TimeSpan _nextOutsideReport;
    private TimeSpan? _nextReminder;
    private (string Text, TimeSpan SeenAt, TimeSpan LoggedAt)? _conflict;

    /// <summary>Creates it for a node that has not joined Akka.Cluster yet.</summary>
    public ClusterDiscovery(ReplicaOptions options, NodeIdentity self, Action<ReplicaEffect> emit, TimeSpan now)
    {
        TimeSpan probeInterval = options.BirthProbeInterval;
        _options = options;
        _expectedVoters = options.Discovery!.ExpectedVoters;
        _emit = emit;
        _stepInterval = probeInterval < StepInterval ? probeInterval : StepInterval;
        _knowsDatabase = !self.IsBlank || self.Replaces != default;
        _census = new Census(self.RaftAddress, probeInterval);
        Routes = new MemberRoutes(_census);
        _presence = new PresenceTracker(_census, Routes, options.Discovery.ReplaceAfter);
        _judge = new ReadinessJudge(_census, _presence, now);
    }

    /// <summary>Where the members are.</summary>
    public MemberRoutes Routes { get; }

    /// <summary>Whether the replica must stay out of Raft, and write nothing.</summary>
    public bool IsHeld { get; private set; } = true;

    /// <summary>The node's readiness after the last step; null before the first.</summary>
    public Readiness? Readiness { get; private set; }

    /// <summary>When the next step is due.</summary>
    public TimeSpan NextStep { get; private set; }

    /// <summary>Records Akka.Cluster's view.</summary>
    public void See(ClusterView view, TimeSpan now)
    {
        _storeBytes = view.StoreBytes;
        _isLeaving = view.IsLeaving;
        _census.See(view, now);
    }

    /// <summary>The replica knows a leader.</summary>
    public void LeaderKnown(TimeSpan now)
    {
        _hasServed = true;
        _leaderKnownAt = now;
    }

    /// <summary>A member that serves has addressed this node where the configuration has it.</summary>
    /// <remarks>That member has compared the cluster ids, so this node need not wait for Akka.Cluster.</remarks>
    public void VouchedFor(ReplicaState state) => _wasVouchedFor |= state.Self is not null && !state.HasMoved;

    /// <summary>A node described itself, in a Hello message or in the response to one.</summary>
    /// <returns>Whether the message is to be processed further.</returns>
    public bool Heard(NodeIdentity sender, NodeReport? report, ReplicaState state, TimeSpan now)
    {
        // Release 0.2.0 and earlier send no report, and serve without a comparison.
        report ??= sender.SupportedVersion >= ClusterVersion.V3 ? null
            : new NodeReport(sender.IsBlank ? NodePhase.Held : NodePhase.Serving)
            {
                HeardBirthId = state.Identity.BirthId,
                KnowsDatabase = sender.Replaces != default,
                Lineage = default(Lineage),
            };

        bool isInside = _census.At(sender.RaftAddress) is not null;
        var id = new MemberId(sender.MemberId);
        bool isMember = !sender.IsBlank && sender.ClusterId == state.Identity.ClusterId
            && state.Configuration?.Find(id) is not null
            && Routes.Accepts(id, sender.RaftAddress, state.Configuration, now);
        if (report is not null)
        {
            _census.Heard(sender, report, now);
        }

        if (isMember && report is { IsLeaving: true })
        {
            Routes.Left(id);
        }
        else if (isMember && report is { Phase: NodePhase.Serving })
        {
            VouchedFor(state);
        }

        _knowsDatabase |= isInside && (!sender.IsBlank || sender.Replaces != default);

        // A member may have had this address, such as a single seed node that lost its disk.
        _outsiderHeardAt = !isInside && !sender.IsBlank ? now : _outsiderHeardAt;
        return isInside || isMember;
    }

    /// <summary>The founders, if this node is to bootstrap a database now.</summary>
    public NodeIdentity[]? FindFounders() => Founders.Find(_census, _expectedVoters);

    /// <summary>Evaluates all views and reports so far, and sends the reports that are due.</summary>
    /// <returns>Why the data directory must be quarantined; null if it need not be.</returns>
    public string? Step(ReplicaState state, TimeSpan now)
    {
        NextStep = now + _stepInterval;
        if (state.HasLeader)
        {
            LeaderKnown(now);
        }

        _knowsDatabase |= !state.Identity.IsBlank;
        _census.Update(state.Identity, Report(state, now), now);
        string? retirement = state.Identity.IsBlank || _hasEnded ? null : Decide(state, now);

        NodeReport report = Report(state, now);
        _census.Update(state.Identity, report, now);
        Routes.Update(state.Configuration, now);
        if (state.Configuration is { } configuration)
        {
            _presence.Update(configuration, state.Progress, now);
        }

        SendReports(state, report, now);
        _conflict = now - _conflict?.SeenAt < ConflictMemory ? _conflict : null;
        Readiness readiness = _judge.Judge(state, report, _conflict?.Text, now);
        Readiness = readiness == Readiness ? Readiness : readiness;
        Remind(state, readiness, now);
        return retirement;
    }

    /// <summary>What a leader should change about the members, most urgent first.</summary>
    public IEnumerable<PlannedChange> Plan(RaftNode leader, ClusterConfiguration current)
    {
        ulong clusterId = current.ClusterId;
        PlannedMember[] members = [.. current.Members.Select(member =>
        {
            CensusEntry? node = _presence.NodeOf(member, clusterId);
            bool isLocated = node is { Identity: not null }
                && PeerAddress.AreSame(node.Address, Routes.Addresses.GetValueOrDefault(member.Id, ""));
            return new PlannedMember(member, _presence.Of(member, clusterId))
            {
                IsSpare = member.IsLearner && isLocated && node!.IsAvailable && leader.HasCaughtUp(member.Id),
                MovedTo = isLocated && !member.IsAt(node!.Address) ? node.Node : null,
            };
        })];

        // An address that an operator has added is bound to the directory there by its Hello message.
        NodeIdentity[] newcomers = [.. _census.Responding
            .Where(entry => entry.IsAvailable)
            .Select(entry => entry.Identity!)
            .Where(node => node.IsBlank && node.SupportedVersion >= current.Version
                && current.Find(node.BirthId) is null
                && MemberChanges.FindReplaced(node, current) is null
                && !current.Members.Any(member => !member.IsBound && member.IsAt(node.RaftAddress)))];

        // During a rollout of the setting the nodes disagree. The number falls only when all of them want that.
        int[] wanted = [.. _census.Nodes.Select(entry => entry.Report?.ExpectedVoters ?? 0), _expectedVoters];
        int most = wanted.Contains(0) || _census.Self is null ? int.MaxValue : wanted.Max();
        return MemberPlanner.Plan(current, leader.Id, members, newcomers, (wanted.Max(), most));
    }

    private NodeReport Report(ReplicaState state, TimeSpan now)
    {
        // A candidate may have won already, and learn of it when its own vote is durable.
        NodePhase phase = _hasServed && !_hasEnded ? NodePhase.Serving
            : !IsHeld || state.Node is { Role: Role.Candidate } ? NodePhase.Released
            : NodePhase.Held;
        return new NodeReport(phase)
        {
            HasQuorum = now - _leaderKnownAt < QuorumMemory,
            IsLeaving = _isLeaving,
            HasMoved = state.HasMoved,
            Joins = _options.Joins,
            KnowsDatabase = _knowsDatabase || now - _outsiderHeardAt < 3 * Census.ReportInterval,
            ExpectedVoters = _expectedVoters,
            MemberCount = state.Configuration?.Members.Count ?? 0,
            Lineage = state.Configuration?.Lineage,
            LastIndex = state.Node?.LastIndex.Value ?? 0,
            StoreBytes = _storeBytes,
        };
    }

    private string? Decide(ReplicaState state, TimeSpan now)
    {
        ulong clusterId = state.Identity.ClusterId;
        if (_census.Self is not { } self)
        {
            IsHeld &= !_wasVouchedFor;
            return null;
        }

        if (Rivals.Original(_census) is { } original)
        {
            End(Rivals.CopyMessage(state.Identity, original));
            return null;
        }

        CensusEntry[] rivals = Rivals.Of(_census, clusterId);
        CensusEntry winner = Rivals.Winner(_census);
        if (winner.Identity!.ClusterId != clusterId)
        {
            return Lose(self, winner, now);
        }

        NodeReport best = _census.Nodes.Select(entry => entry.Identity?.ClusterId == clusterId ? entry.Report : null)
            .FirstOrDefault(report => report?.Lineage is not null) ?? self.Report!;
        if (rivals.FirstOrDefault(rival => !Rivals.IsRedundant(rival.Report!, best)) is { } stray
            && _census.IsComplete(now))
        {
            NoteConflict(Rivals.ConflictMessage(winner, stray, _options.UnixMilliseconds(now)), now);
        }

        bool isInPlace = !state.HasMoved || !Routes.MayBeAt(state.Self!.RaftAddress, state.Self, clusterId);
        bool isCleared = self.Node.Status != ClusterNodeStatus.Joining
            && isInPlace
            && _census.IsComplete(now)
            && rivals.All(rival => rival.Report!.Phase == NodePhase.Held);
        IsHeld &= !(isCleared || _wasVouchedFor || _hasServed);
        return null;
    }

    private string? Lose(CensusEntry self, CensusEntry winner, TimeSpan now)
    {
        // A node that has not responded yet may serve this node's database.
        IsHeld |= !_hasServed;
        if (!_census.IsComplete(now))
        {
            return null;
        }

        if (!_hasServed && Rivals.IsRedundant(self.Report!, winner.Report!))
        {
            _hasEnded = true;
            return $"This data directory and cluster {winner.Identity!.ClusterId:x16} at {winner.Address} were "
                + "restored from the same backup.";
        }

        End(Rivals.ConflictMessage(winner, self, _options.UnixMilliseconds(now)));
        return null;
    }

    private void End(string reason)
    {
        _hasEnded = true;
        IsHeld = true;
        _emit(new StopEffect(reason));
    }

    private void NoteConflict(string text, TimeSpan now)
    {
        bool isDue = _conflict is not { } known || now - known.LoggedAt >= ReminderInterval;
        _conflict = (text, now, isDue ? now : _conflict!.Value.LoggedAt);
        if (isDue)
        {
            _emit(new NoticeEffect(NoticeKind.Conflict, true, text));
        }
    }

    private void SendReports(ReplicaState state, NodeReport report, TimeSpan now)
    {
        // An uninitialized node of an earlier release takes part in a bootstrap only if the lists are equal.
        IEnumerable<CensusEntry> founders = state.Identity.IsBlank ? Founders.Choose(_census, _expectedVoters) : [];
        var hello = new Hello(state.Identity, [.. founders.Select(entry => $"{entry.Node.Name}@{entry.Address}")])
        {
            Report = report,
        };
        foreach (SendEffect send in _census.Due(hello, now))
        {
            _emit(send);
        }

        if (now >= _nextOutsideReport)
        {
            _nextOutsideReport = now + (state.HasLeader ? Census.ReportInterval : _stepInterval);
            foreach (string address in Routes.Addresses.Values.Order(StringComparer.Ordinal)
                .Where(route => _census.At(route) is null && !PeerAddress.AreSame(route, state.Identity.RaftAddress)))
            {
                _emit(new SendEffect(address, hello));
            }
        }
    }

    private void Remind(ReplicaState state, Readiness readiness, TimeSpan now)
    {
        HealthVerdict health = state.HasLeader ? readiness.IfReadable : readiness.IfNotReadable;
        bool isNews = health.Text is not null && health.Text != _conflict?.Text;
        _nextReminder = isNews ? _nextReminder ?? now + FirstReminderAfter : null;
        if (now >= _nextReminder)
        {
            _nextReminder = now + ReminderInterval;
            _emit(new NoticeEffect(NoticeKind.Membership, true, health.Text!));
        }
    }
}

/// <summary>The settings of <see cref="ClusterDiscovery"/>.</summary>
/// <param name="ExpectedVoters">How many members are to vote.</param>
/// <param name="ReplaceAfter">How long a member may be silent before it is removed.</param>
internal sealed record DiscoveryOptions(int ExpectedVoters, TimeSpan ReplaceAfter)
{
    /// <summary>This node's failure domain; empty if it has none.</summary>
    public string Zone { get; init; } = "";
}

/// <summary>What <see cref="ClusterDiscovery"/> reads of its replica.</summary>
/// <param name="Identity">This node's identity.</param>
/// <param name="Node">The Raft core; null while the node is uninitialized.</param>
/// <param name="Configuration">The configuration in force, if there is one.</param>
/// <param name="Progress">The leader's report on the members; empty if there is none.</param>
internal readonly record struct ReplicaState(
    NodeIdentity Identity, RaftNode? Node, ClusterConfiguration? Configuration, IReadOnlyList<MemberProgress> Progress)
{
    /// <summary>This member in the configuration; null if that does not name it.</summary>
    public ClusterMember? Self => Configuration?.Find(new MemberId(Identity.MemberId));

    public bool HasLeader => Node is { Leader.IsNone: false };

    public bool HasMoved => Self?.IsAt(Identity.RaftAddress) == false;

    /// <summary>Whether the configuration is committed, and not joint.</summary>
    public bool IsConfigurationSettled => Node?.ConfigurationIndex <= Node?.Commit && Configuration?.IsJoint == false;
}
