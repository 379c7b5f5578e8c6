using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// How a cluster comes into being, and how a node finds out that it is not wanted. Only the first listed member, blank, and told by every
/// other listed member that it is blank too, creates the cluster; any member of it hands the configuration to blank folders it names.
/// </summary>
/// <remarks>
/// Two nodes with different lists may both create one, but each names the birth ids of a majority of voters to have a quorum, and
/// a folder joins one cluster for good: at most one of them ever elects a leader. Pure: no clock, no I/O.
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
    private TimeSpan _nextGreeting;

    /// <summary>Creates it.</summary>
    /// <param name="members">The configured list; birth, cluster and member ids in it are ignored.</param>
    /// <param name="interval">How often a blank node greets.</param>
    /// <param name="settings">This node's share of what all should have alike.</param>
    /// <param name="joins">Whether this node joins a cluster that exists, and has no part in the birth of one.</param>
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
    /// Greetings that are due: while blank, or without a configuration, to all others on the list; after that to the members that have not answered yet, or not since a leader was lost.
    /// </summary>
    public IEnumerable<SendEffect> Due(NodeIdentity self, ClusterConfiguration? configuration, TimeSpan now)
    {
        if (now < _nextGreeting)
        {
            yield break;
        }

        _nextGreeting = now + _interval;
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

    /// <summary>When the next greeting is due; the end of time when nobody is left to greet.</summary>
    public TimeSpan NextDue(NodeIdentity self, ClusterConfiguration? configuration) =>
        self.IsBlank || AnyIsSilent(self, configuration) ? _nextGreeting : TimeSpan.MaxValue;

    /// <summary>The folder belongs to a cluster now: what was said against it while it was blank means nothing any more.</summary>
    public void Joined() => _responses.ForgetRejections();

    /// <summary>
    /// No leader is heard any more, which may be because this member was removed: all are asked again, for a learner would not find out by asking for votes. Not at
    /// once, so that an election that takes no longer than usual costs no greetings.
    /// </summary>
    public void LeaderLost(TimeSpan now)
    {
        _responses.ForgetResponses();
        _nextGreeting = now + _interval;
    }

    /// <summary>The founders, if this node is listed first and all others said that they are uninitialized.</summary>
    public NodeIdentity[]? FindFounders(NodeIdentity self) =>
        !_joins && self.IsBlank && _members[0].Name == self.Name && !_responses.HasRejections
        && _members.All(m => m.Name == self.Name || _blank.ContainsKey(m.Name))
            ? [.. _members.Select(m => m.Name == self.Name ? self : _blank[m.Name])]
            : null;

    /// <summary>Why this uninitialized node will not bootstrap with the sender; empty if it may.</summary>
    public string Objection(Hello hello, NodeIdentity self) => !hello.Sender.IsBlank ? ""
        : _joins ? $"{self.Name} joins an existing cluster (harmony.cluster.join = on), and does not bootstrap one"
        : hello.Listed.SequenceEqual(_listed) ? ""
        : $"its harmony.cluster.members is [{string.Join(", ", hello.Listed)}], that of {self.Name} is "
            + $"[{string.Join(", ", _listed)}]; make them equal";

    /// <summary>
    /// Takes an answer in. Refusals of a majority of those who can answer are a verdict: one misled peer must not stop a healthy node. Whoever names a leader that refuses counts as well.
    /// </summary>
    /// <param name="answer">What a peer said.</param>
    /// <param name="self">Who this node is.</param>
    /// <param name="configuration">The configuration in force, if this node has one.</param>
    public BootstrapVerdict Take(HelloResponse answer, NodeIdentity self, ClusterConfiguration? configuration)
    {
        NodeIdentity peer = answer.Sender;
        if (answer.Refusal.Length > 0 && (answer.GreetedBirthId != self.BirthId || answer.GreetedMemberId != self.MemberId))
        {
            // It is late, and about the folder that was here before, or from when this one was blank.
            return BootstrapVerdict.Ignored;
        }

        if (answer.RequiredVersion > 0 && answer.RequiredVersion <= self.SupportedVersion)
        {
            // It rejects the older release that ran here before.
            return BootstrapVerdict.Ignored;
        }

        string[] others = [.. Others(self, configuration).Select(o => o.Name).Distinct()];
        if (!others.Contains(peer.Name) && !_responses.IsLeader(peer.RaftAddress))
        {
            return BootstrapVerdict.Ignored;
        }

        if (answer.Refusal.Length > 0 && peer.IsBlank && (_joins || !self.IsBlank || self.Replaces != default))
        {
            // Only members say who is none; lists have to be equal only where a cluster is to be born.
            return BootstrapVerdict.Ignored;
        }

        int quorum = Math.Min((others.Length + 1) / 2 + 1, others.Length);
        _blank.Remove(peer.Name);
        if (answer.Refusal.Length > 0)
        {
            string text = $"{peer.Name} refuses this node: {answer.Refusal}.";
            bool isNew = _responses.Reject(peer, text);
            bool mustStop = others.Count(_responses.IsRejectedBy) >= quorum;
            return new BootstrapVerdict(false, isNew ? text : null, mustStop ? text : null);
        }

        _responses.Accept(answer, self);
        string? warning = _settings.Compare(answer);
        if (!self.IsBlank)
        {
            return new BootstrapVerdict(false, warning, null);
        }

        if (peer.IsBlank && peer.Replaces == default)
        {
            // One whose files were damaged is blank too, but was a member: a cluster born with it would forget the one that it was of.
            _blank[peer.Name] = peer;
        }

        return new BootstrapVerdict(answer.Configuration?.Find(self.BirthId) is not null, warning, null);
    }

    // Of those of Others, without making a list of them: this is asked after every event.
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

    // The list is the address book of the first contact, also for one that has the folder of another cluster; the configuration knows who came later.
    private IEnumerable<(string Name, string Address)> Others(NodeIdentity self, ClusterConfiguration? configuration) =>
        _members.Where(m => m.Name != self.Name).Select(m => (m.Name, m.RaftAddress))
            .Union((configuration?.Members ?? []).Where(m => m.BirthId != self.BirthId && m.IsBound).Select(m => (m.Name, m.RaftAddress)));
}
