using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using MemberProgress = HarmonyDB.Client.MemberProgress;

namespace HarmonyDB.Replication;

/// <summary>
/// Reports each member's lag, last contact and incoming snapshot. The leader makes the report, logs when a member is
/// lost or back, and attaches the report to its next heartbeat to each member. Pure.
/// </summary>
/// <param name="emit">Receives the effects.</param>
/// <param name="downAfter">How long a member may be silent before it counts as down.</param>
/// <param name="snapshotOf">Returns the snapshot that a member is receiving, if any.</param>
internal sealed class MemberMonitor(
    Action<ReplicaEffect> emit, TimeSpan downAfter, Func<MemberId, Client.SnapshotProgress?> snapshotOf)
{
    private readonly Dictionary<MemberId, (TimeSpan At, int Version)> _heard = [];
    private readonly HashSet<MemberId> _lost = [];
    private readonly HashSet<MemberId> _unsent = [];
    private IReadOnlyList<MemberProgress> _report = [];
    private Term _reportTerm;

    /// <summary>Returns the status of a member's read lease, on the leader.</summary>
    public Func<MemberId, RaftNode, Client.ReadLeaseStatus?> ReadLeaseOf { get; init; } = (_, _) => null;

    /// <summary>Whether a member's store is known to be damaged.</summary>
    public Func<MemberId, bool> IsDamaged { get; init; } = _ => false;

    /// <summary>The latest report of the current leader; empty if there is none.</summary>
    public IReadOnlyList<MemberProgress> Report(RaftNode? node) =>
        node is { Leader.IsNone: false } && node.Term == _reportTerm ? _report : [];

    /// <summary>Raft has processed a peer's frame.</summary>
    public void Heard(PeerFrame frame, RaftNode node, ClusterConfiguration? configuration, TimeSpan now)
    {
        MemberId sender = frame.Message.From;
        if (_heard.ContainsKey(sender) || configuration?.Find(sender) is not null)
        {
            _heard[sender] = (now, frame.SupportedVersion);
        }

        if (frame.Progress is { } report && sender == node.Leader && frame.Message.Term == node.Term)
        {
            _report = report;
            _reportTerm = node.Term;
        }
    }

    /// <summary>The report to attach to a message: each one goes to each member once, with a heartbeat.</summary>
    public IReadOnlyList<MemberProgress>? Attachment(RaftMessage message) =>
        message is Heartbeat && message.Term == _reportTerm && _unsent.Remove(message.To) ? _report : null;

    /// <summary>Renews the report, if this node leads.</summary>
    public void Observe(RaftNode node, ClusterConfiguration configuration, int ownVersion, TimeSpan now)
    {
        foreach (MemberId removed in _heard.Keys.Where(id => configuration.Find(id) is null).ToArray())
        {
            _heard.Remove(removed);
        }

        // Each leader logs what it sees in its own term.
        _lost.RemoveWhere(id => node.Term != _reportTerm || configuration.Find(id) is null);
        _unsent.Clear();
        if (node.Role != Role.Leader)
        {
            return;
        }

        var own = new MemberProgress(node.Id.Value, 0, TimeSpan.Zero, false, ownVersion);
        List<MemberProgress> report =
            [own with { ReadLease = ReadLeaseOf(node.Id, node), IsDamaged = IsDamaged(node.Id) }];
        foreach (PeerStatus peer in node.Peers)
        {
            if (configuration.Find(peer.Member) is not { } member)
            {
                continue;
            }

            bool isDown = now - peer.HeardAt >= downAfter;
            bool isKnown = _heard.TryGetValue(member.Id, out (TimeSpan At, int Version) last);
            long? lag = peer.Match == LogIndex.Zero
                ? null
                : (long)(node.Commit.Value - Math.Min(node.Commit.Value, peer.Match.Value));
            report.Add(new MemberProgress(member.Id.Value, lag, isKnown ? now - last.At : null, isDown, last.Version)
            {
                Snapshot = snapshotOf(member.Id),
                IsDamaged = IsDamaged(member.Id),
                ReadLease = ReadLeaseOf(member.Id, node),
            });
            _unsent.Add(member.Id);
            if (isDown ? _lost.Add(member.Id) : _lost.Remove(member.Id))
            {
                emit(new NoticeEffect(NoticeKind.Contact, isDown, Describe(member, isDown, now - peer.HeardAt)));
            }
        }

        _report = report;
        _reportTerm = node.Term;
    }

    private static string Describe(ClusterMember member, bool isDown, TimeSpan silence)
    {
        string name = member.Name.Length > 0 ? member.Name : $"{member.Id.Value:x}";
        return isDown
            ? FormattableString.Invariant(
                $"Member {name} is down: no response from {member.RaftAddress} for {silence.TotalSeconds:F1} s. ")
                + "Check that its process is running and that the network lets it through."
            : $"Member {name} is back: {member.RaftAddress} responds again.";
    }
}
