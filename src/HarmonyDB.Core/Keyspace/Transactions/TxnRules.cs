using Google.Protobuf;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// etcd's rules for a transaction's structure, regardless of the stored keys. They are the same at proposal and at
/// apply.
/// </summary>
internal static class TxnRules
{
    /// <summary>
    /// The maximum nesting depth of transactions, including the outermost. Each takes two levels of a message, and a
    /// network message may have at most 100. The log entry and the leader's response add some levels of their own.
    /// </summary>
    public const int LevelsMaximum = 32;

    /// <summary>Whether transactions are nested deeper than <see cref="LevelsMaximum"/>.</summary>
    public static bool IsTooDeep(TxnCommand txn) => IsDeeper(txn, LevelsMaximum);

    /// <summary>
    /// The largest number of comparisons, or of operations in one branch, summed along any path through the nested
    /// transactions.
    /// </summary>
    /// <remarks>
    /// If a request is nothing but one nested transaction, 64 of its comparisons count as one. etcd admits as many in
    /// nested transactions side by side, where they cannot guard the same writes.
    /// </remarks>
    public static int Operations(TxnCommand txn) =>
        txn is { Compares.Count: 0, Failure.Count: 0, Success: [{ Txn: { } only }] }
            ? 1 + Operations(only, GroupsOf(only.Compares.Count))
            : Operations(txn, txn.Compares.Count);

    /// <summary>What the comparisons of a request's only nested transaction count as.</summary>
    public static int GroupsOf(int comparisons) => (comparisons + 63) / 64;

    private static int Operations(TxnCommand txn, int comparisons)
    {
        var inner = 0;
        foreach (var operation in new TxnOperations(txn))
        {
            inner = Math.Max(inner, operation.Txn is { } nested ? Operations(nested, nested.Compares.Count) : 0);
        }

        return inner + Math.Max(comparisons, Math.Max(txn.Success.Count, txn.Failure.Count));
    }

    /// <summary>Whether a transaction can write something.</summary>
    public static bool Writes(TxnCommand txn) => txn.IsEncoded || new TxnOperations(txn).Any(o =>
        o.OperationCase is OperationCommand.OperationOneofCase.Put or OperationCommand.OperationOneofCase.DeleteRange
        || (o.OperationCase == OperationCommand.OperationOneofCase.Txn && Writes(o.Txn)));

    /// <summary>
    /// A compacted or future revision that a rejected transaction reads at, at any depth; 0 if it was rejected for
    /// another reason.
    /// </summary>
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

    /// <summary>
    /// What is wrong with an operation of a transaction, or of one inside it, apart from its keys; null when nothing
    /// is.
    /// </summary>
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
                OperationCommand.OperationOneofCase.Range =>
                    operation.Range is { SortOrder: >= 0 and <= 2, SortTarget: >= 0 and <= 4 }
                        ? null
                        : TxnRuleProblem.InvalidSortOption,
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

    private static IEnumerable<long> ReadRevisions(TxnCommand txn) =>
        txn.Success.Concat(txn.Failure).SelectMany(o => o.OperationCase switch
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
    /// <summary>A comparison or an operation is empty or invalid.</summary>
    Malformed,

    /// <summary>A put that keeps the value also provides one.</summary>
    ValueProvided,

    /// <summary>A put that keeps the lease also provides one.</summary>
    LeaseProvided,

    /// <summary>The sort order or target of a read is invalid.</summary>
    InvalidSortOption,
}
