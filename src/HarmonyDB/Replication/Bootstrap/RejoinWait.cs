using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// What a folder that asks for the place of a damaged member learns while it waits: whether the others can have a quorum without it. It gives up once it knows that
/// too many voters lost their files, or after a time without having been taken: a node that waits for ever looks like one that is about to come back. Pure.
/// </summary>
/// <remarks>
/// It knows of a voter's loss from that one's own greeting or answer, which says whose place it asks for. Which members vote is known from a member that has the configuration;
/// without one only the loss of everybody who is listed is certain, as the cluster may have grown since the list was written.
/// </remarks>
internal sealed class RejoinWait
{
    // Greetings are lost, and what they say changes while a member is replaced: what is acted on has been true for several rounds.
    private const int CertainAfterRounds = 10;

    private readonly NodeIdentity _self;
    private string[] _listed;
    private bool _listIsWhole = true;
    private readonly string _damage;
    private readonly TimeSpan _certainAfter;
    private readonly TimeSpan _timeout;
    private readonly TimeSpan _endsAt;
    private readonly Dictionary<string, NodeIdentity> _heard = [];
    private readonly Dictionary<string, MemberId> _lost = [];
    private ClusterConfiguration? _configuration;
    private LogIndex _configurationIndex;
    private TimeSpan? _hopelessSince;

    /// <summary>Creates it for a folder that has just begun to wait.</summary>
    /// <param name="self">Who this node is.</param>
    /// <param name="options">Who is listed, and how long it may take.</param>
    /// <param name="damage">What was found damaged, as a sentence that names file and offset, with what to run.</param>
    /// <param name="now">The time.</param>
    public RejoinWait(NodeIdentity self, ReplicaOptions options, string damage, TimeSpan now)
    {
        _self = self;
        _listed = [.. options.Members.Select(m => m.Name).Where(n => n != self.Name)];
        _damage = damage;
        _certainAfter = CertainAfterRounds * options.BirthProbeInterval;
        _timeout = options.RejoinTimeout;
        _endsAt = options.RejoinTimeout == TimeSpan.MaxValue ? TimeSpan.MaxValue : now + options.RejoinTimeout;
    }

    /// <summary>When <see cref="Tick"/> has something to say at the latest, as far as is known.</summary>
    public TimeSpan NextDeadline => _hopelessSince is { } since && since + _certainAfter < _endsAt ? since + _certainAfter : _endsAt;

    /// <summary>These nodes are there to be asked, as far as was found out: the members that are not may have everything.</summary>
    public void Found(IReadOnlyList<string> names)
    {
        _listed = [.. names.Where(n => n != _self.Name)];
        _listIsWhole = false;
    }

    /// <summary>A node said who it is.</summary>
    public void Heard(NodeIdentity peer)
    {
        if (!peer.IsBlank && peer.ClusterId != _self.Replaces.ClusterId)
        {
            return;
        }

        _heard[peer.Name] = peer;
        if (!peer.IsBlank)
        {
            _lost.Remove(peer.Name);
        }
        else if (peer.Replaces.ClusterId == _self.Replaces.ClusterId)
        {
            _lost[peer.Name] = new MemberId(peer.Replaces.MemberId);
        }
    }

    /// <summary>A node answered a greeting.</summary>
    public void Heard(HelloResponse answer)
    {
        Heard(answer.Sender);
        if (answer.Configuration is { } configuration && configuration.ClusterId == _self.Replaces.ClusterId && answer.ConfigurationIndex >= _configurationIndex)
        {
            (_configuration, _configurationIndex) = (configuration, answer.ConfigurationIndex);
        }
    }

    /// <summary>Time has come this far.</summary>
    /// <returns>Why this node stops; null while it waits on.</returns>
    public string? Tick(TimeSpan now)
    {
        string? hopeless = FindNoQuorum();
        _hopelessSince = hopeless is null ? null : _hopelessSince ?? now;
        return hopeless is not null && now >= _hopelessSince + _certainAfter ? Reason(hopeless)
            : now >= _endsAt ? Reason("they did not admit it within harmony.recovery.quorum-timeout "
                + $"({_timeout.TotalSeconds:0.#} s): {Describe()}")
            : null;
    }

    private string? FindNoQuorum()
    {
        if (_configuration is null)
        {
            return _listIsWhole && _listed.Length > 0 && _listed.All(_lost.ContainsKey) ?
                $"all listed members lost their files: {string.Join(", ", _listed)}" : null;
        }

        ClusterMember[] voters = [.. _configuration.Members.Where(m => !m.IsLearner)];
        ClusterMember[] lost = [.. voters.Where(m => m.Id.Value == _self.Replaces.MemberId || _lost.ContainsValue(m.Id))];
        int quorum = (voters.Length / 2) + 1;
        return voters.Length - lost.Length >= quorum ? null
            : $"{lost.Length} of {voters.Length} voters ({string.Join(", ", lost.Select(m => m.Name))}) lost their files, and {quorum} are a quorum";
    }

    private string Describe() => _listed.Length == 0 ? "no other node was found" : string.Join(", ", _listed.Select(name => name + (
        _lost.ContainsKey(name) ? " lost its files, too"
        : !_heard.TryGetValue(name, out NodeIdentity? peer) ? " did not respond"
        : peer.IsBlank ? " has an empty directory"
        : " is up, but the members have no leader to admit this node")));

    private string Reason(string why) =>
        $"{_damage} This node was member {_self.Replaces.MemberId:x} of cluster {_self.Replaces.ClusterId:x16} and "
            + $"cannot rejoin, as the others have no quorum without it: {why}. Bring enough of them back with their "
            + "data directories (harmony status shows which are up), then run harmony start here again.";
}
