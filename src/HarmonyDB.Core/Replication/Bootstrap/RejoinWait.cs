using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Tracks, for a directory that waits to replace a corrupt member, whether the other members can form a quorum without
/// it. The node stops once too many voters are known to have lost their files, or if it is not admitted in time: a node
/// that waits forever looks like one that is about to return. Pure.
/// </summary>
/// <remarks>
/// A voter's loss is known from that voter's own Hello or response, which names the member that it wants to replace.
/// The set of voters is known from any member that has the configuration. Without one, only the loss of all listed
/// nodes is conclusive, since the cluster may have grown since the list was written.
/// </remarks>
internal sealed class RejoinWait
{
    // Hello messages can be lost, and their content changes during a replacement. Act only on what has held for several
    // rounds.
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

    /// <summary>Starts the wait.</summary>
    /// <param name="self">This node's identity.</param>
    /// <param name="options">The listed members and the timeout.</param>
    /// <param name="damage">A description of the corruption, with file, offset and the command to run.</param>
    /// <param name="now">The current time.</param>
    public RejoinWait(NodeIdentity self, ReplicaOptions options, string damage, TimeSpan now)
    {
        _self = self;
        _listed = [.. options.Members.Select(m => m.Name).Where(n => n != self.Name)];
        _damage = damage;
        _certainAfter = CertainAfterRounds * options.BirthProbeInterval;
        _timeout = options.RejoinTimeout;
        _endsAt = options.RejoinTimeout == TimeSpan.MaxValue ? TimeSpan.MaxValue : now + options.RejoinTimeout;
    }

    /// <summary>The latest time at which <see cref="Tick"/> must run, by current knowledge.</summary>
    public TimeSpan NextDeadline =>
        _hopelessSince is { } since && since + _certainAfter < _endsAt ? since + _certainAfter : _endsAt;

    /// <summary>
    /// Records the nodes that were discovered. A member that is not among them may still have all the data.
    /// </summary>
    public void Found(IReadOnlyList<string> names)
    {
        _listed = [.. names.Where(n => n != _self.Name)];
        _listIsWhole = false;
    }

    /// <summary>Records a peer's identity.</summary>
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

    /// <summary>Records a peer's Hello response.</summary>
    public void Heard(HelloResponse response)
    {
        Heard(response.Sender);
        if (response.Configuration is { } configuration && configuration.ClusterId == _self.Replaces.ClusterId
            && response.ConfigurationIndex >= _configurationIndex)
        {
            _configuration = configuration;
            _configurationIndex = response.ConfigurationIndex;
        }
    }

    /// <summary>Advances the time.</summary>
    /// <returns>Why this node stops; null while it keeps waiting.</returns>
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
        ClusterMember[] lost =
            [.. voters.Where(m => m.Id.Value == _self.Replaces.MemberId || _lost.ContainsValue(m.Id))];
        int quorum = (voters.Length / 2) + 1;
        return voters.Length - lost.Length >= quorum ? null
            : $"{lost.Length} of {voters.Length} voters ({string.Join(", ", lost.Select(m => m.Name))}) lost their "
                + $"files, and {quorum} are a quorum";
    }

    private string Describe() =>
        _listed.Length == 0 ? "no other node was found" : string.Join(", ", _listed.Select(DescribePeer));

    private string DescribePeer(string name)
    {
        if (_lost.ContainsKey(name))
        {
            return $"{name} lost its files, too";
        }

        if (!_heard.TryGetValue(name, out NodeIdentity? peer))
        {
            return $"{name} did not respond";
        }

        if (peer.IsBlank)
        {
            return $"{name} has an empty directory";
        }

        return $"{name} is up, but the members have no leader to admit this node";
    }

    private string Reason(string why) =>
        $"{_damage} This node was member {_self.Replaces.MemberId:x} of cluster {_self.Replaces.ClusterId:x16} and "
            + $"cannot rejoin, as the others have no quorum without it: {why}. Bring enough of them back with their "
            + "data directories (harmony status shows which are up), then run harmony start here again.";
}
