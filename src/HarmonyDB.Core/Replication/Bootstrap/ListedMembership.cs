using System.Collections.Immutable;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>Members that are listed in the settings at first, and that an operator changes afterwards. Pure.</summary>
internal sealed class ListedMembership(
    ReplicaOptions options, ReplicaRestore restore, MembershipParts parts, TimeSpan startedAt) : IMembershipMode
{
    private readonly Bootstrap _bootstrap =
        new(options.Members, options.BirthProbeInterval, parts.Settings, !options.MayBootstrap);

    private readonly OwnAddress _address = new();
    private readonly bool _hasLostStore = restore.StoreDamage is { IsLost: true };
    private RestoreCheck? _restoreCheck =
        RestoreCheck.IsNeeded(options, restore) ? new(restore.Identity, options.Members, startedAt) : null;

    public bool IsHeld => _restoreCheck is not null;

    public Readiness Readiness { get; private set; } = Readiness.Listed;

    public IReadOnlyDictionary<MemberId, string>? Routes => null;

    public IReadOnlyDictionary<MemberId, string> Zones => ImmutableDictionary<MemberId, string>.Empty;

    public TimeSpan NextDeadline(ReplicaState state)
    {
        TimeSpan next = Probes(state) ? _bootstrap.NextDue(state.Identity, state.Configuration) : TimeSpan.MaxValue;
        return _restoreCheck?.EndsAt < next ? _restoreCheck.EndsAt : next;
    }

    public void Tick(ReplicaState state, TimeSpan now)
    {
        if (Probes(state))
        {
            foreach (SendEffect hello in _bootstrap.Due(state.Identity, state.Configuration, now))
            {
                parts.Emit(hello);
            }

            Warn(_bootstrap.Reminder.Remind(state.Identity, now));
        }

        if (state.Identity.IsBlank && Readiness.IfNotReadable.Text is null && WhyOnlyJoins(state.Identity) is { } text)
        {
            Readiness = Readiness with { IfNotReadable = new(HealthLevel.Degraded, text) };
            Warn(text);
        }

        _restoreCheck = _restoreCheck?.HasPassed(now) == true ? null : _restoreCheck;
        if (!IsHeld && state is { Node: { } node, Configuration: { } configuration })
        {
            MemberChanges.Locate(node, configuration, state.Identity.RaftAddress);
            Warn(_address.Remind(node, configuration, state.Identity, now));
        }
    }

    public void See(ClusterView view, ReplicaState state, TimeSpan now) =>
        throw new InvalidOperationException("Listed members do not follow Akka.Cluster.");

    public bool Take(Hello hello, ReplicaState state, TimeSpan now)
    {
        CheckRestore(hello.Sender);
        return true;
    }

    public BootstrapVerdict Take(HelloResponse response, ReplicaState state, TimeSpan now)
    {
        CheckRestore(response.Sender);
        return _bootstrap.Take(response, state.Identity, state.Configuration);
    }

    public string Objection(Hello hello, NodeIdentity self) => hello.Sender.IsBlank && options.Earlier is { } earlier
        ? $"{self.Name} takes part in no bootstrap. {earlier.Text.TrimEnd('.')}"
        : _bootstrap.Objection(hello, self);

    public NodeIdentity[]? FindFounders(NodeIdentity self) => _bootstrap.FindFounders(self);

    public string DescribeBootstrap(NodeIdentity[] founders, ulong clusterId) =>
        $"All {founders.Length} listed members are uninitialized: bootstrapping cluster {clusterId:x16}.";

    public void Joined()
    {
        _bootstrap.Joined();
        Readiness = Readiness.Listed;
    }

    public void AddressedByLeader(ReplicaState state, TimeSpan now)
    {
        // Another listed address may still run another cluster.
    }

    public void LeaderChanged(bool isKnown, TimeSpan now)
    {
        if (!isKnown)
        {
            _bootstrap.LeaderLost(now);
        }
    }

    public bool MayContact(string address) => true;

    public bool Accepts(MemberId sender, string address, ClusterConfiguration? configuration, TimeSpan now) => true;

    public string AddressOf(ClusterMember member, IPeerMessage message, RaftNode node)
    {
        // An uncommitted configuration may have assigned an id to another directory than its current holder. With a
        // committed one, the leader may since have moved with the others' agreement. A vote request from another
        // address may come from an old copy of a member's directory, which must not get the vote.
        bool isVote = message is PeerFrame { Message: RequestVoteResponse or RequestPreVoteResponse };
        bool isToLeader = node.Leader == member.Id
            || message is PeerFrame { Message: AppendEntriesResponse or HeartbeatResponse };
        bool isCertain = node.Role == Role.Leader
            || (node.ConfigurationIndex <= node.Commit && (isVote || !isToLeader));
        return isCertain ? member.RaftAddress : parts.Peers.Find(member.Id) ?? member.RaftAddress;
    }

    // Without a leader, this node may have been removed, or be in the wrong cluster.
    private bool Probes(ReplicaState state) =>
        (!state.HasLeader || HasLostMembers(state)) && parts.Retirement.Step is null;

    // Only probes then find the members that can send a copy of the store. The leader may be unable to.
    private bool HasLostMembers(ReplicaState state) => _hasLostStore && state.Configuration is null;

    private string? WhyOnlyJoins(NodeIdentity self)
    {
        if (options.PinnedClusterId != 0)
        {
            return $"The data directory is empty, and harmony.cluster.id is {options.PinnedClusterId:x16}, so this "
                + "node waits to join that cluster. For a new database, remove the setting.";
        }

        return options.Earlier is { } earlier && self.Replaces == default
            ? $"This node has no data, and waits to join its cluster. {earlier.Text}"
            : null;
    }

    private void CheckRestore(NodeIdentity peer)
    {
        if (_restoreCheck?.Heard(peer) is { } reason)
        {
            parts.Emit(new StopEffect(reason));
        }
    }

    private void Warn(string? text)
    {
        if (text is not null)
        {
            parts.Emit(new NoticeEffect(NoticeKind.Membership, true, text));
        }
    }
}
