using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Fits guards and writes into the default limit of 128 operations, which counts one path through nested transactions.
/// </summary>
internal static class CommitRequest
{
    /// <summary>The most guards that need no nested transaction, which etcd would count in full.</summary>
    public const int MaxPlainGuards = 96;

    private const int GroupSize = 128 - MaxPlainGuards;

    /// <summary>Groups operations into nested transactions.</summary>
    public static TxnOperation[] Nest(TxnOperation[] operations, int groupSize) => operations.Length <= groupSize
        ? operations
        : [.. operations.Chunk(groupSize).Select(group => new TxnRequest { Success = group })];

    /// <summary>The request that makes the writes if all guards hold.</summary>
    public static TxnRequest Of(List<TxnCompare> guards, TxnOperation[] writes)
    {
        if (guards.Count <= MaxPlainGuards)
        {
            bool fits = writes.Length <= MaxPlainGuards * GroupSize;
            TxnOperation[] groups = fits ? Nest(writes, GroupSize) : Nest(Nest(writes, GroupSize / 2), GroupSize / 2);
            return new TxnRequest { Compares = guards, Success = groups };
        }

        // The comparisons of a request's only nested transaction count 64 as one, which leaves 63 for the groups.
        var guarded = new TxnRequest
        {
            Compares = guards,
            Success = writes.Length <= 64 * 63 ? Nest(writes, 63) : Nest(Nest(writes, 31), 31),
        };
        return new TxnRequest { Success = [guarded] };
    }

    /// <summary>Whether the guards of such a request held.</summary>
    public static bool HasCommitted(TxnResult result) =>
        result is { Succeeded: true, Results: not [TxnResult { Succeeded: false }] };

    /// <summary>What a request is for.</summary>
    public static WorkClass ClassOf(TxnRequest request, bool addsEvents = false) =>
        CollectionLayout.ClassOf(WritesOf(request), addsEvents);

    private static IEnumerable<(ReadOnlyMemory<byte> Key, bool IsPut)> WritesOf(TxnRequest request)
    {
        foreach (TxnOperation operation in request.Success.Concat(request.Failure))
        {
            switch (operation)
            {
                case PutRequest put:
                    yield return (put.Key, true);
                    break;
                case DeleteRangeRequest delete:
                    yield return (delete.Key, false);
                    break;
                case TxnRequest inner:
                    foreach ((ReadOnlyMemory<byte>, bool) write in WritesOf(inner))
                    {
                        yield return write;
                    }

                    break;
            }
        }
    }
}
