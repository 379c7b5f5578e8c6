using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// A leader's membership changes and leadership transfers: plans the new configuration, rejects unsafe changes with a
/// reason, and reports completion. A change is complete when its configuration is committed and no longer joint (Raft
/// paper, section 6). Pure.
/// </summary>
internal sealed class MemberChanges
{
    /// <summary>
    /// The maximum number of members, including learners. The leader sends each a copy of every entry.
    /// </summary>
    public const int MembersMaximum = 15;

    private readonly Action<ReplicaEffect> _emit;
    private readonly TimeSpan _activityTimeout;
    private readonly SortedDictionary<LogIndex, (ulong ChangeId, MemberId Member)> _pending = [];
    private readonly List<(ulong ChangeId, MemberId Target)> _transfers = [];

    // The members whose address changed lately. Their last contact may date from the old address.
    private readonly List<(MemberId Member, TimeSpan At)> _moves = [];

    /// <summary>Starts with no change in progress.</summary>
    /// <param name="emit">Receives the effects.</param>
    /// <param name="activityTimeout">How recently a peer must have been heard from to count as active.</param>
    public MemberChanges(Action<ReplicaEffect> emit, TimeSpan activityTimeout)
    {
        _emit = emit;
        _activityTimeout = activityTimeout;
    }

    /// <summary>Proposes a change of the configuration, or responds with the reason why it cannot be made.</summary>
    /// <param name="changeId">Identifies the response.</param>
    /// <param name="change">The change.</param>
    /// <param name="node">The Raft core; null before the bootstrap.</param>
    /// <param name="current">The configuration in force.</param>
    /// <param name="commonVersion">The newest cluster version that all members support.</param>
    /// <param name="now">The time.</param>
    public void Propose(
        ulong changeId, MemberChange change, RaftNode? node, ClusterConfiguration? current, int commonVersion,
        TimeSpan now)
    {
        if (node is not { Role: Role.Leader } || current is null)
        {
            Respond(changeId, ChangeOutcome.NotTaken, MemberId.None, null);
            return;
        }

        if (current.IsJoint)
        {
            // A joint configuration is a change in progress. The next change is planned from its result.
            Respond(changeId, ChangeOutcome.Busy, MemberId.None, null);
            return;
        }

        (ChangeOutcome? refusal, ClusterConfiguration? target, MemberId member) = change is not FinalizeUpgrade
            ? Plan(current, change, node, now)
            : commonVersion > current.Version || current.Version == ClusterVersion.Newest
                ? (null, current.WithVersion(Math.Max(commonVersion, current.Version)), MemberId.None)
                : (ChangeOutcome.MembersTooOld, null, MemberId.None);
        if (refusal is { } reason)
        {
            Respond(changeId, reason, member, null);
            return;
        }

        ProposeResult result = node.ProposeConfiguration(target!.ToPayload());
        if (result.Status == ProposeStatus.Accepted)
        {
            _pending.Add(result.Index, (changeId, member));
            if (change is UpdateMember)
            {
                ForgetOldMoves(now);
                _moves.Add((member, now));
            }
        }
        else
        {
            Respond(changeId, Refusal(result.Status), member, null);
        }
    }

    /// <summary>
    /// Starts a leadership transfer. With <see cref="MemberId.None"/>, the target is the member that can take over
    /// soonest.
    /// </summary>
    /// <returns>Whether the transfer has started. If not, the response has been emitted.</returns>
    public bool TransferLeadership(ulong changeId, MemberId target, RaftNode? node)
    {
        TransferStatus status = node is null ? TransferStatus.NotLeader
            : (target.IsNone ? node.TransferLeadership() : node.TransferLeadership(target)).Status;
        if (status == TransferStatus.Started)
        {
            _transfers.Add((changeId, target));
            return true;
        }

        Respond(changeId, status switch
        {
            TransferStatus.AlreadyLeader => ChangeOutcome.Done,
            TransferStatus.NotVoter => ChangeOutcome.BadTransferTarget,
            TransferStatus.NotReady or TransferStatus.InProgress => ChangeOutcome.Busy,
            _ => ChangeOutcome.NotTaken,
        }, target, null);
        return false;
    }

    /// <summary>
    /// Assigns an uninitialized data directory to the member that was added for its address and has no directory yet.
    /// That happens once, through the log (R9).
    /// </summary>
    public static void Bind(NodeIdentity folder, RaftNode node, ClusterConfiguration current)
    {
        ClusterMember? member = current.Members.FirstOrDefault(m => !m.IsBound && m.IsAt(folder.RaftAddress));
        if (member is not null && node.Role == Role.Leader)
        {
            // Raft rejects it while another change is in progress; the node then sends another Hello.
            node.ProposeConfiguration(current.WithBinding(member.Id, folder).ToPayload());
        }
    }

    /// <summary>
    /// The member that an uninitialized directory asks to replace, having been that member until its files were
    /// corrupted; null if it may not replace it.
    /// </summary>
    public static ClusterMember? FindReplaced(NodeIdentity folder, ClusterConfiguration current) =>
        folder.IsBlank
        && folder.Replaces.ClusterId == current.ClusterId
        && current.Find(new MemberId(folder.Replaces.MemberId)) is { IsBound: true } member
        && member.IsAt(folder.RaftAddress)
            ? member
            : null;

    /// <summary>
    /// Replaces a corrupt member with its new directory, in one change. The directory joins as a learner, so it neither
    /// votes nor counts until it has caught up (R9). Does nothing while the other members have no quorum without it.
    /// </summary>
    /// <remarks>
    /// The old member is removed at once, not when the new one becomes a voter as in <see cref="ReplaceMember"/>. It
    /// will never respond again, and keeping an absent voter never makes a quorum easier to reach.
    /// </remarks>
    public void Replace(NodeIdentity folder, RaftNode node, ClusterConfiguration current, TimeSpan now)
    {
        // In a joint configuration, the member to replace may be leaving already.
        if (node.Role != Role.Leader || current.IsJoint || FindReplaced(folder, current) is not { } lost
            || lost.Id == node.Id
            || (!lost.IsLearner && ProblemWithout(lost.Id, current, node, now) is not null))
        {
            return;
        }

        ClusterConfiguration target = current.Without(lost.Id)
            .WithLearner(lost.RaftAddress, wantsVote: !lost.IsLearner || lost.WantsVote);
        target = target.WithBinding(target.Members[^1].Id, folder).WithUrlScheme(target.Members[^1].Id, lost.UrlScheme);

        // Raft rejects it while another change is in progress; the node then sends another Hello.
        if (node.ProposeConfiguration(target.ToPayload()).Status == ProposeStatus.Accepted)
        {
            _emit(new NoticeEffect(
                NoticeKind.Membership, true, $"The files of member {lost.Id} ({lost.Name}) were corrupt or of no "
                    + $"use: it is removed, and its node rejoins as member {target.Members[^1].Id}."));
        }
    }

    /// <summary>
    /// Proposes the first of the planned changes that keeps a responding quorum, and that Raft accepts.
    /// </summary>
    public void Suggest(IEnumerable<PlannedChange> plan, RaftNode node, ClusterConfiguration current, TimeSpan now)
    {
        foreach (PlannedChange change in plan)
        {
            bool isSafe = change.LosesVote.IsNone
                || ProblemWithout(change.LosesVote, current, node, now, change.GainsVote) is null;
            if (isSafe && node.ProposeConfiguration(change.Target.ToPayload()).Status == ProposeStatus.Accepted)
            {
                _emit(new NoticeEffect(NoticeKind.Suggestion, false, change.Description));
                return;
            }
        }
    }

    /// <summary>
    /// Handles a leader whose address differs from the one in the configuration. A sole voter updates the
    /// configuration, or a second voter's responses would not reach it. One of several voters transfers leadership to a
    /// member that the others can reach.
    /// </summary>
    public static void Locate(RaftNode node, ClusterConfiguration current, string raftAddress)
    {
        if (node.Role != Role.Leader || node.ConfigurationIndex > node.Commit || current.IsJoint
            || current.Find(node.Id)?.IsAt(raftAddress) != false)
        {
            return;
        }

        int voters = current.Members.Count(m => !m.IsLearner);
        ClusterMember? other = current.Members.FirstOrDefault(m => m.IsAt(raftAddress));
        if (voters == 1 && other is not { IsBound: true })
        {
            // An unbound member at this address can never be bound, so it is removed.
            ClusterConfiguration rest = other is null ? current : current.Without(other.Id);
            node.ProposeConfiguration(rest.WithAddress(node.Id, raftAddress).ToPayload());
        }
        else if (voters > 2 && node.TransferTarget.IsNone)
        {
            node.TransferLeadership();
        }
    }

    /// <summary>
    /// Promotes a learner that was added to become a voter, once it has caught up. A lagging learner does not block the
    /// others.
    /// </summary>
    public static void Promote(RaftNode node, ClusterConfiguration current)
    {
        if (node.Role != Role.Leader || node.ConfigurationIndex > node.Commit)
        {
            return;
        }

        for (int i = 0; i < current.Members.Count; i++)
        {
            // This runs on every tick, so a configuration is built only for a learner that has caught up.
            ClusterMember member = current.Members[i];
            if (member.WantsVote && member.IsBound && node.HasCaughtUp(member.Id)
                && node.ProposeConfiguration(current.WithVoter(member.Id).ToPayload()).Status
                    != ProposeStatus.NotCaughtUp)
            {
                return;
            }
        }
    }

    /// <summary>
    /// Responds to the changes that have completed or failed. Only a leader reports success: a deposed leader may have
    /// lost the change, and the committed configuration in force is then an older one.
    /// </summary>
    public void Settle(RaftNode node, ClusterConfiguration? current)
    {
        if (_pending.Count > 0 && node.Role == Role.Leader && node.ConfigurationIndex <= node.Commit
            && !node.Configuration.IsJoint)
        {
            foreach ((ulong changeId, MemberId member) in _pending.Values)
            {
                Respond(changeId, ChangeOutcome.Done, member, current);
            }

            _pending.Clear();
        }

        if (_transfers.Count > 0 && (node.Role == Role.Leader ? node.TransferTarget.IsNone : !node.Leader.IsNone))
        {
            foreach ((ulong changeId, MemberId target) in _transfers)
            {
                bool done = node.Role != Role.Leader && (target.IsNone || node.Leader == target);
                Respond(changeId, done ? ChangeOutcome.Done : ChangeOutcome.TransferTimedOut, node.Leader, null);
            }

            _transfers.Clear();
        }
    }

    /// <summary>
    /// Reports the pending changes as unknown when leadership is lost. The next leader may or may not keep them.
    /// </summary>
    public void LeadershipLost()
    {
        foreach ((ulong changeId, MemberId member) in _pending.Values)
        {
            Respond(changeId, ChangeOutcome.Unknown, member, null);
        }

        _pending.Clear();
    }

    private static ChangeOutcome Refusal(ProposeStatus status) => status switch
    {
        ProposeStatus.NotCaughtUp => ChangeOutcome.NotCaughtUp,
        ProposeStatus.IllegalConfiguration => ChangeOutcome.TooFewVoters,
        ProposeStatus.NotLeader => ChangeOutcome.NotTaken,
        _ => ChangeOutcome.Busy,
    };

    private (ChangeOutcome? Refusal, ClusterConfiguration? Target, MemberId Member) Plan(
        ClusterConfiguration current, MemberChange change, RaftNode node, TimeSpan now)
    {
        MemberId id = change switch
        {
            PromoteMember promote => promote.Member,
            ReplaceMember replace => replace.Member,
            RemoveMember remove => remove.Member,
            UpdateMember update => update.Member,
            _ => MemberId.None,
        };
        ClusterMember? member = current.Find(id);
        bool IsTaken(string address) => current.Members.Any(m => m.Id != id && m.IsAt(address));
        switch (change)
        {
            case AddMember add:
                return IsTaken(add.RaftAddress) ? (ChangeOutcome.AddressTaken, null, id)
                    : current.Members.Count >= MembersMaximum ? (ChangeOutcome.TooManyMembers, null, id)
                    : Target(current.WithLearner(add.RaftAddress, wantsVote: !add.IsLearner), add.UrlScheme);
            case not null when member is null:
                return (ChangeOutcome.NotFound, null, id);
            case PromoteMember:
                return !member.IsLearner ? (ChangeOutcome.NotLearner, null, id)
                    : !member.IsBound ? (ChangeOutcome.NotCaughtUp, null, id)
                    : (null, current.WithVoter(id), id);
            case ReplaceMember replace:
                return PlanReplacement(current, replace, node, now);
            case UpdateMember update:
                ChangeOutcome? obstacle = IsTaken(update.RaftAddress) ? ChangeOutcome.AddressTaken
                    : member.IsAt(update.RaftAddress) ? null
                    : ProblemWithMove(member, current, node, now);
                return obstacle is null
                    ? (null, current.WithAddress(id, update.RaftAddress).WithUrlScheme(id, update.UrlScheme), id)
                    : (obstacle, null, id);
            default:
                ChangeOutcome? problem = member!.IsLearner ? null : ProblemWithout(id, current, node, now);
                return problem is null ? (null, current.Without(id), id) : (problem, null, id);
        }

        static (ChangeOutcome? Refusal, ClusterConfiguration? Target, MemberId Member) Target(
            ClusterConfiguration target, string scheme) =>
            (null, target.WithUrlScheme(target.Members[^1].Id, scheme), target.Members[^1].Id);
    }

    // Two voters change, so the core uses a joint configuration: the old voters also decide until the change completes.
    private (ChangeOutcome? Refusal, ClusterConfiguration? Target, MemberId Member) PlanReplacement(
        ClusterConfiguration current, ReplaceMember replace, RaftNode node, TimeSpan now)
    {
        MemberId successor = replace.Successor;
        bool votes = current.Find(replace.Member) is not { IsLearner: true, WantsVote: false };
        ChangeOutcome? refusal = current.Find(successor) switch
        {
            null => ChangeOutcome.NotFound,
            _ when successor == replace.Member => ChangeOutcome.NotFound,
            { IsLearner: false } => ChangeOutcome.NotLearner,
            { IsBound: false } => ChangeOutcome.NotCaughtUp,
            _ => ProblemWithout(replace.Member, current, node, now, successor),
        };
        return refusal is null
            ? (null, (votes ? current.WithVoter(successor) : current).Without(replace.Member), successor)
            : (refusal, null, successor);
    }

    // The new address takes effect at the append. The member may not be there yet, or ever, so the others must have a
    // quorum without it; otherwise nothing could be committed, not even a correction. This applies to the leader too,
    // since responses go to its address. A sole voter needs no responses.
    private ChangeOutcome? ProblemWithMove(
        ClusterMember member, ClusterConfiguration current, RaftNode node, TimeSpan now) =>
        member.IsLearner || current.Members.Count(m => !m.IsLearner) == 1
            ? null
            : ProblemWithout(member.Id, current, node, now, staysVoter: true);

    // Removing an active voter while others are down can leave the cluster without a quorum, unable even to undo the
    // removal.
    private ChangeOutcome? ProblemWithout(
        MemberId id,
        ClusterConfiguration current,
        RaftNode node,
        TimeSpan now,
        MemberId successor = default,
        bool staysVoter = false)
    {
        ForgetOldMoves(now);
        MemberId[] rest =
            [.. current.Members.Where(m => (!m.IsLearner || m.Id == successor) && m.Id != id).Select(m => m.Id)];
        PeerStatus[] active = [.. node.Peers.Where(p => rest.Contains(p.Member) && now - p.HeardAt < _activityTimeout)];
        int others = rest.Contains(node.Id) ? 1 : 0;
        int half = (rest.Length + (staysVoter ? 1 : 0)) / 2;

        // A new leader treats all peers as active, but only those with a match index have responded to it. A contact
        // also proves nothing if either end has just moved. Give those peers time to respond.
        int proven = active.Count(p => p.Match > LogIndex.Zero && !HasMoved(p.Member) && !HasMoved(node.Id));
        return proven + others > half ? null
            : active.Length + others > half || _moves.Count > 0 ? ChangeOutcome.Busy
            : ChangeOutcome.TooFewVoters;
    }

    private bool HasMoved(MemberId member) => _moves.Exists(move => move.Member == member);

    private void ForgetOldMoves(TimeSpan now) => _moves.RemoveAll(move => now - move.At >= 2 * _activityTimeout);

    private void Respond(ulong changeId, ChangeOutcome outcome, MemberId member, ClusterConfiguration? configuration) =>
        _emit(new CompleteChangeEffect(changeId, outcome, member, configuration));
}
