using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Decides how a member replaces its damaged store: by replaying a complete log, or with a snapshot that it requests
/// from one member after another. The member votes and appends all the while. Pure.
/// </summary>
/// <param name="emit">Receives the effects.</param>
/// <param name="request">Asks a member for a snapshot of at least an entry.</param>
/// <param name="receiving">Receives that snapshot.</param>
/// <param name="handover">Transfers leadership.</param>
/// <param name="peers">The members that can be asked if the configuration is lost.</param>
internal sealed class StoreRepair(
    Action<ReplicaEffect> emit,
    Action<MemberId, LogIndex> request,
    SnapshotReceiving receiving,
    DamageHandover handover,
    PeerDirectory peers)
{
    private const string Manual = "(docs/operate/recovery.md).";

    private static readonly TimeSpan RequestInterval = TimeSpan.FromSeconds(1);

    private StoreDamage? _damage;
    private string? _nextStep;
    private TimeSpan _requestsAt;
    private int _requests;
    private SnapshotRoom _room;
    private bool _isReopening;
    private bool _hasWholeLog;
    private bool _canRebuild;
    private bool _isLogInTheWay;

    /// <summary>This member's store.</summary>
    public StoreHealth Health => _damage?.Health ?? StoreHealth.Sound;

    /// <summary>Whether no damage is known.</summary>
    public bool IsSound => _damage is null;

    /// <inheritdoc cref="StoreDamage.IsLost"/>
    public bool IsLost => _damage is { IsLost: true };

    /// <inheritdoc cref="PeerFrame.NeedsRoom"/>
    /// <remarks>A complete log rebuilds the store in its place, even if no snapshot would fit.</remarks>
    public bool NeedsRoom => _isLogInTheWay || _room switch
    {
        SnapshotRoom.Enough => false,
        SnapshotRoom.Lacking => _hasWholeLog,
        _ => true,
    };

    /// <inheritdoc cref="ReplicaView.Damage"/>
    public string? Report { get; private set; }

    /// <summary>Whether the store is damaged, and only this member's own log can repair it.</summary>
    public bool NeedsWholeLog(RaftNode node) => !IsSound && IsAlone(node) && HasWholeLog(node);

    /// <summary>Whether damage keeps the store from applying entries and, if so, what callers can expect.</summary>
    public Stall JudgeStall(RaftNode node, StoreHealth? leader)
    {
        if (Health != StoreHealth.Stalled)
        {
            return Stall.None;
        }

        if (leader < StoreHealth.Stalled)
        {
            return Stall.LeftBehind;
        }

        if (IsAlone(node) && !_canRebuild && !_isReopening)
        {
            return Stall.NeedsOperator;
        }

        return Stall.Waiting;
    }

    /// <summary>The host has confirmed damage, or the damage is gone.</summary>
    public void Changed(StoreDamage? damage)
    {
        if (damage == _damage)
        {
            return;
        }

        _damage = damage;
        _nextStep = null;
        Report = damage?.Finding;
        _canRebuild = damage is { MayRebuild: true };
        receiving.WantsRepair = damage is not null;
        if (damage is null)
        {
            _room = SnapshotRoom.Enough;
            emit(new NoticeEffect(NoticeKind.Repair, false, "The store is no longer damaged."));
        }
    }

    /// <summary>The host has found how a snapshot fits on its disk.</summary>
    public void Measured(SnapshotRoom room) => _room = room;

    /// <summary>Notes what the log and the disk allow. Call it after every event.</summary>
    public void Observe(RaftNode node, bool isDiskFull, DiskMeasure? disk, TimeSpan now)
    {
        _hasWholeLog = !IsSound && HasWholeLog(node);
        _canRebuild = _hasWholeLog && _damage!.MayRebuild && !isDiskFull;

        // A stalled member cannot compact. Even a copy that fits is of no use if the log has no space to reach it.
        _isLogInTheWay = Health == StoreHealth.Stalled && isDiskFull && disk is { CanDropLog: true }
            && !receiving.IsActive(now);
    }

    /// <summary>Raft has processed a peer's frame.</summary>
    public void Heard(PeerFrame frame, RaftNode node, TimeSpan now)
    {
        if (frame.Message is TimeoutNow)
        {
            handover.PassOver(frame.Message.From, now);
        }

        bool isPermitted = frame.MayEvictThrough > LogIndex.Zero && frame.Store == StoreHealth.Sound
            && frame.Message.Term == node.Term && frame.Message.From == node.Leader;
        if (NeedsRoom && isPermitted)
        {
            bool dropsLog = _isLogInTheWay || _room == SnapshotRoom.InPlaceOfCommittedLog;
            string files = dropsLog ? "the damaged files and the committed log" : "the damaged files";
            Reopen(new StoreRepairEffect(
                $"A new store fits only in place of {files}. They are deleted, since a sound quorum remains.")
            {
                MakesRoom = true,
                DropsLogThrough = dropsLog ? frame.MayEvictThrough : LogIndex.Zero,
            });
        }
    }

    /// <summary>Takes the step that is due. Call it after <see cref="Observe"/>.</summary>
    public void Continue(RaftNode node, TimeSpan now)
    {
        if (_damage is null || _isReopening)
        {
            return;
        }

        Explain(_damage, NextStep(node, now));
        if (node.Role == Role.Leader && node.TransferTarget.IsNone)
        {
            handover.TryTransfer(node, Health, now);
        }

        // A successor may need this member's vote, so nothing is reopened until it leads.
        _requestsAt = node.TransferTarget.IsNone ? _requestsAt : now + RequestInterval;
        if (!node.TransferTarget.IsNone || (node.Leader.IsNone && now < _requestsAt))
        {
            return;
        }

        if (receiving.Replacement is { } snapshot)
        {
            // The same entry in this member's own log proves that the sender has the same history.
            if (node.Log.Matches(snapshot.Index, snapshot.Term) && snapshot.Index <= node.DurableIndex)
            {
                string reason = $"{_damage.Finding} A copy replaces the store.";
                Reopen(new StoreRepairEffect(reason) { Replacement = snapshot });
            }
        }
        else if (_canRebuild)
        {
            Reopen(new StoreRepairEffect($"{_damage.Finding} The log rebuilds the store."));
        }
        else if (now >= _requestsAt && !receiving.IsActive(now))
        {
            Request(node, now);
        }
    }

    private static bool HasWholeLog(RaftNode node) => node.FirstIndex.Previous == LogIndex.Zero;

    private static bool IsAlone(RaftNode node) => node.Configuration.Members.Length == 1;

    // The leader comes first, since it is known to run.
    private void Request(RaftNode node, TimeSpan now)
    {
        IEnumerable<MemberId> members = node.Configuration.IsEmpty ? peers.Known : node.Configuration.Members;
        MemberId[] sources = [.. members.Prepend(node.Leader).Except([node.Id, MemberId.None])];
        _requestsAt = now + RequestInterval;
        if (sources.Length > 0)
        {
            request(sources[_requests++ % sources.Length], LogIndex.Max(new(1), node.FirstIndex.Previous));
        }
    }

    private string NextStep(RaftNode node, TimeSpan now)
    {
        if (_room != SnapshotRoom.Enough)
        {
            return "A copy does not fit on its disk. Add space " + Manual;
        }

        if (_canRebuild || receiving.IsActive(now) || receiving.Replacement is not null)
        {
            return "It is being repaired. Check its disk " + Manual;
        }

        if (_hasWholeLog)
        {
            return "A rebuilt store does not fit on its disk. Add space " + Manual;
        }

        if (IsAlone(node))
        {
            return "No other member has the data: restore a backup, or run harmony recover --salvage-to " + Manual;
        }

        // No member can tell that no copy will come: another's log may still reach back to a sound member's state.
        return "It waits for a copy from a sound member. Start any member that is down. If "
            + "the others are older, upgrade one, or roll this one back. If every sound member stays behind, or none "
            + "is left, no copy will come: stop all nodes, and run harmony recover --salvage-to on the one with the "
            + "newest log. A member that is behind lacks acknowledged writes, and so may a backup " + Manual;
    }

    private void Explain(StoreDamage damage, string nextStep)
    {
        if (nextStep != _nextStep)
        {
            string effect = damage.Health == StoreHealth.Stalled
                ? "This member votes, but applies no writes."
                : "This member serves all that does not need that page, but makes no backup.";
            _nextStep = nextStep;
            Report = $"{damage.Finding} {effect} {nextStep}";
            emit(new NoticeEffect(NoticeKind.Repair, true, Report));
        }
    }

    private void Reopen(StoreRepairEffect step)
    {
        if (!_isReopening)
        {
            _isReopening = true;
            emit(step);
        }
    }
}

/// <summary>What must be deleted so that an incoming snapshot fits on the disk.</summary>
internal enum SnapshotRoom
{
    /// <summary>No lack of space is known.</summary>
    Enough,

    /// <summary>
    /// It fits only if the damaged store, or quarantined files that have no replacement yet, are deleted.
    /// </summary>
    InPlaceOfDamagedFiles,

    /// <summary>It fits only if the damaged files and the log's committed entries are deleted.</summary>
    InPlaceOfCommittedLog,

    /// <summary>It does not fit, whatever is deleted.</summary>
    Lacking,
}
