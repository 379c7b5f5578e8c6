using Akka.Actor;
using HarmonyDB.DataFolder;
using HarmonyDB.Dispatch;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Actors;

/// <summary>
/// Owns the <see cref="Replica"/> and executes its effects. Each behaviour lists what one Raft role accepts and what
/// it does with the rest. The replica decides the role; the actor follows it after every event.
/// </summary>
/// <remarks>
/// Runs on its own thread and never waits for a disk. Any exception stops the node, because a restarted actor would
/// have forgotten its vote (A17).
/// </remarks>
internal sealed class RaftActor : ReplicaPartActor
{
    private readonly RaftActorSettings _settings;
    private readonly PartRefs _parts;
    private readonly NodeLog _log = NodeLog.Of(Context);
    private readonly PeerRoutes _peers;
    private readonly Replica _replica;
    private readonly TickMeter _meter;
    private readonly ActorTimer _timer = new(Context, ClockTick.Instance);

    private Behaviour? _behaviour;
    private Action<ReplicaView>? _onExit;
    private CommitNoticeDelay? _notices;
    private PeerMeter? _peerMeter;
    private LeaderKnown? _announced;
    private TimeSpan _tickAt = TimeSpan.MaxValue;
    private TimeSpan _firesAt = TimeSpan.MaxValue;

    /// <summary>Creates the actor in the role that its data directory implies.</summary>
    public RaftActor(RaftActorSettings settings)
    {
        _settings = settings;
        _parts = settings.Parts;
        _peers = new PeerRoutes(settings.PeerLocator);
        _replica = settings.CreateReplica(settings.Clock());
        _meter = new TickMeter(_log, settings.LateTickThreshold);
        ExecuteEffects();
    }

    private enum Behaviour
    {
        Blank,
        Follower,
        Candidate,
        Leader,
    }

    /// <summary>Props with the dispatcher this actor needs.</summary>
    public static Props Props(RaftActorSettings settings) =>
        Akka.Actor.Props.Create(() => new RaftActor(settings)).WithDispatcher(NodeDispatchers.Raft);

    /// <summary>The first tick starts the bootstrap handshake, or applies what is committed already.</summary>
    protected override void PreStart() => Self.Tell(ClockTick.Instance);

    /// <inheritdoc/>
    protected override void PostStop() => _timer.Cancel();

    /// <summary>Not a member yet: runs the bootstrap handshake until the data directory belongs to a cluster.</summary>
    private void Blank()
    {
        TimeSpan enteredAt = _settings.Clock();
        _onExit = _ => _log.Metrics.Bootstrapped(_settings.Clock() - enteredAt);

        AcceptHandshakeTimeAndLog();

        RejectReads();
        RejectLeaderWork();
        Ignore<IPeerMessage>();
    }

    /// <summary>Replicates a leader's log or snapshot, and forwards ReadIndex requests to it.</summary>
    private void Follower()
    {
        On<AskReadIndex>(ReadIndex);
        AcceptMemberEvents();

        RejectLeaderWork();
    }

    /// <summary>Campaigns, in the pre-vote and the vote. Without a leader it can serve no request.</summary>
    private void Candidate()
    {
        TimeSpan enteredAt = _settings.Clock();
        _onExit = view => _log.Metrics.CampaignEnded(_settings.Clock() - enteredAt, won: view.IsLeader);
        _log.Metrics.CampaignStarted();

        AcceptMemberEvents();

        RejectReads();
        RejectLeaderWork();
    }

    /// <summary>Accepts proposals, membership changes and leadership transfers, and sends snapshots.</summary>
    private void Leader()
    {
        CommitNoticeDelay notices = _notices = new CommitNoticeDelay(_peers, Self, _settings.CommitNoticeDelay);
        _peerMeter = new PeerMeter(_log.Metrics, _settings.Clock);
        _onExit = _ =>
        {
            notices.Stop();
            _notices = null;
            _peerMeter = null;
        };

        On<ProposeBatch>(propose =>
        {
            _replica.Propose(propose.BatchId, propose.Payload, propose.OnlyIn, propose.Place);
            if (propose.Place is { IsOwn: true })
            {
                notices.ProposedOwn(_replica.View.LastIndex);
            }
        });
        On<AskReadIndex>(ReadIndex);
        AcceptMemberEvents();
        Receive<CommitNoticeDelay>(_ => _peers.SendHeld(Self));
        On<ProposeChange>(propose => _replica.ProposeChange(propose.ChangeId, propose.Change));
        Receive<PrepareTransfer>(prepare => _parts.Leases.Tell(prepare));
        On<ProposeTransfer>(propose => _replica.TransferLeadership(propose.ChangeId, propose.Target));
    }

    // Raft's own messages, and the reports of work that an earlier role may have started.
    private void AcceptMemberEvents()
    {
        On<PeerFrame>(FromPeer);
        On<EntriesApplied>(Applied);
        AcceptHandshakeTimeAndLog();
        On<LogRangeRead>(read => _replica.LogRangeRead(read.Request, read.Entries, read.Cost));
        On<LogTruncated>(truncated => _replica.LogTruncated(truncated.FirstIndex));
        On<StoreCheckpointed>(done => _replica.StoreCheckpointed(done.OlderDurable, done.IsLogReleased));
        On<SnapshotChunk>(FromPeer);
        On<SnapshotAck>(FromPeer);
        On<SnapshotOpened>(opened => _replica.SnapshotOpened(opened.TransferId, opened.Index, opened.TotalBytes));
        On<SnapshotRead>(read => _replica.SnapshotRead(read.TransferId, read.Data, read.IsEnd));
        On<SnapshotReadFailed>(failed => _replica.SnapshotReadFailed(failed.TransferId));
        On<SnapshotWritten>(written => _replica.SnapshotWritten(written.Bytes));
        On<SnapshotChecked>(snapshot => _replica.SnapshotChecked(snapshot.Problem, snapshot.Room));
        On<StoreSwapped>(_ => _replica.StoreSwapped());
    }

    private void AcceptHandshakeTimeAndLog()
    {
        On<LogAppended>(appended => _replica.Appended(appended.Number));
        On<ClockTick>(_ => Tick());
        On<ClusterSeen>(seen => _replica.SeeCluster(seen.View));
        On<PermitBootstrap>(_ => _replica.PermitBootstrap());
        On<Hello>(FromPeer);
        On<HelloResponse>(FromPeer);
        On<IdentitySaved>(saved => _replica.IdentitySaved(saved.Identity));
        On<DiskSpaceChanged>(space => _replica.SpaceChanged(space.Part, space.IsFull));
        On<DiskMeasured>(measured => _replica.DiskMeasured(measured.Disk));
        On<LogDamaged>(damaged => _replica.LogDamaged(damaged.Through));
        On<StoreDamageChanged>(changed => _replica.StoreDamageChanged(changed.Damage));
    }

    private void RejectReads() =>
        Receive<AskReadIndex>(ask => Execute(new CompleteReadEffect(ask.RequestId, Confirmed: false)));

    // Requests are returned to their senders for the next leader. Leftover messages of an ended leadership are dropped.
    private void RejectLeaderWork()
    {
        Receive<ProposeBatch>(batch => Execute(new CompleteBatchEffect(batch.BatchId, BatchOutcome.NotTaken, [])));
        Receive<ProposeChange>(change => RejectChange(change.ChangeId, MemberId.None));
        Receive<PrepareTransfer>(prepare => RejectChange(prepare.Transfer.ChangeId, prepare.Transfer.Target));
        Receive<ProposeTransfer>(transfer => RejectChange(transfer.ChangeId, transfer.Target));
        Ignore<CommitNoticeDelay>();
    }

    private void RejectChange(ulong changeId, MemberId member) =>
        Execute(new CompleteChangeEffect(changeId, ChangeOutcome.NotTaken, member, null));

    private void Ignore<TMessage>() => Receive<TMessage>(_ => { });

    private void On<TEvent>(Action<TEvent> handle) => Receive<TEvent>(received =>
    {
        TimeSpan now = _settings.Clock();
        _replica.SetTime(now);
        _replica.WantReadLease(_settings.Readers?.WantReadLease(now) == true);
        handle(received);
        ExecuteEffects();
        SetTimer();
    });

    private void ReadIndex(AskReadIndex ask) => _replica.ReadIndex(
        ask.RequestId, _settings.Clock(), mayUseLease: _settings.Readers?.IsBefore(_replica.Node?.LeaseUntil) ?? true);

    private void FromPeer(IPeerMessage message)
    {
        // Remoting names a sender by its listen address, which is where responses go.
        Address remoting = Sender.Path.Address;
        string? address = remoting.Host is null ? null : $"{remoting.Host}:{remoting.Port}";
        if (address is not null)
        {
            _peers.Heard(address, Sender);
        }

        if (message is PeerFrame { Message: HeartbeatResponse response })
        {
            _peerMeter?.Received(response);
        }

        _replica.Receive(message, address);
    }

    // LeaseActor is notified first, so it knows of a change before any client learns that the change was applied.
    private void Applied(EntriesApplied applied)
    {
        if (applied.Entries.Any(e => e.LeaseChanges.Count > 0))
        {
            _parts.Leases.Tell(new LeasesChanged(applied.Entries));
        }

        if (applied.Entries.Any(e => e.HashReports.Count > 0))
        {
            _parts.Housekeeping.Tell(new HashesReported([.. applied.Entries.SelectMany(e => e.HashReports)]));
        }

        _replica.Applied(applied.Entries, applied.IsAuthEnabled);
    }

    private void Tick()
    {
        TimeSpan now = _settings.Clock();
        _meter.RecordTick(_firesAt, now);
        _firesAt = _tickAt = TimeSpan.MaxValue;
        if (_settings.IsLeaderKnownAlive())
        {
            _replica.KeepLeader();
        }

        (long local, long fallbacks) = _settings.Readers?.Counts ?? default;
        _replica.NoteReads(local, fallbacks);
        _replica.Tick(now);
    }

    // One timer, for the next deadline. It stays when the deadline moves away: an early tick does nothing.
    private void SetTimer()
    {
        TimeSpan next = _replica.NextDeadline;
        if (next < _tickAt)
        {
            _tickAt = next;
            TimeSpan now = _settings.Clock();
            _firesAt = next - now > _settings.TickIntervalMinimum ? next : now + _settings.TickIntervalMinimum;
            _timer.Set(_firesAt - now);
        }
    }

    private void ExecuteEffects()
    {
        // The view is published before anything is sent. No peer may learn of a commit that local lease reads do not
        // know of, or be asked to lead while they still trust the lease.
        IReadOnlyList<ReplicaEffect> effects = _replica.TakeEffects();
        ReplicaView view = _replica.View;
        _settings.Publish(view);
        FollowRole(view);
        _notices?.Before(view);
        foreach (ReplicaEffect effect in effects)
        {
            Execute(effect);
        }

        _notices?.After();
        AnnounceLeader(view);
    }

    private void Execute(ReplicaEffect effect)
    {
        switch (effect)
        {
            case SendEffect send:
                if (send.Message is PeerFrame { Message: Heartbeat heartbeat })
                {
                    _peerMeter?.Sent(heartbeat);
                }

                _peers.Send(send.Address, send.Message, Self);
                break;
            case AppendEffect or ReadLogEffect or TruncateLogEffect or InstallSnapshotEffect or SaveIdentityEffect:
            case MeasureDiskEffect:
                _parts.Log.Tell(new CoreMessage(effect));
                break;
            case ApplyEffect or SwapStoreEffect or RewriteMetadataEffect:
                _parts.Storage.Tell(new CoreMessage(effect));
                break;
            case OpenSnapshotEffect or ReadSnapshotEffect or CloseSnapshotEffect:
            case WriteSnapshotEffect or ResumeSnapshotEffect or CheckSnapshotEffect or DiscardSnapshotEffect:
                _parts.Snapshots.Tell(new CoreMessage(effect));
                break;
            case CompleteBatchEffect or CompleteForwardedEffect or CompleteReadEffect:
                _parts.Client.Tell(new CoreMessage(effect));
                break;
            case CompleteChangeEffect:
                _parts.Members.Tell(new CoreMessage(effect));
                break;
            case NoticeEffect notice:
                _log.Notice(notice);
                break;
            case StopEffect { RefusedBy: not 0 } stop:
                var refusal = new DirectoryRefusedException(stop.RefusedBy, stop.Reason);
                Context.Parent.Tell(new PartFailed("Its data directory is refused", refusal));
                break;
            case StopEffect stop:
                Context.Parent.Tell(new StopNode(stop.Reason));
                break;
            case RejoinEffect rejoin:
                Context.Parent.Tell(new PartFailed("It joins as a new member", new RejoinException(rejoin.Reason)));
                break;
            case StoreRepairEffect repair:
                Context.Parent.Tell(new PartFailed("It repairs its store", new StoreRepairException(repair)));
                break;
            case EvictEffect evict:
                Context.Parent.Tell(new PartFailed(evict.Reason, new StoreEvictionException()));
                break;
        }
    }

    private void FollowRole(ReplicaView view)
    {
        Behaviour next = view.Role switch
        {
            null => Behaviour.Blank,
            Role.Follower => Behaviour.Follower,
            Role.Leader => Behaviour.Leader,
            _ => Behaviour.Candidate,
        };
        if (next != _behaviour)
        {
            _onExit?.Invoke(view);
            _behaviour = next;
            _onExit = null;
            Become(next switch
            {
                Behaviour.Blank => Blank,
                Behaviour.Follower => Follower,
                Behaviour.Leader => Leader,
                _ => Candidate,
            });
        }
    }

    private void AnnounceLeader(ReplicaView view)
    {
        var leader = new LeaderKnown(view.IsLeader, view.LeaderAddress, view.Term);
        if (leader != _announced)
        {
            _announced = leader;
            _parts.Client.Tell(leader);
            _parts.Members.Tell(leader);
            _parts.Leases.Tell(leader);
            _parts.Housekeeping.Tell(leader);
        }
    }
}

/// <summary>What a <see cref="RaftActor"/> needs.</summary>
/// <param name="CreateReplica">Creates the replica, given the time.</param>
/// <param name="Clock">The monotonic clock.</param>
/// <param name="TickIntervalMinimum">The minimum time between two ticks.</param>
/// <param name="PeerLocator">
/// Finds the RaftActor at a peer's remoting address by its name. Never watched, so that no peer is quarantined for it.
/// </param>
/// <param name="Parts">The other actors of the node.</param>
/// <param name="Publish">Publishes the replica's view for status queries.</param>
internal sealed record RaftActorSettings(
    Func<TimeSpan, Replica> CreateReplica,
    Func<TimeSpan> Clock,
    TimeSpan TickIntervalMinimum,
    Func<string, ICanTell> PeerLocator,
    PartRefs Parts,
    Action<ReplicaView> Publish)
{
    /// <summary>
    /// How late the timer may fire before that is logged. A delay near the shortest election timeout can explain an
    /// election.
    /// </summary>
    public TimeSpan LateTickThreshold { get; init; } = TimeSpan.FromMilliseconds(125);

    /// <summary>How long a commit notice may wait for the next entries; null for no delay.</summary>
    public TimeSpan? CommitNoticeDelay { get; init; }

    /// <summary>Whether the leader is known to run and reach a quorum. Only the test kit can know that.</summary>
    public Func<bool> IsLeaderKnownAlive { get; init; } = () => false;

    /// <summary>The node's readers; null if it has none that use leases.</summary>
    public ILeaseReaders? Readers { get; init; }
}
