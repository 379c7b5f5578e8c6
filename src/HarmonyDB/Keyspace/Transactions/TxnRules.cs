using Google.Protobuf;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>What a transaction must keep to, whatever the keys: etcd's rules. The same for who proposes one and for who applies it.</summary>
internal static class TxnRules
{
    /// <summary>
    /// Most transactions inside one another, the outermost counted. Each is two levels of a message, and no more than 100 of these can be read of what travels: the log entry that it
    /// comes to be in, and the answer on its way from the leader, have some of their own.
    /// </summary>
    public const int LevelsMaximum = 32;

    /// <summary>Whether there are more than <see cref="LevelsMaximum"/> transactions inside one another.</summary>
    public static bool IsTooDeep(TxnCommand txn) => IsDeeper(txn, LevelsMaximum);

    /// <summary>Most comparisons, or operations of one branch, that there are in the transaction and, on one way down, in those inside it.</summary>
    public static int Operations(TxnCommand txn)
    {
        var inner = 0;
        foreach (var operation in new TxnOperations(txn))
        {
            inner = Math.Max(inner, operation.Txn is null ? 0 : Operations(operation.Txn));
        }

        return inner + Math.Max(txn.Compares.Count, Math.Max(txn.Success.Count, txn.Failure.Count));
    }

    /// <summary>Whether a transaction can write something.</summary>
    public static bool Writes(TxnCommand txn) => new TxnOperations(txn).Any(o =>
        o.OperationCase is OperationCommand.OperationOneofCase.Put or OperationCommand.OperationOneofCase.DeleteRange
        || (o.OperationCase == OperationCommand.OperationOneofCase.Txn && Writes(o.Txn)));

    /// <summary>Of the revisions that a refused transaction, or one inside it, reads at, one that is compacted or still to come; 0 when it was refused for something else.</summary>
    public static long RefusedRevision(TxnCommand txn, CommandRefusal refusal) => refusal switch
    {
        CommandRefusal.Compacted => ReadRevisions(txn).Min(),
        CommandRefusal.FutureRevision => ReadRevisions(txn).Max(),
        _ => 0,
    };

    /// <summary>The first key, at any depth, that is empty or is put and too long; null if there is none.</summary>
    public static ByteString? InvalidKey(TxnCommand txn, int maxPutKeyBytes)
    {
        if (txn.Compares.Any(c => c.Key.IsEmpty))
        {
            return ByteString.Empty;
        }

        foreach (var operation in new TxnOperations(txn))
        {
            var key = operation.Put?.Key ?? operation.DeleteRange?.Key ?? operation.Range?.Key;
            if (key is { IsEmpty: true } || operation.Put?.Key.Length > maxPutKeyBytes)
            {
                return key;
            }

            if (operation.Txn is { } inner && InvalidKey(inner, maxPutKeyBytes) is { } innerKey)
            {
                return innerKey;
            }
        }

        return null;
    }

    /// <summary>What is wrong with an operation of a transaction, or of one inside it, apart from its keys; null when nothing is.</summary>
    public static TxnRuleProblem? Problem(TxnCommand txn)
    {
        if (txn.Compares.Any(c => !Enum.IsDefined(c.Result) || !Enum.IsDefined(c.Target)))
        {
            return TxnRuleProblem.Malformed;
        }

        foreach (var operation in new TxnOperations(txn))
        {
            TxnRuleProblem? problem = operation.OperationCase switch
            {
                OperationCommand.OperationOneofCase.Put => Problem(operation.Put),
                OperationCommand.OperationOneofCase.DeleteRange => null,
                OperationCommand.OperationOneofCase.Range => operation.Range is { SortOrder: >= 0 and <= 2, SortTarget: >= 0 and <= 4 } ? null : TxnRuleProblem.InvalidSortOption,
                OperationCommand.OperationOneofCase.Txn => Problem(operation.Txn),
                _ => TxnRuleProblem.Malformed,
            };
            if (problem is not null)
            {
                return problem;
            }
        }

        return null;
    }

    /// <summary>What is wrong with a put, apart from its key; null when nothing is.</summary>
    public static TxnRuleProblem? Problem(PutCommand put) =>
        put.IgnoreValue && !put.Value.IsEmpty ? TxnRuleProblem.ValueProvided
        : put.IgnoreLease && put.Lease != 0 ? TxnRuleProblem.LeaseProvided
        : null;

    private static IEnumerable<long> ReadRevisions(TxnCommand txn) => txn.Success.Concat(txn.Failure).SelectMany(o => o.OperationCase switch
    {
        OperationCommand.OperationOneofCase.Range when o.Range.Revision > 0 => [o.Range.Revision],
        OperationCommand.OperationOneofCase.Txn => ReadRevisions(o.Txn),
        _ => Enumerable.Empty<long>(),
    });

    private static bool IsDeeper(TxnCommand txn, int levels)
    {
        var isDeeper = levels == 0;
        foreach (var operation in new TxnOperations(txn))
        {
            isDeeper = isDeeper || (operation.Txn is { } inner && IsDeeper(inner, levels - 1));
        }

        return isDeeper;
    }
}

/// <summary>What can be wrong with a put or a transaction, apart from its keys.</summary>
internal enum TxnRuleProblem
{
    /// <summary>A comparison or an operation is none.</summary>
    Malformed,

    /// <summary>A put is to keep a value and gives one.</summary>
    ValueProvided,

    /// <summary>A put is to keep a lease and gives one.</summary>
    LeaseProvided,

    /// <summary>The sort order or target of a read is none.</summary>
    InvalidSortOption,
}
