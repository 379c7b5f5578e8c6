using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Carries out a transaction by etcd's rules: first all comparisons, also of the transactions inside, then whatever could be refused, then the operations of the branches
/// that were taken, in order. What is refused is refused as a whole and writes nothing.
/// </summary>
internal sealed class TxnApplier
{
    private readonly Func<KeyspaceView> _view;
    private readonly KeyspaceWriter? _writer;
    private readonly AnswerShare? _share;
    private readonly CommandResult _result = new();
    private readonly Dictionary<TxnCommand, bool> _taken = new(ReferenceEqualityComparer.Instance);

    private TxnApplier(Func<KeyspaceView> view, KeyspaceWriter? writer, AnswerShare? share)
    {
        _view = view;
        _writer = writer;
        _share = share;
    }

    /// <summary>Carries out a transaction.</summary>
    /// <param name="txn">A transaction without anything that <see cref="TxnRules"/> finds wrong.</param>
    /// <param name="writer">Where it writes.</param>
    /// <returns>Its result or refusal; without the revision.</returns>
    public static CommandResult Apply(TxnCommand txn, KeyspaceWriter writer) => new TxnApplier(() => writer.View, writer, share: null).Run(txn);

    /// <summary>Carries out a transaction that cannot write anything, on a snapshot.</summary>
    /// <param name="txn">A transaction that <see cref="TxnRules.Writes"/> is false of.</param>
    /// <param name="view">The snapshot.</param>
    /// <param name="share">What the answer's memory counts in; null for nothing.</param>
    /// <exception cref="TooManyRequestsException">There is not enough left of it.</exception>
    public static CommandResult Read(TxnCommand txn, KeyspaceView view, AnswerShare? share = null) => new TxnApplier(() => view, writer: null, share).Run(txn);

    private CommandResult Run(TxnCommand txn)
    {
        var view = _view();
        Decide(txn, view);
        _result.Refusal = Refusal(txn, view);
        if (_result.Refusal == CommandRefusal.NotRefused)
        {
            _result.Txn = Execute(txn);
        }

        _result.Revision = _view().State.Revision;

        return _result;
    }

    private void Decide(TxnCommand txn, KeyspaceView view)
    {
        var holds = txn.Compares.All(c => Holds(c, view));
        _taken.Add(txn, holds);
        foreach (var operation in holds ? txn.Success : txn.Failure)
        {
            if (operation.OperationCase == OperationCommand.OperationOneofCase.Txn)
            {
                Decide(operation.Txn, view);
            }
        }
    }

    private static bool Holds(CompareCommand compare, KeyspaceView view)
    {
        var range = RangeBounds.Of(compare.Key.Span, compare.RangeEnd.Span);
        var scan = new KeyScan(view, range, view.State.Revision);
        var any = false;
        var holds = true;
        while (holds && scan.Next())
        {
            any = true;
            holds = Holds(compare, scan.Record);
        }

        scan.Dispose();

        // A key that is not there has version, revisions and lease 0, but no value that anything could be said of.
        return any ? holds : compare.Target != CompareCommand.Types.Target.Value && Holds(compare, default(KeyRecord));
    }

    private static bool Holds(CompareCommand compare, KeyRecord record)
    {
        var order = compare.Target switch
        {
            CompareCommand.Types.Target.Version => record.Version.CompareTo(compare.Number),
            CompareCommand.Types.Target.Create => record.CreateRevision.CompareTo(compare.Number),
            CompareCommand.Types.Target.Mod => record.ModRevision.CompareTo(compare.Number),
            CompareCommand.Types.Target.Lease => record.Lease.CompareTo(compare.Number),
            _ => record.Value.SequenceCompareTo(compare.Value.Span),
        };
        return compare.Result switch
        {
            CompareCommand.Types.Result.Equal => order == 0,
            CompareCommand.Types.Result.Greater => order > 0,
            CompareCommand.Types.Result.Less => order < 0,
            _ => order != 0,
        };
    }

    private CommandRefusal Refusal(TxnCommand txn, KeyspaceView view) => (_taken[txn] ? txn.Success : txn.Failure)
        .Select(operation => operation.OperationCase switch
        {
            OperationCommand.OperationOneofCase.Put => _writer?.Refusal(operation.Put) ?? CommandRefusal.NotRefused,
            OperationCommand.OperationOneofCase.Range => Refusal(operation.Range, view.State),
            OperationCommand.OperationOneofCase.Txn => Refusal(operation.Txn, view),
            _ => CommandRefusal.NotRefused,
        })
        .FirstOrDefault(refusal => refusal != CommandRefusal.NotRefused);

    private CommandRefusal Refusal(RangeCommand range, KeyspaceState state)
    {
        _result.CompactedRevision = state.CompactedRevision;
        return range.Revision > state.Revision ? CommandRefusal.FutureRevision
            : range.Revision > 0 && range.Revision < state.CompactedRevision ? CommandRefusal.Compacted
            : CommandRefusal.NotRefused;
    }

    private TxnCommandResult Execute(TxnCommand txn)
    {
        var succeeded = _taken[txn];
        var result = new TxnCommandResult { Succeeded = succeeded };
        foreach (var operation in succeeded ? txn.Success : txn.Failure)
        {
            var given = Execute(operation);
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
                var previous = new Google.Protobuf.Collections.RepeatedField<StoredKeyValue>();
                Writer.Put(operation.Put, operation.Put.PreviousKeyValue ? previous : null);
                return new OperationCommandResult { Put = new PutOperationResult { Previous = previous.Count == 0 ? null : previous[0] } };
            case OperationCommand.OperationOneofCase.DeleteRange:
                var delete = operation.DeleteRange;
                var deleted = new DeleteRangeOperationResult();
                deleted.Deleted = Writer.DeleteRange(
                    RangeBounds.Of(delete.Key.Span, delete.RangeEnd.Span), delete.PreviousKeyValues ? deleted.Previous : null);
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
            ? RangeReader.Range(_view(), ToRequest(range, _share), default)
            : _writer.Answer.Read(share => RangeReader.Range(_view(), ToRequest(range, share), default));
        if (found is null)
        {
            return result;
        }

        result.More = found.More;
        result.Count = found.Count;
        result.KeyValues.AddRange(found.KeyValues.Select(k => new StoredKeyValue
        {
            Key = UnsafeByteOperations.UnsafeWrap(k.Key),
            Value = UnsafeByteOperations.UnsafeWrap(k.Value),
            CreateRevision = k.CreateRevision,
            ModRevision = k.ModRevision,
            Version = k.Version,
            Lease = k.Lease,
        }));
        return result;
    }

    private static RangeRequest ToRequest(RangeCommand range, AnswerShare? share) => new(range.Key.Memory, range.RangeEnd.Memory)
    {
        Limit = range.Limit,
        Revision = range.Revision,
        SortOrder = (RangeSortOrder)range.SortOrder,
        SortTarget = (RangeSortTarget)range.SortTarget,
        KeysOnly = range.KeysOnly,
        CountOnly = range.CountOnly,
        MinModRevision = range.MinModRevision,
        MaxModRevision = range.MaxModRevision,
        MinCreateRevision = range.MinCreateRevision,
        MaxCreateRevision = range.MaxCreateRevision,
        Share = share,
    };
}
