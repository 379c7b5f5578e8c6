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
    private readonly LinkedList<PendingCommand> _waiting = new();
    private readonly LinkedList<PendingCommand> _waitingForSession = new();
    private readonly Dictionary<ulong, InflightBatch> _inflight = [];
    private readonly ProposalOrder _order = new();
    private LinkedListNode<PendingCommand>? _lastPlaced;
    private long _arrivals;
    private int _inflightCommands;
    private long _inflightBytes;
    private long _waitingBytes;
    private ulong _lastBatchId;
    private TimeSpan _lastBatchAt;

    /// <summary>Creates an empty set.</summary>
    public PendingWrites(PendingWriteLimits limits, Action<object, object> reply)
    {
        _limits = limits;
        _reply = reply;
    }

    /// <summary>Called for each command of a client that fails.</summary>
    public Action<PendingCommand>? Failed { get; init; }

    /// <summary>Whether no write is waiting or in flight.</summary>
    public bool IsEmpty => _waiting.Count == 0 && _inflight.Count == 0 && _waitingForSession.Count == 0;

    /// <summary>Whether a command waits for a leader.</summary>
    public bool AnyWaiting => _waiting.Count > 0;

    /// <summary>How long the last applied batch was in flight.</summary>
    public TimeSpan RoundTrip { get; set; } = TimeSpan.MaxValue;

    /// <summary>Whether users' writes stay queued, while the commands that keep the cluster running pass.</summary>
    public bool HoldsUserWrites { get; set; }

    private long HeldBytes => _waitingBytes + _inflightBytes;

    /// <summary>Whether the waiting commands go to a leader now. A full batch gains nothing by waiting.</summary>
    public bool IsBatchDue(LeaderKnown leader, TimeSpan now) =>
        _waiting.Count >= _limits.BatchCommandsMaximum || _waitingBytes >= _limits.BatchBytesMaximum
        || Batching.IsWorthBatch(_waiting.Count, _inflightCommands, RoundTrip)
        || (!leader.IsSelf && Batching.IsForwardingDue(_inflight.Count, now - _lastBatchAt));

    /// <summary>Queues a command, or rejects it if there are too many.</summary>
    public void Add(PendingCommand command)
    {
        if (_waiting.Count + _waitingForSession.Count + _inflightCommands >= _limits.RequestsMaximum)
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
            _waitingBytes += command.Bytes;
            _waiting.AddLast(command);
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
        after = _order.Newest;
        while (!_order.MustWait && commands.Count < _limits.BatchCommandsMaximum
            && TryPrepareFirst(out PendingCommand? command))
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
            _waitingBytes -= command.Bytes;
            _waiting.RemoveFirst();
        }

        if (commands.Count == 0)
        {
            (batchId, payload) = (0, []);
            return false;
        }

        var inflight = new InflightBatch(
            commands, null, 0, commands.Max(c => c.Deadline), leader, bytes, now)
        { After = after };
        if (!leader.IsSelf && commands.Exists(c => c.IsSafeToRepeat))
        {
            // A message between nodes can get lost; one to this node's own RaftActor cannot.
            inflight.RepeatAt = now + (_limits.RepeatAfter * (1 << Math.Min(commands.Max(c => c.SendCount) - 1, 6)));
        }

        batchId = Track(inflight);
        _lastBatchAt = now;
        if (leader.IsSelf || inflight.RepeatAt < TimeSpan.MaxValue)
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

        if (_inflight.Values.Any(b => b.Proposer is null && b.SentTo != leader))
        {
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

        foreach (PendingCommand command in _waiting.Concat(_waitingForSession).ToArray())
        {
            if (command.SendCount > 0 || command.IsRegistration)
            {
                Fail(command, WriteOutcomes.Unknown());
            }

            command.Command.Session = null;
        }

        _session.Become(0);
        Release();
    }

    /// <summary>Fails the commands that are past their deadline, and resends overdue ones where that is safe.</summary>
    public void Expire(TimeSpan now)
    {
        Expire(_waiting, now);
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

        foreach ((ulong batchId, InflightBatch batch) in _inflight.Where(b => b.Value.RepeatAt <= now))
        {
            _order.End(batchId);
            Repeat(batch);
        }

        Release();
    }

    /// <summary>Fails all pending writes when the node stops.</summary>
    public void Stop()
    {
        foreach (PendingCommand command in _waiting.Concat(_waitingForSession))
        {
            Fail(command, command.SendCount == 0
                ? new NodeStoppedException("The node is stopping. Nothing was written.")
                : WriteOutcomes.Unknown());
        }

        _waiting.Clear();
        _waitingForSession.Clear();
        _waitingBytes = 0;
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
                foreach (InflightBatch silent in _inflight.Values.Where(b => b.RepeatAt < TimeSpan.MaxValue))
                {
                    silent.RepeatAt = TimeSpan.FromTicks(
                        Math.Min(silent.RepeatAt.Ticks, (silent.SentAt + (_limits.RepeatAfter / 4)).Ticks));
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
        || (outcome == BatchOutcome.DiskFull && !CommandSpace.AddsData(command.Command));

    // The first response counts.
    private void Repeat(InflightBatch batch)
    {
        (batch.RepeatAt, batch.IsRepeated) = (TimeSpan.MaxValue, true);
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

    // The first command that can be sent. Session commands wait in another list while there is no session.
    private bool TryPrepareFirst([NotNullWhen(true)] out PendingCommand? command)
    {
        while (MoveSendableToFront() is { } first)
        {
            command = first.Value;
            if (command.IsDone)
            {
                _waiting.RemoveFirst();
                _waitingBytes -= command.Bytes;
                continue;
            }

            if (!command.UsesSession || command.Command.Session is not null || _session.HasCapacity)
            {
                return true;
            }

            _waiting.RemoveFirst();
            _waitingForSession.AddLast(command);
            Register();
        }

        command = null;
        return false;
    }

    private LinkedListNode<PendingCommand>? MoveSendableToFront()
    {
        LinkedListNode<PendingCommand>? node = _waiting.First;
        while (HoldsUserWrites && node is not null && OperationTable.IsUserWrite(node.Value.Command))
        {
            node = node.Next;
        }

        if (node?.Previous is not null)
        {
            _waiting.Remove(node);
            _waiting.AddFirst(node);
        }

        return node;
    }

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

        // Some came back from a leader after later ones had begun to wait.
        Place(_waitingForSession.OrderBy(c => c.ArrivalNumber));
        _waitingForSession.Clear();
    }

    private void Register()
    {
        if (_session.Id == 0 && !_session.IsRegistering && _waitingForSession.First is { } first)
        {
            _session.IsRegistering = true;
            var register = new Command { SessionRegister = new SessionRegisterCommand() };
            var registration = new PendingCommand(
                register, register.CalculateSize(), null, first.Value.Deadline)
            { ArrivedAt = first.Value.ArrivedAt };
            _waitingBytes += registration.Bytes;
            _waiting.AddFirst(registration);
        }
    }

    private void Requeue(IEnumerable<PendingCommand> commands)
    {
        PendingCommand[] unanswered = [.. commands.Where(c => !c.IsDone)];
        _waitingBytes += unanswered.Sum(c => (long)c.Bytes);
        Place(unanswered);
    }

    // Inserts commands into the queue in arrival order. Batches mostly return in order too, so each search starts at
    // the previous insertion.
    private void Place(IEnumerable<PendingCommand> commands)
    {
        foreach (PendingCommand command in commands)
        {
            bool isBehindLast = _lastPlaced?.List is not null
                && _lastPlaced.Value.ArrivalNumber <= command.ArrivalNumber;
            LinkedListNode<PendingCommand>? next = isBehindLast ? _lastPlaced!.Next : _waiting.First;
            while (next?.Value.ArrivalNumber < command.ArrivalNumber)
            {
                next = next.Next;
            }

            _lastPlaced = next is null ? _waiting.AddLast(command) : _waiting.AddBefore(next, command);
        }
    }

    private void Expire(LinkedList<PendingCommand> waiting, TimeSpan now)
    {
        for (LinkedListNode<PendingCommand>? node = waiting.First; node is not null;)
        {
            LinkedListNode<PendingCommand>? next = node.Next;
            PendingCommand command = node.Value;
            if (command.Deadline <= now || command.IsDone)
            {
                _waitingBytes -= command.Bytes;
                waiting.Remove(node);
                Fail(command, command.SendCount > 0
                    ? WriteOutcomes.Unknown()
                    : new RequestTimeoutException(
                        "No leader accepted the write before its deadline. Nothing was written."));
            }

            node = next;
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
            foreach (PendingCommand waiting in _waitingForSession)
            {
                _waitingBytes -= waiting.Bytes;
                Fail(waiting, failure);
            }

            _waitingForSession.Clear();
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
