using Google.Protobuf;
using HarmonyDB.Actors;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;

namespace HarmonyDB.Simulation;

/// <summary>
/// Runs a node's <see cref="RequestBroker"/> as ClientActor does, and checks that the replica responds once to each of
/// its requests.
/// </summary>
internal sealed class BrokerHost : IBrokerOutput, ISpaceAdmission
{
    private const int BatchesBetweenCompactions = 32;
    private const int RevisionsKept = 64;

    private readonly ClusterSimulation _simulation;
    private readonly SimulatedNode _node;
    private readonly SimulatedRandom _random;
    private readonly RequestBroker _broker;
    private readonly SpaceGate _gate;
    private readonly Dictionary<ulong, ReadOnlyMemory<byte>> _proposed = [];
    private readonly HashSet<ulong> _asked = [];
    private (MemberId Leader, Term Term) _seen;
    private LeaderKnown? _announced;
    private TaskCompletionSource<SpaceVerdict>? _verdict;
    private bool _isSpaceShort;
    private int _batchesSinceCompaction;
    private TimeSpan _sendAt;
    private bool _isGathering;
    private bool _isTicking;

    /// <summary>Creates the broker of a node that has just started.</summary>
    public BrokerHost(
        ClusterSimulation simulation, SimulatedNode node, NodeSettings settings, SimulatedRandom random)
    {
        (_simulation, _node, _random) = (simulation, node, random);
        Clients = new ClientConnections(simulation, node, random);
        LoadSettings load = simulation.Settings.Load;
        _broker = new RequestBroker(
            settings.Limits with { BatchCommandsMaximum = load.BatchCommandsMaximum },
            settings.Raft with
            {
                AppendBytesMaximum = SimulatedSettings.EntryBytesMaximum,
                HeartbeatInterval = simulation.Settings.Raft.HeartbeatInterval,

                // The broker resends after two election timeouts.
                ElectionTimeoutMaximum = new TimeSpan(load.RepeatTicks / 2),
            },
            maxResponseBytes: int.MaxValue,
            firstTicket: random.NextUInt64() >> 1,
            this);
        _gate = new SpaceGate(
            this,
            Propose,
            _broker.Complete,
            _ => _node.Schedule(_simulation.Now + _random.Ticks(0, 1), EventKind.SpaceChecked));
    }

    public ClientConnections Clients { get; }

    /// <summary>Whether the replica has yet to respond to a batch or a ReadIndex request.</summary>
    public bool AwaitsReplica => _proposed.Count + _asked.Count > 0;

    /// <summary>Lets the broker take the clients' requests and send, after more had time to arrive.</summary>
    public void Gather()
    {
        if (!_isGathering)
        {
            _isGathering = true;
            _node.Schedule(_simulation.Now + _random.Ticks(0, 1), EventKind.HandOver);
        }
    }

    /// <summary>Called after each event of the replica. The broker learns of a new leader a moment later.</summary>
    public void WatchLeader()
    {
        if (_node.Raft is { } raft && _seen != (raft.Leader, raft.Term))
        {
            _seen = (raft.Leader, raft.Term);
            Gather();
        }
    }

    /// <summary>Handles an event of the broker.</summary>
    public void Handle(in SimulatedEvent happening)
    {
        _broker.Now = _node.Clock.At(_simulation.Now);
        switch (happening)
        {
            case { Kind: EventKind.HandOver }:
                _isGathering = false;
                Announce(DescribeNode());
                Clients.HandOver(_broker);
                _broker.Send();
                CompactIfDue();
                break;
            case { Kind: EventKind.BrokerTick }:
                _isTicking = false;
                if (!_broker.IsIdle)
                {
                    Announce(DescribeNode());
                    _broker.Tick();
                }

                break;
            case { Kind: EventKind.SpaceChecked }:
                _verdict!.SetResult(new(_random.Chance(900) ? SpaceDecision.Admit : SpaceDecision.Reject));
                _gate.Advance(_broker.Now);
                AfterOutcome();
                break;
            case { Payload: BrokerMessage { Content: ForwardedBatch batch } message }:
                DescribeNode();
                _broker.TakeForwarded(batch, message.Origin);
                break;
            case { Payload: BrokerMessage { Content: ForwardedBatchResponse response } message }
                when message.Origin == this:
                _broker.Complete(response);
                AfterOutcome();
                break;
        }

        if (_broker.NextSendAt is { } sendAt && sendAt != _sendAt)
        {
            _sendAt = sendAt;
            _node.Schedule(_node.Clock.WhenReached(sendAt), EventKind.HandOver);
        }

        if (!_isTicking && !_broker.IsIdle)
        {
            _isTicking = true;
            _node.Schedule(_node.Clock.WhenReached(_broker.Now + RequestBroker.TickInterval), EventKind.BrokerTick);
        }
    }

    /// <summary>Takes the replica's outcome of a batch or a read.</summary>
    public void Complete(ReplicaEffect effect)
    {
        _broker.Now = _node.Clock.At(_simulation.Now);
        switch (effect)
        {
            case CompleteBatchEffect done:
                Check(done);
                _broker.Complete(_gate.Complete(done));
                break;
            case CompleteForwardedEffect done:
                _simulation.DelegatedCount++;
                _broker.Complete(done);
                break;
            case CompleteReadEffect done:
                ClusterChecks.Require(
                    _asked.Remove(done.RequestId), _node, $"it answers read {done.RequestId}, which is not open");
                _broker.Complete(done);
                _broker.SendReads();
                break;
        }

        AfterOutcome();
    }

    void IBrokerOutput.Reply(object requester, object response)
    {
        switch (response)
        {
            case CommandResponse written:
                Clients.Answer((WriteAttempt)requester, written);
                break;
            case ReadResponse read:
                Clients.Answer(requester as ClientOperation, read);
                break;
            case ForwardedBatchResponse outcome when requester is BrokerHost origin:
                _simulation.Network.Send(_node.Number, origin._node.Number, new BrokerMessage(origin, outcome));
                break;
        }
    }

    void IBrokerOutput.Propose(ulong batchId, ReadOnlyMemory<byte> payload, Term onlyIn, BatchPlace? place) =>
        _gate.Add(new ProposeBatch(batchId, payload) { OnlyIn = onlyIn, Place = place }, _broker.Now);

    void IBrokerOutput.Forward(ForwardedBatch batch, string leaderAddress) =>
        _simulation.Network.Send(_node.Number, _simulation.NumberAt(leaderAddress), new BrokerMessage(this, batch));

    void IBrokerOutput.ReadIndex(ulong requestId)
    {
        _asked.Add(requestId);
        Tell(replica => replica.ReadIndex(requestId, _node.Clock.At(_simulation.Now)));
    }

    ValueTask<SpaceVerdict> ISpaceAdmission.JudgeAsync(ReadOnlyMemory<byte> batch, long pendingBytes) =>
        _isSpaceShort ? new((_verdict = new()).Task) : new(new SpaceVerdict(SpaceDecision.Admit));

    private void Propose(ProposeBatch batch)
    {
        _batchesSinceCompaction++;
        _proposed.Add(batch.BatchId, batch.Payload);
        Tell(replica => replica.Propose(batch.BatchId, batch.Payload, batch.OnlyIn, batch.Place));
    }

    private void Tell(Action<Replica> request) => _node.Schedule(_simulation.Now, EventKind.Request, payload: request);

    private ReplicaView DescribeNode()
    {
        ReplicaView view = _node.View;
        _broker.Node = new NodeFacts(
            view.Identity.ClusterId,
            _broker.Node.Serving.Next(StoreCondition.Complete, view, restoresIfEmpty: false),
            view.Configuration?.Version ?? ClusterVersion.V1,
            _simulation.Settings.DelegatesCommits ? new MemberId(view.Identity.MemberId) : MemberId.None);
        _isSpaceShort = view.IsDiskFull || view.QuorumRoomBytes is not null;
        return view;
    }

    private void Announce(ReplicaView view)
    {
        var leader = new LeaderKnown(view.IsLeader, view.LeaderAddress, view.Term);
        if (leader != _announced)
        {
            _announced = leader;
            _broker.ChangeLeader(leader);
        }
    }

    private void AfterOutcome()
    {
        if (_broker.HasUnsentWrites)
        {
            Gather();
        }
    }

    // As a leader's housekeeping does: old revisions would otherwise be most of what every snapshot carries.
    private void CompactIfDue()
    {
        if (_batchesSinceCompaction >= BatchesBetweenCompactions)
        {
            _batchesSinceCompaction = 0;
            var compact = new CompactCommand { Revision = Math.Max(1, _node.Files!.Keyspace.Revision - RevisionsKept) };
            var batch = new CommandBatch { Commands = { new Command { Compact = compact } } };
            _broker.TakeDecision(_announced!.Term, 0, batch.ToByteArray(), _node);
        }
    }

    // A broker passes on only the first result of a command, so the others are compared here.
    private void Check(CompleteBatchEffect done)
    {
        bool isOpen = _proposed.Remove(done.BatchId, out ReadOnlyMemory<byte> payload);
        ClusterChecks.Require(isOpen, _node, $"it answers batch {done.BatchId}, which is not open");
        if (done.Outcome == BatchOutcome.Applied)
        {
            var commands = CommandBatch.Parser.ParseFrom(payload.Span).Commands;
            int count = done.Results.Count;
            ClusterChecks.Require(count == commands.Count, _node, $"it has {count} of {commands.Count} results");
            for (int i = 0; i < count; i++)
            {
                _simulation.Attempts.Of(commands[i])?.Observe(done.Results[i]);
            }
        }
    }
}
