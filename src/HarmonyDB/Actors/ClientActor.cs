using Akka.Actor;
using HarmonyDB.Configuration;
using HarmonyDB.Dispatch;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Actors;

/// <summary>Owns the <see cref="RequestBroker"/>: gives it the messages and the time, and sends its output.</summary>
internal sealed class ClientActor : ReplicaPartActor, IWithTimers, IBrokerOutput
{
    private const int FewReads = 4;

    private readonly IClientHost _host;
    private readonly RequestBroker _broker;
    private readonly SlowOperations _slow;
    private readonly SpaceGate? _gate;
    private readonly ActorTimer _sendTimer = new(Context, new SendDue());

    // The leader's ClientActor, which is cheaper to reach than a name. It serves one batch, so a retry goes by name.
    private IActorRef? _lastResponder;
    private ulong? _firstBatchToLeader;
    private IActorRef _raft = ActorRefs.Nobody;
    private TimeSpan? _sendAt;
    private bool _isGathering;
    private bool _isTicking;

    /// <summary>Creates the actor.</summary>
    public ClientActor(NodeSettings settings, IClientHost host)
    {
        _host = host;
        _slow = new SlowOperations(NodeLog.Of(Context), settings.SlowOperationThreshold);
        _broker = new RequestBroker(
            settings.Limits,
            settings.Raft,
            RemotingFrames.MaxResponseBytes(Context.System.Settings.Config, settings.Limits),
            (ulong)Random.Shared.NextInt64(),
            this,
            _slow);
        _gate = host.Space is { } space
            ? new SpaceGate(
                space, batch => _raft.Tell(batch), refused => Self.Tell(new CoreMessage(refused)), WakeAfter)
            : null;

        OnRequest<SubmitCommand>(_broker.Submit);
        OnRequest<SubmitRead>(_broker.Submit);
        On<Gathered>(_ =>
        {
            _isGathering = false;
            _broker.Send();
        });
        On<SendDue>(_ =>
        {
            _sendAt = null;
            _broker.Send();
        });
        OnOutcome<CompleteBatchEffect>(done =>
        {
            _broker.Complete(_gate!.Complete(done));
            _gate.Advance(_broker.Now);
        });
        On<CompleteReadEffect>(CompleteReads);
        On<HeldReads>(_ => ReleaseReads());
        On<ForwardedBatch>(batch => _broker.TakeForwarded(batch, Sender));
        OnOutcome<ForwardedBatchResponse>(response =>
        {
            _lastResponder = response.BatchId >= _firstBatchToLeader ? Sender : null;
            _broker.Complete(response);
        });
        OnOutcome<CompleteForwardedEffect>(_broker.Complete);
        On<ProposeInTerm>(own => _broker.TakeDecision(own.Term, own.BatchId, own.Payload, Sender));
        On<SpaceChecked>(_ => _gate!.Advance(_broker.Now));
        On<LeaderKnown>(leader =>
        {
            _raft = Sender;
            _lastResponder = null;
            _firstBatchToLeader = null;
            _broker.ChangeLeader(leader);
        });
        On<ClockTick>(_ =>
        {
            _isTicking = false;
            TakeHeldReads();
            _gate?.Advance(_broker.Now);
            _broker.Tick();
            _slow.Tick(_broker.Now);
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Props with the dispatcher this actor needs.</summary>
    public static Props Props(NodeSettings settings, IClientHost host) =>
        Akka.Actor.Props.Create(() => new ClientActor(settings, host)).WithDispatcher(NodeDispatchers.Client);

    void IBrokerOutput.Reply(object requester, object response) => ((IActorRef)requester).Tell(response, Self);

    void IBrokerOutput.Propose(ulong batchId, ReadOnlyMemory<byte> payload, Term onlyIn, BatchPlace? place) =>
        _gate!.Add(new ProposeBatch(batchId, payload) { OnlyIn = onlyIn, Place = place }, _broker.Now);

    void IBrokerOutput.Forward(ForwardedBatch batch, string leaderAddress)
    {
        (_lastResponder ?? _host.Locate(leaderAddress)).Tell(batch, Self);
        _lastResponder = null;
        _firstBatchToLeader ??= batch.BatchId;
    }

    // New reads are held until after the response, and at most until the next tick.
    void IBrokerOutput.ReadIndex(ulong requestId)
    {
        _host.HeldReads.Hold();
        _raft.Tell(new AskReadIndex(requestId));
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _broker.Now = _host.Clock();
        _sendTimer.Cancel();
        TakeHeldReads();
        _broker.Stop();
    }

    private void On<TEvent>(Action<TEvent> handle) => Receive<TEvent>(received =>
    {
        _broker.Now = _host.Clock();
        _broker.Node = _host.Describe(_broker.Now);
        handle(received);
        SetSendTimer(_broker.NextSendAt);

        // The timer runs only while there are deadlines, so an idle node does not wake up.
        if (!_isTicking && (!_broker.IsIdle || _slow.IsPending || _gate is { IsIdle: false }))
        {
            _isTicking = true;
            Timers.StartSingleTimer("tick", ClockTick.Instance, RequestBroker.TickInterval);
        }
    });

    private void OnRequest<TRequest>(Action<TRequest, object> submit)
        where TRequest : ClientRequest => On<TRequest>(request =>
        {
            submit(request, Sender);
            Gather();
        });

    private void OnOutcome<TOutcome>(Action<TOutcome> complete) => On<TOutcome>(outcome =>
    {
        complete(outcome);
        if (_broker.HasUnsentWrites)
        {
            Gather();
        }
    });

    // The marker returns after all requests already in the mailbox, so they share a batch.
    private void Gather()
    {
        if (!_isGathering)
        {
            _isGathering = true;
            Self.Tell(Gathered.Instance);
        }
    }

    private void SetSendTimer(TimeSpan? time)
    {
        if (time == _sendAt)
        {
            return;
        }

        _sendAt = time;
        if (time is { } at)
        {
            _sendTimer.Set(at - _broker.Now);
        }
        else
        {
            _sendTimer.Cancel();
        }
    }

    private void CompleteReads(CompleteReadEffect response)
    {
        bool isBusy = _broker.WaitingReads > FewReads;
        _broker.Complete(response);
        if (isBusy)
        {
            // Callers often read again at once. They then share one request with the held reads, instead of two.
            _host.HeldReads.NotifyAfterCallers(Self);
        }
        else
        {
            ReleaseReads();
        }
    }

    private void ReleaseReads()
    {
        TakeHeldReads();
        _broker.SendReads();
    }

    private void TakeHeldReads()
    {
        while (_host.HeldReads.TryRelease() is { } call)
        {
            _broker.Submit((SubmitRead)call.Request, call);
        }
    }

    private void WakeAfter(Task check)
    {
        IActorRef self = Self;
        check.ContinueWith(
            _ => self.Tell(new SpaceChecked(), ActorRefs.NoSender),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    private sealed record SendDue : ILocalMessage;

    private sealed record SpaceChecked : ILocalMessage;
}
