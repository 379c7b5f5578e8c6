using Akka.Actor;
using HarmonyDB.Configuration;
using HarmonyDB.Dispatch;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Actors;

/// <summary>
/// The request router. It orders requests, batches those in its mailbox, sends the batches to the leader (local, or the
/// leading node's ClientActor), waits out elections up to each request's deadline, and responds. A batch is forwarded
/// once. If its outcome is unknown, its session requests go into a new batch.
/// </summary>
internal sealed class ClientActor : ReceiveActor, IWithTimers
{
    private const int FewReads = 4;

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(20);

    // RaftActor responds to every local proposal, whatever the outcome. Timing one out earlier would report an unknown
    // outcome for a batch that may still be cleanly rejected.
    private static readonly TimeSpan NoDeadline = TimeSpan.FromDays(3650);

    private readonly LimitSettings _limits;
    private readonly Func<ulong> _clusterId;
    private readonly Func<TimeSpan> _clock;
    private readonly Func<string, ICanTell> _peerLocator;
    private readonly Func<bool> _wasFoundCorrupt;
    private readonly Func<int> _clusterVersion;
    private readonly Func<ReadOnlyMemory<byte>, Task<bool>> _fits;
    private readonly Func<bool> _holdsWrites;
    private readonly Func<MemberId> _committer;
    private readonly PendingWrites _writes;
    private readonly PendingReads _reads;
    private readonly SlowOperations _slow;
    private readonly NodeLog _log = NodeLog.Of(Context);
    private readonly Queue<ProposeBatch> _admitting = new();

    // Added to a batch's number for its ticket. A receipt may be for a batch from before a restart.
    private readonly ulong _firstTicket = (ulong)Random.Shared.NextInt64();
    private HeldReads? _heldReads;
    private Func<bool>? _isDiverting;
    private LeaderKnown? _leader;

    // The leader's ClientActor, which is cheaper to reach than a name. It serves one batch, so a retry goes by name.
    private IActorRef? _lastResponder;
    private ulong? _firstBatchToLeader;
    private IActorRef _raft = ActorRefs.Nobody;
    private TimeSpan _sendFrom;
    private ulong _cluster;
    private bool _gathering;
    private bool _ticking;

    /// <summary>Creates the actor.</summary>
    /// <param name="settings">Limits and raft settings.</param>
    /// <param name="clusterId">The cluster this node belongs to, 0 before the bootstrap.</param>
    /// <param name="clock">The monotonic clock.</param>
    /// <param name="peerLocator">Finds the ClientActor at a peer's remoting address.</param>
    /// <param name="wasFoundCorrupt">
    /// Whether this node's state was found corrupt. Other nodes then get no results from it.
    /// </param>
    /// <param name="clusterVersion">The cluster version at the end of this node's log.</param>
    /// <param name="fits">Whether this node, as the leader, has space for the deletes of a batch.</param>
    /// <param name="holdsWrites">Whether users' writes wait for a majority, after an automatic restore.</param>
    /// <param name="committer">This member, if it takes part in delegated commits; otherwise none.</param>
    public ClientActor(
        HarmonySettings settings,
        Func<ulong> clusterId,
        Func<TimeSpan> clock,
        Func<string, ICanTell> peerLocator,
        Func<bool> wasFoundCorrupt,
        Func<int> clusterVersion,
        Func<ReadOnlyMemory<byte>, Task<bool>> fits,
        Func<bool> holdsWrites,
        Func<MemberId> committer)
    {
        _committer = committer;
        _holdsWrites = holdsWrites;
        _fits = fits;
        _clusterVersion = clusterVersion;
        _limits = settings.Limits;
        _clusterId = clusterId;
        _clock = clock;
        _peerLocator = peerLocator;
        _wasFoundCorrupt = wasFoundCorrupt;
        _slow = new SlowOperations(_log, settings.SlowOperationThreshold);

        // A batch is one log entry, so it must fit the log's entry limit, which follows from the request limit.
        int batchBytesMaximum = Math.Min(
            settings.Raft.AppendBytesMaximum, _limits.RequestBytesMaximum + LimitSettings.RequestOverheadBytes);
        _writes = new PendingWrites(new PendingWriteLimits(
            _limits.PendingRequestsMaximum, _limits.PendingBytesMaximum, _limits.BatchCommandsMaximum,
            batchBytesMaximum,
            RemotingFrames.MaxResponseBytes(Context.System.Settings.Config, _limits),
            2 * settings.Raft.ElectionTimeoutMaximum))
        {
            Failed = command => _slow.Failed(command, _clock()),
        };
        _reads = new PendingReads(_limits.PendingRequestsMaximum, 2 * settings.Raft.HeartbeatInterval);

        Receive<SubmitCommand>(submit =>
        {
            (Sender as WaitingCall)?.Uncount();
            TimeSpan now = _clock();
            _writes.Add(new PendingCommand(submit.Command, submit.Bytes, Sender, now + submit.Timeout)
            {
                UsesSession = submit.UsesSession,
                ArrivedAt = now,
                Activity = submit.Activity,
            });
            ScheduleSend();
        });
        Receive<SubmitRead>(submit =>
        {
            (Sender as WaitingCall)?.Uncount();
            _heldReads ??= (Sender as WaitingCall)?.Gateway.HeldReads;
            _isDiverting ??= (Sender as WaitingCall)?.Gateway.IsDiverting;
            _reads.Add(Sender, _clock(), submit.Timeout);
            ScheduleSend();
        });
        Receive<Gathered>(_ => SendBatches());
        Receive<LeaderKnown>(ChangeLeader);
        Receive<CompleteBatchEffect>(
            response => Complete(response.BatchId, response.Outcome, response.Results, response.Times));
        Receive<CompleteReadEffect>(CompleteReads);
        Receive<HeldReads>(_ => ReleaseReads(_clock()));
        Receive<ForwardedBatch>(TakeForwarded);
        Receive<ProposeInTerm>(TakeOwn);
        Receive<ForwardedBatchResponse>(response =>
        {
            _lastResponder = response.BatchId >= _firstBatchToLeader ? Sender : null;
            Complete(response.BatchId, response.Outcome, response.Results, null);
        });
        Receive<CompleteForwardedEffect>(own =>
        {
            if (!_wasFoundCorrupt())
            {
                Complete(own.Ticket - _firstTicket, BatchOutcome.Applied, own.Results, null);
            }
        });
        Receive<AdmissionChecked>(admission => Admit(admission.Fits));
        Receive<ClockTick>(_ => Tick());
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Props with the dispatcher this actor needs.</summary>
    public static Props Props(
        HarmonySettings settings,
        Func<ulong> clusterId,
        Func<TimeSpan> clock,
        Func<string, ICanTell> peerLocator,
        Func<bool>? wasFoundCorrupt = null,
        Func<int>? clusterVersion = null,
        Func<ReadOnlyMemory<byte>, Task<bool>>? fits = null,
        Func<bool>? holdsWrites = null,
        Func<MemberId>? committer = null)
    {
        committer ??= () => MemberId.None;
        holdsWrites ??= () => false;
        fits ??= _ => Task.FromResult(true);
        wasFoundCorrupt ??= () => false;
        clusterVersion ??= () => ClusterVersion.Newest;
        return Akka.Actor.Props
            .Create(() => new ClientActor(
                settings, clusterId, clock, peerLocator, wasFoundCorrupt, clusterVersion, fits, holdsWrites, committer))
            .WithDispatcher(NodeDispatchers.Client);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _writes.Stop();
        TakeHeldReads(_clock());
        _reads.Stop();
    }

    // The timer runs only while there are deadlines, so an idle node does not wake up.
    private void KeepTime()
    {
        if (!_ticking)
        {
            _ticking = true;
            Timers.StartSingleTimer("tick", ClockTick.Instance, TickInterval);
        }
    }

    private void ScheduleSend()
    {
        KeepTime();
        if (!_gathering)
        {
            // The marker returns after all requests already in the mailbox, so they share a batch.
            _gathering = true;
            Self.Tell(Gathered.Instance);
        }
    }

    private void SendBatches()
    {
        _gathering = false;
        NoteCluster();
        _writes.HoldsUserWrites = _holdsWrites();
        if (_leader is { } leader)
        {
            while (_writes.AnyWaiting
                && _clock() >= _sendFrom
                && (leader.IsSelf || leader.Address is not null)
                && _writes.IsBatchDue(leader, _clock())
                && _writes.TryTakeBatch(leader, _clock(), out ulong batchId, out ulong after, out byte[] payload))
            {
                if (leader.IsSelf)
                {
                    var place = new BatchPlace(Self, batchId, after) { IsOwn = true };
                    Propose(new ProposeBatch(batchId, payload) { Place = place });
                }
                else
                {
                    Forward(new ForwardedBatch(_cluster, batchId, payload) { After = after }, leader.Address!);
                }
            }

            RequestReadIndex(_clock());
        }
    }

    private void Forward(ForwardedBatch batch, string leader)
    {
        if (_committer() is { IsNone: false } self
            && _writes.Find(batch.BatchId)!.Commands.All(static c => OperationTable.IsPlainWrite(c.Command)))
        {
            batch = batch with { Ticket = new BatchTicket(self, _firstTicket + batch.BatchId) };
        }

        (_lastResponder ?? _peerLocator(leader)).Tell(batch, Self);
        _lastResponder = null;
        _firstBatchToLeader ??= batch.BatchId;
    }

    // Only a node without data outlives its cluster. Each batch names the cluster that its session belongs to.
    private void NoteCluster()
    {
        ulong cluster = _clusterId();
        if (_cluster != 0 && cluster != _cluster)
        {
            _writes.ClusterChanged();
        }

        _cluster = cluster;
    }

    private void ChangeLeader(LeaderKnown leader)
    {
        _raft = Sender;
        (_leader, _lastResponder, _firstBatchToLeader) = (leader, null, null);
        _sendFrom = TimeSpan.Zero;
        if (leader.IsSelf || leader.Address is not null)
        {
            _writes.LeaderChanged(leader);
            _reads.LeaderChanged();
        }

        SendBatches();
    }

    // Only the leader knows the times of a batch's stages.
    private void Complete(ulong batchId, BatchOutcome outcome, IReadOnlyList<CommandResult> results, BatchTimes? times)
    {
        if (outcome == BatchOutcome.Applied && _writes.Find(batchId) is { } batch)
        {
            TimeSpan now = _clock();
            _writes.RoundTrip = now - batch.SentAt;
            _slow.Applied(batch, results, times, now);
            NodeActivities.Applied(batch, times, now);
        }

        _writes.Complete(batchId, outcome, results);
        if (outcome == BatchOutcome.NotTaken)
        {
            // A node that does not lead will not lead at once. Without a pause, each new request would resend all
            // waiting ones.
            _sendFrom = _clock() + TickInterval;
        }

        if (_writes.AnyWaiting)
        {
            ScheduleSend();
        }
    }

    private void CompleteReads(CompleteReadEffect response)
    {
        TimeSpan now = _clock();
        bool isBusy = _reads.Count > FewReads;
        if (_reads.Complete(response.RequestId, response.Confirmed) is { } oldest)
        {
            _slow.Confirmed(oldest.ArrivedAt, oldest.AskedAt, response.IndexKnownAt, now);
        }

        if (isBusy && _heldReads is not null)
        {
            // Callers often read again at once. They then share one request with the held reads, instead of two.
            _heldReads.NotifyAfterCallers(Self);
        }
        else
        {
            ReleaseReads(now);
        }
    }

    private void ReleaseReads(TimeSpan now)
    {
        TakeHeldReads(now);
        RequestReadIndex(now);
    }

    // Reads are held until after the response, and at most until the next tick.
    private void RequestReadIndex(TimeSpan now)
    {
        if (_reads.TryAsk(now, out ulong requestId))
        {
            _heldReads?.Hold();
            KeepTime();
            _raft.Tell(new AskReadIndex(requestId));
        }
    }

    private void TakeHeldReads(TimeSpan now)
    {
        while (_heldReads?.TryRelease() is { } call)
        {
            call.Uncount();
            _reads.Add(call, now, call.Request.Timeout);
        }
    }

    private void TakeForwarded(ForwardedBatch forwarded)
    {
        if (_leader is not { IsSelf: true } leader || forwarded.ClusterId != _clusterId() || _wasFoundCorrupt()
            || _holdsWrites())
        {
            Sender.Tell(new ForwardedBatchResponse(forwarded.BatchId, BatchOutcome.NotTaken, []));
            return;
        }

        if (!IsValid(forwarded.Payload))
        {
            Sender.Tell(new ForwardedBatchResponse(forwarded.BatchId, BatchOutcome.Invalid, []));
            return;
        }

        if (!_writes.TryTrack(
            Sender, forwarded.BatchId, forwarded.Payload.Length, _clock(), _limits.RequestTimeout, leader,
            out ulong batchId))
        {
            Sender.Tell(new ForwardedBatchResponse(forwarded.BatchId, BatchOutcome.Overloaded, []));
            return;
        }

        KeepTime();
        var place = new BatchPlace(Sender, forwarded.BatchId, forwarded.After)
        {
            Ticket = _committer().IsNone ? null : forwarded.Ticket,
        };
        Propose(new ProposeBatch(batchId, forwarded.Payload) { Place = place });
    }

    // A leader's decision is valid only in its own term (R39). It is never forwarded, and RaftActor checks the term
    // again.
    private void TakeOwn(ProposeInTerm own)
    {
        if (_leader is { IsSelf: true } leader && leader.Term == own.Term
            && _writes.TryTrack(
                Sender, own.BatchId, own.Payload.Length, _clock(), NoDeadline, leader, out ulong batchId))
        {
            KeepTime();
            Propose(new ProposeBatch(batchId, own.Payload) { OnlyIn = own.Term });
        }
        else
        {
            Sender.Tell(new ForwardedBatchResponse(own.BatchId, BatchOutcome.NotTaken, []));
        }
    }

    // Every batch of a leader passes here, whichever node it comes from.
    private void Propose(ProposeBatch batch)
    {
        _admitting.Enqueue(batch);
        if (_admitting.Count == 1)
        {
            Admit(_fits(batch.Payload));
        }
    }

    // A check that reads the disk completes on another thread. Later batches wait for it, to keep their order.
    private void Admit(Task<bool> fits)
    {
        while (fits.IsCompleted)
        {
            ProposeBatch batch = _admitting.Dequeue();
            if (fits.GetAwaiter().GetResult())
            {
                _raft.Tell(batch);
            }
            else
            {
                Self.Tell(new CompleteBatchEffect(batch.BatchId, BatchOutcome.DiskFull, []));
            }

            if (!_admitting.TryPeek(out ProposeBatch? next))
            {
                return;
            }

            fits = _fits(next.Payload);
        }

        fits.ContinueWith(static done => new AdmissionChecked(done), TaskScheduler.Default).PipeTo(Self);
    }

    // What a peer sends goes into the log of every member, so it is validated here as strictly as what a client sends.
    private bool IsValid(ReadOnlyMemory<byte> payload)
    {
        string? problem = CommandLimits.BatchProblem(payload.Span, _limits, _clusterVersion());
        if (problem is not null)
        {
            _log.BatchRefused(Sender.Path, problem);
        }

        return problem is null;
    }

    private void Tick()
    {
        TimeSpan now = _clock();
        _ticking = false;
        _writes.Expire(now);
        TakeHeldReads(now);

        // A store that is behind is logged once, and is not the leader's fault.
        if (_reads.Expire(now) is { } arrivedAt && (_isDiverting?.Invoke() != true || _leader?.Address is null))
        {
            _slow.Unconfirmed(arrivedAt, now);
        }

        _slow.Tick(now);
        SendBatches();
        if (!_writes.IsEmpty || !_reads.IsEmpty || _slow.IsPending)
        {
            KeepTime();
        }
    }

    private sealed record AdmissionChecked(Task<bool> Fits) : ILocalMessage;
}
