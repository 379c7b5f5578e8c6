using Google.Protobuf;
using Google.Protobuf.Collections;
using HarmonyDB.Client;

namespace HarmonyDB.Messages;

/// <summary>
/// Converts requests to log commands, and apply results to API results. Requests are copied unless they are declared
/// immutable; results are passed on without a copy.
/// </summary>
internal static class CommandConversions
{
    /// <summary>The command of a put.</summary>
    public static PutCommand ToCommand(this PutRequest request) => new()
    {
        Key = Take(request.Key, request.IsImmutable),
        Value = Take(request.Value, request.IsImmutable),
        Lease = request.Lease,
        PreviousKeyValue = request.PreviousKeyValue,
        IgnoreValue = request.IgnoreValue,
        IgnoreLease = request.IgnoreLease,
    };

    /// <summary>The command of a delete.</summary>
    public static DeleteRangeCommand ToCommand(this DeleteRangeRequest request) => new()
    {
        Key = Take(request.Key),
        RangeEnd = Take(request.RangeEnd),
        PreviousKeyValues = request.PreviousKeyValues,
    };

    /// <summary>The command of a read.</summary>
    public static RangeCommand ToCommand(this RangeRequest request) => new()
    {
        Key = Take(request.Key),
        RangeEnd = Take(request.RangeEnd),
        Limit = request.Limit,
        Revision = request.Revision,
        SortOrder = (int)request.SortOrder,
        SortTarget = (int)request.SortTarget,
        KeysOnly = request.KeysOnly,
        CountOnly = request.CountOnly,
        MinModRevision = request.MinModRevision,
        MaxModRevision = request.MaxModRevision,
        MinCreateRevision = request.MinCreateRevision,
        MaxCreateRevision = request.MaxCreateRevision,
    };

    /// <summary>The read that a command stands for.</summary>
    public static RangeRequest ToRequest(this RangeCommand range, AnswerShare? share) =>
        new(range.Key.Memory, range.RangeEnd.Memory)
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

    /// <summary>The command of a transaction.</summary>
    /// <exception cref="ArgumentException">It has an operation that is null.</exception>
    public static TxnCommand ToCommand(this TxnRequest request)
    {
        var command = new TxnCommand();
        AddAll(command.Compares, request.Compares, ToCommand);
        AddAll(command.Success, request.Success, ToOperation);
        AddAll(command.Failure, request.Failure, ToOperation);
        return command;
    }

    /// <summary>
    /// The result of a transaction. As in etcd the operations before its first write have the revision before it.
    /// </summary>
    /// <param name="result">What applying gave.</param>
    /// <param name="header">Where and when.</param>
    public static TxnResult ToResult(this TxnCommandResult result, ResponseHeader header)
    {
        var reached = result.Results.Any(HasWritten) ? header with { Revision = header.Revision - 1 } : header;
        return ToResult(result, header, ref reached);
    }

    /// <summary>Converts one version of a key.</summary>
    public static KeyValue ToKeyValue(this StoredKeyValue stored) => new(
        stored.Key.Memory, stored.Value.Memory, stored.CreateRevision, stored.ModRevision, stored.Version,
        stored.Lease);

    /// <summary>Converts one version of a key, whose memory is never modified.</summary>
    public static StoredKeyValue ToStored(this KeyValue keyValue) => new()
    {
        Key = UnsafeByteOperations.UnsafeWrap(keyValue.Key),
        Value = UnsafeByteOperations.UnsafeWrap(keyValue.Value),
        CreateRevision = keyValue.CreateRevision,
        ModRevision = keyValue.ModRevision,
        Version = keyValue.Version,
        Lease = keyValue.Lease,
    };

    private static ByteString Take(ReadOnlyMemory<byte> bytes, bool isImmutable = false) =>
        bytes.IsEmpty ? ByteString.Empty
        : isImmutable ? UnsafeByteOperations.UnsafeWrap(bytes)
        : ByteString.CopyFrom(bytes.Span);

    private static void AddAll<T, TCommand>(
        RepeatedField<TCommand> field, IReadOnlyList<T> source, Func<T, TCommand> convert)
    {
        ArgumentNullException.ThrowIfNull(source);
        field.Capacity = source.Count;
        for (var i = 0; i < source.Count; i++)
        {
            field.Add(convert(source[i]));
        }
    }

    private static CompareCommand ToCommand(TxnCompare compare) => new()
    {
        Key = Take(compare.Key, compare.IsKeyImmutable),
        RangeEnd = Take(compare.RangeEnd),
        Target = (CompareCommand.Types.Target)compare.Target,
        Result = (CompareCommand.Types.Result)compare.Result,
        Number = compare.Number,
        Value = Take(compare.Bytes),
    };

    private static bool HasWritten(OperationCommandResult result) => result.ResultCase switch
    {
        OperationCommandResult.ResultOneofCase.Put => true,
        OperationCommandResult.ResultOneofCase.DeleteRange => result.DeleteRange.Deleted > 0,
        OperationCommandResult.ResultOneofCase.Txn => result.Txn.Results.Any(HasWritten),
        _ => false,
    };

    private static TxnResult ToResult(TxnCommandResult result, ResponseHeader header, ref ResponseHeader reached)
    {
        var results = new TxnOperationResult[result.Results.Count];
        PutResult? plainPut = null;
        for (var i = 0; i < results.Length; i++)
        {
            var operation = result.Results[i];
            if (operation.ResultCase == OperationCommandResult.ResultOneofCase.Txn)
            {
                results[i] = ToResult(operation.Txn, header, ref reached);
            }
            else if (operation.Put is { Previous: null })
            {
                reached = header;
                results[i] = plainPut ??= new PutResult(header, null);
            }
            else
            {
                reached = HasWritten(operation) ? header : reached;
                results[i] = ToResult(operation, reached);
            }
        }

        return new TxnResult(header, result.Succeeded, results);
    }

    private static TxnOperationResult ToResult(OperationCommandResult result, ResponseHeader header) =>
        result.ResultCase switch
        {
            OperationCommandResult.ResultOneofCase.Put => new PutResult(header, result.Put.Previous?.ToKeyValue()),
            OperationCommandResult.ResultOneofCase.DeleteRange => new DeleteRangeResult(
                header, result.DeleteRange.Deleted, [.. result.DeleteRange.Previous.Select(ToKeyValue)]),
            OperationCommandResult.ResultOneofCase.Range => new RangeResult(
                header, [.. result.Range.KeyValues.Select(ToKeyValue)], result.Range.More, result.Range.Count),
            _ => throw new MalformedMessageException("An operation of a transaction has no result."),
        };

    private static OperationCommand ToOperation(TxnOperation operation) => operation switch
    {
        PutRequest put => new OperationCommand { Put = put.ToCommand() },
        DeleteRangeRequest delete => new OperationCommand { DeleteRange = delete.ToCommand() },
        RangeRequest range => new OperationCommand { Range = range.ToCommand() },
        TxnRequest txn => new OperationCommand { Txn = txn.ToCommand() },
        _ => throw new ArgumentException("A transaction has an operation that is null.", nameof(operation)),
    };
}
