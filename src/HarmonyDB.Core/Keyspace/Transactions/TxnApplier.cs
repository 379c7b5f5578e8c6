using Google.Protobuf.Collections;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Executes a transaction by etcd's rules: first all comparisons, including nested ones, then all checks that could
/// reject it, then the operations of the chosen branches, in order. A rejected transaction writes nothing.
/// </summary>
internal sealed class TxnApplier
{
    private readonly KeyspaceView _before;
    private readonly KeyspaceWriter? _writer;
    private readonly AnswerShare? _share;
    private readonly CommandResult _result = new();
    private HashSet<TxnCommand>? _failed;

    private TxnApplier(KeyspaceView before, KeyspaceWriter? writer, AnswerShare? share)
    {
        _before = before;
        _writer = writer;
        _share = share;
    }

    /// <summary>The result of every put that returns no previous version. It is shared, so never change it.</summary>
    public static OperationCommandResult PlainPutResult { get; } = new() { Put = new() };

    /// <summary>Executes a transaction.</summary>
    /// <param name="txn">A transaction without anything that <see cref="TxnRules"/> finds wrong.</param>
    /// <param name="writer">Where it writes.</param>
    /// <returns>Its result or rejection; without the revision.</returns>
    public static CommandResult Apply(TxnCommand txn, KeyspaceWriter writer) =>
        new TxnApplier(writer.View, writer, share: null).Run(txn);

    /// <summary>Executes a transaction that cannot write anything, on a snapshot.</summary>
    /// <param name="txn">A transaction for which <see cref="TxnRules.Writes"/> is false.</param>
    /// <param name="view">The snapshot.</param>
    /// <param name="share">The budget share that the result is charged to; null for none.</param>
    /// <exception cref="TooManyRequestsException">The budget is exhausted.</exception>
    public static CommandResult Read(TxnCommand txn, KeyspaceView view, AnswerShare? share = null) =>
        new TxnApplier(view, writer: null, share).Run(txn);

    private KeyspaceView View => _writer?.View ?? _before;

    private CommandResult Run(TxnCommand txn)
    {
        Decide(txn);
        _result.Refusal = Refusal(txn);
        if (_result.Refusal == CommandRefusal.NotRefused)
        {
            _result.Txn = Execute(txn);
        }

        _result.Revision = View.State.Revision;
        return _result;
    }

    private bool Succeeds(TxnCommand txn) => _failed?.Contains(txn) != true;

    private RepeatedField<OperationCommand> Branch(TxnCommand txn) => Succeeds(txn) ? txn.Success : txn.Failure;

    private void Decide(TxnCommand txn)
    {
        for (var i = 0; i < txn.Compares.Count; i++)
        {
            if (!KeyComparison.Of(txn.Compares[i]).Holds(_before))
            {
                (_failed ??= new(ReferenceEqualityComparer.Instance)).Add(txn);
                break;
            }
        }

        var branch = Branch(txn);
        for (var i = 0; i < branch.Count; i++)
        {
            if (branch[i].Txn is { } inner)
            {
                Decide(inner);
            }
        }
    }

    private CommandRefusal Refusal(TxnCommand txn)
    {
        var (branch, refusal) = (Branch(txn), CommandRefusal.NotRefused);
        for (var i = 0; i < branch.Count && refusal == CommandRefusal.NotRefused; i++)
        {
            refusal = branch[i] switch
            {
                { Put: { } put } when _writer is not null => _writer.Refusal(put),
                { Range: { } range } => Refusal(range, _before.State),
                { Txn: { } inner } => Refusal(inner),
                _ => refusal,
            };
        }

        return refusal;
    }

    private CommandRefusal Refusal(RangeCommand range, KeyspaceState state)
    {
        _result.CompactedRevision = state.CompactedRevision;
        return range.Revision > state.Revision ? CommandRefusal.FutureRevision
            : range.Revision > 0 && range.Revision < state.CompactedRevision ? CommandRefusal.Compacted
            : CommandRefusal.NotRefused;
    }

    private TxnCommandResult Execute(TxnCommand txn)
    {
        var (branch, result) = (Branch(txn), new TxnCommandResult { Succeeded = Succeeds(txn) });
        for (var i = 0; i < branch.Count; i++)
        {
            var given = Execute(branch[i]);
            if (_writer is null || _writer.Answer.TryTake(0))
            {
                result.Results.Add(given);
            }
        }

        return result;
    }

    private OperationCommandResult Execute(OperationCommand operation)
    {
        switch (operation.OperationCase)
        {
            case OperationCommand.OperationOneofCase.Put:
                var previous = operation.Put.PreviousKeyValue ? new RepeatedField<StoredKeyValue>() : null;
                Writer.Put(operation.Put, previous);
                return previous is [var replaced] ? new() { Put = new() { Previous = replaced } } : PlainPutResult;
            case OperationCommand.OperationOneofCase.DeleteRange:
                var delete = operation.DeleteRange;
                var deleted = new DeleteRangeOperationResult();
                deleted.Deleted = Writer.DeleteRange(
                    RangeBounds.Of(delete.Key.Span, delete.RangeEnd.Span),
                    delete.PreviousKeyValues ? deleted.Previous : null);
                return new OperationCommandResult { DeleteRange = deleted };
            case OperationCommand.OperationOneofCase.Range:
                return new OperationCommandResult { Range = Execute(operation.Range) };
            default:
                return new OperationCommandResult { Txn = Execute(operation.Txn) };
        }
    }

    private KeyspaceWriter Writer => _writer ?? throw new InvalidOperationException(
        "The transaction writes, but was to run on a read-only snapshot.");

    private RangeOperationResult Execute(RangeCommand range)
    {
        var result = new RangeOperationResult();
        var found = _writer is null
            ? RangeReader.Range(View, range.ToRequest(_share), default)
            : _writer.Answer.Read(share => RangeReader.Range(View, range.ToRequest(share), default));
        if (found is null)
        {
            return result;
        }

        result.More = found.More;
        result.Count = found.Count;
        result.KeyValues.AddRange(found.KeyValues.Select(CommandConversions.ToStored));
        return result;
    }
}
