using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>What the peers have responded to this node's probes, by the name of each peer. Pure.</summary>
internal sealed class ProbeResponses
{
    private readonly HashSet<string> _responded = [];
    private readonly Dictionary<string, (string Address, string Text)> _rejections = [];
    private readonly Dictionary<string, string> _leaderAddresses = [];

    /// <summary>Whether any peer has responded as the member of a cluster.</summary>
    public bool KnowsCluster { get; private set; }

    /// <summary>Whether any peer rejects this node.</summary>
    public bool HasRejections => _rejections.Count > 0;

    /// <summary>The addresses of the leaders that peers have named to this uninitialized node.</summary>
    public IEnumerable<string> Leaders => _leaderAddresses.Values.Distinct();

    /// <summary>Whether the peer has given a response that needs no further probe.</summary>
    public bool HasResponded(string name) => _responded.Contains(name);

    /// <summary>Whether the peer has neither given such a response nor rejected this node.</summary>
    public bool IsSilent(string name) => !HasResponded(name) && !_rejections.ContainsKey(name);

    /// <summary>Whether a peer has named this address as its leader's.</summary>
    public bool IsLeader(string address) => _leaderAddresses.Values.Any(leader => IsSame(leader, address));

    /// <summary>Whether the peer, or the leader that it named, rejects this node.</summary>
    public bool IsRejectedBy(string name) => _rejections.ContainsKey(name)
        || (_leaderAddresses.TryGetValue(name, out string? leader) && IsRejectedAt(leader));

    /// <summary>Whether the node at this address rejects this node.</summary>
    public bool IsRejectedAt(string address) => _rejections.Values.Any(r => IsSame(r.Address, address));

    /// <summary>Records a rejection. Returns whether it differs from the peer's previous one.</summary>
    public bool Reject(NodeIdentity peer, string text)
    {
        bool isNew = _rejections.GetValueOrDefault(peer.Name).Text != text;
        KnowsCluster |= !peer.IsBlank;
        _rejections[peer.Name] = (peer.RaftAddress, text);
        _leaderAddresses.Remove(peer.Name);
        return isNew;
    }

    /// <summary>Records a response that is no rejection.</summary>
    public void Accept(HelloResponse response, NodeIdentity self)
    {
        NodeIdentity peer = response.Sender;
        bool namesLeader = response.LeaderAddress.Length > 0;
        KnowsCluster |= !peer.IsBlank;
        _rejections.Remove(peer.Name);
        _leaderAddresses.Remove(peer.Name);
        if (self.IsBlank && namesLeader)
        {
            _leaderAddresses.Add(peer.Name, response.LeaderAddress);
        }

        // A member without a leader cannot admit an uninitialized node, so its response does not count yet.
        if (!self.IsBlank || peer.IsBlank || response.Configuration is not null || namesLeader)
        {
            _responded.Add(peer.Name);
        }
    }

    /// <summary>Forgets the rejections and the leaders that were named.</summary>
    public void ForgetRejections()
    {
        _rejections.Clear();
        _leaderAddresses.Clear();
    }

    /// <summary>Forgets who has responded, so that all peers are probed again.</summary>
    public void ForgetResponses() => _responded.Clear();

    private static bool IsSame(string address, string other) =>
        string.Equals(address, other, StringComparison.OrdinalIgnoreCase);
}
