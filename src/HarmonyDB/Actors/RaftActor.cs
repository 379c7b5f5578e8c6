using Akka.Actor;
using HarmonyDB.Dispatch;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Actors;

/// <summary>
/// Owns the <see cref="Replica"/> and carries out its effects. Its behaviours are Raft's roles, and <see cref="Blank"/> before the cluster is born.
/// Runs on a thread of its own and never waits for a disk. Any exception stops the node: it must not come back with a forgotten vote (A17).
/// </summary>
internal sealed class RaftActor : ReceiveActor, IWithTimers
{
    private readonly RaftActorSettings _settings;
    private readonly NodeLog _log = NodeLog.Of(Context);
    private readonly PeerRoutes _peers;
    private readonly Replica _replica;
    private readonly TickMeter _meter;
    private readonly CommitNoticeDelay _notices;
    private LeaderKnown? _announced;
    private Role? _role;
    private TimeSpan _tickAt = TimeSpan.MaxValue;
    private TimeSpan _ringsAt = TimeSpan.MaxValue;

    /// <summary>Creates the actor with all it needs.</summary>
    public RaftActor(RaftActorSettings settings)
    {
        _settings = settings;
        _peers = new PeerRoutes(settings.PeerLocator);
        _replica = settings.CreateReplica(settings.Clock());
        _meter = new TickMeter(_log, settings.LateTickThreshold);
        _notices = new CommitNoticeDelay(_peers, Self, settings.CommitNoticeDelay);
        Become(Blank);
        CarryOut();
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Props with the dispatcher this actor needs.</summary>
    public static Props Props(RaftActorSettings settings) => Akka.Actor.Props.Create(() => new RaftActor(settings)).WithDispatcher(NodeDispatchers.Raft);

    // What is committed already is applied at once, and a blank node greets.
    /// <inheritdoc/>
    protected override void PreStart() => Self.Tell(ClockTick.Instance);

    // No cluster yet: greet the others, and refuse what clients ask.
    private void Blank()
    {
        RefuseProposals();
        Common();
    }

    private void Follower()
    {
        RefuseProposals();
        Common();
    }

    private void Candidate()
    {
        RefuseProposals();
        Common();
    }

    private void Leader()
    {
        On<ProposeBatch>(Propose);
        Common();
    }

    private void Propose(ProposeBatch propose)
    {
        _replica.Propose(propose.BatchId, propose.Payload, propose.OnlyIn, propose.Place);
        if (propose.Place is { IsOwn: true })
        {
            _notices.ProposedOwn(_replica.View.LastIndex);
        }
    }

    private void RefuseProposals() =>
        Receive<ProposeBatch>(propose => _settings.Parts.Client.Tell(new AnswerBatchEffect(propose.BatchId, BatchOutcome.NotTaken, [])));

    // Votes and entries, time, and reports of the other actors are events in every role; what they lead to, the replica knows.
    private void Common()
    {
        On<IPeerMessage>(Heard);
        On<ClockTick>(_ => Tick(_settings.Clock()));
        Receive<CommitNoticeDelay>(_ => _peers.SendHeld(Self));
        On<LogAppended>(appended => _replica.Appended(appended.Number));
        On<EntriesApplied>(Applied);
        On<StoreCheckpointed>(checkpointed => _replica.StoreCheckpointed(checkpointed.OlderDurable));
        On<ProposeChange>(propose => _replica.ProposeChange(propose.ChangeId, propose.Change));
        Receive<PrepareTransfer>(prepare => _settings.Parts.Leases.Tell(prepare));
        On<ProposeTransfer>(propose => _replica.TransferLeadership(propose.ChangeId, propose.Target));
        On<SnapshotOpened>(opened => _replica.SnapshotOpened(opened.TransferId, opened.Index));
        On<SnapshotRead>(read => _replica.SnapshotRead(read.TransferId, read.Data, read.IsEnd));
        On<SnapshotWritten>(written => _replica.SnapshotWritten(written.Bytes));
        On<SnapshotChecked>(snapshot => _replica.SnapshotChecked(snapshot.Problem));
        On<StoreSwapped>(_ => _replica.StoreSwapped());
        On<LogTruncated>(truncated => _replica.LogTruncated(truncated.FirstIndex));
        On<DiskSpaceChanged>(space => _replica.SpaceChanged(space.Part, space.IsFull));
        On<AskReadIndex>(ask => _replica.ReadIndex(ask.RequestId, _settings.Clock()));
        On<LogRangeRead>(read => _replica.LogRangeRead(read.Request, read.Entries));
        On<ListMembers>(list => _replica.ListMembers(list.Members, list.Joins));
        On<IdentitySaved>(saved => _replica.IdentitySaved(saved.Identity));
    }

    // Leases hear first of what was applied: whoever is told afterwards that a command was, finds them told.
    private void Applied(EntriesApplied applied)
    {
        if (applied.Entries.Any(e => e.LeaseChanges.Count > 0))
        {
            _settings.Parts.Leases.Tell(new LeasesChanged(applied.Entries));
        }

        if (applied.Entries.Any(e => e.HashReports.Count > 0))
        {
            _settings.Parts.Housekeeping.Tell(new HashesReported([.. applied.Entries.SelectMany(e => e.HashReports)]));
        }

        _replica.Applied(applied.Entries);
    }

    private void On<TEvent>(Action<TEvent> handle) => Receive<TEvent>(received =>
    {
        _replica.SetTime(_settings.Clock());
        handle(received);
        CarryOut();
        KeepTime();
    });

    private void Heard(IPeerMessage message)
    {
        // Remoting names a sender by the address it listens at, which is where this node's answers go.
        Address remoting = Sender.Path.Address;
        string? address = remoting.Host is null ? null : $"{remoting.Host}:{remoting.Port}";
        if (address is not null)
        {
            _peers.Heard(address, Sender);
        }

        _replica.Receive(message, address);
    }

    private void CarryOut()
    {
        // Shown before anything leaves: no peer may hear of a commit that lease reads here do not know of, nor be asked to lead while they trust the lease.
        IReadOnlyList<ReplicaEffect> effects = _replica.TakeEffects();
        ReplicaView view = _replica.View;
        _settings.Publish(view);
        _notices.Before(view);
        foreach (ReplicaEffect effect in effects)
        {
            switch (effect)
            {
                case SendEffect send:
                    _peers.Send(send.Address, send.Message, Self);
                    break;
                case AppendEffect or ReadLogEffect or TruncateLogEffect or InstallSnapshotEffect or SaveIdentityEffect:
                    _settings.Parts.Log.Tell(effect);
                    break;
                case ApplyEffect or SwapStoreEffect:
                    _settings.Parts.Storage.Tell(effect);
                    break;
                case OpenSnapshotEffect or ReadSnapshotEffect or CloseSnapshotEffect or WriteSnapshotEffect or CheckSnapshotEffect or DiscardSnapshotEffect:
                    _settings.Parts.Snapshots.Tell(effect);
                    break;
                case AnswerBatchEffect or AnswerReadEffect:
                    _settings.Parts.Client.Tell(effect);
                    break;
                case AnswerChangeEffect:
                    _settings.Parts.Members.Tell(effect);
                    break;
                case NoticeEffect notice:
                    _log.Notice(notice);
                    break;
                case StopEffect stop:
                    Context.Parent.Tell(new StopNode(stop.Reason));
                    break;
            }
        }

        _notices.After();
        Announce(view);
    }

    private void Tick(TimeSpan now)
    {
        _meter.Rang(_ringsAt, now);
        _ringsAt = _tickAt = TimeSpan.MaxValue;
        _replica.Tick(now);
    }

    // One timer, for the next deadline. A deadline that moves away, as with every heartbeat, leaves it where it is: a tick too early does nothing.
    private void KeepTime()
    {
        TimeSpan next = _replica.NextDeadline;
        if (next < _tickAt)
        {
            _tickAt = next;
            TimeSpan now = _settings.Clock();
            _ringsAt = next - now > _settings.TickIntervalMinimum ? next : now + _settings.TickIntervalMinimum;
            Timers.StartSingleTimer("tick", ClockTick.Instance, _ringsAt - now);
        }
    }

    private void Announce(ReplicaView view)
    {
        if (view.Role is { } role && role != _role)
        {
            _role = role;
            Become(role switch { Role.Leader => Leader, Role.Candidate => Candidate, _ => Follower });
        }

        var leader = new LeaderKnown(view.IsLeader, view.LeaderAddress, view.Term);
        if (leader != _announced)
        {
            _announced = leader;
            _settings.Parts.Client.Tell(leader);
            _settings.Parts.Members.Tell(leader);
            _settings.Parts.Leases.Tell(leader);
            _settings.Parts.Housekeeping.Tell(leader);
        }
    }
}

/// <summary>What a <see cref="RaftActor"/> needs.</summary>
/// <param name="CreateReplica">Makes the replica, given the time.</param>
/// <param name="Clock">The monotonic clock.</param>
/// <param name="TickIntervalMinimum">The least time from one look at it to the next.</param>
/// <param name="PeerLocator">Finds the RaftActor at a peer's remoting address by its name. Never watched, so that no peer is quarantined for it.</param>
/// <param name="Parts">The other actors of the node.</param>
/// <param name="Publish">Shows what the replica shows to whoever asks for status.</param>
internal sealed record RaftActorSettings(
    Func<TimeSpan, Replica> CreateReplica,
    Func<TimeSpan> Clock,
    TimeSpan TickIntervalMinimum,
    Func<string, ICanTell> PeerLocator,
    PartRefs Parts,
    Action<ReplicaView> Publish)
{
    /// <summary>How late the timer may ring before that is told: near the shortest election timeout it explains elections.</summary>
    public TimeSpan LateTickThreshold { get; init; } = TimeSpan.FromMilliseconds(125);

    /// <summary>How long a notice of what is committed may wait for the next entries; null for not at all.</summary>
    public TimeSpan? CommitNoticeDelay { get; init; }
}
