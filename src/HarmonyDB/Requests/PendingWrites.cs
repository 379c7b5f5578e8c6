using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>
/// A node's writes between its clients and the leader. Waiting writes may be sent to any leader. Writes in flight are
/// never resent unless they belong to the node's session; those are retried until their deadline and applied once
/// (R54). It has no clock of its own.
/// </summary>
internal sealed class PendingWrites
{
    // What protobuf adds to a command or a result inside a batch, with room to spare.
    private const int CommandOverheadBytes = 8;

    private readonly PendingWriteLimits _limits;
    private readonly Action<object, object> _reply;
    private readonly Permits<PendingCommand> _permits;
    private readonly Dictionary<ulong, InflightBatch> _inflight = [];
    private readonly ProposalOrder _order = new();
    private readonly BatchGathering _gathering = new();
    private int _inflightCommands;
    private bool _awaitsLogin;
    private ulong _lastBatchId;
    private TimeSpan _lastBatchAt;
    private (ulong BatchId, TimeSpan At) _lastApplied;
    private TimeSpan _roundTrip = TimeSpan.MaxValue;

    /// <summary>Creates an empty set.</summary>
    public PendingWrites(PendingWriteLimits limits, Action<object, object> reply)
    {
        _limits = limits;
        _reply = reply;
        _permits = new(Budgets.MinNodeWindow, limits.MaxWindowSize, Refuse);
        Session = new SessionLine(_permits);
    }

    /// <summary>The node's session.</summary>
    public SessionLine Session { get; }

    /// <summary>What the errors of its writes say.</summary>
    public WriteObstacles Obstacles { get; } = new();

    /// <summary>Called for each command of a client that fails.</summary>
    public Action<PendingCommand>? Failed { get; init; }

    /// <summary>Whether no write is waiting or in flight.</summary>
    public bool IsEmpty => !AnyWaiting && _inflight.Count == 0 && Session.Waiting.Count == 0;

    /// <summary>Whether a command waits for a leader.</summary>
    public bool AnyWaiting => WaitingCount > 0;

    /// <summary>Whether users' writes stay queued, while the commands that keep the cluster running pass.</summary>
    public bool HoldsUserWrites { get; set; }

    /// <summary>
    /// When a server last reported that it is still receiving this node's batches. The time until a batch is resent
    /// counts from then.
    /// </summary>
    public TimeSpan ReceivedAt { get; set; }

    /// <inheritdoc cref="Permits{T}.Lines"/>
    public IReadOnlyList<WaitingLine<PendingCommand>> Lines => _permits.Lines;

    private int WaitingCount => _permits.Count;

    private long WaitingBytes => _permits.Weight - ((long)WaitingCount * Budgets.CommandWeight);

    /// <summary>Whether the waiting commands go to a leader now. A full batch gains nothing by waiting.</summary>
    /// <param name="leader">The current leader.</param>
    /// <param name="now">The time.</param>
    /// <param name="heldUntil">When to ask again; null if the next event or tick is soon enough.</param>
    public bool IsBatchDue(LeaderKnown leader, TimeSpan now, out TimeSpan? heldUntil)
    {
        bool cannotWait = WaitingCount >= _limits.BatchCommandsMaximum || WaitingBytes >= _limits.BatchBytesMaximum
            || now - _lastBatchAt >= Batching.MaxPause;
        bool isDue = cannotWait || Batching.IsWorthBatch(WaitingCount, _inflightCommands, _roundTrip)
            || (!leader.IsSelf && Batching.IsForwardingDue(_inflight.Count, now - _lastBatchAt));
        heldUntil = isDue && !cannotWait ? _gathering.Hold(WaitingCount, WaitingBytes, _inflightCommands, now) : null;
        return isDue && heldUntil is null;
    }

    /// <summary>Queues a command. <see cref="RequestGateway"/> has counted its memory.</summary>
    public void Add(PendingCommand command)
    {
        _gathering.Arrived();
        _permits.Add(command);
    }

    /// <summary>Builds the next batch for a leader from the waiting commands.</summary>
    /// <param name="leader">The current leader.</param>
    /// <param name="now">The time.</param>
    /// <param name="batchId">The batch's number.</param>
    /// <param name="after">The batch that the leader must have accepted first; 0 for none.</param>
    /// <param name="payload">The batch.</param>
    /// <returns>False if no waiting command can be sent now.</returns>
    public bool TryTakeBatch(LeaderKnown leader, TimeSpan now, out ulong batchId, out ulong after, out byte[] payload)
    {
        batchId = 0;
        after = _order.Newest;
        payload = [];
        if (_permits.TryBegin(now, HoldsUserWrites ? Lane.Upkeep : default) is not { } permit || _order.MustWait)
        {
            return false;
        }

        var batch = new CommandBatch();
        var commands = new List<PendingCommand>();
        int bytes = 0;
        while (commands.Count < _limits.BatchCommandsMaximum && Session.PrepareFirst(permit) is { } command)
        {
            int size = command.Bytes + CommandOverheadBytes;
            if (commands.Count > 0
                && (bytes + size > _limits.BatchBytesMaximum || command.NeedsOwnBatch || commands[0].NeedsOwnBatch))
            {
                break;
            }

            bytes += size;
            _permits.Grant(permit, command);
            command.SendCount++;
            Session.Number(command);
            batch.Commands.Add(command.Command);
            commands.Add(command);
        }

        if (commands.Count == 0)
        {
            return false;
        }

        InflightState state = InitialState(leader, commands);
        int doublings = state == InflightState.Repeatable ? Math.Min(commands.Max(c => c.SendCount) - 1, 6) : 0;
        batchId = NextBatchId();
        _inflight[batchId] = new InflightBatch(commands, commands.Max(c => c.Deadline), leader, bytes, now)
        {
            After = after,
            Permit = permit,
            State = state,
            MaxSilence = _limits.RepeatAfter * (1 << doublings),
        };
        _inflightCommands += commands.Count;
        _lastBatchAt = now;
        _gathering.Sent(_inflight[batchId]);
        if (state != InflightState.Unrepeatable)
        {
            _order.Begin(batchId);
        }

        payload = WireWriter.ToBytes(batch);
        return true;
    }

    /// <summary>Takes a batch number. <see cref="ReceivedBatches"/> share the sequence.</summary>
    public ulong NextBatchId() => ++_lastBatchId;

    /// <summary>The batch in flight with this id; null if there is none.</summary>
    public InflightBatch? Find(ulong batchId) => _inflight.GetValueOrDefault(batchId);

    /// <summary>
    /// Records the round trip of a batch that was applied, for batching and for the window. Call it before the batch is
    /// completed.
    /// </summary>
    public void Measure(ulong batchId, SentBatch batch, TimeSpan now)
    {
        _roundTrip = now - batch.SentAt;
        if (batch is InflightBatch { Permit: var permit })
        {
            _lastApplied = (batchId, now);
            Obstacles.IsLeaderOverloaded = false;
            _permits.Measure(permit, now);
            _gathering.Applied(batch, now);
        }
    }

    /// <summary>
    /// Processes a leader's outcome for a batch. Unknown and late ids are ignored: their commands are complete or have
    /// been resent.
    /// </summary>
    public void Complete(ulong batchId, BatchOutcome outcome, IReadOnlyList<CommandResult> results) =>
        Complete(batchId, outcome, results, mayRepeat: true);

    /// <summary>
    /// The leader has changed. Batches that the previous remote leader has not responded to have an unknown outcome.
    /// </summary>
    public void LeaderChanged(LeaderKnown leader)
    {
        Obstacles.IsLeaderOverloaded = false;
        ulong[] lost =
        [
            .. _inflight.Where(b => b.Value.State != InflightState.Proposed && b.Value.SentTo != leader)
                .Select(b => b.Key),
        ];
        foreach (ulong batchId in lost)
        {
            Complete(batchId, BatchOutcome.Unknown, []);
        }

        foreach (InflightBatch own in _inflight.Values.Where(b => b.SentTo != leader))
        {
            _permits.Release(own.Permit);

            // This node may not have rejected yet the batches that it got as the previous leader.
            _order.NoteRequeued();
        }
    }

    /// <summary>
    /// Another cluster has replaced the old one, and may or may not have the writes that were in flight. Those fail.
    /// The others continue in a new session.
    /// </summary>
    public void ClusterChanged()
    {
        foreach (ulong batchId in _inflight.Keys.ToArray())
        {
            Complete(batchId, BatchOutcome.Unknown, [], mayRepeat: false);
        }

        PendingCommand[] waiting = TakeAllWaiting();
        foreach (PendingCommand command in waiting)
        {
            if (command.SendCount > 0 || command.IsRegistration || command.HasCallersSession)
            {
                Fail(command, WriteOutcomes.Unknown());
            }

            command.Command.Session = null;
        }

        Session.Become(0);
        Requeue(waiting);
    }

    /// <summary>Fails the commands that are past their deadline, and resends overdue ones where that is safe.</summary>
    public void Expire(TimeSpan now)
    {
        _permits.Expire(now);
        Session.Waiting.TakeExpired(now, c => c.Deadline <= now).ForEach(c => Refuse(c, isHeld: false));
        foreach (InflightBatch batch in _inflight.Values.Where(b => b.NextDeadline <= now))
        {
            // The others of its batch may have more time.
            foreach (PendingCommand command in batch.Commands.Where(c => !c.IsRegistration && c.Deadline <= now))
            {
                Fail(command, WriteOutcomes.Unanswered(Obstacles.WhyUnserved));
            }

            batch.NextDeadline = InflightBatch.NextAfter(batch.Commands, now);
        }

        ulong[] late =
            [.. _inflight.Where(b => b.Value.Deadline <= now || b.Value.IsCompletedElsewhere).Select(b => b.Key)];
        foreach (ulong batchId in late)
        {
            Complete(batchId, BatchOutcome.Unknown, [], mayRepeat: false);
        }

        foreach ((ulong batchId, InflightBatch batch) in _inflight)
        {
            // A batch is only queued for as long as earlier ones are applied.
            bool isQueued = _lastApplied.BatchId < batchId && _lastApplied.At > batch.SentAt;
            TimeSpan since = isQueued ? _lastApplied.At : batch.SentAt;
            TimeSpan silence = now - (ReceivedAt > since ? ReceivedAt : since);
            if (silence >= batch.MaxSilence && batch.State == InflightState.Repeatable)
            {
                _order.End(batchId);
                Repeat(batch);
            }
            else if (silence >= batch.MaxSilence && batch.State == InflightState.Unrepeatable)
            {
                // It may be lost, and must not hold back the others until its deadline.
                _permits.Release(batch.Permit);
            }
        }

        Requeue(Session.Release());
    }

    /// <summary>
    /// Fails the commands that wait for a new login, with the rejection that they got for the old one.
    /// </summary>
    public void RejectOutdatedLogins()
    {
        if (!_awaitsLogin)
        {
            return;
        }

        _awaitsLogin = false;
        PendingCommand[] waiting = _permits.TakeAll();
        foreach (PendingCommand command in waiting.Where(c => c is { LoginRefusal: not null, HasStarted: false }))
        {
            Respond(command, WriteOutcomes.Applied(command.LoginRefusal!));
        }

        Requeue(waiting);
    }

    /// <summary>Fails this node's writes, since no store can apply them.</summary>
    public void FailAll(string damage)
    {
        foreach ((ulong batchId, InflightBatch batch) in _inflight.ToArray())
        {
            FailEach(batch.Commands);
            Complete(batchId, BatchOutcome.Unknown, [], mayRepeat: false);
        }

        FailEach(TakeAllWaiting());

        void FailEach(IEnumerable<PendingCommand> commands)
        {
            foreach (PendingCommand command in commands)
            {
                Fail(command, WriteOutcomes.Damaged(damage, wasSent: command.SendCount > 0));
            }
        }
    }

    /// <summary>Fails all pending writes when the node stops.</summary>
    public void Stop()
    {
        foreach (PendingCommand command in TakeAllWaiting())
        {
            Fail(command, command.SendCount == 0
                ? new NodeStoppedException("The node is stopping. Nothing was written.")
                : WriteOutcomes.Unknown());
        }

        foreach (ulong batchId in _inflight.Keys.ToArray())
        {
            Complete(batchId, BatchOutcome.Unknown, [], mayRepeat: false);
        }
    }

    private void Complete(ulong batchId, BatchOutcome outcome, IReadOnlyList<CommandResult> results, bool mayRepeat)
    {
        if (!_inflight.Remove(batchId, out InflightBatch? batch))
        {
            return;
        }

        Uncount(batch, batch.CountedCommands);
        _permits.Release(batch.Permit);
        _order.End(batchId);
        if (outcome is BatchOutcome.NotTaken or BatchOutcome.Overloaded
            || (batch.Commands.Count > 1 && batch.Commands.Any(c => MayPassAlone(c, outcome))))
        {
            _order.NoteRequeued();
            Obstacles.IsLeaderOverloaded |= outcome == BatchOutcome.Overloaded;
            if (outcome == BatchOutcome.NotTaken && _inflight.ContainsKey(batch.After))
            {
                // The preceding batch may be lost, and all writes now wait for it. A batch that did reach the leader
                // usually completes sooner than this.
                foreach (InflightBatch silent in _inflight.Values.Where(b => b.State == InflightState.Repeatable))
                {
                    silent.MaxSilence = _limits.RepeatAfter / 4;
                }
            }

            // Nothing happened, so requeue the commands. An invalid one must not fail the others.
            foreach (PendingCommand command in batch.Commands)
            {
                command.SendCount--;
                command.NeedsOwnBatch |= MayPassAlone(command, outcome);
            }

            Requeue(batch.Commands.Where(c => !batch.IsRepeated || !c.IsSafeToRepeat));
        }
        else if (outcome == BatchOutcome.Applied && results.Count == batch.Commands.Count)
        {
            Applied(batch, results);
        }
        else
        {
            NotApplied(batch, outcome, mayRepeat);
        }

        Requeue(Session.Release());
    }

    private static InflightState InitialState(LeaderKnown leader, List<PendingCommand> commands)
    {
        if (leader.IsSelf)
        {
            return InflightState.Proposed;
        }

        return commands.Exists(c => c.IsSafeToRepeat) ? InflightState.Repeatable : InflightState.Unrepeatable;
    }

    // Whether the batch may have been rejected because of its other commands.
    private static bool MayPassAlone(PendingCommand command, BatchOutcome outcome) => outcome == BatchOutcome.Invalid
        || (outcome == BatchOutcome.DiskFull && CommandSpace.FitsOnFullDisk(command.Command));

    // The first response counts.
    private void Repeat(InflightBatch batch)
    {
        batch.State = InflightState.Repeated;
        _permits.Release(batch.Permit);
        PendingCommand[] again = [.. batch.Commands.Where(c => c.IsSafeToRepeat)];
        Uncount(batch, again.Length);
        Requeue(again);
    }

    // Also handles a response with the wrong number of results, none of which can be trusted.
    private void NotApplied(InflightBatch batch, BatchOutcome outcome, bool mayRepeat)
    {
        bool isRefused = outcome is BatchOutcome.DiskFull or BatchOutcome.Invalid;
        bool repeats = mayRepeat && !isRefused;
        if (repeats && !batch.IsRepeated)
        {
            _order.NoteRequeued();
            Requeue(batch.Commands.Where(c => c.IsSafeToRepeat));
        }

        foreach (PendingCommand command in batch.Commands)
        {
            if (isRefused)
            {
                // This attempt had no effect. An earlier attempt may still have been applied.
                command.SendCount--;
            }

            // A command that was resent is decided by its new batch.
            if (!command.IsSafeToRepeat || !(repeats || (isRefused && batch.IsRepeated)))
            {
                Fail(command, command.SendCount > 0
                    ? WriteOutcomes.Unknown()
                    : WriteOutcomes.Failure(outcome, command.Command, Obstacles.Serving.Damage));
            }
        }
    }

    private void Applied(InflightBatch batch, IReadOnlyList<CommandResult> results)
    {
        List<PendingCommand>? again = null;
        for (int i = 0; i < batch.Commands.Count; i++)
        {
            PendingCommand command = batch.Commands[i];
            CommandResult result = results[i];
            if (command.IsRegistration)
            {
                if (!command.IsDone)
                {
                    command.IsDone = true;
                    Session.Become(result.SessionId);
                }
            }
            else if (result.Refusal == CommandRefusal.SessionExpired && !command.IsDone)
            {
                Session.Expired(command);
                if (command.SendCount > 1)
                {
                    Fail(command, WriteOutcomes.Expired());
                }
                else if (command.HasCallersSession)
                {
                    Respond(command, WriteOutcomes.Applied(result));
                }
                else
                {
                    // It was in the log once and was rejected there, so another session may retry it.
                    command.Command.Session = null;
                    command.SendCount = 0;
                    (again ??= []).Add(command);
                }
            }
            else if (SessionRules.IsLoginRefusal(result)
                && SessionRules.OutlastsLogin(command.Command.Session?.Id ?? 0))
            {
                RefusedForLogin(command, result, isRequeued: batch.IsRepeated);
            }
            else
            {
                Respond(command, WriteOutcomes.Applied(result));
            }
        }

        Requeue(again ?? []);
    }

    // The session has not recorded this attempt, so the command can be sent again under its number. The refusal says
    // nothing about other attempts.
    private void RefusedForLogin(PendingCommand command, CommandResult refusal, bool isRequeued)
    {
        command.SendCount--;
        if (!command.HasCallersSession)
        {
            command.LoginRefusal = refusal;
            _awaitsLogin = true;
            _order.NoteRequeued();
            Requeue(isRequeued ? [] : [command]);
        }
        else if (command.SendCount > 0)
        {
            Fail(command, WriteOutcomes.Unknown());
        }
        else if (!isRequeued)
        {
            Respond(command, WriteOutcomes.Applied(refusal));
        }
    }

    private PendingCommand[] TakeAllWaiting() => [.. _permits.TakeAll(), .. Session.Waiting.TakeAll()];

    private void Requeue(IEnumerable<PendingCommand> commands)
    {
        foreach (PendingCommand command in commands.Where(c => !c.IsDone))
        {
            _permits.PutBack(command);
        }
    }

    private void Refuse(PendingCommand command, bool isHeld) => Fail(command, Obstacles.Explain(command, isHeld));

    private void Fail(PendingCommand command, HarmonyException failure)
    {
        if (command.IsDone)
        {
            return;
        }

        if (!command.IsRegistration)
        {
            Failed?.Invoke(command);
            Respond(command, new CommandResponse(null, failure));
            return;
        }

        command.IsDone = true;
        Session.RegistrationFailed();
        if (failure is DiskSpaceException or InvalidRequestException)
        {
            // The failure of the registration also fails the requests that wait for the session.
            foreach (PendingCommand waiting in Session.Waiting.TakeAll())
            {
                Fail(waiting, failure);
            }
        }
    }

    private void Respond(PendingCommand command, CommandResponse response)
    {
        if (command.IsDone)
        {
            return;
        }

        command.IsDone = true;
        Session.Answered(command);
        _reply(command.Requester!, response);
    }

    private void Uncount(InflightBatch batch, int commands)
    {
        batch.CountedCommands -= commands;
        _inflightCommands -= commands;
    }
}
