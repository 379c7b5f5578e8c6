using Akka.Actor;
using HarmonyDB.Dispatch;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Actors;

/// <summary>
/// Sends membership changes to the leader, local or remote, retries while another change is in progress, and responds
/// by the deadline. A change that was forwarded is never resent. It makes no quorum decisions.
/// </summary>
internal sealed class MembershipActor : ReplicaPartActor, IWithTimers
{
    private const int PendingMaximum = 256;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(50);

    // A leader that removes itself transfers leadership at once, so the new leader may be known before the response
    // arrives.
    private static readonly TimeSpan LateResponseTimeout = TimeSpan.FromMilliseconds(500);

    private readonly Func<ulong> _clusterId;
    private readonly Func<TimeSpan> _clock;
    private readonly Func<string, ICanTell> _peerLocator;
    private readonly Dictionary<ulong, Pending> _pending = [];
    private readonly NodeLog _log = NodeLog.Of(Context);
    private LeaderKnown? _leader;
    private IActorRef _raft = ActorRefs.Nobody;
    private ulong _lastId;

    /// <summary>Creates the actor.</summary>
    /// <param name="clusterId">The cluster this node belongs to, 0 before the bootstrap.</param>
    /// <param name="clock">The monotonic clock.</param>
    /// <param name="peerLocator">Finds the MembershipActor at a peer's remoting address.</param>
    public MembershipActor(Func<ulong> clusterId, Func<TimeSpan> clock, Func<string, ICanTell> peerLocator)
    {
        _clusterId = clusterId;
        _clock = clock;
        _peerLocator = peerLocator;
        Receive<SubmitChange>(submit => Add(new Pending(submit, Sender, null, 0, _clock() + submit.Timeout)));
        Receive<SubmitTransfer>(submit => Add(new Pending(submit, Sender, null, 0, _clock() + submit.Timeout)));
        Receive<ForwardedChange>(TakeForwarded);
        Receive<CompleteChangeEffect>(response =>
            Complete(response.ChangeId, new ChangeResponse(response.Outcome, response.Member, response.Configuration)));
        Receive<ForwardedChangeResponse>(response =>
            Complete(response.ChangeId, new ChangeResponse(response.Outcome, response.Member, response.Configuration)));
        Receive<LeaderKnown>(leader =>
        {
            _leader = leader;
            _raft = Sender;
            SendAllToLeader();
        });
        Receive<ClockTick>(_ => Tick());
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Props of the actor.</summary>
    public static Props Props(Func<ulong> clusterId, Func<TimeSpan> clock, Func<string, ICanTell> peerLocator) =>
        Akka.Actor.Props.Create(() => new MembershipActor(clusterId, clock, peerLocator))
            .WithMailbox(NodeDispatchers.Mailbox);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        foreach (Pending pending in _pending.Values)
        {
            Respond(pending, new ChangeResponse(
                pending.SentTo is null ? ChangeOutcome.NotTaken : ChangeOutcome.Unknown, default, null));
        }
    }

    private void Add(Pending pending)
    {
        if (_pending.Count >= PendingMaximum)
        {
            Respond(pending, new ChangeResponse(ChangeOutcome.Busy, default, null));
            return;
        }

        _pending.Add(++_lastId, pending);
        SendToLeader(_lastId, pending);
        Timers.StartSingleTimer("tick", ClockTick.Instance, RetryInterval);
    }

    private void TakeForwarded(ForwardedChange forwarded)
    {
        if (forwarded.ClusterId != _clusterId() || _leader is not { IsSelf: true })
        {
            Sender.Tell(new ForwardedChangeResponse(forwarded.ChangeId, ChangeOutcome.NotTaken, default, null));
            return;
        }

        _log.ChangeForwarded(Sender.Path.Address, forwarded.Change);
        Add(new Pending(
            new SubmitChange(forwarded.Change, TimeSpan.Zero), ActorRefs.Nobody, Sender, forwarded.ChangeId, _clock()));
    }

    private void SendAllToLeader()
    {
        foreach ((ulong id, Pending pending) in _pending.ToArray())
        {
            if (pending.SentTo is not null && !pending.SentTo.IsSelf && pending.SentTo != _leader
                && _leader is not { IsSelf: false, Address: null })
            {
                // The leader has changed. The outcome is unknown unless the previous leader still responds.
                _pending[id] = pending with { Deadline = Earlier(pending.Deadline, _clock() + LateResponseTimeout) };
            }
            else
            {
                SendToLeader(id, pending);
            }
        }
    }

    private void SendToLeader(ulong id, Pending pending)
    {
        if (pending.SentTo is not null || _leader is not { } leader || (!leader.IsSelf && leader.Address is null))
        {
            return;
        }

        switch (pending.Request)
        {
            case SubmitTransfer transfer when leader.IsSelf:
                _raft.Tell(new PrepareTransfer(new ProposeTransfer(id, transfer.Target)));
                break;
            case SubmitTransfer:
                _pending.Remove(id);
                Respond(pending, new ChangeResponse(ChangeOutcome.NotTaken, default, null));
                return;
            case SubmitChange { Change: TransferLeadership transfer } when leader.IsSelf:
                _raft.Tell(new PrepareTransfer(new ProposeTransfer(id, transfer.Member)));
                break;
            case SubmitChange change when leader.IsSelf:
                _raft.Tell(new ProposeChange(id, change.Change));
                break;
            case SubmitChange change:
                _peerLocator(leader.Address!).Tell(new ForwardedChange(_clusterId(), id, change.Change), Self);
                break;
        }

        _pending[id] = pending with { SentTo = leader };
    }

    private void Complete(ulong id, ChangeResponse response)
    {
        if (!_pending.TryGetValue(id, out Pending? pending))
        {
            return;
        }

        bool again = response.Outcome is ChangeOutcome.Busy or ChangeOutcome.NotTaken
            && pending.Origin is null
            && _clock() < pending.Deadline
            && !(pending.Request is SubmitTransfer && response.Outcome == ChangeOutcome.NotTaken);
        if (again)
        {
            // Nothing happened, so the next tick sends it again.
            _pending[id] = pending with { SentTo = null, LastOutcome = response.Outcome };
        }
        else
        {
            _pending.Remove(id);
            Respond(pending, response);
        }
    }

    private void Tick()
    {
        TimeSpan now = _clock();
        foreach ((ulong id, Pending pending) in _pending.ToArray())
        {
            if (pending.Origin is null && now >= pending.Deadline)
            {
                _pending.Remove(id);
                Respond(pending, new ChangeResponse(
                    pending.SentTo is null ? pending.LastOutcome : ChangeOutcome.Unknown, default, null));
            }
            else
            {
                SendToLeader(id, pending);
            }
        }

        if (_pending.Count > 0)
        {
            Timers.StartSingleTimer("tick", ClockTick.Instance, RetryInterval);
        }
    }

    private static TimeSpan Earlier(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static void Respond(Pending pending, ChangeResponse response)
    {
        if (pending.Origin is not null)
        {
            pending.Origin.Tell(new ForwardedChangeResponse(
                pending.OriginId, response.Outcome, response.Member, response.Configuration));
        }
        else
        {
            pending.Requester.Tell(response);
        }
    }

    private sealed record Pending(
        object Request, IActorRef Requester, IActorRef? Origin, ulong OriginId, TimeSpan Deadline)
    {
        /// <summary>The leader that it was sent to; null while it is unsent.</summary>
        public LeaderKnown? SentTo { get; init; }

        /// <summary>The outcome of the previous attempt, if that was rejected.</summary>
        public ChangeOutcome LastOutcome { get; init; } = ChangeOutcome.NotTaken;
    }
}
