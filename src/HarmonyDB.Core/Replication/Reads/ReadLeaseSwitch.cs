using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Turns read leases on in the replicated configuration while all members announce that they want them, and off
/// otherwise. Pure.
/// </summary>
/// <param name="emit">Receives the effects.</param>
/// <param name="own">The leases of this member's settings; null if it wants none.</param>
internal sealed class ReadLeaseSwitch(Action<ReplicaEffect> emit, ReadLeaseTerms? own)
{
    // What the members have told this leader.
    private readonly Dictionary<MemberId, ReadLeaseStatus?> _announced = [];
    private Term _term;
    private string? _reported;

    /// <summary>This member's announcement, with its counts of reads.</summary>
    public ReadLeaseStatus? Announcement { get; set; } = own is null ? null : new(false, 0, 0, TimeSpan.Zero);

    public void Heard(PeerFrame frame, RaftNode node)
    {
        if (frame.Message is HeartbeatResponse response && response.Term == node.Term && node.Term == _term)
        {
            _announced[response.From] = frame.ReadLease;
        }
    }

    /// <summary>A member's status, for the leader's report.</summary>
    public ReadLeaseStatus? StatusOf(MemberId member, RaftNode node)
    {
        if ((member == node.Id ? Announcement : _announced.GetValueOrDefault(member)) is not { } status)
        {
            return null;
        }

        return status with
        {
            IsHolder = node.Now < (member == node.Id ? node.HeldLease?.Until : node.HolderOf(member)?.Until),
            CommitDelay = node.HolderOf(member)?.CommitDelay ?? TimeSpan.Zero,
        };
    }

    /// <summary>On the leader, proposes what is due. A member that has not responded changes nothing.</summary>
    public void Tick(RaftNode node, ClusterConfiguration configuration)
    {
        if (node.Term != _term || _announced.Count > 2 * configuration.Members.Count)
        {
            _announced.Clear();
            _term = node.Term;
        }

        if (node.Role == Role.Leader && !configuration.IsJoint && (own ?? configuration.ReadLeases) is not null)
        {
            Decide(node, configuration);
        }
    }

    private void Decide(RaftNode node, ClusterConfiguration configuration)
    {
        _announced[node.Id] = Announcement;
        ClusterMember? without = configuration.Members
            .FirstOrDefault(member => _announced.TryGetValue(member.Id, out ReadLeaseStatus? said) && said is null);
        if (without is null && !configuration.Members.All(member => _announced.ContainsKey(member.Id)))
        {
            return;
        }

        string? obstacle = without is not null ? $"member {without.Name} has harmony.raft.lease-reads = everywhere"
            : configuration.Version < ClusterVersion.Oldest ? "the upgrade is finalized"
            : null;
        ReadLeaseTerms? wanted = obstacle is null ? own : null;

        // Raft rejects it while another change is in progress; the next tick proposes it again.
        bool isSet = wanted == configuration.ReadLeases || node
            .ProposeConfiguration(configuration.WithReadLeases(wanted).ToPayload()).Status == ProposeStatus.Accepted;
        string text = obstacle is null ? "Read leases are on." : $"Read leases are off until {obstacle}.";
        if (isSet && text != _reported)
        {
            emit(new NoticeEffect(NoticeKind.Membership, false, _reported = text));
        }
    }
}
