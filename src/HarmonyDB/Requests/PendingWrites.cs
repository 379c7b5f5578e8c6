using System.Diagnostics.CodeAnalysis;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>
/// A node's writes between its clients and the leader. Waiting writes may be sent to any leader. Writes in flight are
/// never resent unless they belong to the node's session; those are retried until their deadline and applied once
/// (R54). It has no clock of its own, and is bounded by the given limits.
/// </summary>
internal sealed class PendingWrites
{
    // What protobuf adds to a command or a result inside a batch, with room to spare.
    private const int CommandOverheadBytes = 8;

    private readonly PendingWriteLimits _limits;
    private readonly Action<object, object> _reply;
    private readonly ClientSession _session = new();
    private readonly WriteQueue[] _lanes = [.. Enum.GetValues<WriteLane>().Select(_ => new WriteQueue())];
    private readonly List<WriteQueue> _openLanes = [];
    private readonly WriteQueue _waitingForSession = new();
    private readonly WriteWindow _window;
    private readonly Dictionary<ulong, InflightBatch> _inflight = [];
    private readonly ProposalOrder _order = new();
    private long _arrivals;
    private int _inflightCommands;
    private long _inflightBytes;
    private ulong _lastBatchId;
    private TimeSpan _lastBatchAt;
    private (ulong BatchId, TimeSpan At) _lastApplied;
    private TimeSpan _roundTrip = TimeSpan.MaxValue;

    /// <summary>Creates an empty set.</summary>
    public PendingWrites(PendingWriteLimits limits, Action<object, object> reply)
    {
        _limits = limits;
        _reply = reply;
        _window = new WriteWindow(limits.MaxWindowSize);
    }

    /// <summary>Called for each command of a client that fails.</summary>
    public Action<PendingCommand>? Failed { get; init; }

    /// <summary>Whether no write is waiting or in flight.</summary>
    public bool IsEmpty => !AnyWaiting && _inflight.Count == 0 && _waitingForSession.Count == 0;

    /// <summary>Whether a command waits for a leader.</summary>
    public bool AnyWaiting => WaitingCount > 0;

    /// <summary>Whether users' writes stay queued, while the commands that keep the cluster running pass.</summary>
    public bool HoldsUserWrites { get; set; }

    private int WaitingCount => _lanes[0].Count + _lanes[1].Count + _lanes[2].Count;

    private long WaitingBytes => _lanes[0].Bytes + _lanes[1].Bytes + _lanes[2].Bytes;

    private long HeldBytes => WaitingBytes + _waitingForSession.Bytes + _inflightBytes;

    /// <summary>The commands that wait in a lane.</summary>
    public WriteQueue QueueOf(WriteLane lane) => _lanes[(int)lane];

    /// <summary>Whether the waiting commands go to a leader now. A full batch gains nothing by waiting.</summary>
    public bool IsBatchDue(LeaderKnown leader, TimeSpan now) =>
        WaitingCount >= _limits.BatchCommandsMaximum || WaitingBytes >= _limits.BatchBytesMaximum
        || Batching.IsWorthBatch(WaitingCount, _inflightCommands, _roundTrip)
        || (!leader.IsSelf && Batching.IsForwardingDue(_inflight.Count, now - _lastBatchAt));

    /// <summary>Queues a command, or rejects it if there are too many.</summary>
    public void Add(PendingCommand command)
    {
        if (WaitingCount + _waitingForSession.Count + _inflightCommands >= _limits.RequestsMaximum)
        {
            Fail(command, new TooManyRequestsException(
                $"{_limits.RequestsMaximum} requests are waiting on this node already "
                + $"(harmony.limits.max-pending-requests)."));
        }
        else if (HeldBytes > 0 && HeldBytes + command.Bytes > _limits.BytesMaximum)
        {
            // One command always fits, or a large one could never be written.
            Fail(command, new TooManyRequestsException(
                $"{HeldBytes} bytes of requests are waiting on this node already (harmony.limits.max-pending-bytes)."));
        }
        else
        {
            command.ArrivalNumber = ++_arrivals;
            QueueOf(command.Lane).Add(command);
        }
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
        var batch = new CommandBatch();
        var commands = new List<PendingCommand>();
        int bytes = 0;
        WriteLoad load = default;
        after = _order.Newest;
        OpenLanes(now);
        while (!_order.MustWait && commands.Count < _limits.BatchCommandsMaximum
            && TryPrepareFirst(now, out PendingCommand? command))
        {
            int size = command.Bytes + CommandOverheadBytes;
            if (commands.Count > 0
                && (bytes + size > _limits.BatchBytesMaximum || command.NeedsOwnBatch || commands[0].NeedsOwnBatch))
            {
                break;
            }

            bytes += size;
            Number(command);
            batch.Commands.Add(command.Command);
            commands.Add(command);
            load = load.With(command);
            QueueOf(command.Lane).RemoveFirst();
        }

        if (commands.Count == 0)
        {
            (batchId, payload) = (0, []);
            return false;
        }

        var inflight = new InflightBatch(commands, null, 0, commands.Max(c => c.Deadline), leader, bytes, now)
        {
            After = after,
            Load = load,
            IsUnloaded = _window.IsUnloaded,
        };
        if (!leader.IsSelf && commands.Exists(c => c.IsSafeToRepeat))
        {
            // A message between nodes can get lost; one to this node's own RaftActor cannot.
            inflight.RepeatAfter = _limits.RepeatAfter * (1 << Math.Min(commands.Max(c => c.SendCount) - 1, 6));
        }

        batchId = Track(inflight);
        _lastBatchAt = now;
        if (leader.IsSelf || inflight.RepeatAfter is not null)
        {
            _order.Begin(batchId);
        }

        payload = WireWriter.ToBytes(batch);
        return true;
    }

    /// <summary>Tracks a batch that was received whole. False if there are too many.</summary>
    public bool TryTrack(
        object proposer,
        ulong proposerBatchId,
        long bytes,
        TimeSpan now,
        TimeSpan timeout,
        LeaderKnown leader,
        out ulong batchId)
    {
        bool room = _inflight.Count < _limits.RequestsMaximum
            && (HeldBytes == 0 || HeldBytes + bytes <= _limits.BytesMaximum);
        batchId = room ? Track(new InflightBatch([], proposer, proposerBatchId, now + timeout, leader, bytes, now)) : 0;
        return room;
    }

    /// <summary>The batch in flight with this id; null if there is none.</summary>
    public InflightBatch? Find(ulong batchId) => _inflight.GetValueOrDefault(batchId);

    /// <summary>Learns the cluster's pace from a batch that was applied, before it is completed.</summary>
    public void Measure(ulong batchId, InflightBatch batch, TimeSpan now)
    {
        _roundTrip = now - batch.SentAt;
        if (batch.Proposer is null)
        {
            _lastApplied = (batchId, now);
            _window.Applied(batch, now);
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
        ulong[] lost =
        [
            .. _inflight.Where(b => b.Value.Proposer is null && !b.Value.SentTo.IsSelf && b.Value.SentTo != leader)
                .Select(b => b.Key),
        ];
        foreach (ulong batchId in lost)
        {
            Complete(batchId, BatchOutcome.Unknown, []);
        }

        foreach (InflightBatch own in _inflight.Values.Where(b => b.Proposer is null && b.SentTo != leader))
        {
            _window.Leave(own);

            // This node may not have rejected yet the batches that it got as the previous leader.
            _order.MarkReturned();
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
            if (command.SendCount > 0 || command.IsRegistration)
            {
                Fail(command, WriteOutcomes.Unknown());
            }

            command.Command.Session = null;
        }

        _session.Become(0);
        Requeue(waiting);
    }

    /// <summary>Fails the commands that are past their deadline, and resends overdue ones where that is safe.</summary>
    public void Expire(TimeSpan now)
    {
        Array.ForEach(_lanes, lane => Expire(lane, now));
        Expire(_waitingForSession, now);
        ulong[] late =
            [.. _inflight.Where(b => b.Value.Deadline <= now || b.Value.IsCompletedElsewhere).Select(b => b.Key)];
        foreach (ulong batchId in late)
        {
            Complete(batchId, BatchOutcome.Unknown, [], mayRepeat: false);
        }

        foreach (InflightBatch batch in _inflight.Values.Where(b => b.NextDeadline <= now))
        {
            // The others of its batch may have more time.
            foreach (PendingCommand command in batch.Commands.Where(c => !c.IsRegistration && c.Deadline <= now))
            {
                Fail(command, WriteOutcomes.Unknown());
            }

            batch.NextDeadline = InflightBatch.NextAfter(batch.Commands, now);
        }

        foreach ((ulong batchId, InflightBatch batch) in _inflight)
        {
            // A batch is only queued for as long as earlier ones are applied.
            bool isQueued = _lastApplied.BatchId < batchId && _lastApplied.At > batch.SentAt;
            TimeSpan silence = now - (isQueued ? _lastApplied.At : batch.SentAt);
            if (silence >= batch.RepeatAfter)
            {
                _order.End(batchId);
                Repeat(batch);
            }
            else if (batch is { RepeatAfter: null, SentTo.IsSelf: false } && silence >= _limits.RepeatAfter)
            {
                // It may be lost, and must not hold back the others until its deadline.
                _window.Leave(batch);
            }
        }

        Release();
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

        Uncount(batch, batch.CountedCommands, batch.CountedBytes);
        _window.Leave(batch);
        _order.End(batchId);
        if (batch.Proposer is not null)
        {
            _reply(batch.Proposer, new ForwardedBatchResponse(
                batch.ProposerBatchId, outcome, WriteOutcomes.FitToTravel(results, _limits.AnswerBytesMaximum)));
        }
        else if (outcome == BatchOutcome.NotTaken
            || (batch.Commands.Count > 1 && batch.Commands.Any(c => MayPassAlone(c, outcome))))
        {
            _order.MarkReturned();
            if (outcome == BatchOutcome.NotTaken && _inflight.ContainsKey(batch.After))
            {
                // The preceding batch may be lost, and all writes now wait for it. A batch that did reach the leader
                // usually completes sooner than this.
                foreach (InflightBatch silent in _inflight.Values.Where(b => b.RepeatAfter is not null))
                {
                    silent.RepeatAfter = _limits.RepeatAfter / 4;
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
            Applied(batch.Commands, results);
        }
        else
        {
            NotApplied(batch, outcome, mayRepeat);
        }

        Release();
    }

    // Whether the batch may have been rejected because of its other commands.
    private static bool MayPassAlone(PendingCommand command, BatchOutcome outcome) => outcome == BatchOutcome.Invalid
        || (outcome == BatchOutcome.DiskFull && CommandSpace.FitsOnFullDisk(command.Command));

    // The first response counts.
    private void Repeat(InflightBatch batch)
    {
        (batch.RepeatAfter, batch.IsRepeated) = (null, true);
        _window.Leave(batch);
        PendingCommand[] again = [.. batch.Commands.Where(c => c.IsSafeToRepeat)];

        // The batch's other commands keep all of it in memory.
        Uncount(batch, again.Length, again.Length == batch.Commands.Count ? batch.CountedBytes : 0);
        Requeue(again);
    }

    // Also handles a response with the wrong number of results, none of which can be trusted.
    private void NotApplied(InflightBatch batch, BatchOutcome outcome, bool mayRepeat)
    {
        bool isRefused = outcome is BatchOutcome.Overloaded or BatchOutcome.DiskFull or BatchOutcome.Invalid;
        bool repeats = mayRepeat && !isRefused;
        if (repeats && !batch.IsRepeated)
        {
            _order.MarkReturned();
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
                Fail(
                    command,
                    command.SendCount > 0 ? WriteOutcomes.Unknown() : WriteOutcomes.Failure(outcome, command.Command));
            }
        }
    }

    private void Applied(IReadOnlyList<PendingCommand> commands, IReadOnlyList<CommandResult> results)
    {
        List<PendingCommand>? again = null;
        for (int i = 0; i < commands.Count; i++)
        {
            PendingCommand command = commands[i];
            CommandResult result = results[i];
            if (command.IsRegistration)
            {
                if (!command.IsDone)
                {
                    command.IsDone = true;
                    _session.Become(result.SessionId);
                }
            }
            else if (result.Refusal == CommandRefusal.SessionExpired && !command.IsDone)
            {
                if (command.Command.Session?.Id == _session.Id)
                {
                    _session.Become(0);
                }

                if (command.SendCount > 1)
                {
                    Fail(command, WriteOutcomes.Expired());
                }
                else
                {
                    // It was in the log once and was rejected there, so another session may retry it.
                    (command.Command.Session, command.SendCount) = (null, 0);
                    (again ??= []).Add(command);
                }
            }
            else
            {
                Respond(command, WriteOutcomes.Applied(result));
            }
        }

        Requeue(again ?? []);
    }

    // Decides which lanes the next batch takes from.
    private void OpenLanes(TimeSpan now)
    {
        _openLanes.Clear();
        for (WriteLane lane = HoldsUserWrites ? WriteLane.Upkeep : default; lane <= WriteLane.Upkeep; lane++)
        {
            if (_window.Admits(lane, now))
            {
                _openLanes.Add(QueueOf(lane));
            }
            else if (QueueOf(lane).Count > 0)
            {
                QueueOf(lane).HeldSince ??= now;
            }
        }
    }

    // The first command that can be sent. Session commands wait in another queue while there is no session.
    private bool TryPrepareFirst(TimeSpan now, [NotNullWhen(true)] out PendingCommand? command)
    {
        while ((command = OldestOfOpenLanes()) is not null)
        {
            WriteQueue lane = QueueOf(command.Lane);
            if (command.IsDone || lane.IsTooLate(command, now))
            {
                lane.RemoveFirst();
                Fail(command, WriteOutcomes.NotStarted());
            }
            else if (!command.UsesSession || command.Command.Session is not null || _session.HasCapacity)
            {
                return true;
            }
            else
            {
                lane.RemoveFirst();
                _waitingForSession.Add(command);
                Register();
            }
        }

        return false;
    }

    private PendingCommand? OldestOfOpenLanes()
    {
        PendingCommand? oldest = null;
        foreach (WriteQueue lane in _openLanes)
        {
            oldest = oldest is null || lane.First?.ArrivalNumber < oldest.ArrivalNumber ? lane.First : oldest;
        }

        return oldest;
    }

    private PendingCommand[] TakeAllWaiting() => [.. _lanes.Append(_waitingForSession).SelectMany(q => q.TakeAll())];

    private void Number(PendingCommand command)
    {
        command.SendCount++;
        if (command.UsesSession && command.Command.Session is null)
        {
            command.Command.Session = new SessionRequest
            {
                Id = _session.Id,
                Sequence = _session.TakeSequence(),
                AnsweredThrough = _session.AnsweredThrough,
            };
        }
    }

    // Requeues the commands that wait for a session: there is one now, or another must be registered.
    private void Release()
    {
        if (_waitingForSession.Count == 0)
        {
            return;
        }

        if (!_session.HasCapacity)
        {
            Register();
            return;
        }

        Requeue(_waitingForSession.TakeAll());
    }

    private void Register()
    {
        if (_session.Id == 0 && !_session.IsRegistering && _waitingForSession.First is { } first)
        {
            _session.IsRegistering = true;
            var register = new Command { SessionRegister = new SessionRegisterCommand() };
            QueueOf(WriteLane.Upkeep).Add(new PendingCommand(register, register.CalculateSize(), null, first.Deadline)
            {
                Lane = WriteLane.Upkeep,
                ArrivedAt = first.ArrivedAt,
            });
        }
    }

    private void Requeue(IEnumerable<PendingCommand> commands)
    {
        foreach (PendingCommand command in commands.Where(c => !c.IsDone))
        {
            QueueOf(command.Lane).Add(command);
        }
    }

    private void Expire(WriteQueue waiting, TimeSpan now)
    {
        bool isHeld = waiting.HeldSince is not null;
        foreach (PendingCommand command in waiting.TakeExpired(now))
        {
            Fail(command, command.SendCount > 0 ? WriteOutcomes.Unknown()
                : isHeld ? WriteOutcomes.NotStarted()
                : WriteOutcomes.NoLeader());
        }
    }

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
        _session.IsRegistering = false;
        if (failure is TooManyRequestsException or DiskSpaceException or InvalidRequestException)
        {
            // The failure of the registration also fails the requests that wait for the session.
            foreach (PendingCommand waiting in _waitingForSession.TakeAll())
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
        if (command.Command.Session is { } session && session.Id == _session.Id)
        {
            _session.Answered(session.Sequence);
        }

        _reply(command.Requester!, response);
    }

    private ulong Track(InflightBatch batch)
    {
        _inflight.Add(++_lastBatchId, batch);
        _window.Enter(batch);
        _inflightCommands += batch.CountedCommands;
        _inflightBytes += batch.CountedBytes;
        return _lastBatchId;
    }

    private void Uncount(InflightBatch batch, int commands, long bytes)
    {
        batch.CountedCommands -= commands;
        batch.CountedBytes -= bytes;
        _inflightCommands -= commands;
        _inflightBytes -= bytes;
    }
}
