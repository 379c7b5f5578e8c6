namespace HarmonyDB.Messages;

/// <summary>
/// Enumerates the operations of both branches of a transaction without allocating. Every member checks each
/// transaction in several passes.
/// </summary>
internal struct TxnOperations(TxnCommand txn)
{
    private int _index = -1;

    public readonly OperationCommand Current =>
        _index < txn.Success.Count ? txn.Success[_index] : txn.Failure[_index - txn.Success.Count];

    public readonly TxnOperations GetEnumerator() => this;

    public bool MoveNext() => ++_index < txn.Success.Count + txn.Failure.Count;

    public readonly bool Any(Func<OperationCommand, bool> predicate)
    {
        foreach (OperationCommand operation in this)
        {
            if (predicate(operation))
            {
                return true;
            }
        }

        return false;
    }
}
