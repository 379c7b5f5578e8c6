using System.Collections.Immutable;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Tracks the cluster versions that the members support. While the cluster version is older than this node's newest,
/// the node probes the other members with Hello messages, and as leader raises the version once all of them support
/// a newer one. A member that was never heard does not hold it below <see cref="ClusterVersion.Oldest"/>, since it
/// could only come back with a release that supports that. Pure.
/// </summary>
/// <param name="emit">Receives the effects.</param>
internal sealed class MemberVersions(Action<ReplicaEffect> emit)
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    // Every member that runs has responded by then, and so one with auto-upgrade off holds the version.
    private static readonly TimeSpan SilenceTimeout = 2 * ProbeInterval;

    private static readonly TimeSpan RefusalInterval = TimeSpan.FromSeconds(30);

    private readonly Dictionary<MemberId, (NodeIdentity Node, TimeSpan At)> _announcements = [];
    private readonly HashSet<MemberId> _tooOld = [];
    private TimeSpan? _firstProbe;
    private TimeSpan? _lastProbe;
    private TimeSpan _nextRefusal;
    private TimeSpan _freshSince;
    private int _committed;

    /// <summary>The newest version that each of the other members supported when it was last heard.</summary>
    public ImmutableDictionary<MemberId, int> Supported { get; private set; } = [];

    /// <summary>Why the version stays below the oldest served one, with the remedy; null if nothing holds it.</summary>
    public string? WhyHeld { get; private set; }

    /// <summary>The reason why a node cannot be a member at this configuration's version; null if it can.</summary>
    public static string? Rejection(NodeIdentity node, ClusterConfiguration configuration) =>
        node.SupportedVersion >= configuration.Version
            ? null
            : $"the cluster is at version {configuration.Version}, and this node supports only version "
                + $"{node.SupportedVersion}. Start it with a newer release of HarmonyDB";

    /// <summary>Whether a node's release can be a peer. A warning has the remedy for one that cannot.</summary>
    /// <remarks>
    /// Such a node is only ignored. A rejection would stop it, so that one upgraded member could stop an older cluster.
    /// </remarks>
    public bool IsPeer(string name, int supportedVersion, TimeSpan now)
    {
        if (supportedVersion < ClusterVersion.Oldest && now >= _nextRefusal)
        {
            _nextRefusal = now + RefusalInterval;
            emit(new NoticeEffect(
                NoticeKind.Refusal,
                true,
                $"{name} runs a release before 0.10.0, so this node ignores it. Stop all members, upgrade them and "
                + "start them again. For a rolling upgrade, upgrade all members to 0.10.0 first."));
        }

        return supportedVersion >= ClusterVersion.Oldest;
    }

    /// <summary>A node described itself in a Hello message or in the response to one.</summary>
    public void Heard(NodeIdentity node, ClusterConfiguration? configuration, TimeSpan now)
    {
        if (configuration?.Find(node.BirthId) is { } member)
        {
            foreach (MemberId removed in _announcements.Keys.Where(id => configuration.Find(id) is null).ToArray())
            {
                _announcements.Remove(removed);
                _tooOld.Remove(removed);
                Supported = Supported.Remove(removed);
            }

            _announcements[member.Id] = (node, now);
            Supported = Supported.SetItem(member.Id, node.SupportedVersion);
            Admits(member.Id, node.SupportedVersion, configuration);
        }
    }

    /// <summary>
    /// Whether a member's Raft message may be processed. A member that was rolled back after the version rose is
    /// isolated: it then probes the others, and stops with their rejection.
    /// </summary>
    public bool Admits(MemberId sender, int supportedVersion, ClusterConfiguration? configuration)
    {
        if (supportedVersion >= _committed)
        {
            _tooOld.Remove(sender);
            return true;
        }

        if (configuration?.Find(sender) is not null)
        {
            _tooOld.Add(sender);
        }

        return false;
    }

    /// <summary>Whether a member must not be sent entries, because it could not apply them.</summary>
    public bool IsTooOld(MemberId member) => _tooOld.Contains(member);

    /// <summary>The newest version that all members, learners included, are known to support now.</summary>
    public int CommonVersion(NodeIdentity self, ClusterConfiguration configuration)
    {
        int common = configuration.Members.Min(
            member => Fresh(member, self)?.SupportedVersion ?? Math.Max(configuration.Version, ClusterVersion.Oldest));
        return common < ClusterVersion.Oldest ? configuration.Version : common;
    }

    /// <summary>Probes the members when that is due, and on the leader raises the version when it can.</summary>
    public void Tick(RaftNode node, ClusterConfiguration configuration, NodeIdentity self, TimeSpan now)
    {
        NoteHold(configuration, self);
        if (configuration.Version >= self.SupportedVersion)
        {
            return;
        }

        if (_lastProbe is not { } lastProbe || now - lastProbe >= ProbeInterval)
        {
            Probe(configuration, self, now);
        }

        bool awaitsSilent = configuration.Version >= ClusterVersion.Oldest || now - _firstProbe < SilenceTimeout;
        if (node.Role == Role.Leader
            && !configuration.IsJoint
            && WhyHeld is null
            && !configuration.Members.Any(member => Fresh(member, self)?.HoldsVersion ?? awaitsSilent)
            && CommonVersion(self, configuration) is var common
            && common > configuration.Version)
        {
            // Raft rejects it while another change is in progress; the next tick proposes it again.
            node.ProposeConfiguration(configuration.WithVersion(common).ToPayload());
        }
    }

    /// <summary>Notes the committed version, and reports when it has risen.</summary>
    public void Settle(RaftNode node, ClusterConfiguration? configuration)
    {
        if (configuration?.Version > _committed && node.ConfigurationIndex <= node.Commit)
        {
            if (_committed > 0)
            {
                emit(new NoticeEffect(
                    NoticeKind.Membership,
                    false,
                    $"The cluster version is now {configuration.Version}. Older releases can no longer be members."));
            }

            _committed = configuration.Version;
        }
    }

    // A hold outlasts its member's silence: its operator may have stopped it to go back.
    private void NoteHold(ClusterConfiguration configuration, NodeIdentity self)
    {
        string[] holds = configuration.Version >= ClusterVersion.Oldest
            ? []
            : [.. configuration.Members.Select(member => HoldOf(LastHeard(member, self))).OfType<string>()];
        string? reason = holds is []
            ? null
            : $"The cluster stays at version {configuration.Version}, and this release serves from version "
                + $"{ClusterVersion.Oldest} on: {string.Join(", ", holds)}. Upgrade all members to 0.10.0 or later, "
                + "then run 'harmony upgrade finalize'.";
        if (reason is not null && reason != WhyHeld)
        {
            emit(new NoticeEffect(NoticeKind.Membership, true, reason));
        }

        WhyHeld = reason;
    }

    private static string? HoldOf(NodeIdentity? node) => node switch
    {
        { SupportedVersion: < ClusterVersion.Oldest } => $"{node.Name} runs a release before 0.10.0",
        { HoldsVersion: true } => $"{node.Name} has auto-upgrade off",
        _ => null,
    };

    private NodeIdentity? LastHeard(ClusterMember member, NodeIdentity self) =>
        member.BirthId == self.BirthId ? self : _announcements.GetValueOrDefault(member.Id).Node;

    // Only recent announcements count: a member that is down may come back with an older release.
    private NodeIdentity? Fresh(ClusterMember member, NodeIdentity self) =>
        member.BirthId == self.BirthId ? self
        : _announcements.TryGetValue(member.Id, out (NodeIdentity Node, TimeSpan At) last) && last.At >= _freshSince
            ? last.Node
            : null;

    private void Probe(ClusterConfiguration configuration, NodeIdentity self, TimeSpan now)
    {
        _freshSince = now - (2 * ProbeInterval);
        _firstProbe ??= now;
        _lastProbe = now;

        foreach (ClusterMember member in configuration.Members.Where(m => m.IsBound && m.BirthId != self.BirthId))
        {
            emit(new SendEffect(member.RaftAddress, new Hello(self, [])));
        }
    }
}
