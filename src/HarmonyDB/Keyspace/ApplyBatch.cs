using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Several log entries applied in one store transaction. How entries are grouped into batches is each node's own affair and shows in
/// neither state nor answers: each command in an entry is a transaction of its own, with a revision of its own.
/// </summary>
/// <remarks>
/// For one thread. After an exception from <see cref="Apply"/> or <see cref="Skip"/> only <see cref="Dispose"/> is left: nothing of the batch is kept.
/// </remarks>
internal sealed class ApplyBatch : IDisposable
{
    // A command makes about one event: a compaction that gets four out of the way for each is sure to end.
    private const int SweptPerCommand = 4;
    private const int SweptPerEntry = 16;
    private const int SweptPerStep = 2048;

    private readonly KeyspaceStateMachine _stateMachine;
    private readonly WriteTransaction _transaction;
    private readonly KeyspaceWriter _writer;
    private readonly AlarmWriter _alarms;
    private readonly AuthWriter _auth;
    private ulong _appliedIndex;
    private long _revisionBeforeEntry;
    private BatchState _state;
    private bool _checksHash;

    internal ApplyBatch(KeyspaceStateMachine stateMachine, WriteTransaction transaction)
    {
        _stateMachine = stateMachine;
        _transaction = transaction;
        _appliedIndex = stateMachine.AppliedIndex;
        _alarms = new AlarmWriter(transaction, stateMachine.Alarms);
        _auth = new AuthWriter(transaction, stateMachine.Auth);
        _writer = new KeyspaceWriter(transaction, stateMachine.State) { Alarms = _alarms, Auth = _auth };
    }

    private enum BatchState
    {
        Open,
        Failed,
        Committed,
        Disposed,
    }

    /// <summary>Hash of the content as of the last entry applied, committed or not.</summary>
    public StateHash StateHash => _writer.State.Hash;

    /// <summary>What the entries so far did to leases, in order.</summary>
    public List<LeaseChange> LeaseChanges => _writer.LeaseChanges;

    /// <summary>The topics of the event streams that the entries so far have added to; null for none.</summary>
    public HashSet<ulong>? StreamTopics => _writer.Streams?.Topics;

    /// <summary>The logins that the entries so far have accepted; null for none.</summary>
    public List<Login>? Logins => _auth.Logins;

    /// <summary>What the entries so far say of what the state hashes to on this node and on others, in order.</summary>
    public List<StateHashReport> HashReports { get; } = [];

    /// <summary>Whether somebody waits for the answers to the entries that come next. If not, what commands replaced or read is left out of them, and not read where that shows in no state.</summary>
    public bool AreAnswersAwaited { get; set; } = true;

    /// <summary>What the answers so far take in memory, in bytes, beside what each command has.</summary>
    public long AnswerBytes { get; private set; }

    /// <summary>Whether an entry of the batch lets history go. Until <see cref="Commit"/> readers of the store can still see all that it takes away.</summary>
    public bool Compacts { get; private set; }

    private EventStreamWriter Streams => _writer.Streams ??= new EventStreamWriter(_transaction);

    /// <summary>
    /// Applies an entry, unless it lets go of history that no reader of the store could have seen: a compaction has to be in the first entry of its batch.
    /// </summary>
    /// <param name="index">As in <see cref="Apply"/>.</param>
    /// <param name="commandBatchPayload">As in <see cref="Apply"/>.</param>
    /// <param name="results">As <see cref="Apply"/> gives them.</param>
    /// <returns>False when nothing was done: commit the batch, and begin another one with this entry.</returns>
    /// <inheritdoc cref="Apply" path="/exception"/>
    public bool TryApply(ulong index, ReadOnlySpan<byte> commandBatchPayload, out IReadOnlyList<CommandResult> results)
    {
        results = [];
        if (!TryBegin(index))
        {
            return true;
        }

        // Failed until proven otherwise: an entry applied in part must never be committed.
        _state = BatchState.Failed;
        if (TryApplyPuts(index, commandBatchPayload, out results))
        {
            return true;
        }

        var commands = Decode(index, commandBatchPayload);
        if (LetsHistoryGo(commands))
        {
            if (_appliedIndex != _stateMachine.AppliedIndex)
            {
                _state = BatchState.Open;
                return false;
            }

            Compacts = true;
        }

        results = ApplyCommands(index, commands);
        return true;
    }

    /// <summary>Applies an entry.</summary>
    /// <param name="index">Its index in the log: the one after the last applied, or one that was applied before.</param>
    /// <param name="commandBatchPayload">The entry's data, a <see cref="CommandBatch"/>. Not kept.</param>
    /// <returns>The answer to each command, in order; none when the entry was applied before, as happens when the log is replayed.</returns>
    /// <exception cref="ArgumentOutOfRangeException">An entry between the last applied one and this one is missing.</exception>
    /// <exception cref="KeyspaceCorruptException">The entry cannot be read in full by this version, or has a command that no node would propose.</exception>
    public IReadOnlyList<CommandResult> Apply(ulong index, ReadOnlySpan<byte> commandBatchPayload)
    {
        if (!TryBegin(index))
        {
            return [];
        }

        _state = BatchState.Failed;
        return TryApplyPuts(index, commandBatchPayload, out var results)
            ? results
            : ApplyCommands(index, Decode(index, commandBatchPayload));
    }

    /// <summary>Keeps the configuration of an entry, so that the store says who the members were at its applied index.</summary>
    /// <param name="index">As in <see cref="Apply"/>.</param>
    /// <param name="payload">The entry's data, opaque here. Not kept.</param>
    /// <exception cref="ArgumentOutOfRangeException">An entry between the last applied one and this one is missing.</exception>
    public void ApplyConfiguration(ulong index, ReadOnlySpan<byte> payload)
    {
        if (TryBegin(index))
        {
            _state = BatchState.Failed;
            _writer.WriteConfiguration(index, payload);
            _appliedIndex = index;
            _state = BatchState.Open;
        }
    }

    /// <summary>
    /// Skips revisions when a new cluster is made, in the batch of its first configuration. No log entry does this.
    /// </summary>
    /// <param name="count">How many.</param>
    /// <param name="compacts">Whether to compact the history up to the new revision.</param>
    public void RaiseRevision(long count, bool compacts)
    {
        ThrowIfNotOpen();
        _writer.RaiseRevision(count);
        if (compacts)
        {
            _writer.Compact(_writer.Revision);
        }
    }

    /// <summary>
    /// Moves positions and session ids beyond those of the old cluster when a new one is made, in the batch of its
    /// first configuration. No log entry does this.
    /// </summary>
    public void BeginCluster(ulong clusterId)
    {
        ThrowIfNotOpen();
        Streams.BeginCluster(clusterId);
    }

    /// <summary>
    /// Writes users and roles when a new cluster is made. The batch must apply a configuration of cluster version 2 or
    /// later, or follow one that did.
    /// </summary>
    /// <inheritdoc cref="AuthWriter.Import(bool, ulong, IEnumerable{ValueTuple{string, StoredUser}}, IEnumerable{ValueTuple{string, StoredRole}})"/>
    public void ImportAuth(
        bool isEnabled,
        ulong revision,
        IEnumerable<(string Name, StoredUser User)> users,
        IEnumerable<(string Name, StoredRole Role)> roles)
    {
        ThrowIfNotOpen();
        _state = BatchState.Failed;
        _auth.Import(isEnabled, revision, users, roles);
        _state = BatchState.Open;
    }

    /// <summary>Passes over an entry without commands, such as a leader's first one: only the applied index moves.</summary>
    /// <param name="index">As in <see cref="Apply"/>.</param>
    /// <exception cref="ArgumentOutOfRangeException">An entry between the last applied one and this one is missing.</exception>
    public void Skip(ulong index)
    {
        if (TryBegin(index))
        {
            _appliedIndex = index;
        }
    }

    /// <summary>
    /// Makes the batch visible to readers: data, revision and applied index together (R51). It is durable after the store's next checkpoint;
    /// until then the log has the entries. An exception leaves the state as it was before the batch.
    /// </summary>
    public void Commit()
    {
        ThrowIfNotOpen();
        _state = BatchState.Failed;
        if (_appliedIndex != _stateMachine.AppliedIndex)
        {
            _writer.WriteState();
            _transaction.Mark = _appliedIndex;
            _stateMachine.VisibleAuth = _auth.State;

            // After a crash, reads are served before the log is replayed, and must not get old permissions back.
            bool changesRights = _auth.State.IsEnabled && !ReferenceEquals(_auth.State, _stateMachine.Auth);
            _transaction.Commit(changesRights ? Durability.Flushed : Durability.Deferred);
            _stateMachine.Committed(_appliedIndex, _writer.State, _alarms.Alarms, _auth.State);
        }

        _state = BatchState.Committed;
    }

    /// <summary>Ends the batch; without a <see cref="Commit"/> before, nothing of it happened.</summary>
    public void Dispose()
    {
        if (_state != BatchState.Disposed)
        {
            _state = BatchState.Disposed;
            _transaction.Dispose();
        }
    }

    private IReadOnlyList<Command> Decode(ulong index, ReadOnlySpan<byte> entry) =>
        CommandBatchDecoder.Decode(index, entry, _writer.ClusterVersion).Commands;

    // The same as ApplyCommands does with such an entry.
    private bool TryApplyPuts(ulong index, ReadOnlySpan<byte> entry, out IReadOnlyList<CommandResult> results)
    {
        results = [];
        var count = _alarms.Alarms.All.Count == 0 ? PutFastPath.Count(entry) : 0;
        if (count == 0)
        {
            return false;
        }

        var answers = AreAnswersAwaited ? new CommandResult[count] : [];
        var unawaited = new CommandResult();
        for (var i = 0; PutFastPath.TryTake(ref entry, out var put); i++)
        {
            var answer = ApplyPut(put, index, AreAnswersAwaited ? new CommandResult() : unawaited);
            if (AreAnswersAwaited)
            {
                answers[i] = answer;
            }
        }

        results = answers;
        EndEntry(index, count);
        return true;
    }

    // Returns the first answer of a session's request that came before; else the one that it is given to fill in.
    private CommandResult ApplyPut(in PlainPut put, ulong index, CommandResult result)
    {
        var isOfSession = put.Session.Id != 0;
        if (isOfSession && Recall(put.Session, index) is { } first)
        {
            return first;
        }

        if (put.HasCaller && _auth.State.IsEnabled
            && new CallerRights(_auth.State, Encoding.UTF8.GetString(put.User), put.AuthRevision).CheckWrite(put.Key)
                is { } refusal)
        {
            // A new one: the given result may serve several puts.
            result = Refused(refusal);
        }
        else
        {
            _writer.Put(put.Key, put.Value, lease: 0, previous: null);
            _writer.EndCommand();
        }

        result.Revision = _writer.Revision;
        if (isOfSession)
        {
            _writer.Sessions.Keep(put.Session, result);
        }

        return result;
    }

    // The entry has begun: whatever fails from here on leaves the batch broken.
    private CommandResult[] ApplyCommands(ulong index, IReadOnlyList<Command> commands)
    {
        _revisionBeforeEntry = _writer.Revision;
        var results = new CommandResult[commands.Count];
        var room = AreAnswersAwaited ? KeyspaceLayout.AnswerBytesMax : 0;
        for (var i = 0; i < results.Length; i++)
        {
            // A session keeps first answers in the state: what is in them must not depend on who waits, nor on the others of the entry.
            var own = AreAnswersAwaited ? Math.Max(room, KeyspaceLayout.SmallAnswerBytes) : 0;
            _writer.Answer.Begin(commands[i].Session is null ? own : KeyspaceLayout.AnswerBytesMax);
            var result = commands[i].Session is { } request ? ApplyOnce(commands[i], SessionSequence.Of(request), index) : ApplyCommand(commands[i], index);
            var bytes = _writer.Answer.Bytes;
            if (bytes > own)
            {
                (result, bytes) = (ResultBudget.LeaveOut(result), 0);
            }

            results[i] = result;
            room -= bytes;
            AnswerBytes += bytes;
        }

        EndEntry(index, results.Length);
        return results;
    }

    private void EndEntry(ulong index, int commandCount)
    {
        _writer.Sessions.EndEntry(index);
        _writer.Streams?.EndEntry();

        // After the entry, not after the batch: how far a compaction is must not depend on how entries are grouped.
        _writer.Sweep(SweptPerEntry + (SweptPerCommand * commandCount));
        if (_checksHash)
        {
            _checksHash = false;
            HashReports.Add(StateHashReport.Of(index, _writer.State));
        }

        _appliedIndex = index;
        _state = BatchState.Open;
    }

    // A request of a session is carried out once: who sends it again gets the first answer (R54).
    private CommandResult ApplyOnce(Command command, SessionSequence request, ulong index)
    {
        if (Recall(request, index) is { } answer)
        {
            if (answer.Previous.Count > 0 || answer.Txn is not null)
            {
                _writer.Answer.TryTake(answer.CalculateSize());
            }

            return answer;
        }

        var result = ApplyCommand(command, index);
        _writer.Sessions.Keep(request, result);
        return result;
    }

    private CommandResult? Recall(SessionSequence request, ulong index)
    {
        var answer = _writer.Sessions.Recall(request, index);
        if (answer is { Revision: 0 })
        {
            answer.Revision = _writer.Revision;
        }

        return answer;
    }

    private CommandResult Refused(AuthRefusal refusal) =>
        new() { Refusal = CommandRefusal.AuthRefused, AuthRefusal = (int)refusal, Revision = _writer.Revision };

    private CommandResult ApplyCommand(Command command, ulong index)
    {
        if (command.Caller is { } caller && _auth.State.IsEnabled
            && _auth.State.RightsOf(caller).Check(command, _writer.LeaseKeys) is { } denial)
        {
            return Refused(denial);
        }

        var result = new CommandResult { Refusal = _alarms.Alarms.Refusal(command) };
        if (result.Refusal != CommandRefusal.NotRefused)
        {
            result.Revision = _writer.Revision;
            return result;
        }

        switch (command.OperationCase)
        {
            case Command.OperationOneofCase.Put:
                ApplyPut(command.Put, result);
                break;
            case Command.OperationOneofCase.DeleteRange:
                var delete = command.DeleteRange;
                result.Deleted = _writer.DeleteRange(
                    RangeBounds.Of(delete.Key.Span, delete.RangeEnd.Span), delete.PreviousKeyValues ? result.Previous : null);
                break;
            case Command.OperationOneofCase.Txn:
                result = TxnApplier.Apply(command.Txn, _writer);
                break;
            case Command.OperationOneofCase.Compact:
                ApplyCompact(command.Compact, result);
                break;
            case Command.OperationOneofCase.SessionRegister:
                result.SessionId = _writer.Sessions.Register(index, _writer.SessionIdOffset);
                break;
            case Command.OperationOneofCase.SessionExpire:
                _writer.Sessions.Expire(command.SessionExpire.UnusedSince, index);
                break;
            case Command.OperationOneofCase.Stream:
                result.Stream = Streams.Apply(command.Stream, _writer.ClusterVersion);
                break;
            case Command.OperationOneofCase.Auth:
                result.LoginIndex = command.Auth.Login is null ? 0 : index;
                result = _auth.Apply(command.Auth) is { } refusal ? Refused(refusal) : result;
                break;
            case Command.OperationOneofCase.HashCheck:
                _checksHash = true;
                break;
            case Command.OperationOneofCase.HashReport:
                HashReports.Add(StateHashReport.From(command.HashReport));
                break;
            case Command.OperationOneofCase.Alarm:
                _alarms.Apply(command.Alarm, result);
                break;
            default:
                ApplyLease(command, result, index);
                break;
        }

        _writer.EndCommand();
        result.Revision = _writer.Revision;
        return _writer.Answer.Fit(result);
    }

    private void ApplyPut(PutCommand put, CommandResult result)
    {
        result.Refusal = _writer.Refusal(put);
        if (result.Refusal == CommandRefusal.NotRefused)
        {
            _writer.Put(put, put.PreviousKeyValue ? result.Previous : null);
        }
    }

    private static bool LetsHistoryGo(IReadOnlyList<Command> commands)
    {
        for (var i = 0; i < commands.Count; i++)
        {
            if (commands[i].Compact is { SweepOnly: false })
            {
                return true;
            }
        }

        return false;
    }

    // Nobody can have been told of a revision that this same entry makes: who names one guesses, and watchers would lose what they cannot have seen yet.
    private void ApplyCompact(CompactCommand compact, CommandResult result)
    {
        result.Refusal = compact.SweepOnly ? CommandRefusal.NotRefused
            : compact.Revision > _revisionBeforeEntry ? CommandRefusal.FutureRevision
            : _writer.Compact(compact.Revision);
        _writer.Sweep(SweptPerStep);
        result.CompactedRevision = _writer.State.CompactedRevision;
        result.SweepUnfinished = _writer.State.IsSweeping;
    }

    private void ApplyLease(Command command, CommandResult result, ulong index)
    {
        switch (command.OperationCase)
        {
            case Command.OperationOneofCase.LeaseGrant:
                result.Refusal = _writer.TryGrantLease(command.LeaseGrant.Id, command.LeaseGrant.TimeToLive, index)
                    ? CommandRefusal.NotRefused
                    : CommandRefusal.LeaseExists;
                break;
            case Command.OperationOneofCase.LeaseRevoke:
                var deleted = _writer.RevokeLease(command.LeaseRevoke.Id, command.LeaseRevoke.GrantedAt);
                result.Deleted = deleted ?? 0;
                result.Refusal = deleted is null ? CommandRefusal.LeaseNotFound : CommandRefusal.NotRefused;
                break;
            case Command.OperationOneofCase.LeaseCheckpoint:
                foreach (var lease in command.LeaseCheckpoint.Leases)
                {
                    _writer.CheckpointLease(lease.Id, lease.Remaining, lease.GrantedAt);
                }

                break;
            default:
                throw new KeyspaceCorruptException(
                    $"Log entry {index} has the operation {command.OperationCase}, which this release cannot apply.");
        }
    }

    private bool TryBegin(ulong index)
    {
        ThrowIfNotOpen();
        if (index <= _appliedIndex)
        {
            return false;
        }

        if (index != _appliedIndex + 1)
        {
            _state = BatchState.Failed;
            throw new ArgumentOutOfRangeException(nameof(index), index, $"The last applied entry is {_appliedIndex}: entries in between are missing.");
        }

        return true;
    }

    private void ThrowIfNotOpen()
    {
        ObjectDisposedException.ThrowIf(_state == BatchState.Disposed, this);
        if (_state != BatchState.Open)
        {
            throw new InvalidOperationException("The batch accepts no more entries: it is "
                + $"{(_state == BatchState.Failed ? "broken" : "committed")}.");
        }
    }
}
