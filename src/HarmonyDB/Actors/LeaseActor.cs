using Akka.Actor;
using Akka.Event;
using Google.Protobuf;
using HarmonyDB.Configuration;
using HarmonyDB.Dispatch;
using HarmonyDB.Keyspace;
using HarmonyDB.Leases;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Actors;

/// <summary>
/// Forwards lease requests to the leader and, on the leader, times all leases. No lease is renewed, reported or revoked
/// until a read index has shown that this node leads in the term that its timers belong to. Its proposals are for that
/// term only (R39).
/// </summary>
internal sealed class LeaseActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(20);

    // A scheduler cannot set a timer for 285 years. An early tick does nothing.
    private static readonly TimeSpan DelayMaximum = TimeSpan.FromHours(1);

    private static readonly TimeSpan ForbiddenRetryInterval = TimeSpan.FromSeconds(5);

    private readonly LeaseActorSettings _settings;
    private readonly IActorRef _client;
    private readonly Lessor _lessor;
    private readonly LeaseRequests<IActorRef> _requests;
    private readonly PendingLeaseRequests _pending;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    // Transfers that wait for the leases' remaining times to be replicated. MembershipActor has few at a time.
    private readonly List<(IActorRef Raft, ProposeTransfer Transfer, TimeSpan Deadline)> _transfers = [];
    private LeaderKnown? _leader;
    private Term _proving;
    private LogIndex _promotedAt;
    private ulong _lastProposal;
    private bool _isMarkerQueued;
    private TimeSpan _proveFrom;
    private TimeSpan _tickAt = TimeSpan.MaxValue;

    /// <summary>Creates the actor.</summary>
    /// <param name="settings">What it needs.</param>
    /// <param name="client">The ClientActor of this node.</param>
    public LeaseActor(LeaseActorSettings settings, IActorRef client)
    {
        _settings = settings;
        _client = client;
        _lessor = new Lessor(settings.Lessor, Measure);
        _requests = new LeaseRequests<IActorRef>(_lessor, settings.Limits.PendingRequestsMaximum);
        _pending = new PendingLeaseRequests(
            settings.Limits.PendingRequestsMaximum, 2 * settings.Lessor.FailoverExtension);

        On<AskLease>(ask =>
        {
            _pending.Add(Sender, ask.Lease, ask.Renews, Now + ask.Timeout);
            ScheduleSend();
        });
        On<Gathered>(_ => SendRequests());
        On<LeaseResponses>(Complete);
        On<LeaseQuestions>(TakeForwarded);
        On<LeaderKnown>(ChangeLeader);
        On<LeasesChanged>(Changed);
        On<ReadResponse>(Proved);
        On<ForwardedBatchResponse>(Settled);
        On<PrepareTransfer>(prepare =>
        {
            _lessor.CheckpointAll(Now);
            _transfers.Add((Sender, prepare.Transfer, Now + settings.Lessor.FailoverExtension));
        });
        On<ClockTick>(_ => Tick());
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => _settings.Clock();

    private bool Leads => _leader is { IsSelf: true };

    /// <summary>Props with the dispatcher this actor needs.</summary>
    public static Props Props(LeaseActorSettings settings, IActorRef client) =>
        Akka.Actor.Props.Create(() => new LeaseActor(settings, client)).WithDispatcher(NodeDispatchers.Leases);

    /// <inheritdoc/>
    protected override void PostStop() => _pending.Stop();

    private void On<TEvent>(Action<TEvent> handle) => Receive<TEvent>(received =>
    {
        handle(received);
        Prove();
        SendResponses();
        ReleaseTransfers();
        KeepTime();
    });

    private void ScheduleSend()
    {
        if (!_isMarkerQueued)
        {
            // The marker returns after all requests already in the mailbox, so they share a message.
            _isMarkerQueued = true;
            Self.Tell(Gathered.Instance);
        }
    }

    private void SendRequests()
    {
        _isMarkerQueued = false;
        TimeSpan now = Now;
        while (_leader is { } leader && (leader.IsSelf || leader.Address is not null)
            && _pending.Take(now) is { Count: > 0 } requests)
        {
            if (!leader.IsSelf)
            {
                _settings.PeerLocator(leader.Address!).Tell(new LeaseQuestions(_settings.ClusterId(), requests), Self);
                continue;
            }

            foreach (LeaseQuestion request in requests)
            {
                _requests.Ask(Self, request, now);
            }
        }
    }

    private void TakeForwarded(LeaseQuestions requests)
    {
        if (!Leads || requests.ClusterId != _settings.ClusterId())
        {
            Sender.Tell(new LeaseResponses(
                [.. requests.Questions.Select(q => new LeaseResponse(q.Id, LeaseOutcome.NotLeader, 0, default))]));
            return;
        }

        TimeSpan now = Now;
        foreach (LeaseQuestion request in requests.Questions)
        {
            _requests.Ask(Sender, request, now);
        }
    }

    private void Complete(LeaseResponses responses)
    {
        foreach (LeaseResponse response in responses.Answers)
        {
            _pending.Complete(response);
        }
    }

    private void ChangeLeader(LeaderKnown leader)
    {
        bool isSameTerm = Leads && leader.IsSelf && leader.Term == _leader!.Term;
        if (Leads && !isSameTerm)
        {
            _lessor.Demote();
            _requests.LeadershipLost();
        }

        bool isNew = _leader?.Term != leader.Term || _leader.Address != leader.Address
            || _leader.IsSelf != leader.IsSelf;
        _leader = leader;
        if (isNew && (leader.IsSelf || leader.Address is not null))
        {
            _pending.LeaderChanged();
        }

        SendRequests();
    }

    private void Changed(LeasesChanged changed)
    {
        if (!_lessor.IsPromoted)
        {
            // Promotion reads all that was applied before.
            return;
        }

        TimeSpan now = Now;
        foreach (AppliedEntry entry in changed.Entries.Where(e => e.Index > _promotedAt))
        {
            foreach (LeaseChange change in entry.LeaseChanges)
            {
                _requests.Changed(change, now);
            }
        }
    }

    // One proof runs at a time. It starts when a request waits, when a lease is due, and once after each election.
    private void Prove()
    {
        if (Leads && _proving == default && Now >= _proveFrom
            && (!_lessor.IsPromoted || _requests.NeedsProof || _lessor.IsDue(Now)))
        {
            _proving = _leader!.Term;
            _requests.ProofBegun();
            _client.Tell(new SubmitRead(_settings.Limits.RequestTimeout));
        }
    }

    // A leader learns that it lost its term before it can learn of another leader's confirmation. So if the term is
    // unchanged since the request, the quorum confirmed this leadership.
    private void Proved(ReadResponse response)
    {
        Term proved = _proving;
        _proving = default;
        if (!Leads || _leader!.Term != proved)
        {
            _requests.NotProved();
            return;
        }

        TimeSpan now = Now;
        if (response.Failure is not null || _settings.WasFoundCorrupt() || !(_lessor.IsPromoted || TryPromote(now)))
        {
            _proveFrom = now + TickInterval;
            _requests.NotProved();
            return;
        }

        _requests.Proved(now);
        if (_lessor.TakeProposal(now) is { } proposal)
        {
            _client.Tell(new ProposeInTerm(proved, ++_lastProposal, proposal.ToByteArray()));
        }
    }

    private bool TryPromote(TimeSpan now)
    {
        try
        {
            (_promotedAt, IReadOnlyList<(long Id, LeaseRecord Record)> leases) = _settings.ReadLeases();
            _lessor.Promote(leases, now);
            _log.Debug("Timing {0} leases in term {1}", leases.Count, _leader!.Term);
            return true;
        }
        catch (StoreDamagedException damage)
        {
            _settings.ReportDamage(damage);
            return false;
        }
        catch (TooManyReadersException)
        {
            // Clients hold all of the store's readers for the moment.
            return false;
        }
    }

    private LeaseSize Measure(long lease)
    {
        try
        {
            return _settings.MeasureLease(lease, _settings.Lessor.StepSize);
        }
        catch (Exception e) when (e is TooManyReadersException or StoreDamagedException)
        {
            // A lease of unknown size fills the step.
            return _settings.Lessor.StepSize;
        }
    }

    // A proposal that was not rejected is in this leader's log: it will be applied, or the leadership ends.
    private void Settled(ForwardedBatchResponse response)
    {
        if (_lessor.IsPromoted && response.BatchId == _lastProposal)
        {
            // No lease is revoked while an alarm or a full disk forbids it. The proposal is retried periodically.
            bool isUnknown = response.Outcome == BatchOutcome.Unknown;
            if (isUnknown || response.Outcome == BatchOutcome.DiskFull
                || response.Results.Any(r => r.Refusal == CommandRefusal.Corrupt))
            {
                _lessor.PostponeRevokes(Now + ForbiddenRetryInterval, mayStillBeRevoked: isUnknown);
            }

            _requests.Settled(response.Outcome is BatchOutcome.Applied or BatchOutcome.Unknown, Now);
        }
    }

    private void Tick()
    {
        _tickAt = TimeSpan.MaxValue;
        _pending.Expire(Now);
        SendRequests();
    }

    private void SendResponses()
    {
        foreach ((IActorRef requester, LeaseResponses responses) in _requests.TakeResponses())
        {
            if (requester.Equals(Self))
            {
                Complete(responses);
            }
            else
            {
                requester.Tell(responses, Self);
            }
        }
    }

    // A transfer does not wait for checkpoints that cannot be replicated in time. Those leases just live longer.
    private void ReleaseTransfers()
    {
        if (_transfers.Count > 0 && (!_lessor.IsPromoted || _lessor.IsSettled(Now) || _transfers[0].Deadline <= Now))
        {
            _transfers.ForEach(waiting => waiting.Raft.Tell(waiting.Transfer));
            _transfers.Clear();
        }
    }

    // One timer, for the next deadline: a lease that is due, a waiting request, or the retry of a proof.
    private void KeepTime()
    {
        TimeSpan now = Now;
        TimeSpan next = _pending.IsEmpty && _transfers.Count == 0 ? TimeSpan.MaxValue : now + TickInterval;
        if (Leads && _proving == default)
        {
            // Due leases also wait until a failed proof may be retried.
            TimeSpan due = _lessor.IsPromoted && !_requests.NeedsProof && _lessor.NextDeadline > _proveFrom
                ? _lessor.NextDeadline
                : _proveFrom;
            next = due < next ? due : next;
        }

        if (next < _tickAt)
        {
            _tickAt = next;
            TimeSpan delay = next - now;
            Timers.StartSingleTimer(
                "tick",
                ClockTick.Instance,
                delay < TimeSpan.Zero ? TimeSpan.Zero : delay < DelayMaximum ? delay : DelayMaximum);
        }
    }
}

/// <summary>What a <see cref="LeaseActor"/> needs.</summary>
/// <param name="Lessor">The lessor's settings.</param>
/// <param name="Limits">How much may wait, and how long.</param>
/// <param name="ClusterId">The cluster this node belongs to, 0 before the bootstrap.</param>
/// <param name="Clock">The monotonic clock.</param>
/// <param name="PeerLocator">Finds the LeaseActor at a peer's remoting address.</param>
/// <param name="ReadLeases">
/// Reads all leases of the replicated state, and the index of the last entry applied to it.
/// </param>
internal sealed record LeaseActorSettings(
    LessorOptions Lessor,
    LimitSettings Limits,
    Func<ulong> ClusterId,
    Func<TimeSpan> Clock,
    Func<string, ICanTell> PeerLocator,
    Func<(LogIndex Applied, IReadOnlyList<(long Id, LeaseRecord Record)> Leases)> ReadLeases)
{
    /// <summary>Takes a corrupt page that a read has met.</summary>
    public Action<StoreDamagedException> ReportDamage { get; init; } = _ => { };

    /// <summary>
    /// Whether this node's state was found corrupt. From then on it neither reports nor revokes leases.
    /// </summary>
    public Func<bool> WasFoundCorrupt { get; init; } = () => false;

    /// <summary>Measures the keys of a lease in the replicated state, up to a limit.</summary>
    public Func<long, LeaseSize, LeaseSize> MeasureLease { get; init; } = (_, _) => default;
}
