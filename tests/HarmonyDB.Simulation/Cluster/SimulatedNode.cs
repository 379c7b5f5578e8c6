using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Simulation;

/// <summary>
/// One whole node: its replica, its log and store on a simulated disk, and its request broker. It executes the
/// replica's effects as RaftActor, LogActor and StorageActor do, each with its own latency.
/// </summary>
internal sealed partial class SimulatedNode : IDisposable
{
    // Coarser than RaftActor's millisecond, for the sake of speed: timers fire up to this much late, as they do on a
    // busy machine.
    private const long TimerGridTicks = 10 * TimeSpan.TicksPerMillisecond;

    private readonly ClusterSimulation _simulation;
    private readonly SimulatedRandom _random;
    private readonly ReplicaOptions _options;
    private readonly List<SimulatedEvent> _backlog = [];
    private readonly FolderHistory _folder;
    private NodeSettings _settings;
    private NodeFiles? _files;
    private Replica? _replica;
    private SimulatedLogDevice? _log;
    private SimulatedStore? _store;
    private SimulatedSnapshots? _snapshots;
    private BrokerHost? _broker;
    private int _lifetime;
    private long _timerAt;
    private long _timerToken;

    /// <summary>Creates a machine without a volume.</summary>
    public SimulatedNode(ClusterSimulation simulation, int number, SimulatedRandom random)
    {
        _simulation = simulation;
        Number = number;
        _random = random;
        SeedSettings seed = simulation.Settings;
        _settings = SimulatedSettings.Of(number, seed);
        _options = new ReplicaOptions([], TimeSpan.FromMilliseconds(100), id => seed.Raft with { Id = id })
        {
            MayEvict = true,
            RetainLogBytes = seed.RetainLogBytes,
            RetainLogForFollowersBytes = seed.RetainLogForFollowersBytes,
            AutoRetention = new AutoRetention(seed.HasAutoRetention, seed.HasAutoRetention),
            SnapshotOverheadBytes = seed.SnapshotOverheadBytes,
        };
        _folder = new FolderHistory(isAlone: seed.Nodes == 1);
        Disk = new NodeDisk(() => simulation.NewDisk(random));
        Profile = simulation.NewProfile(simulation.Production);
        Timeline = Site.Timeline;
    }

    /// <summary>The node's number, from 0.</summary>
    public int Number { get; }

    /// <summary>What the operator has configured.</summary>
    public NodeProfile Profile { get; private set; }

    /// <summary>Where it runs.</summary>
    public Site Site => Profile.Site;

    /// <summary>The history that its volume belongs to.</summary>
    public Timeline Timeline { get; set; }

    /// <summary>Raft's invariants; null while its history is not known to be the one that its site serves.</summary>
    public ClusterChecks? Checks => Timeline == Site.Timeline && !Site.IsUndecided
        && (_simulation.Settings.Akka is null || _folder.IsBlank || _folder.ClusterId == Timeline.ClusterId)
            ? Timeline.Checks
            : null;

    /// <summary>The state of its running replica.</summary>
    public ReplicaView View => _replica!.View;

    /// <summary>Why its last process stopped by itself, or did not start; otherwise null.</summary>
    public string? StopReason { get; private set; }

    /// <summary>What its last process has logged.</summary>
    public List<NoticeEffect> Notices { get; } = [];

    /// <summary>Its clock.</summary>
    public SimulatedClock Clock { get; } = new();

    /// <summary>Whether its process runs; it may be paused.</summary>
    public bool IsUp => _replica is not null;

    /// <summary>The data directories that it has had, and the members that they belonged to.</summary>
    public FolderHistory Folder => _folder;

    /// <summary>Where it listens.</summary>
    public string Address => _settings.Self.RaftAddress;

    /// <summary>Whether its process is paused.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>Its Raft core; null while it is down or belongs to no cluster.</summary>
    public RaftNode? Raft => _replica?.Node;

    /// <summary>Its replica; null while it is down.</summary>
    public Replica? Replica => _replica;

    /// <summary>Its open data directory; null while it is down.</summary>
    public NodeFiles? Files => _files;

    /// <summary>Its disk.</summary>
    public NodeDisk Disk { get; }

    /// <summary>Its data directory.</summary>
    public string DataDirectory => _settings.DataDirectory;

    /// <summary>Its log, while it is up.</summary>
    public SimulatedLogDevice? Log => _log;

    /// <summary>Its store, while it is up.</summary>
    public SimulatedStore? Store => _store;

    /// <summary>What the checks remember of it.</summary>
    public NodeRecord Record { get; } = new();

    /// <summary>How slow its disk and store are.</summary>
    public DeviceSpeed Speed { get; } = new();

    /// <summary>Since when it knows that its store is damaged; null if it knows of no damage.</summary>
    public long? DamagedSince { get; private set; }

    /// <summary>When its last process has ended; null if none has.</summary>
    public long? EndedAt { get; private set; }

    /// <summary>If set, the power fails so many disk operations into its next repair.</summary>
    public int? OperationsUntilCutInRepair { get; set; }

    /// <summary>Whether it neither sends nor understands the fields for repairs, like a release before 0.8.0.</summary>
    public bool IsOlderRelease { get; set; }

    /// <inheritdoc cref="BrokerHost.AwaitsReplica"/>
    public bool OwesResponse => _broker is { AwaitsReplica: true };

    /// <summary>Submits a client's request; false if the client must try another node.</summary>
    public bool TrySubmit(ClientOperation operation)
    {
        if (_broker is null || !(operation.WaitsForLeader || Raft is { Leader.IsNone: false }))
        {
            return false;
        }

        _broker.Clients.Add(operation);
        _broker.Gather();
        return true;
    }

    /// <summary>Passes an operator's command to the replica.</summary>
    public void Tell(Action<Replica> command)
    {
        try
        {
            _replica!.Tick(Clock.At(_simulation.Now));
            command(_replica);
            AfterEvent();
        }
        catch (Exception exception) when (Disk.Explains(exception))
        {
            Failed(exception);
        }
    }

    /// <summary>Handles an event.</summary>
    public void Handle(in SimulatedEvent happening)
    {
        if (happening.Lifetime >= 0 && happening.Lifetime != _lifetime)
        {
            return;
        }

        try
        {
            if (happening.Kind == EventKind.Start)
            {
                Boot();
            }
            else if (happening.Kind == EventKind.Wake)
            {
                Wake();
            }
            else if (IsPaused)
            {
                _backlog.Add(happening);
            }
            else if (IsUp)
            {
                Dispatch(happening);
            }
        }
        catch (Exception exception) when (Disk.Explains(exception))
        {
            Failed(exception);
        }
    }

    /// <summary>Starts it now, unless it runs.</summary>
    public void Start() => Handle(new SimulatedEvent(_simulation.Now, EventKind.Start));

    /// <summary>Schedules a start.</summary>
    public void StartIn(long ticks) =>
        _simulation.Schedule(new SimulatedEvent(_simulation.Now + ticks, EventKind.Start, Number, _lifetime));

    /// <summary>Pauses the process for a while; events that arrive meanwhile are queued.</summary>
    public void Pause(long ticks)
    {
        if (IsUp && !IsPaused)
        {
            IsPaused = true;
            _simulation.Schedule(new SimulatedEvent(_simulation.Now + ticks, EventKind.Wake, Number, _lifetime));
        }
    }

    /// <summary>Resumes the process.</summary>
    public void Wake()
    {
        if (!IsPaused)
        {
            return;
        }

        IsPaused = false;
        SimulatedEvent[] waiting = [.. _backlog];
        _backlog.Clear();
        for (int i = 0; i < waiting.Length; i++)
        {
            // Schedule them one by one at the current time: each may end the process, or pause it again.
            _simulation.Schedule(waiting[i] with { Time = _simulation.Now });
        }

        ArmTimer();
    }

    /// <summary>Called after the clock was changed, which may move the due time of timers.</summary>
    public void ClockChanged()
    {
        _timerAt = long.MaxValue;
        if (IsUp)
        {
            ArmTimer();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Release();
        Disk.Dispose();
    }

    /// <summary>Schedules something for this run of the process.</summary>
    internal void Schedule(long time, EventKind kind, long argument = 0, object? payload = null) =>
        _simulation.Schedule(new SimulatedEvent(time, kind, Number, _lifetime, argument, payload));

    private void Release()
    {
        EndedAt = IsUp ? _simulation.Now : EndedAt;
        _simulation.Operators.ProcessEnded(this);
        _snapshots?.Dispose();
        _snapshots = null;
        _store?.Dispose();
        _files?.Dispose();
        _files = null;
        _replica = null;
        _log = null;
        _store = null;
        _broker = null;
        IsPaused = false;
        _backlog.Clear();
        _timerAt = long.MaxValue;
    }

    private void Dispatch(in SimulatedEvent happening)
    {
        switch (happening.Kind)
        {
            case EventKind.Timer:
                if (happening.Argument != _timerToken)
                {
                    return;
                }

                // Its users read in seven seconds of eight.
                _timerAt = long.MaxValue;
                _replica!.WantReadLease(((_simulation.Now / TimeSpan.TicksPerSecond) + Number) % 8 != 0);
                _replica.Tick(Clock.At(_simulation.Now));
                break;
            case EventKind.HandOver or EventKind.BrokerTick or EventKind.SpaceChecked:
            case EventKind.Deliver when happening.Payload is BrokerMessage:
                _broker!.Handle(happening);
                return;
            case EventKind.Deliver:
                // The timer fires only at deadlines; a message must not be timestamped with the last firing.
                _replica!.SetTime(Clock.At(_simulation.Now));
                _replica.Receive(
                    InOwnRelease((IPeerMessage)happening.Payload!),
                    SimulatedSettings.AddressOf((int)happening.Argument));
                break;
            case EventKind.Gossip:
                Gossip();
                return;
            case EventKind.LogDone:
                _log!.Done(_replica!);
                break;
            case EventKind.Apply:
                _store!.Apply();
                break;
            case EventKind.Checkpoint:
                _store!.Tick(happening.Argument);
                break;
            case EventKind.Reader:
                _store!.Read();
                break;
            case EventKind.SnapshotDone:
                _snapshots!.Done(_replica!);
                break;
            case EventKind.LogSpace:
                _log!.LookForSpace(_replica!);
                break;
            case EventKind.StoreSpace:
                _store!.Retry(happening.Argument);
                break;
            case EventKind.Request:
                _replica!.SetTime(Clock.At(_simulation.Now));
                ((Action<Replica>)happening.Payload!)(_replica);
                break;
        }

        AfterEvent();
    }

    private void AfterEvent()
    {
        Execute();
        if (IsUp)
        {
            Checks?.AfterEvent(this);
            _broker!.WatchLeader();
            ArmTimer();
        }
    }

    private void Execute()
    {
        IReadOnlyList<ReplicaEffect> effects = _replica!.TakeEffects();
        if (Checks is null && Raft?.Role == Role.Leader)
        {
            Rules.Serves(this);
        }

        Checks?.Decided(this);
        for (int i = 0; i < effects.Count; i++)
        {
            ReplicaEffect effect = effects[i];
            switch (effect)
            {
                case SendEffect send:
                    Send(send);
                    break;
                case AppendEffect or ReadLogEffect or TruncateLogEffect or InstallSnapshotEffect or SaveIdentityEffect:
                    _log!.Add(effect);
                    break;
                case MeasureDiskEffect:
                    // No leader can know of the latent corruption that the random faults leave on other nodes.
                    DiskMeasure disk = StoreEviction.Measure(_files!);
                    _replica.DiskMeasured(_simulation.IsSupervised ? disk with { MaxSnapshotBytes = 0 } : disk);
                    break;
                case ApplyEffect apply:
                    _store!.Add(apply);
                    break;
                case RewriteMetadataEffect:
                    Post(replica => _store!.RewriteMetadata(replica));
                    break;
                case StoreRepairEffect repair:
                    Repair(repair);
                    return;
                case SwapStoreEffect swap:
                    Post(_ => _store!.Swap(swap));
                    break;
                case OpenSnapshotEffect or ReadSnapshotEffect or CloseSnapshotEffect:
                case WriteSnapshotEffect or ResumeSnapshotEffect or CheckSnapshotEffect or DiscardSnapshotEffect:
                    _snapshots!.Add(effect);
                    break;
                case CompleteChangeEffect answer:
                    _simulation.Operators.Answered(this, answer);
                    break;
                case CompleteBatchEffect or CompleteForwardedEffect or CompleteReadEffect:
                    _broker!.Complete(effect);
                    break;
                case NoticeEffect notice:
                    _simulation.Note(Number, notice.Text);
                    Notices.Add(notice);
                    break;
                case StopEffect stop:
                    Stop(stop);
                    return;
                case RejoinEffect rejoin:
                    _simulation.Note(Number, rejoin.Reason);
                    if (!_folder.IsGivenUp)
                    {
                        Rules.GivesUpFiles(this, lacksSpace: false);
                    }

                    _files!.NoteFailure(new RejoinException(rejoin.Reason));
                    Reopen(Open);
                    return;
                case EvictEffect evict:
                    _simulation.Note(Number, evict.Reason);
                    Rules.GivesUpFiles(this, lacksSpace: true);
                    RepairRules.IsEvicted(this);
                    Reopen(() => StoreEviction.Run(Disk.Device, DataDirectory, Open, Note));
                    return;
                default:
                    throw new InvalidOperationException(
                        $"The simulator does not know how to carry out {effect.GetType().Name}.");
            }
        }
    }

    private IPeerMessage InOwnRelease(IPeerMessage message) => !IsOlderRelease ? message : message switch
    {
        PeerFrame frame => frame with { Store = StoreHealth.Unknown, NeedsRoom = false },
        SnapshotAck response => response with { RepairFrom = LogIndex.Zero },
        _ => message,
    };

    private void Send(SendEffect send)
    {
        int to = _simulation.NumberAt(send.Address);
        IPeerMessage message = InOwnRelease(send.Message);
        if (message is PeerFrame frame)
        {
            Checks?.Sent(this, frame.Message);
            if (_simulation.Settings.UsesWireForm)
            {
                // Serialize as between real nodes, so that anything the wire format omits is missing here too.
                PeerFrameMessage wire = RaftMessageCodec.ToWire(frame);
                int count = wire.CalculateSize();
                byte[] bytes = ArrayPool<byte>.Shared.Rent(count);
                Span<byte> written = bytes.AsSpan(0, count);
                wire.WriteTo(written);
                message = RaftMessageCodec.FromWire(PeerFrameMessage.Parser.ParseFrom(written));
                ArrayPool<byte>.Shared.Return(bytes);
            }
        }

        if (to >= 0)
        {
            _simulation.Network.Send(Number, to, message);
        }
    }

    private void Stop(StopEffect stop)
    {
        string reason = stop.Reason;
        _simulation.Note(Number, reason);
        Rules.Stops(this, reason);
        StopReason = reason;
        _files!.NoteFailure(stop.RefusedBy == 0 ? null : new DirectoryRefusedException(stop.RefusedBy, reason));
        EndProcess();
        if (_simulation.Settings.Akka is not null)
        {
            RestartIfSupervised();
        }
        else if (_folder.IsBlank && (_folder.Joins || _folder.Replaces != 0))
        {
            // The node started before the cluster knew of it, or could decide without it: its supervisor restarts it.
            StartIn(_random.Ticks(300, 1500));
        }
    }

    private void RestartIfSupervised()
    {
        if (_simulation.IsSupervised && Checks is null && Timeline.ClusterId != 0)
        {
            // The founder of an abandoned bootstrap. Its message tells the operator to empty it.
            Wipe();
        }

        // A member can return just as the leader removes it. It joins at its next start.
        if (_simulation.IsSupervised || _folder is { IsGivenUp: true, RemovalAsked: false })
        {
            StartIn(_random.Ticks(300, 1500));
        }
    }

    private void ArmTimer()
    {
        if (IsPaused)
        {
            return;
        }

        TimeSpan deadline = _replica!.NextDeadline;
        if (deadline == TimeSpan.MaxValue)
        {
            return;
        }

        long due = Math.Max(Clock.WhenReached(deadline), _simulation.Now + 1);
        long phase = Number * (TimerGridTicks / 10);
        due = ((due - phase + TimerGridTicks - 1) / TimerGridTicks * TimerGridTicks) + phase;
        if (due < _timerAt)
        {
            _timerAt = due;
            Schedule(due, EventKind.Timer, ++_timerToken);
        }
    }
}
