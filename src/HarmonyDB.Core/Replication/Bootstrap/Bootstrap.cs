using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Bootstraps a cluster of listed members, and detects that the cluster rejects this node. Only the first listed member
/// creates the cluster, and only if it is uninitialized and every other listed member reports the same. Any member then
/// sends the configuration to the uninitialized directories that it lists.
/// </summary>
/// <remarks>
/// Two nodes with different lists may both create a cluster. But a quorum needs the directories (birth ids) of a
/// majority of the voters, and a directory joins one cluster permanently, so at most one of the two ever elects a
/// leader. Pure: no clock, no I/O.
/// </remarks>
internal sealed class Bootstrap
{
    private readonly IReadOnlyList<string> _listed;
    private readonly IReadOnlyList<NodeIdentity> _members;
    private readonly SettingsComparison _settings;
    private readonly TimeSpan _interval;
    private readonly bool _joins;
    private readonly Dictionary<string, NodeIdentity> _blank = [];
    private readonly ProbeResponses _responses = new();
    private TimeSpan _nextHelloAt;

    /// <summary>Creates the bootstrap state of one node.</summary>
    /// <param name="members">The configured list; birth, cluster and member ids in it are ignored.</param>
    /// <param name="interval">How often an uninitialized node sends Hello messages.</param>
    /// <param name="settings">Compares the settings that should be equal on all nodes.</param>
    /// <param name="joins">Whether this node only joins an existing cluster, and takes no part in a bootstrap.</param>
    public Bootstrap(IReadOnlyList<NodeIdentity> members, TimeSpan interval, SettingsComparison settings, bool joins)
    {
        _settings = settings;
        _members = members;
        _joins = joins;
        _listed = [.. members.Select(m => $"{m.Name}@{m.RaftAddress}")];
        _interval = interval;
        Reminder = new BootstrapReminder(members, _responses, joins);
    }

    /// <summary>Says what this node is waiting for while it is uninitialized.</summary>
    public BootstrapReminder Reminder { get; }

    /// <summary>
    /// The Hello messages that are due. A node that is uninitialized or has no configuration sends them to all other
    /// listed nodes. A member sends them to the members that have not responded yet, or not since the leader was lost.
    /// </summary>
    public IEnumerable<SendEffect> Due(NodeIdentity self, ClusterConfiguration? configuration, TimeSpan now)
    {
        if (now < _nextHelloAt)
        {
            yield break;
        }

        _nextHelloAt = now + _interval;
        foreach ((string name, string address) in Others(self, configuration))
        {
            if (self.IsBlank || !_responses.HasResponded(name))
            {
                yield return new SendEffect(address, new Hello(self, _listed));
            }
        }

        string[] known = [self.RaftAddress, .. Others(self, configuration).Select(o => o.Address)];
        foreach (string address in _responses.Leaders.Except(known))
        {
            yield return new SendEffect(address, new Hello(self, _listed));
        }
    }

    /// <summary>When the next Hello message is due; the maximum time if there is no peer left to probe.</summary>
    public TimeSpan NextDue(NodeIdentity self, ClusterConfiguration? configuration) =>
        self.IsBlank || AnyIsSilent(self, configuration) ? _nextHelloAt : TimeSpan.MaxValue;

    /// <summary>The directory has joined a cluster. Discards the rejections that it got while uninitialized.</summary>
    public void Joined() => _responses.ForgetRejections();

    /// <summary>
    /// The leader is lost, possibly because this member was removed. Probes all members again, since a learner requests
    /// no votes and would not find out otherwise. The probes are delayed, so that a normal election causes none.
    /// </summary>
    public void LeaderLost(TimeSpan now)
    {
        _responses.ForgetResponses();
        _nextHelloAt = now + _interval;
    }

    /// <summary>The founders, if this node is listed first and all others said that they are uninitialized.</summary>
    public NodeIdentity[]? FindFounders(NodeIdentity self) =>
        !_joins && self.IsBlank && _members[0].Name == self.Name && !_responses.HasRejections
        && _members.All(m => m.Name == self.Name || _blank.ContainsKey(m.Name))
            ? [.. _members.Select(m => m.Name == self.Name ? self : _blank[m.Name])]
            : null;

    /// <summary>The objection of a node that takes part in no bootstrap.</summary>
    private static string OnlyJoins(NodeIdentity self) =>
        $"{self.Name} joins an existing cluster (harmony.cluster.join = on), and does not bootstrap one";

    /// <summary>Why this uninitialized node will not bootstrap with the sender; empty if it may.</summary>
    public string Objection(Hello hello, NodeIdentity self)
    {
        if (!hello.Sender.IsBlank)
        {
            return "";
        }

        if (_joins)
        {
            return OnlyJoins(self);
        }

        if (hello.Listed.SequenceEqual(_listed))
        {
            return "";
        }

        return $"its harmony.cluster.members is [{string.Join(", ", hello.Listed)}], that of {self.Name} is "
            + $"[{string.Join(", ", _listed)}]; make them equal";
    }

    /// <summary>
    /// Processes a response. The node stops only if a majority of the peers that can respond reject it: one
    /// misconfigured peer must not stop a healthy node. A peer that names a rejecting leader counts as rejecting too.
    /// </summary>
    /// <param name="response">The peer's response.</param>
    /// <param name="self">This node's identity.</param>
    /// <param name="configuration">The configuration in force, if this node has one.</param>
    public BootstrapVerdict Take(HelloResponse response, NodeIdentity self, ClusterConfiguration? configuration)
    {
        NodeIdentity peer = response.Sender;
        if (response.Refusal.Length > 0
            && (response.GreetedBirthId != self.BirthId || response.GreetedMemberId != self.MemberId))
        {
            // A stale response, about the previous directory or from when this one was uninitialized.
            return BootstrapVerdict.Ignored;
        }

        if (response.RequiredVersion > 0 && response.RequiredVersion <= self.SupportedVersion)
        {
            // It rejects the older release that ran here before.
            return BootstrapVerdict.Ignored;
        }

        string[] others = [.. Others(self, configuration).Select(o => o.Name).Distinct()];
        if (!others.Contains(peer.Name) && !_responses.IsLeader(peer.RaftAddress))
        {
            return BootstrapVerdict.Ignored;
        }

        if (response.Refusal.Length > 0 && peer.IsBlank && (_joins || !self.IsBlank || self.Replaces != default))
        {
            // Only a member can reject a node as a non-member. The lists must be equal only for a bootstrap.
            return BootstrapVerdict.Ignored;
        }

        int quorum = Math.Min((others.Length + 1) / 2 + 1, others.Length);
        _blank.Remove(peer.Name);
        if (response.Refusal.Length > 0)
        {
            string text = $"{peer.Name} refuses this node: {response.Refusal}.";
            bool isNew = _responses.Reject(peer, text);
            bool mustStop = others.Count(_responses.IsRejectedBy) >= quorum;
            return new BootstrapVerdict(false, isNew ? text : null, mustStop ? text : null);
        }

        _responses.Accept(response, self);
        string? warning = _settings.Compare(response);
        if (!self.IsBlank)
        {
            return new BootstrapVerdict(false, warning, null);
        }

        if (peer.IsBlank && peer.Replaces == default)
        {
            // A node with corrupt files is uninitialized too, but was a member. Bootstrapping with it would discard its
            // former cluster.
            _blank[peer.Name] = peer;
        }

        return new BootstrapVerdict(response.Configuration?.Find(self.BirthId) is not null, warning, null);
    }

    // Checks the same peers as Others without allocating a list, since this runs after every event.
    private bool AnyIsSilent(NodeIdentity self, ClusterConfiguration? configuration)
    {
        for (int i = 0; i < _members.Count; i++)
        {
            if (_members[i].Name != self.Name && !_responses.HasResponded(_members[i].Name))
            {
                return true;
            }
        }

        for (int i = 0; configuration is not null && i < configuration.Members.Count; i++)
        {
            ClusterMember member = configuration.Members[i];
            if (member.BirthId != self.BirthId && member.IsBound && !_responses.HasResponded(member.Name))
            {
                return true;
            }
        }

        return false;
    }

    // The configured list gives the addresses for first contact, even if the directory belongs to another cluster. The
    // configuration adds the members that joined later.
    private IEnumerable<(string Name, string Address)> Others(NodeIdentity self, ClusterConfiguration? configuration) =>
        _members.Where(m => m.Name != self.Name).Select(m => (m.Name, m.RaftAddress))
            .Union((configuration?.Members ?? [])
                .Where(m => m.BirthId != self.BirthId && m.IsBound)
                .Select(m => (m.Name, m.RaftAddress)));
}
