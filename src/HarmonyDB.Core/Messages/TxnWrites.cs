using Google.Protobuf;
using Google.Protobuf.Collections;

namespace HarmonyDB.Messages;

/// <summary>
/// Finds a key that a transaction, including its nested ones, would write twice. As in etcd (checkIntervals), on any
/// path through the branches a key is put at most once and not also deleted, except that a nested transaction may
/// delete what an earlier sibling puts. A delete of all keys from a given one conflicts with no put in etcd, nor here
/// from cluster version 2 on.
/// </summary>
/// <remarks>
/// Sweeps once over all puts and deletes in key order, so its time is nearly linear in the request's size for any
/// content. Every member runs it during apply.
/// </remarks>
internal sealed class TxnWrites
{
    private readonly List<Mark> _marks = [];
    private readonly int _clusterVersion;
    private int _deletes;
    private int _puts;
    private int _txns;

    private TxnWrites(int clusterVersion) => _clusterVersion = clusterVersion;

    // In the order in which the marks of one key are processed.
    private enum MarkKind
    {
        EndBeforeKey,
        Begin,
        Put,
        EndAfterKey,
    }

    /// <summary>Whether there is such a key.</summary>
    public static bool AnyTwice(TxnCommand txn, int clusterVersion = ClusterVersion.Newest)
    {
        // As in most transactions: one operation a branch, and none of them a transaction.
        if (txn.Success.Count <= 1 && txn.Failure.Count <= 1 && !new TxnOperations(txn).Any(o => o.Txn is not null))
        {
            return false;
        }

        ReadOnlySpan<byte> lastKey = [];
        if (WritesAscendingKeys(txn, ref lastKey))
        {
            return false;
        }

        var writes = new TxnWrites(clusterVersion);
        writes.Collect(txn, around: null);
        return writes.AnyTwice();
    }

    // As the commits of collections do.
    private static bool WritesAscendingKeys(TxnCommand txn, ref ReadOnlySpan<byte> lastKey)
    {
        foreach (var operation in new TxnOperations(txn))
        {
            if ((operation.Put?.Key ?? operation.DeleteRange?.Key) is { } key)
            {
                if (key.Span.SequenceCompareTo(lastKey) <= 0 || operation.DeleteRange is { RangeEnd.IsEmpty: false })
                {
                    return false;
                }

                lastKey = key.Span;
            }
            else if (operation.Txn is { } inner && !WritesAscendingKeys(inner, ref lastKey))
            {
                return false;
            }
        }

        return true;
    }

    private void Collect(TxnCommand txn, Branch? around)
    {
        var (number, deletesBefore) = (_txns++, _deletes);
        Collect(txn.Success, new Branch(around, number, deletesBefore));
        Collect(txn.Failure, new Branch(around, number, deletesBefore));
    }

    // The branch's own deletes get the first numbers. A nested transaction's puts must not overlap those, nor the
    // deletes of its earlier siblings.
    private void Collect(RepeatedField<OperationCommand> operations, Branch branch)
    {
        branch.FirstDelete = _deletes;
        foreach (var operation in operations)
        {
            if (operation.OperationCase == OperationCommand.OperationOneofCase.DeleteRange)
            {
                Collect(operation.DeleteRange);
            }
        }

        foreach (var operation in operations)
        {
            if (operation.OperationCase == OperationCommand.OperationOneofCase.Txn)
            {
                Collect(operation.Txn, branch);
            }
        }

        foreach (var operation in operations)
        {
            if (operation.OperationCase == OperationCommand.OperationOneofCase.Put)
            {
                _marks.Add(new Mark(operation.Put.Key, MarkKind.Put, _puts++, branch));
            }
        }

        branch.DeletesEnd = _deletes;
    }

    private void Collect(DeleteRangeCommand delete)
    {
        var (isSingleKey, isUnbounded) = (delete.RangeEnd.IsEmpty, delete.RangeEnd.Span is [0]);
        if (isUnbounded
            ? new ReplayRules(_clusterVersion).IgnoresUnboundedDeletes
            : !isSingleKey && delete.RangeEnd.Span.SequenceCompareTo(delete.Key.Span) <= 0)
        {
            return;
        }

        _marks.Add(new Mark(delete.Key, MarkKind.Begin, _deletes, null));
        if (!isUnbounded)
        {
            _marks.Add(isSingleKey
                ? new Mark(delete.Key, MarkKind.EndAfterKey, _deletes, null)
                : new Mark(delete.RangeEnd, MarkKind.EndBeforeKey, _deletes, null));
        }

        _deletes++;
    }

    private bool AnyTwice()
    {
        if (_puts == 0 || _marks.Count == 1)
        {
            return false;
        }

        _marks.Sort(Mark.Compare);
        var open = new OpenDeletes(_deletes);
        for (var i = 0; i < _marks.Count; i++)
        {
            var mark = _marks[i];
            if (mark.Branch is not { } branch)
            {
                open.Add(mark.Number, mark.Kind == MarkKind.Begin ? 1 : -1);
            }
            else if (IsDeleted(branch, open)
                || (i > 0 && _marks[i - 1].Branch is { } other && _marks[i - 1].Key == mark.Key
                    && !AreAlternatives(other, branch)))
            {
                // Comparing adjacent puts of one key is enough. They are in branch order, so if any two conflict, an
                // adjacent pair between them does too.
                return true;
            }
        }

        return false;
    }

    private static bool IsDeleted(Branch branch, OpenDeletes open)
    {
        var isDeleted = open.Any(branch.FirstDelete, branch.DeletesEnd);
        for (var inner = branch; !isDeleted && inner.Around is { } around; inner = around)
        {
            isDeleted = open.Any(around.FirstDelete, inner.DeletesBefore);
        }

        return isDeleted;
    }

    // Whether at most one of the two runs: their paths diverge at the two branches of one transaction.
    private static bool AreAlternatives(Branch a, Branch b)
    {
        while (a.Level > b.Level)
        {
            a = a.Around!;
        }

        while (b.Level > a.Level)
        {
            b = b.Around!;
        }

        while (a.Around != b.Around)
        {
            a = a.Around!;
            b = b.Around!;
        }

        return a != b && a.Txn == b.Txn;
    }

    /// <summary>A branch of a transaction.</summary>
    /// <param name="around">The branch that the transaction is in; null for the outermost.</param>
    /// <param name="txn">The number of the transaction.</param>
    /// <param name="deletesBefore">How many deletes were numbered before the transaction.</param>
    private sealed class Branch(Branch? around, int txn, int deletesBefore)
    {
        public Branch? Around { get; } = around;

        public int Txn { get; } = txn;

        public int DeletesBefore { get; } = deletesBefore;

        public int Level { get; } = around is null ? 0 : around.Level + 1;

        public int FirstDelete { get; set; }

        public int DeletesEnd { get; set; }
    }

    /// <summary>A put, or where a delete begins or ends.</summary>
    /// <param name="Key">The key.</param>
    /// <param name="Kind">What is there.</param>
    /// <param name="Number">The number of the put, or of the delete.</param>
    /// <param name="Branch">The branch that a put is in; null for a delete.</param>
    private readonly record struct Mark(ByteString Key, MarkKind Kind, int Number, Branch? Branch)
    {
        public static int Compare(Mark a, Mark b) =>
            a.Key.Span.SequenceCompareTo(b.Key.Span) is var keys and not 0 ? keys
            : a.Kind != b.Kind ? a.Kind.CompareTo(b.Kind)
            : a.Number.CompareTo(b.Number);
    }

    /// <summary>The numbers of the deletes that cover the current key, as a Fenwick tree.</summary>
    private sealed class OpenDeletes(int count)
    {
        private readonly int[] _sums = new int[count + 1];
        private int _open;

        public void Add(int number, int difference)
        {
            _open += difference;
            for (var i = number + 1; i < _sums.Length; i += i & -i)
            {
                _sums[i] += difference;
            }
        }

        /// <summary>Whether any of them has a number in [first, end).</summary>
        public bool Any(int first, int end) => _open > 0 && first < end && Before(end) > Before(first);

        private int Before(int number)
        {
            var sum = 0;
            for (var i = number; i > 0; i -= i & -i)
            {
                sum += _sums[i];
            }

            return sum;
        }
    }
}
