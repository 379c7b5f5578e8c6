using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Applies the commands of the entries of one <see cref="ApplyBatch"/>. Each command is a transaction of its own, with
/// a revision of its own.
/// </summary>
internal sealed class CommandApplier(
    KeyspaceStateMachine stateMachine,
    WriteTransaction transaction,
    KeyspaceWriter writer,
    AlarmWriter alarms,
    AuthWriter auth)
{
    // A command makes about one event, so a compaction that removes four for each is sure to end.
    private const int SweptPerCommand = 4;
    private const int SweptPerEntry = 16;
    private const int SweptPerStep = 2048;

    private long _revisionBeforeEntry;
    private long _roomOfEntry;
    private bool _checksHash;
    private string _lastUser = "";

    /// <summary>The state hashes of this node and of others that the entries so far have reported, in order.</summary>
    public List<StateHashReport> HashReports { get; } = [];

    /// <summary>
    /// Whether a caller waits for the results of the next entries. If not, the results omit what commands replaced or
    /// read, and it is read only where the state depends on it.
    /// </summary>
    public bool AreResultsAwaited { get; set; } = true;

    /// <summary>
    /// Whether that holds for sessions too. It changes their cached results, so only a salvage may set it.
    /// </summary>
    public bool SkipsReads { get; set; }

    /// <summary>The memory of the results so far in bytes, beyond the fixed size of each.</summary>
    public long AnswerBytes { get; private set; }

    /// <summary>The writer of the event streams, which is created when it is first used.</summary>
    public EventStreamWriter Streams =>
        writer.Streams ??= new(transaction, stateMachine.ChangeDeferredIndex(), writer);

    private long RoomOfResult => AreResultsAwaited ? Math.Max(_roomOfEntry, KeyspaceLayout.SmallAnswerBytes) : 0;

    /// <summary>Applies an entry of plain commands as <see cref="Apply"/> would, without decoding it.</summary>
    /// <returns>The results; null if it is another kind of entry, and nothing was done.</returns>
    public CommandResult[]? TryApplyInPlace(ulong index, ReadOnlySpan<byte> entry)
    {
        var count = alarms.Alarms.All.Count == 0
            ? PlainCommands.Count(entry, writer.ClusterVersion, auth.State.IsEnabled)
            : 0;
        if (count == 0)
        {
            return TryApplyAppends(index, entry);
        }

        var responses = AreResultsAwaited ? new CommandResult[count] : [];
        var unawaited = new CommandResult();
        BeginEntry();
        for (var i = 0; PlainCommands.TryTake(ref entry, out var command); i++)
        {
            var response = command.Txn.IsEmpty
                ? ApplyPut(command, index, AreResultsAwaited ? new CommandResult() : unawaited)
                : ApplyTxn(command, index);
            if (AreResultsAwaited)
            {
                responses[i] = response;
            }
        }

        EndEntry(index, count);
        return responses;
    }

    /// <summary>Applies the commands of an entry.</summary>
    /// <returns>Their results, in order.</returns>
    public CommandResult[] Apply(ulong index, IReadOnlyList<Command> commands)
    {
        BeginEntry();
        var results = new CommandResult[commands.Count];
        for (var i = 0; i < results.Length; i++)
        {
            BeginResult(isOfSession: commands[i].Session is not null);
            results[i] = EndResult(commands[i].Session is { } request
                ? ApplyOnce(commands[i], SessionSequence.Of(request), index)
                : ApplyCommand(commands[i], index));
        }

        EndEntry(index, results.Length);
        return results;
    }

    // Returns the stored result if the request is a repeat, and otherwise fills in the given one.
    private CommandResult ApplyPut(in PlainCommand put, ulong index, CommandResult result)
    {
        var isOfSession = put.Session.Id != 0;
        if (isOfSession && Recall(put.Session, NameOf(put.Caller), put.Caller.Revision, index) is { } first)
        {
            return first;
        }

        if (RightsOf(put.Caller)?.CheckWrite(put.Key) is { } refusal)
        {
            // A new one: the given result may serve several puts.
            result = Refused(refusal);
        }
        else
        {
            writer.Put(put.Key, put.Value, lease: 0, previous: null);
            writer.EndCommand();
        }

        result.Revision = writer.Revision;
        if (isOfSession)
        {
            writer.Sessions.Keep(put.Session, result);
        }

        return result;
    }

    private CommandResult[]? TryApplyAppends(ulong index, ReadOnlySpan<byte> entry)
    {
        var isOrdinary = alarms.Alarms.All.Count == 0 && writer.Replay.TracksPositions;
        var count = isOrdinary ? AppendFastPath.Count(entry) : 0;
        if (count == 0)
        {
            return null;
        }

        var responses = AreResultsAwaited ? new CommandResult[count] : [];
        var unawaited = AreResultsAwaited ? null : new CommandResult { Stream = new() };
        for (var i = 0; AppendFastPath.TryTake(ref entry, out var append); i++)
        {
            if (Recall(append.Session, NameOf(append.Caller), append.Caller.Revision, index) is not { } result)
            {
                result = ApplyAppend(append, unawaited);
                writer.Sessions.Keep(append.Session, result);
            }

            if (AreResultsAwaited)
            {
                responses[i] = result;
            }
        }

        EndEntry(index, count);
        return responses;
    }

    private CommandResult ApplyAppend(in PlainAppend append, CommandResult? reused)
    {
        if (RightsOf(append.Caller)?.CheckJournal(append.Journal, writes: true) is { } refusal)
        {
            return Refused(refusal);
        }

        var result = reused ?? new CommandResult { Stream = new() };
        StreamResult outcome = Streams.Apply(append, result.Stream);

        // Allocate a result for any other outcome, since later appends set only the numbers of the reused one.
        result = ReferenceEquals(outcome, result.Stream) ? result : new CommandResult { Stream = outcome };
        result.Revision = writer.Revision;
        return result;
    }

    private CommandResult ApplyTxn(in PlainCommand command, ulong index)
    {
        var isOfSession = command.Session.Id != 0;
        BeginResult(isOfSession);
        if (isOfSession && Recall(command.Session, NameOf(command.Caller), command.Caller.Revision, index) is { } first)
        {
            return EndResult(Counted(first));
        }

        var result = EndCommand(PlainTxn.Apply(command.Txn, writer));
        if (isOfSession)
        {
            writer.Sessions.Keep(command.Session, result);
        }

        return EndResult(result);
    }

    // A session stores its results, so they must not depend on AreResultsAwaited or on other commands.
    private void BeginResult(bool isOfSession) =>
        writer.Answer.Begin(isOfSession && !SkipsReads ? KeyspaceLayout.MaxResultBytes : RoomOfResult);

    private CommandResult EndResult(CommandResult result)
    {
        var bytes = writer.Answer.Bytes;
        if (bytes > RoomOfResult)
        {
            return ResultBudget.LeaveOut(result);
        }

        _roomOfEntry -= bytes;
        AnswerBytes += bytes;
        return result;
    }

    private void BeginEntry()
    {
        _revisionBeforeEntry = writer.Revision;
        _roomOfEntry = KeyspaceLayout.MaxResultBytes;
    }

    private void EndEntry(ulong index, int commandCount)
    {
        writer.Sessions.EndEntry(index);
        writer.Streams?.EndEntry();

        // After the entry, not after the batch: a compaction's progress must not depend on how entries are grouped.
        writer.Sweep(SweptPerEntry + (SweptPerCommand * commandCount));
        if (_checksHash)
        {
            _checksHash = false;
            HashReports.Add(StateHashReport.Of(index, writer.State));
        }
    }

    // A request of a session is applied once, and a repeat gets the first result (R54).
    private CommandResult ApplyOnce(Command command, SessionSequence request, ulong index)
    {
        if (Recall(request, command.Caller?.User, command.Caller?.Revision ?? 0, index) is { } response)
        {
            return Counted(response);
        }

        var result = ApplyCommand(command, index);
        writer.Sessions.Keep(request, result);
        return result;
    }

    private CommandResult Counted(CommandResult recalled)
    {
        if (recalled.Previous.Count > 0 || recalled.Txn is not null)
        {
            writer.Answer.TryTake(recalled.CalculateSize());
        }

        return recalled;
    }

    // The commands of an entry mostly have one caller.
    private string? NameOf(in PlainCaller caller) => !caller.IsPresent ? null
        : Ascii.Equals(caller.User, _lastUser) ? _lastUser
        : _lastUser = Encoding.UTF8.GetString(caller.User);

    // Null if there is nothing to check.
    private CallerRights? RightsOf(in PlainCaller caller) =>
        NameOf(caller) is { } user && auth.State.IsEnabled ? new CallerRights(auth.State, user, caller.Revision) : null;

    private CommandResult? Recall(SessionSequence request, string? user, ulong loginRevision, ulong index)
    {
        if (user is not null && SessionRules.OutlastsLogin(request.Id))
        {
            // Before the session sees the request, so that it does not record this refusal.
            if (new CallerRights(auth.State, user, loginRevision).CheckLogin is { } refusal)
            {
                return Refused(refusal);
            }

            // Once authentication is disabled, the owner can no longer log in.
            user = auth.State.IsEnabled ? user : null;
        }

        var response = writer.Sessions.Recall(request, user, index);
        if (response is { Revision: 0 })
        {
            response.Revision = writer.Revision;
        }

        return response;
    }

    private CommandResult Refused(AuthRefusal refusal) =>
        new() { Refusal = CommandRefusal.AuthRefused, AuthRefusal = (int)refusal, Revision = writer.Revision };

    private CommandResult ApplyCommand(Command command, ulong index)
    {
        if (command.Caller is { } caller && auth.State.IsEnabled
            && auth.State.RightsOf(caller).Check(command, writer.LeaseKeys, writer.ClusterVersion) is { } denial)
        {
            return Refused(denial);
        }

        var result = new CommandResult { Refusal = alarms.Alarms.Refusal(command) };
        if (result.Refusal != CommandRefusal.NotRefused)
        {
            result.Revision = writer.Revision;
            return result;
        }

        switch (command.OperationCase)
        {
            case Command.OperationOneofCase.Put:
                ApplyPut(command.Put, result);
                break;
            case Command.OperationOneofCase.DeleteRange:
                var delete = command.DeleteRange;
                result.Deleted = writer.DeleteRange(
                    RangeBounds.Of(delete.Key.Span, delete.RangeEnd.Span),
                    delete.PreviousKeyValues ? result.Previous : null);
                break;
            case Command.OperationOneofCase.Txn:
                result = TxnApplier.Apply(command.Txn, writer);
                break;
            case Command.OperationOneofCase.Commit:
                CommitApplier.Apply(command.Commit, writer, Streams, result);
                break;
            case Command.OperationOneofCase.Compact:
                ApplyCompact(command.Compact, result);
                break;
            case Command.OperationOneofCase.SessionRegister:
                result.SessionId = writer.Sessions.Register(
                    index, writer.SessionIdOffset, command.Caller?.User, command.SessionRegister.OutlastsLogin);
                break;
            case Command.OperationOneofCase.SessionExpire:
                writer.Sessions.Expire(command.SessionExpire.UnusedSince, index);
                break;
            case Command.OperationOneofCase.Stream:
                result.Stream = ApplyStream(command.Stream, command.Caller?.User ?? "");
                break;
            case Command.OperationOneofCase.Auth:
                result.LoginIndex = command.Auth.Login is null ? 0 : index;
                result = auth.Apply(command.Auth) is { } refusal ? Refused(refusal) : result;
                break;
            case Command.OperationOneofCase.HashCheck:
                _checksHash = true;
                break;
            case Command.OperationOneofCase.HashReport:
                HashReports.Add(StateHashReport.From(command.HashReport));
                break;
            case Command.OperationOneofCase.Mark:
                result.Archive = writer.Mark(command.Mark, index);
                break;
            case Command.OperationOneofCase.Alarm:
                alarms.Apply(command.Alarm, result);
                break;
            default:
                ApplyLease(command, result, index);
                break;
        }

        return EndCommand(result);
    }

    private CommandResult EndCommand(CommandResult result)
    {
        writer.EndCommand();
        result.Revision = writer.Revision;
        return writer.Answer.Fit(result);
    }

    private StreamResult ApplyStream(StreamCommand command, string user)
    {
        if (command.Repair is null || !writer.Replay.RepairsReachProjections)
        {
            return Streams.Apply(command, user);
        }

        List<ChangedEvent> changed = [];
        var result = Streams.Apply(command, user, changed);
        new ProjectionMarker(writer).Apply(command, changed);
        result.CoversProjections = true;
        return result;
    }

    private void ApplyPut(PutCommand put, CommandResult result)
    {
        result.Refusal = writer.Refusal(put);
        if (result.Refusal == CommandRefusal.NotRefused)
        {
            writer.Put(put, put.PreviousKeyValue ? result.Previous : null);
        }
    }

    // A revision that this same entry makes counts as a future one.
    // No client can know it yet, and watchers would lose events that they could not have seen.
    private void ApplyCompact(CompactCommand compact, CommandResult result)
    {
        result.Refusal = compact.SweepOnly ? CommandRefusal.NotRefused
            : compact.Revision > _revisionBeforeEntry ? CommandRefusal.FutureRevision
            : writer.Compact(compact.Revision);
        writer.Sweep(SweptPerStep);
        result.CompactedRevision = writer.State.CompactedRevision;
        result.SweepUnfinished = writer.State.IsSweeping;
    }

    private void ApplyLease(Command command, CommandResult result, ulong index)
    {
        switch (command.OperationCase)
        {
            case Command.OperationOneofCase.LeaseGrant:
                result.Refusal = writer.TryGrantLease(command.LeaseGrant.Id, command.LeaseGrant.TimeToLive, index)
                    ? CommandRefusal.NotRefused
                    : CommandRefusal.LeaseExists;
                break;
            case Command.OperationOneofCase.LeaseRevoke:
                var deleted = writer.RevokeLease(command.LeaseRevoke.Id, command.LeaseRevoke.GrantedAt);
                result.Deleted = deleted ?? 0;
                result.Refusal = deleted is null ? CommandRefusal.LeaseNotFound : CommandRefusal.NotRefused;
                break;
            case Command.OperationOneofCase.LeaseCheckpoint:
                foreach (var lease in command.LeaseCheckpoint.Leases)
                {
                    writer.CheckpointLease(lease.Id, lease.Remaining, lease.GrantedAt);
                }

                break;
            default:
                throw new KeyspaceCorruptException(
                    $"Log entry {index} has the operation {command.OperationCase}, which this release cannot apply.");
        }
    }
}
