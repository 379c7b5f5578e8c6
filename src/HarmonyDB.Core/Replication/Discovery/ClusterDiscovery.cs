using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Membership from Akka.Cluster, for one replica: when it may take part in Raft, where the other members are, when a
/// database is bootstrapped, and what its leader changes. Pure; DESIGN.md has the reasons.
/// </summary>
internal sealed class ClusterDiscovery : IMembershipMode
{
    private static readonly TimeSpan StepInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan QuorumMemory = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FirstReminderAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(1);

    private readonly ReplicaOptions _options;
    private readonly int _expectedVoters;
    private readonly MembershipParts _parts;
    private readonly TimeSpan _stepInterval;
    private readonly Census _census;
    private readonly MemberRoutes _routes;
    private readonly MemberZones _zones;
    private readonly PresenceTracker _presence;
    private readonly ServingGate _gate;
    private readonly ReadinessJudge _judge;

    private long _storeBytes;
    private bool _isLeaving;
    private bool _knowsDatabase;
    private TimeSpan? _leaderKnownAt;
    private TimeSpan? _outsiderHeardAt;
    private TimeSpan _nextStep;
    private TimeSpan _nextOutsideReport;
    private TimeSpan? _nextReminder;

    /// <summary>Creates it for a node that has not joined Akka.Cluster yet.</summary>
    public ClusterDiscovery(ReplicaOptions options, NodeIdentity self, MembershipParts parts, TimeSpan now)
    {
        TimeSpan probeInterval = options.BirthProbeInterval;
        _options = options;
        _expectedVoters = options.Discovery!.ExpectedVoters;
        _parts = parts;
        _stepInterval = probeInterval < StepInterval ? probeInterval : StepInterval;
        _nextStep = now;
        _knowsDatabase = !self.IsBlank || self.Replaces != default || options.Earlier is not null;
        _census = new Census(self.RaftAddress, probeInterval);
        _routes = new MemberRoutes(_census);
        _presence = new PresenceTracker(_census, _routes, options.Discovery.ReplaceAfter);
        _zones = new MemberZones(_census, _presence);
        _gate = new ServingGate(options, _census, _routes, parts);
        _judge = new ReadinessJudge(_census, _presence, _zones, now, options.Discovery.ReadyNeedsJoin, options.Earlier);
    }

    public bool IsHeld => _gate.IsHeld;

    public Readiness Readiness { get; private set; } = Readiness.Starting;

    public IReadOnlyDictionary<MemberId, string> Routes => _routes.Addresses;

    public IReadOnlyDictionary<MemberId, string> Zones => _zones.Known;

    public TimeSpan NextDeadline(ReplicaState state) => _nextStep;

    public void Tick(ReplicaState state, TimeSpan now)
    {
        if (now >= _nextStep || _census.HasNews)
        {
            Step(state, now);
        }
    }

    public void See(ClusterView view, ReplicaState state, TimeSpan now)
    {
        _storeBytes = view.StoreBytes;
        _nextStep = _isLeaving == view.IsLeaving ? _nextStep : now;
        _isLeaving = view.IsLeaving;
        _census.See(view, now);
        Tick(state, now);
    }

    public bool Take(Hello hello, ReplicaState state, TimeSpan now)
    {
        if (!Heard(hello.Sender, hello.Report, hello.History, state, now))
        {
            return false;
        }

        _nextStep = IsHeld ? now : _nextStep;
        Tick(state, now);
        return true;
    }

    public BootstrapVerdict? Take(HelloResponse response, ReplicaState state, TimeSpan now)
    {
        (NodeIdentity self, NodeIdentity sender) = (state.Identity, response.Sender);
        if (!Heard(sender, null, response.History, state, now))
        {
            return null;
        }

        // A rejection by another database means nothing: the census decides between the two.
        bool isRejected = response.Refusal.Length > 0
            && (response.GreetedBirthId, response.GreetedMemberId) == (self.BirthId, self.MemberId)
            && (self.IsBlank || sender.ClusterId == self.ClusterId);
        if (isRejected && response.RequiredVersion == 0 && !self.IsBlank)
        {
            LiveQuorum? quorum = response.History is { } history
                ? LiveQuorum.Of(sender.ClusterId, history)
                : _census.At(sender.RaftAddress)?.Quorum(now);
            _parts.Retirement.Removed(quorum, state);
        }
        else if (response.Refusal.Length == 0 && sender.ClusterId == self.ClusterId
            && sender.MemberId == state.Node?.Leader.Value)
        {
            _parts.Retirement.MembershipConfirmed();
        }

        bool isTooOld = isRejected && response.RequiredVersion > self.SupportedVersion;
        return new BootstrapVerdict(
            response.Configuration?.Find(self.BirthId) is not null,
            _parts.Settings.Compare(response),
            isTooOld ? $"{sender.Name} refuses this node: {response.Refusal}." : null);
    }

    // The reports of the census say which nodes may bootstrap.
    public string Objection(Hello hello, NodeIdentity self) => "";

    public NodeIdentity[]? FindFounders(NodeIdentity self) => Founders.Find(_census, _expectedVoters);

    public string DescribeBootstrap(NodeIdentity[] founders, ulong clusterId) =>
        $"No node of the Akka.Cluster has a database: bootstrapping cluster {clusterId:x16} with "
        + $"{string.Join(", ", founders.Select(founder => founder.RaftAddress))}.";

    public void Joined() => _knowsDatabase = true;

    public void AddressedByLeader(ReplicaState state, TimeSpan now)
    {
        _gate.VouchedFor(state);
        Step(state, now);
    }

    public void LeaderChanged(bool isKnown, TimeSpan now)
    {
        if (isKnown)
        {
            _gate.LeaderKnown();
            _leaderKnownAt = now;
        }
    }

    public bool MayContact(string address) => _routes.MayContact(address);

    public bool Accepts(MemberId sender, string address, ClusterConfiguration? configuration, TimeSpan now) =>
        _routes.Accepts(sender, address, configuration, now);

    public string? AddressOf(ClusterMember member, IPeerMessage message, RaftNode node) =>
        _routes.Addresses.GetValueOrDefault(member.Id);

    // Returns whether the sender is in the Akka.Cluster, or is a member.
    private bool Heard(
        NodeIdentity sender, NodeReport? report, HistoryReport? history, ReplicaState state, TimeSpan now)
    {
        bool isInside = _census.At(sender.RaftAddress) is not null;
        var id = new MemberId(sender.MemberId);
        bool isMember = !sender.IsBlank && sender.ClusterId == state.Identity.ClusterId
            && state.Configuration?.Find(id) is not null
            && _routes.Accepts(id, sender.RaftAddress, state.Configuration, now);
        if (report is not null)
        {
            _census.Heard(sender, report, history, now);
        }

        if (isMember && report is { IsLeaving: true })
        {
            _routes.Left(id);
        }
        else if (isMember && report is { Phase: NodePhase.Serving } && IsHeld
            && history?.ConflictsWith(HistoryReport.Of(state.Node!)) != true)
        {
            _gate.VouchedFor(state);
        }

        _knowsDatabase |= isInside && (!sender.IsBlank || sender.Replaces != default);

        // A member may have had this address, such as a single seed node that lost its disk.
        _outsiderHeardAt = !isInside && !sender.IsBlank ? now : _outsiderHeardAt;
        return isInside || isMember;
    }

    // Evaluates all views and reports so far, and sends the reports that are due.
    private void Step(ReplicaState state, TimeSpan now)
    {
        _nextStep = now + _stepInterval;
        LeaderChanged(state.HasLeader, now);
        HistoryReport? history = state.Node is null ? null : HistoryReport.Of(state.Node);
        NodeReport report = Report(state, now);
        _census.Update(state.Identity, report, history, now);
        _gate.Step(state, now);

        report = report with { Phase = Phase(state), IsEstablished = _gate.IsEstablished };
        _census.Update(state.Identity, report, history, now);
        _routes.Update(state.Configuration, now);
        if (state.Configuration is { } configuration)
        {
            _presence.Update(configuration, state.Progress, now);
            _zones.Update(configuration);
        }

        SendReports(state, report, now);
        Readiness readiness = _judge.Judge(state, report, _gate.Conflict, now);
        Readiness = readiness == Readiness ? Readiness : readiness;
        Remind(state, readiness, now);
        if (!IsHeld && state is { Node: { Role: Role.Leader } leader, IsConfigurationSettled: true })
        {
            _parts.Retirement.MembershipConfirmed();
            _parts.Changes.Suggest(Plan(leader, state.Configuration!, now), leader, state.Configuration!, now);
        }
    }

    private IEnumerable<PlannedChange> Plan(RaftNode leader, ClusterConfiguration current, TimeSpan now)
    {
        ulong clusterId = current.ClusterId;
        PlannedMember[] members = [.. current.Members.Select(member =>
        {
            CensusEntry? node = _presence.NodeOf(member, clusterId);
            bool isLocated = node is { Identity: not null }
                && PeerAddress.AreSame(node.Address, _routes.Addresses.GetValueOrDefault(member.Id, ""));

            // The presence lags by one of the leader's reports, and the member may have returned since.
            MemberPresence presence = _presence.Of(member, clusterId);
            bool isBack = presence == MemberPresence.Gone && leader.Peers.Any(
                peer => peer.Member == member.Id && peer.Match > LogIndex.Zero && now - peer.HeardAt < StepInterval);
            return new PlannedMember(member, isBack ? MemberPresence.Present : presence)
            {
                IsSpare = member.IsLearner && isLocated && node!.IsAvailable && leader.HasCaughtUp(member.Id),
                MovedTo = isLocated && !member.IsAt(node!.Address) ? node.Node : null,
                Zone = Zones.GetValueOrDefault(member.Id),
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

    // A candidate may have won already, and learn of it when its own vote is durable.
    private NodePhase Phase(ReplicaState state) => _gate.IsServing ? NodePhase.Serving
        : !IsHeld || state.Node is { Role: Role.Candidate } ? NodePhase.Released
        : NodePhase.Held;

    private NodeReport Report(ReplicaState state, TimeSpan now) => new(Phase(state))
    {
        HasQuorum = now - _leaderKnownAt < QuorumMemory,
        IsEstablished = _gate.IsEstablished,
        IsLeaving = _isLeaving,
        HasMoved = state.HasMoved,
        Joins = !_options.MayBootstrap,
        KnowsDatabase = _knowsDatabase || now - _outsiderHeardAt < 3 * Census.ReportInterval,
        ExpectedVoters = _expectedVoters,
        Zone = _options.Discovery!.Zone,
        MemberCount = state.Configuration?.Members.Count ?? 0,
        Voters = { state.Node?.Configuration.Voters.Select(voter => voter.Value) ?? [] },
        ConfigurationIndex = state.Node?.ConfigurationIndex.Value ?? 0,
        Lineage = state.Configuration?.Lineage,
        LastIndex = state.Node?.LastIndex.Value ?? 0,
        StoreBytes = _storeBytes,
    };

    private void SendReports(ReplicaState state, NodeReport report, TimeSpan now)
    {
        var hello = new Hello(state.Identity, []) { Report = report };
        foreach (SendEffect send in _census.Due(hello, now))
        {
            _parts.Emit(send);
        }

        if (now >= _nextOutsideReport)
        {
            _nextOutsideReport = now + (state.HasLeader ? Census.ReportInterval : _stepInterval);
            foreach (string address in _routes.Addresses.Values.Order(StringComparer.Ordinal)
                .Where(route => _census.At(route) is null && !PeerAddress.AreSame(route, state.Identity.RaftAddress)))
            {
                _parts.Emit(new SendEffect(address, hello));
            }
        }
    }

    private void Remind(ReplicaState state, Readiness readiness, TimeSpan now)
    {
        HealthVerdict health = state.HasLeader ? readiness.IfReadable : readiness.IfNotReadable;
        bool isNews = health.Text is not null && health.Text != _gate.Conflict;
        _nextReminder = isNews ? _nextReminder ?? now + FirstReminderAfter : null;
        if (now >= _nextReminder)
        {
            _nextReminder = now + ReminderInterval;
            _parts.Emit(new NoticeEffect(NoticeKind.Membership, true, health.Text!));
        }
    }
}
