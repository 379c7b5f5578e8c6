using System.Buffers.Binary;
using System.Security.Cryptography;
using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Dispatch;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Leases;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Telemetry;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;
using ReadConsistency = HarmonyDB.Client.ReadConsistency;

namespace HarmonyDB.Node;

/// <summary>A node in this process, as its callers see it: starts its parts, and holds what they share.</summary>
internal sealed class LocalNode
{
    private static readonly TimeSpan CatchUpInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan BackupStopTimeout = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource<NodeStopReason> _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly long _started = TimeProvider.System.GetTimestamp();
    private readonly ActorPaths _paths;
    private readonly NodeLog _log;
    private readonly NodeGauges _gauges;
    private readonly GracefulLeave _leave;
    private IActorRef _supervisor = ActorRefs.Nobody;
    private NodeIncarnation _incarnation;
    private ReplicaView _view;
    private Task _backups = Task.CompletedTask;

    // The supervisor's: a life whose files are open although the next one has begun, what was wrong with its state, when that was, and the work on a thread of the pool.
    private NodeIncarnation? _ending;
    private Exception? _divergence;
    private TimeSpan? _begunAnewAt;
    private Task _reopening = Task.CompletedTask;

    private LocalNode(ExtendedActorSystem system, HarmonySettings settings, NodeFiles files, ReplicaRestore restore, ILoggerFactory loggers, NodeLog log)
    {
        _paths = new ActorPaths(system, settings.DatabaseName);
        _log = log;
        Settings = settings;
        Loggers = loggers;
        Versions = new LocalVersionGate(this);
        Auth = new NodeAuth(this);
        Gateway = new RequestGateway(settings.Limits, TimeProvider.System, Versions);
        _incarnation = new NodeIncarnation(Settings.Limits.PendingRequestsMaximum);
        _leave = new GracefulLeave(this);
        _view = ViewOf(restore);
        _incarnation.Opened(files, LacksData(Settings, files, restore), _view.IsHeld);
        _gauges = new NodeGauges(
            settings.Name, () => View, () => Incarnation.OpenFiles, () => Gateway.FailedWrites, log.Metrics);
        _gauges.ReportQuota(settings.Store.QuotaBytes);
    }

    /// <summary>Raised on RaftActor's thread when the node learns of another leader, or loses its leader.</summary>
    public event Action? LeaderChanged;

    /// <summary>The settings.</summary>
    public HarmonySettings Settings { get; }

    /// <summary>Where it logs.</summary>
    public ILoggerFactory Loggers { get; }

    /// <summary>Takes writes and ReadIndex requests, across all incarnations.</summary>
    public RequestGateway Gateway { get; }

    /// <summary>Says whether the cluster version allows a request.</summary>
    public IVersionGate Versions { get; }

    /// <summary>Users, roles and logins, across all incarnations.</summary>
    public NodeAuth Auth { get; }

    /// <summary>Ends when all parts have stopped and the data folder is free.</summary>
    public Task<NodeStopReason> Completion => _completion.Task;

    /// <summary>What callers deal with now. After it ended there may be another one.</summary>
    public NodeIncarnation Incarnation => Volatile.Read(ref _incarnation);

    /// <summary>The same, for those who need what it has applied.</summary>
    /// <exception cref="Client.RequestTimeoutException">The node makes its store anew, and serves nothing.</exception>
    public NodeIncarnation ServingIncarnation
    {
        get
        {
            NodeIncarnation incarnation = Incarnation;
            incarnation.ThrowUnlessServing();
            return incarnation;
        }
    }

    /// <summary>Why this node can be a cluster only by itself; null when it can have peers.</summary>
    public string? PeerProblem { get; private init; }

    /// <summary>The data folder, for reads of the store.</summary>
    /// <exception cref="Client.RequestTimeoutException">The node begins anew, and it is not open.</exception>
    public NodeFiles Files => Incarnation.Files;

    /// <summary>What the replica last showed of itself.</summary>
    public ReplicaView View => Volatile.Read(ref _view);

    /// <summary>Starts a node with the system's configuration.</summary>
    /// <param name="system">Where its actors run.</param>
    /// <param name="loggers">Where it logs; null for the system's own log.</param>
    /// <param name="setup">The database's setup; null for that of the unnamed one.</param>
    public static LocalNode Start(ExtendedActorSystem system, ILoggerFactory? loggers, DatabaseSetup? setup = null)
    {
        setup ??= DatabaseSetup.From(system, null);
        NodeLog log = NodeRequirements.Prepare(system, setup, loggers);
        (HarmonySettings settings, ILoggerFactory factory) =
            (setup.Settings, NodeLogging.Register(system, loggers).Factory);
        string? peerProblem = NodeRequirements.PeerProblemOf(system, settings);
        (NodeFiles files, ReplicaRestore restore) = Open(settings, log, peerProblem);
        try
        {
            var node = new LocalNode(system, settings, files, restore, factory, log) { PeerProblem = peerProblem };
            Props supervisor = Props.Create(() => new HarmonySupervisor(node.Parts(node.Incarnation, restore)));
            node._supervisor = system.ActorOf(supervisor.WithMailbox(NodeDispatchers.Mailbox), node._paths.RootName);
            node.CatchUp(node.Incarnation);
            if (settings.Discovery.IsOn)
            {
                node._leave.Follow(system, node._supervisor);
            }

            if (settings.Backup is { } backup)
            {
                node._backups = new BackupScheduler(node, backup, log).RunAsync();
            }

            return node;
        }
        catch
        {
            files.Dispose();
            throw;
        }
    }

    /// <exception cref="Client.NodeStoppedException">It has stopped for good.</exception>
    public void ThrowIfStopped()
    {
        if (Completion.IsCompletedSuccessfully)
        {
            throw new Client.NodeStoppedException($"The node has stopped: {Completion.Result.Reason}", Completion.Result.Failure);
        }
    }

    /// <summary>Whether Akka.Cluster ends the ActorSystem: the node stops in good order then, but is to be started again as after a failure.</summary>
    public bool IsDowned { get; set; }

    /// <summary>Stops the node and waits until it has. A leader hands over first: the others need not wait until they miss it.</summary>
    /// <exception cref="TimeoutException">It has not stopped in time; it does once its disk lets it.</exception>
    public async Task<NodeStopReason> StopAsync(TimeSpan timeout)
    {
        try
        {
            if (!Completion.IsCompleted)
            {
                await _leave.RunAsync().ConfigureAwait(false);
                Incarnation.Stop();
                if (!await _supervisor.GracefulStop(timeout, new StopParts()).WaitAsync(timeout).ConfigureAwait(false) && !Completion.IsCompleted)
                {
                    throw new TimeoutException("Its actors have not stopped.");
                }
            }

            // The supervisor has no parts to wait for while the node begins anew.
            NodeStopReason reason = await Completion.WaitAsync(timeout).ConfigureAwait(false);

            // A backup in progress removes its partial files. If its disk hangs, the next backup does.
            await _backups.WaitAsync(BackupStopTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return reason;
        }
        catch (Exception e) when (e is TaskCanceledException or TimeoutException)
        {
            // For callers it is no cancellation, which they may take for their own.
            throw new TimeoutException($"The node has not stopped within {timeout.TotalSeconds} s.", e);
        }
    }

    /// <summary>What nodes without data need to know of this member.</summary>
    public MemberState Describe()
    {
        (ReplicaView view, NodeIncarnation incarnation) = (View, Incarnation);
        return new MemberState
        {
            ClusterId = view.Identity.ClusterId,
            ClusterVersion = (uint)Versions.KnownVersion,
            Term = view.Term.Value,
            Leader = view.Leader.Value,
            LeaderAddress = view.LeaderAddress ?? "",
            IsServing = !view.Identity.IsBlank && incarnation.IsServing
                && !incarnation.Stopping.IsCancellationRequested,
            MemberAddresses = { view.Configuration?.Members.Select(m => view.AddressOf(m.Id)).OfType<string>() ?? [] },
        };
    }

    /// <summary>The header of an answer at a revision.</summary>
    public Client.ResponseHeader Header(long revision)
    {
        ReplicaView view = View;
        return new Client.ResponseHeader(view.Identity.ClusterId, view.Identity.MemberId, revision, view.Term.Value);
    }

    /// <summary>Reads the store on the caller's thread.</summary>
    /// <param name="read">Gets a snapshot, which is valid while it runs.</param>
    /// <exception cref="Client.TooManyRequestsException">All readers of the store are in use.</exception>
    /// <exception cref="Client.NodeStoppedException">The node stops or has stopped, perhaps because its store is damaged.</exception>
    /// <exception cref="Client.RequestTimeoutException">The node makes its store anew, and serves nothing.</exception>
    public TResult Read<TResult>(Func<ReadTransaction, TResult> read) => Read(Incarnation, read);

    /// <inheritdoc cref="Read{TResult}(Func{ReadTransaction, TResult})"/>
    /// <param name="incarnation">Whose store.</param>
    /// <param name="read">Gets a snapshot, which is valid while it runs.</param>
    public TResult Read<TResult>(NodeIncarnation incarnation, Func<ReadTransaction, TResult> read)
    {
        using ReadTransaction transaction = BeginRead(incarnation);
        return Read(incarnation, transaction, read);
    }

    /// <summary>Reads a snapshot that the caller holds, and fails as the other overloads do.</summary>
    public TResult Read<TResult>(
        NodeIncarnation incarnation, ReadTransaction transaction, Func<ReadTransaction, TResult> read)
    {
        try
        {
            TResult result = read(transaction);
            return incarnation.EndOfScans.IsCancellationRequested ? throw incarnation.IsOver() : result;
        }
        catch (Exception e) when (e is ObjectDisposedException
            || (e is StoreDamagedException or KeyspaceCorruptException && incarnation.Ended.IsCancellationRequested))
        {
            throw incarnation.IsOver(e);
        }
        catch (StoreDamagedException e)
        {
            throw StoppedBy(incarnation, e);
        }
    }

    /// <summary>A snapshot of the store, for whoever disposes it soon.</summary>
    /// <param name="incarnation">Whose store.</param>
    /// <exception cref="Client.TooManyRequestsException">All readers of the store are in use.</exception>
    /// <exception cref="Client.NodeStoppedException">The node has stopped, or stops now, because its store is damaged.</exception>
    /// <exception cref="Client.RequestTimeoutException">The node makes its store anew, and serves nothing.</exception>
    public ReadTransaction BeginRead(NodeIncarnation incarnation)
    {
        try
        {
            return incarnation.BeginRead();
        }
        catch (TooManyReadersException)
        {
            throw new Client.TooManyRequestsException($"{Settings.Store.ReadersMaximum} reads are in progress on this "
                + "node already (harmony.store.max-readers).");
        }
        catch (StoreDamagedException e)
        {
            throw StoppedBy(incarnation, e);
        }
    }

    /// <summary>
    /// A reader found a damaged page: stops the node, whose next start sets the store aside, and gives what to tell the reader. A store that is given up already is no reason to stop.
    /// </summary>
    /// <param name="incarnation">Whose store it is.</param>
    /// <param name="damage">What was found.</param>
    public Client.HarmonyException StoppedBy(NodeIncarnation incarnation, StoreDamagedException damage)
    {
        if (incarnation.FoundCorrupt.IsCancellationRequested)
        {
            return incarnation.IsOver(damage);
        }

        string finding = damage.IsUnreadable ? "cannot be read" : "is corrupt";
        _supervisor.Tell(new PartFailed($"The store {finding}", damage));
        return new Client.NodeStoppedException($"The node is stopping because its store {finding}: "
            + $"{damage.Message}", damage);
    }

    /// <summary>Waits until a read of the local store has the requested consistency.</summary>
    public Task ConfirmReadAsync(ReadConsistency consistency, TimeSpan timeout, CancellationToken cancellationToken)
    {
        ThrowIfStopped();
        return MayReadNow(consistency) ? Task.CompletedTask
            : consistency == ReadConsistency.Serializable ? Incarnation.ReleasedAsync(timeout, cancellationToken)
            : ReadIndexAsync(timeout, cancellationToken);
    }

    /// <summary>Whether a read may begin now without a question to anyone.</summary>
    /// <param name="consistency">What the read may be.</param>
    public bool MayReadNow(ReadConsistency consistency) => consistency switch
    {
        ReadConsistency.Serializable => !Incarnation.IsHeld,
        ReadConsistency.Lease => HoldsLease(),
        _ => Settings.Raft.LeaseReads == LeaseReadMode.On && HoldsLease(),
    };

    /// <summary>
    /// Whether this node leads by a lease that runs now, and has applied all that is committed: a snapshot begun after this is linearizable without a question to
    /// anyone (Raft dissertation, section 6.4.1). The clock is read after the call and after what the replica showed, and no other leader can have acknowledged
    /// anything before that moment. What another node may have shown of this leader's entries, this one told it to commit after it had shown the index here.
    /// </summary>
    private bool HoldsLease()
    {
        ReplicaView view = View;
        return view.LeaseUntil is { } until && Clock() < until && Incarnation.OpenFiles is { } files
            && files.Keyspace.AppliedIndex >= view.Commit.Value;
    }

    private void Publish(NodeIncarnation incarnation, ReplicaView view)
    {
        ReplicaView before = View;
        _gauges.Changed(before, view);
        if (before.Identity.IsBlank && !view.Identity.IsBlank && view.Configuration is null && !incarnation.LacksData)
        {
            // Its settings do not say that it joins, and yet the cluster was there before it: whoever is born with one knows the members.
            incarnation.HasJoined();
            CatchUp(incarnation);
        }

        Volatile.Write(ref _view, view);
        if (!view.IsHeld)
        {
            incarnation.Release();
        }

        if (view.Leader != before.Leader || (view.Term != before.Term && !view.Leader.IsNone))
        {
            LeaderChanged?.Invoke();
        }
    }

    // On the thread pool, because the caller may be the actor that has to respond.
    private void CatchUp(NodeIncarnation incarnation) => _ = Task.Run(async () =>
    {
        while (incarnation.LacksData && !incarnation.Ended.IsCancellationRequested)
        {
            try
            {
                await ReadIndexAsync(Settings.Limits.RequestTimeout, incarnation.Ended).ConfigureAwait(false);
            }
            catch (Exception e) when (e is Client.HarmonyException or OperationCanceledException)
            {
                // The node is not a member yet, or there is no quorum.
                await Task.Delay(CatchUpInterval).ConfigureAwait(false);
            }
        }
    });

    // A store that lacked data has caught up once a ReadIndex request of its own incarnation succeeds.
    private async Task ReadIndexAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        NodeIncarnation incarnation;
        do
        {
            incarnation = Incarnation;
            await Gateway.ReadIndexAsync(timeout, cancellationToken).ConfigureAwait(false);
        }
        while (incarnation != Incarnation);

        if (incarnation.LacksData)
        {
            incarnation.CaughtUp();
        }
    }

    // Monotonic: a wall clock that jumps must not start elections.
    private TimeSpan Clock() => TimeProvider.System.GetElapsedTime(_started);

    private NodeParts Parts(NodeIncarnation incarnation, ReplicaRestore restore)
    {
        NodeFiles files = incarnation.Files;
        files.AuthObserver = Auth;
        RaftSettings raft = Settings.Raft;
        ReplicaOptions options = Settings.ToReplicaOptions() with { Epoch = TimeProvider.System.GetUtcNow() - Clock() };
        var random = new SeededRandomSource(BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(8)));
        var tick = TimeSpan.FromMilliseconds(1);

        return new NodeParts(
            Log: () => LogActor.Props(files, Settings.LogStallThreshold),
            Storage: () => StorageActor.Props(files, Settings.Store, Settings.LogStallThreshold),
            Snapshots: () => SnapshotActor.Props(files, StoreEviction.IsAllowed(Settings), incarnation.Stopping),
            Members: () => MembershipActor.Props(() => View.Identity.ClusterId, Clock, _paths.Part("members")),
            Client: () => ClientActor.Props(Settings, () => View.Identity.ClusterId, Clock, _paths.Part("client"),
                () => incarnation.FoundCorrupt.IsCancellationRequested,
                () => View.Configuration?.Version ?? ClusterVersion.V1,
                batch => DeleteAdmission.Fits(this, batch)),
            Leases: client => LeaseActor.Props(
                new LeaseActorSettings(
                    new LessorOptions(Settings.LeaseCheckpointInterval, raft.ElectionTimeoutMaximum),
                    Settings.Limits, () => View.Identity.ClusterId, Clock, _paths.Part("leases"),
                    () => ReadLeases(files))
                {
                    WasFoundCorrupt = () => incarnation.FoundCorrupt.IsCancellationRequested,
                },
                client),
            Housekeeping: client => HousekeepingActor.Props(
                new HousekeepingSettings(Settings.Compaction, Settings.SessionsExpireAfter, Settings.HashCheck, Clock, files.BeginRead, Voters)
                {
                    Health = () => Health(incarnation),
                    Space = files.MeasureSpace,
                    QuotaBytes = Settings.Store.QuotaBytes,
                    UploadTimeout = Settings.UploadTimeout,
                    StopServing = () =>
                    {
                        Gateway.Suspend();
                        incarnation.StopServing();
                    },
                    Stopping = incarnation.Stopping,
                },
                client),
            Raft: parts => RaftActor.Props(new RaftActorSettings(
                now => new Replica(options, restore, random, now), Clock, tick, _paths.Part("raft"), parts,
                view => Publish(incarnation, view))
            {
                LateTickThreshold = raft.ElectionTimeoutMinimum / 2,
                CommitNoticeDelay = Settings.Raft.CommitNoticeDelay,
            }),
            Watch: storage => WatchActor.Props(files, storage, Settings.Watch.ProgressInterval, Settings.Watch.ToLimits()),
            Started: (parts, watch) =>
            {
                incarnation.Started(new NodeActors(parts, watch));
                Gateway.Connect(parts.Client);
            },
            Stopped: Stopped)
        {
            Stopping = incarnation.Stop,
            RebuildBlocker = RebuildBlocker,
            Rebuild = RebuildAsync,
            Cluster = !Settings.Discovery.IsOn ? null : raftActor => ClusterMembershipActor.Props(
                Settings.Discovery.Role,
                raftActor,
                nodes => new ClusterView(nodes, UsedBytes(files), _leave.IsLeaving)),
        };
    }

    private static long UsedBytes(NodeFiles files)
    {
        StoreStatistics store = files.ReadStatistics();
        return store.UsedPageCount * store.PageSizeBytes;
    }

    private static (LogIndex Applied, IReadOnlyList<(long Id, LeaseRecord Record)> Leases) ReadLeases(NodeFiles files)
    {
        using ReadTransaction read = files.BeginRead();
        return (new LogIndex(read.Mark), LeaseReader.All(read));
    }

    private MemberHealth Health(NodeIncarnation incarnation)
    {
        ReplicaView view = View;
        return new MemberHealth(
            view.IsDiskFull,
            incarnation.HasCorruptState,
            [.. view.Configuration?.Members.Select(m => m.Id.Value) ?? []]);
    }

    private (ulong Self, IReadOnlyCollection<ulong> Voters) Voters()
    {
        ReplicaView view = View;
        return (view.Identity.MemberId, [.. view.Configuration?.Members.Where(m => !m.IsLearner).Select(m => m.Id.Value) ?? []]);
    }

    private static (NodeFiles Files, ReplicaRestore Restore) Open(HarmonySettings settings, NodeLog log, string? peerProblem)
    {
        NodeFiles files = NodeFiles.Open(settings, new SystemDisk(), Guid.NewGuid, text => log.Recovery(LogLevel.Warning, text));
        try
        {
            ReplicaRestore restore = files.Restore(settings.Self);
            return peerProblem is null || restore.Configuration is not { Members.Count: > 1 } ? (files, restore) : throw new ConfigurationProblemException(peerProblem);
        }
        catch
        {
            files.Dispose();
            throw;
        }
    }

    private ReplicaView ViewOf(ReplicaRestore restore) => new(
        restore.Identity, null, restore.HardState.Term, MemberId.None, restore.LastIndex, restore.HardState.Commit,
        restore.Applied, restore.Configuration)
    {
        IsHeld = Settings.ToReplicaOptions().Holds(restore),
        Readiness = Settings.Discovery.IsOn ? Readiness.Starting : Readiness.Plain,
        Routes = Settings.Discovery.IsOn ? new Dictionary<MemberId, string>() : null,
    };

    // A store that has not caught up, or without content: it was damaged, never made durable, or is that of a member that has just come, as each may be that Akka.Cluster brings
    // together. The log may have it all, but does not say how much is committed.
    private static bool LacksData(HarmonySettings settings, NodeFiles files, ReplicaRestore restore) => files.CatchUp.IsSet
        || (restore.Applied == LogIndex.Zero && (restore.Identity.ClusterId != 0 || restore.Identity.Replaces != default || settings.Joins || settings.Discovery.IsOn));

    // A state unlike the others' is made anew from the log, or theirs: nothing else of the node is at fault. A second time soon after, something is.
    private string? RebuildBlocker(Exception failure)
    {
        if (failure is not (RejoinException or StoreEvictionException))
        {
            if (Settings.RefetchInterval is not { } interval || !StateDivergedException.IsCauseOf(failure))
            {
                return "";
            }

            TimeSpan now = Clock();
            if (_begunAnewAt is { } before && now - before < interval)
            {
                return $" The same happened {(now - before).TotalMinutes:F0} minutes ago, and the store was rebuilt "
                    + "then. Check this machine's memory and disk before you restart the node "
                    + "(harmony.recovery.refetch-interval).";
            }

            (_begunAnewAt, _divergence) = (now, failure);
        }

        Gateway.Suspend();
        _ending = _incarnation;
        _ending.Succeed();
        Volatile.Write(ref _incarnation, new NodeIncarnation(Settings.Limits.PendingRequestsMaximum));
        return null;
    }

    private Task<NodeParts> RebuildAsync(Exception failure)
    {
        Task<NodeParts> reopening = Task.Run(() => Reopen(failure));
        _reopening = reopening;
        return reopening;
    }

    // What a process does that ends and is started again: term, vote and log are read from the disk. Not after the device failed, which only a new process may forget (A17).
    private NodeParts Reopen(Exception failure)
    {
        NodeFiles ended = _ending!.Files;
        ended.NoteFailure(failure);

        // All parts have stopped: watchers were told of no later entry.
        ulong servesFrom = failure is RejoinException ? 0 : Math.Max(_ending.ServesFrom, ended.Keyspace.AppliedIndex);
        Gateway.Requeue();
        ended.Dispose();
        _ending.End(new Client.NodeStoppedException("The node has restarted in-process."));
        _ending = null;

        // Not sooner: a checkpoint may have been under way until the store was disposed.
        if (ended.DeviceFailure is { } device)
        {
            throw device;
        }

        (NodeFiles files, ReplicaRestore restore) = failure is StoreEvictionException
            ? StoreEviction.Run(new SystemDisk(), Settings.DataDirectory, () => Open(Settings, _log, PeerProblem))
            : Open(Settings, _log, PeerProblem);
        Volatile.Write(ref _view, ViewOf(restore));
        _incarnation.Opened(files, LacksData(Settings, files, restore), View.IsHeld, servesFrom);
        CatchUp(_incarnation);
        return Parts(_incarnation, restore);
    }

    private void Stopped(NodeStopReason reason)
    {
        if (_reopening.IsCompleted)
        {
            End(reason);
        }
        else
        {
            // It was stopped while the folder is opened again, by a thread that must come to its end first.
            _reopening.ContinueWith(_ => End(reason), TaskScheduler.Default);
        }
    }

    private void End(NodeStopReason reason)
    {
        _incarnation.Stop();
        _gauges.Dispose();
        NodeFiles? files = (_ending ?? _incarnation).OpenFiles;
        if (!reason.Failed && _reopening.Exception?.GetBaseException() is { } problem)
        {
            reason = new NodeStopReason($"The store could not be rebuilt: {problem.Message}", true, problem);
        }

        try
        {
            // After a failure nothing more is written: the next start recovers from what is durable. So it does when the node was stopped before its wrong store was set aside.
            if (_ending is not null || reason.Failed)
            {
                files?.NoteFailure(_ending is null ? reason.Failure : _divergence);
            }
            else
            {
                files?.Close();
            }
        }
        catch (IOException e)
        {
            reason = new NodeStopReason($"Closing the data directory failed: {e.Message}", true, e);
        }
        finally
        {
            files?.Dispose();
            reason = reason.Failed || !IsDowned
                ? reason
                : new NodeStopReason("Akka.Cluster has terminated this ActorSystem: the node was partitioned from the "
                    + "majority, or found no cluster to join.", true);
            _completion.TrySetResult(reason);
            var stopped = new Client.NodeStoppedException(reason.Reason, reason.Failure);
            Gateway.Stop(stopped);
            _ending?.End(stopped);
            _incarnation.End(stopped);
        }
    }
}
