using HarmonyDB.Messages;
using static HarmonyDB.Messages.TxnTags;
using static HarmonyDB.Messages.WireFields;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Executes an encoded transaction in place, with the state and the result of <see cref="TxnApplier"/>.
/// </summary>
/// <remarks>
/// A plain transaction has any comparisons, and no failure branch. Its operations are puts and deletes of single keys
/// without options, and nested plain transactions. Its keys ascend, so none is written twice.
/// </remarks>
internal static class PlainTxn
{
    /// <summary>Whether these bytes are a plain transaction, which is then valid at every cluster version.</summary>
    public static bool IsPlain(ReadOnlySpan<byte> txn)
    {
        ReadOnlySpan<byte> lastKey = [];
        return IsPlain(txn, TxnRules.LevelsMaximum, ref lastKey);
    }

    /// <summary>Executes a plain transaction.</summary>
    /// <returns>Its result or rejection; without the revision.</returns>
    public static CommandResult Apply(ReadOnlySpan<byte> txn, KeyspaceWriter writer)
    {
        if (Decide(txn, writer) is not { } result)
        {
            return new CommandResult { Refusal = CommandRefusal.LeaseNotFound };
        }

        Execute(txn, result, writer);
        return new CommandResult { Txn = result };
    }

    private static bool IsPlain(ReadOnlySpan<byte> txn, int levels, scoped ref ReadOnlySpan<byte> lastKey)
    {
        while (TryTakeField(ref txn, Compares, out var compare))
        {
            if (!TryReadComparison(compare, out _))
            {
                return false;
            }
        }

        while (TryTakeField(ref txn, Success, out var operation))
        {
            if (TryReadWrite(operation, out var write) && write.Key.SequenceCompareTo(lastKey) > 0)
            {
                lastKey = write.Key;
            }
            else if (levels == 1 || !TryReadNested(operation, out var inner)
                || !IsPlain(inner, levels - 1, ref lastKey))
            {
                return false;
            }
        }

        return txn.IsEmpty;
    }

    // Builds the result, but for the counts of deletes, before anything is written. Null if a lease is missing.
    private static TxnCommandResult? Decide(ReadOnlySpan<byte> txn, KeyspaceWriter writer)
    {
        var before = writer.View;
        while (TryTakeField(ref txn, Compares, out var compare) && TryReadComparison(compare, out var comparison))
        {
            if (!comparison.Holds(before))
            {
                return new TxnCommandResult();
            }
        }

        var operations = txn;
        var result = new TxnCommandResult { Succeeded = true, Results = { Capacity = SkipFields(ref txn, Success) } };
        while (TryTakeField(ref operations, Success, out var operation))
        {
            if (TryReadWrite(operation, out var write) && writer.HasLease(write.Lease))
            {
                result.Results.Add(write.IsPut ? TxnApplier.PlainPutResult : new() { DeleteRange = new() });
            }
            else if (TryReadNested(operation, out var inner) && Decide(inner, writer) is { } decided)
            {
                result.Results.Add(new OperationCommandResult { Txn = decided });
            }
            else
            {
                return null;
            }
        }

        return result;
    }

    private static void Execute(ReadOnlySpan<byte> txn, TxnCommandResult result, KeyspaceWriter writer)
    {
        SkipFields(ref txn, Compares);
        for (var i = 0; result.Succeeded && TryTakeField(ref txn, Success, out var operation); i++)
        {
            if (TryReadNested(operation, out var inner))
            {
                Execute(inner, result.Results[i].Txn, writer);
            }
            else if (TryReadWrite(operation, out var write) && write.IsPut)
            {
                writer.Put(write.Key, write.Value, write.Lease, previous: null);
            }
            else
            {
                result.Results[i].DeleteRange.Deleted = writer.DeleteRange(RangeBounds.Of(write.Key, []), null);
            }

            writer.Answer.TryTake(0);
        }
    }

    private static bool TryReadComparison(ReadOnlySpan<byte> fields, out KeyComparison comparison)
    {
        var (result, target) = (TakeNumber(ref fields, CompareResult), TakeNumber(ref fields, CompareTarget));
        comparison = new KeyComparison
        {
            Result = (CompareCommand.Types.Result)result,
            Target = (CompareCommand.Types.Target)target,
            Key = TakeField(ref fields, CompareKey),
            RangeEnd = TakeField(ref fields, CompareEnd),
            Value = TakeField(ref fields, CompareValue),
            Number = (long)TakeNumber(ref fields, CompareNumber),
        };
        return fields.IsEmpty && !comparison.Key.IsEmpty
            && result <= (ulong)CompareCommand.Types.Result.NotEqual
            && target <= (ulong)CompareCommand.Types.Target.Lease;
    }

    private static bool TryReadNested(ReadOnlySpan<byte> operation, out ReadOnlySpan<byte> txn) =>
        TryTakeField(ref operation, Nested, out txn) && operation.IsEmpty;

    private static bool TryReadWrite(ReadOnlySpan<byte> operation, out Write write)
    {
        var isPut = operation[0] == Put;
        var fields = TakeField(ref operation, isPut ? Put : Delete);
        write = new Write
        {
            IsPut = isPut,
            Key = TakeField(ref fields, Key),
            Value = isPut ? TakeField(ref fields, Value) : [],
            Lease = isPut ? (long)TakeNumber(ref fields, Lease) : 0,
        };
        return operation.IsEmpty && fields.IsEmpty && write.Key.Length is > 0 and <= ClusterVersion.MaxV1KeyBytes;
    }

    private readonly ref struct Write
    {
        public bool IsPut { get; init; }

        public ReadOnlySpan<byte> Key { get; init; }

        public ReadOnlySpan<byte> Value { get; init; }

        public long Lease { get; init; }
    }
}
