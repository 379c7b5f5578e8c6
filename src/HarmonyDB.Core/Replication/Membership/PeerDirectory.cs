using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// The addresses of peers, including those that this node's configuration lists no longer or not yet, since they need
/// responses too (R5, R6). Also rejects messages for another cluster or member (R61). Pure and bounded.
/// </summary>
internal sealed class PeerDirectory
{
    private const int AddressesMaximum = 1024;
    private const int RefusalsMaximum = 64;

    private readonly Dictionary<MemberId, string> _addresses = [];
    private readonly HashSet<string> _refused = [];

    /// <summary>The members whose address is known.</summary>
    public IEnumerable<MemberId> Known => _addresses.Keys;

    /// <summary>Remembers a member that has introduced itself.</summary>
    public void Remember(NodeIdentity member)
    {
        if (_addresses.Count < AddressesMaximum)
        {
            _addresses[new MemberId(member.MemberId)] = member.RaftAddress;
        }
    }

    /// <summary>Records the addresses of a configuration.</summary>
    public void Remember(ClusterConfiguration? configuration)
    {
        foreach (ClusterMember member in configuration?.Members ?? [])
        {
            _addresses[member.Id] = member.RaftAddress;
        }
    }

    /// <summary>A member's last observed or configured address; null if there is none.</summary>
    public string? Find(MemberId member) => _addresses.GetValueOrDefault(member);

    /// <summary>
    /// The last known address of a peer that the current configuration does not list; null if there is none, or if a
    /// newer member now has that address. A peer that is newer than the configuration may have reused the address of a
    /// member that its own configuration has dropped (R6).
    /// </summary>
    public string? FindOutsider(MemberId member, ClusterConfiguration? configuration) =>
        _addresses.TryGetValue(member, out string? address)
        && configuration?.Members.Any(m => m.Id.Value > member.Value && m.IsBound && m.IsAt(address)) != true
            ? address
            : null;

    /// <summary>
    /// Whether a message is for this member of this cluster. The sender need not be in this member's configuration: its
    /// own may be newer.
    /// </summary>
    /// <param name="self">This node's identity.</param>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="clusterId">The cluster that the message names.</param>
    /// <param name="sender">The sending member.</param>
    /// <param name="receiver">The addressed member.</param>
    /// <param name="address">The sender's address, if the host knows it.</param>
    /// <param name="refusal">
    /// A warning for the operator, if the message is rejected for a reason that was not reported yet.
    /// </param>
    public bool Admits(
        NodeIdentity self,
        ClusterConfiguration? configuration,
        ulong clusterId,
        MemberId sender,
        MemberId receiver,
        string? address,
        out string? refusal)
    {
        string? wrong = clusterId != self.ClusterId ? $"cluster {clusterId:x16} (this node belongs to "
            + $"{self.ClusterId:x16})"
            : receiver.Value != self.MemberId ? $"a sender that addresses this node as member {receiver} (it is "
                + $"{self.MemberId:x})"
            : null;
        if (wrong is null && address is not null && _addresses.Count < AddressesMaximum
            && (Find(sender) ?? configuration?.Find(sender)?.RaftAddress) != address)
        {
            _addresses[sender] = address;
        }

        // Bounded, so that a sender that invents ids cannot exhaust memory.
        refusal = wrong is not null && _refused.Count < RefusalsMaximum && _refused.Add(wrong)
            ? $"Rejecting messages from {wrong}. Check the configured addresses and data directories."
            : null;
        return wrong is null;
    }
}
