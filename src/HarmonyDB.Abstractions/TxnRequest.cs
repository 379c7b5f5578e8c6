namespace HarmonyDB.Client;

/// <summary>
/// What a transaction can do: <see cref="PutRequest"/>, <see cref="DeleteRangeRequest"/>, <see cref="RangeRequest"/>,
/// and another <see cref="TxnRequest"/>.
/// </summary>
public abstract record TxnOperation
{
    private protected TxnOperation()
    {
    }
}

/// <summary>
/// Comparisons, and what is done if all of them hold or if one does not: one step that nothing comes between, with one
/// revision for all it writes. Every comparison, those of transactions inside too, is made before anything is written;
/// reads see what was written before them.
/// </summary>
/// <remarks>
/// As in etcd a key can be put only once, and not put and deleted, unless a transaction inside puts it and a later one
/// inside deletes it; comparisons, and operations of a branch, are limited by <c>harmony.limits.max-txn-operations</c>,
/// transactions inside one another to 32.
/// </remarks>
public sealed record TxnRequest : TxnOperation
{
    /// <summary>What must hold; none always do.</summary>
    public IReadOnlyList<TxnCompare> Compares { get; init; } = [];

    /// <summary>What is done if all comparisons hold, in order.</summary>
    public IReadOnlyList<TxnOperation> Success { get; init; } = [];

    /// <summary>What is done if one of them does not, in order.</summary>
    public IReadOnlyList<TxnOperation> Failure { get; init; } = [];

    /// <summary>
    /// What the memory of all its reads counts in, if it only reads; null for nothing. That of the operations counts in
    /// nothing.
    /// </summary>
    public AnswerShare? Share { get; init; }
}

/// <summary>A comparison of a key, or of every key of a range, with something given.</summary>
/// <remarks>
/// A key that does not exist has version, revisions and lease 0, and a comparison of its value never holds.
/// </remarks>
public sealed record TxnCompare
{
    private TxnCompare(ReadOnlyMemory<byte> key, TxnCompareTarget target, TxnCompareResult result)
    {
        (Key, Target, Result) = (key, target, result);
    }

    /// <summary>The key, or the first key of the range.</summary>
    public ReadOnlyMemory<byte> Key { get; }

    /// <summary>What of it is compared.</summary>
    public TxnCompareTarget Target { get; }

    /// <summary>How it must be.</summary>
    public TxnCompareResult Result { get; }

    /// <summary>
    /// As in <see cref="DeleteRangeRequest"/>: with a range the comparison must hold for each of its keys.
    /// </summary>
    public ReadOnlyMemory<byte> RangeEnd { get; init; }

    /// <summary>What a version, a revision or a lease is compared with.</summary>
    public long Number { get; private init; }

    /// <summary>What a value is compared with.</summary>
    public ReadOnlyMemory<byte> Bytes { get; private init; }

    /// <summary>Compares the number of changes since the key was created; 0 for a missing key.</summary>
    public static TxnCompare Version(ReadOnlyMemory<byte> key, TxnCompareResult result, long version) =>
        new(key, TxnCompareTarget.Version, result) { Number = version };

    /// <summary>Compares the revision at which the key was created; 0 for a missing key.</summary>
    public static TxnCompare CreateRevision(ReadOnlyMemory<byte> key, TxnCompareResult result, long revision) =>
        new(key, TxnCompareTarget.Create, result) { Number = revision };

    /// <summary>Compares the revision of the last change; 0 for a key that does not exist.</summary>
    public static TxnCompare ModRevision(ReadOnlyMemory<byte> key, TxnCompareResult result, long revision) =>
        new(key, TxnCompareTarget.Mod, result) { Number = revision };

    /// <summary>Compares the value, byte by byte.</summary>
    public static TxnCompare Value(ReadOnlyMemory<byte> key, TxnCompareResult result, ReadOnlyMemory<byte> value) =>
        new(key, TxnCompareTarget.Value, result) { Bytes = value };

    /// <summary>Compares the lease; 0 for none.</summary>
    public static TxnCompare Lease(ReadOnlyMemory<byte> key, TxnCompareResult result, long lease) =>
        new(key, TxnCompareTarget.Lease, result) { Number = lease };
}

/// <summary>What a comparison looks at.</summary>
public enum TxnCompareTarget
{
    /// <summary>The number of changes since the key came into being.</summary>
    Version,

    /// <summary>The revision at which it did.</summary>
    Create,

    /// <summary>The revision of its last change.</summary>
    Mod,

    /// <summary>The value.</summary>
    Value,

    /// <summary>The lease.</summary>
    Lease,
}

/// <summary>How the stored value must relate to the operand.</summary>
public enum TxnCompareResult
{
    /// <summary>The same.</summary>
    Equal,

    /// <summary>Greater.</summary>
    Greater,

    /// <summary>Less.</summary>
    Less,

    /// <summary>Not the same.</summary>
    NotEqual,
}
