using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Requests;

/// <summary>
/// Orders a node's requests, batches them, sends the batches to the leader, waits out elections up to each request's
/// deadline, and responds. A batch is forwarded once. If its outcome is unknown, its session requests go into a new
/// batch. On the leader it also takes the batches of other nodes.
/// </summary>
/// <remarks>
/// Pure, and not thread-safe. <c>ClientActor</c> and the simulator run this same class. The host sets <see cref="Now"/>
/// and <see cref="Node"/> before each event. It calls <see cref="Send"/> once it has no more requests at hand and at
/// <see cref="NextSendAt"/>, and <see cref="Tick"/> at each <see cref="TickInterval"/> unless <see cref="IsIdle"/>.
/// </remarks>
internal sealed class RequestBroker
{
    /// <summary>How often deadlines are checked.</summary>
    public static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(20);

    // The replica responds to every local proposal, whatever the outcome. Timing one out earlier would report an
    // unknown outcome for a batch that may still be cleanly rejected.
    private static readonly TimeSpan NoDeadline = TimeSpan.FromDays(3650);

    private readonly LimitSettings _limits;
    private readonly IBrokerOutput _output;
    private readonly IBrokerObserver? _observer;
    private readonly PendingWrites _writes;
    private readonly ReceivedBatches _received;
    private readonly PendingReads _reads;
    private readonly ulong _firstTicket;
    private LeaderKnown? _leader;
    private TimeSpan _sendFrom;
    private TimeSpan? _nextSendAt;
    private ulong _cluster;

    /// <summary>Creates a broker that knows no leader.</summary>
    /// <param name="limits">The node's limits.</param>
    /// <param name="raft">Its Raft settings.</param>
    /// <param name="maxResponseBytes">The most bytes of results in one response to another node.</param>
    /// <param name="firstTicket">Random, since a receipt may be for a batch from before a restart.</param>
    /// <param name="output">Executes its decisions.</param>
    /// <param name="observer">Learns what became of the requests.</param>
    public RequestBroker(
        LimitSettings limits,
        RaftSettings raft,
        int maxResponseBytes,
        ulong firstTicket,
        IBrokerOutput output,
        IBrokerObserver? observer = null)
    {
        _limits = limits;
        _firstTicket = firstTicket;
        _output = output;
        _observer = observer;

        // A batch is one log entry, so it must fit the log's entry limit, which follows from the request limit.
        var writeLimits = new PendingWriteLimits(
            limits.MaxWaitingWrites,
            limits.PendingBytesMaximum,
            limits.BatchCommandsMaximum,
            Math.Min(raft.AppendBytesMaximum, limits.RequestBytesMaximum + LimitSettings.RequestOverheadBytes),
            maxResponseBytes,
            2 * raft.ElectionTimeoutMaximum,
            Math.Max(Budgets.MinNodeWindow, 2 * raft.InflightBytesMaximum));
        _writes = new PendingWrites(writeLimits, output.Reply) { Failed = command => observer?.Failed(command, Now) };
        _received = new ReceivedBatches(writeLimits, output.Reply);
        _reads = new PendingReads(limits.PendingRequestsMaximum, 2 * raft.HeartbeatInterval, output.Reply);
    }

    /// <summary>The monotonic clock.</summary>
    public TimeSpan Now { get; set; }

    /// <summary>The node's state.</summary>
    public NodeFacts Node { get; set; } = new(0, ServingState.Current);

    /// <summary>Whether no request waits or is in flight.</summary>
    public bool IsIdle => _writes.IsEmpty && _received.IsEmpty && _reads.IsEmpty;

    /// <summary>Whether a write waits for <see cref="Send"/>.</summary>
    public bool HasUnsentWrites => _writes.AnyWaiting;

    /// <summary>When to call <see cref="Send"/> again, for writes that it has held back; null if it has not.</summary>
    public TimeSpan? NextSendAt => _nextSendAt;

    /// <summary>How many reads wait for a read index.</summary>
    public int WaitingReads => _reads.Count;

    private bool HoldsUserWrites => Node.Serving.Restore == RestoreWait.Majority;

    // A store that is behind would not apply the batch in time.
    private MemberId Committer => Node.Serving.Diverts ? MemberId.None : Node.Committer;

    /// <summary>Event: a write arrived. Its requester gets one <see cref="CommandResponse"/>.</summary>
    public void Submit(SubmitCommand write, object requester)
    {
        // Checked here, since a request may wait in the gateway while the member joins a restored cluster.
        if (write.ClusterId is { } cluster && cluster != Node.ClusterId)
        {
            _output.Reply(requester, Node.ClusterId == 0
                ? new CommandResponse(null, WriteOutcomes.NoLeader())
                : WriteOutcomes.Applied(new CommandResult { Refusal = CommandRefusal.SessionExpired }));
            return;
        }

        _writes.Add(new PendingCommand(write.Command, write.Bytes, requester, write.Timeout)
        {
            UsesSession = write.UsesSession,
            Lane = write.Lane,
            ArrivedAt = Now,
            Ticket = write.Ticket,
            Patience = write.Patience,
            CallerTimeout = write.ClientTimeout ?? TimeSpan.MaxValue,
            Cancellation = write.Cancellation,
            Activity = write.Activity,
        });
    }

    /// <summary>Event: a read arrived. Its requester gets one <see cref="ReadResponse"/>.</summary>
    public void Submit(SubmitRead read, object requester) => _reads.Add(requester, read, Now);

    /// <summary>Sends the batches and the ReadIndex request that are due.</summary>
    public void Send()
    {
        // Only a node without data outlives its cluster. Each batch names the cluster that its session belongs to.
        if (_cluster != 0 && Node.ClusterId != _cluster)
        {
            _writes.ClusterChanged();
            _received.Abandon();
        }

        _cluster = Node.ClusterId;
        _writes.HoldsUserWrites = HoldsUserWrites;
        _writes.Obstacles.Serving = Node.Serving;
        _writes.Session.RenewsLogin = Node.RenewsLogin;
        if (Node.Serving is { Stall: Stall.NeedsOperator, Damage: { } damage })
        {
            _writes.FailAll(damage);
        }

        _nextSendAt = null;
        while (_leader is { IsSelf: true } or { Address: not null }
            && _writes.AnyWaiting
            && Now >= _sendFrom
            && _writes.IsBatchDue(_leader, Now, out _nextSendAt)
            && _writes.TryTakeBatch(_leader, Now, out ulong batchId, out ulong after, out byte[] payload))
        {
            if (_leader.IsSelf)
            {
                _output.Propose(batchId, payload, default, new BatchPlace(this, batchId, after) { IsOwn = true });
            }
            else
            {
                _output.Forward(
                    new ForwardedBatch(_cluster, batchId, payload) { After = after, Ticket = TicketOf(batchId) },
                    _leader.Address!);
            }
        }

        SendReads();
    }

    /// <summary>Sends the ReadIndex request, if one is due.</summary>
    public void SendReads()
    {
        if (_leader is not null && _reads.TryAsk(Now, out ulong requestId))
        {
            _output.ReadIndex(requestId);
        }
    }

    /// <summary>Event: the leader, or the lack of one, has changed.</summary>
    public void ChangeLeader(LeaderKnown leader)
    {
        _leader = leader;
        _sendFrom = TimeSpan.Zero;
        _writes.Obstacles.HasLeader = leader.IsSelf || leader.Address is not null;
        if (_writes.Obstacles.HasLeader)
        {
            _writes.LeaderChanged(leader);
            _reads.LeaderChanged();
        }

        Send();
    }

    /// <summary>Event: the local replica has an outcome for a batch.</summary>
    public void Complete(CompleteBatchEffect done) => Complete(done.BatchId, done.Outcome, done.Results, done.Times);

    /// <summary>Event: the leader has responded to a batch.</summary>
    public void Complete(ForwardedBatchResponse done) => Complete(done.BatchId, done.Outcome, done.Results, null);

    /// <summary>Event: this follower has applied a batch that it forwarded.</summary>
    public void Complete(CompleteForwardedEffect done)
    {
        if (Node.Serving.Mode != ServingMode.Corrupt)
        {
            Complete(done.Ticket - _firstTicket, BatchOutcome.Applied, done.Results, null);
        }
    }

    /// <summary>Event: a read index is applied, or was refused. Call <see cref="SendReads"/> soon after.</summary>
    public void Complete(CompleteReadEffect done)
    {
        if (_reads.Complete(done.RequestId, done.Confirmed) is { } oldest)
        {
            _observer?.Confirmed(oldest.ArrivedAt, oldest.AskedAt, done.IndexKnownAt, Now);
        }
    }

    /// <summary>Event: another node's batch arrived. Its sender gets a <see cref="ForwardedBatchResponse"/>.</summary>
    public void TakeForwarded(ForwardedBatch batch, object sender)
    {
        if (_leader is not { IsSelf: true } || batch.ClusterId != Node.ClusterId
            || Node.Serving.Mode == ServingMode.Corrupt || HoldsUserWrites)
        {
            Reject(sender, batch.BatchId, BatchOutcome.NotTaken);
        }
        else if (CommandLimits.BatchProblem(batch.Payload, _limits, Node.ClusterVersion) is { } problem)
        {
            // It would go into the log of every member, so it is validated as strictly as what a client sends.
            _observer?.Rejected(sender, problem);
            Reject(sender, batch.BatchId, BatchOutcome.Invalid);
        }
        else if (_received.HasRoomFor(batch.Payload.Length))
        {
            ulong batchId = _writes.NextBatchId();
            _received.Add(batchId, sender, batch.BatchId, batch.Payload.Length, Now, _limits.RequestTimeout);
            var place = new BatchPlace(sender, batch.BatchId, batch.After)
            {
                Ticket = Committer.IsNone ? null : batch.Ticket,
            };
            _output.Propose(batchId, batch.Payload, default, place);
        }
        else
        {
            Reject(sender, batch.BatchId, BatchOutcome.Overloaded);
        }
    }

    /// <summary>
    /// Event: this node has decided something as the leader. That is valid only in its term (R39), so it is never
    /// forwarded, and the replica checks the term again. The sender gets a <see cref="ForwardedBatchResponse"/>.
    /// </summary>
    public void TakeDecision(Term term, ulong senderBatchId, ReadOnlyMemory<byte> payload, object sender)
    {
        if (_leader is { IsSelf: true } && _leader.Term == term)
        {
            ulong batchId = _writes.NextBatchId();
            _received.Add(batchId, sender, senderBatchId, payload.Length, Now, NoDeadline);
            _output.Propose(batchId, payload, term, null);
        }
        else
        {
            Reject(sender, senderBatchId, BatchOutcome.NotTaken);
        }
    }

    /// <summary>Event: time has passed.</summary>
    public void Tick()
    {
        _writes.Obstacles.WhyUnserved = Node.WhyUnserved;
        _writes.ReceivedAt = Node.ReceivedAt;
        if (Node.IsLoginRejected)
        {
            _writes.RejectOutdatedLogins();
        }

        _writes.Expire(Now);
        _received.Expire(Now);
        _observer?.Waiting(_writes.Lines, Now);

        // A store that is behind is logged once, and is not the leader's fault.
        bool diverts = Node.Serving.Diverts;
        if (_reads.Expire(Now, diverts) is { } arrivedAt && (!diverts || _leader?.Address is null))
        {
            _observer?.Unconfirmed(arrivedAt, Now);
        }

        Send();
    }

    /// <summary>Event: the node stops. All requests fail.</summary>
    public void Stop()
    {
        _writes.Stop();
        _received.Abandon();
        _reads.Stop();
    }

    // Only writes of keys and streams are delegated: the leader acts on the other commands when it acknowledges them.
    private BatchTicket? TicketOf(ulong batchId) =>
        !Committer.IsNone && _writes.Find(batchId)!.Commands.All(static c => OperationTable.IsPlainWrite(c.Command))
            ? new BatchTicket(Committer, _firstTicket + batchId)
            : null;

    private void Complete(ulong batchId, BatchOutcome outcome, IReadOnlyList<CommandResult> results, BatchTimes? times)
    {
        if (outcome == BatchOutcome.Applied && (_writes.Find(batchId) ?? _received.Find(batchId)) is { } batch)
        {
            _writes.Measure(batchId, batch, Now);
            _observer?.Applied(batch, results, times, Now);
        }

        _writes.Complete(batchId, outcome, results);
        _received.Complete(batchId, outcome, results);
        if (outcome is BatchOutcome.NotTaken or BatchOutcome.Overloaded)
        {
            // The cause will not pass at once. Without a pause, each new request would resend all waiting ones.
            _sendFrom = Now + TickInterval;
        }
    }

    private void Reject(object sender, ulong batchId, BatchOutcome outcome) =>
        _output.Reply(sender, new ForwardedBatchResponse(batchId, outcome, []));
}
