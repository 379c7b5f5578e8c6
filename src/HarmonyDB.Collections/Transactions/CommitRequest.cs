using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Fits guards and writes into the default limit of 128 operations, which counts one path through nested transactions.
/// </summary>
internal static class CommitRequest
{
    /// <summary>The most guards that a server before release 0.4.0 accepts.</summary>
    public const int MaxPlainGuards = 96;

    private const int GroupSize = 128 - MaxPlainGuards;

    /// <summary>Groups operations into nested transactions.</summary>
    public static TxnOperation[] Nest(TxnOperation[] operations, int groupSize) => operations.Length <= groupSize
        ? operations
        : [.. operations.Chunk(groupSize).Select(group => new TxnRequest { Success = group })];

    /// <summary>Makes the writes if all guards hold, and returns whether they did.</summary>
    public static async ValueTask<bool> SendAsync(
        IHarmonyDb database, List<TxnCompare> guards, TxnOperation[] writes, CancellationToken cancellationToken)
    {
        if (guards.Count <= MaxPlainGuards)
        {
            bool fits = writes.Length <= MaxPlainGuards * GroupSize;
            TxnOperation[] groups = fits ? Nest(writes, GroupSize) : Nest(Nest(writes, GroupSize / 2), GroupSize / 2);
            var plain = new TxnRequest { Compares = guards, Success = groups };
            return (await database.TxnAsync(plain, cancellationToken).ConfigureAwait(false)).Succeeded;
        }

        // The comparisons of a request's only nested transaction count 64 as one, which leaves 63 for the groups.
        var guarded = new TxnRequest
        {
            Compares = guards,
            Success = writes.Length <= 64 * 63 ? Nest(writes, 63) : Nest(Nest(writes, 31), 31),
        };
        var request = new TxnRequest { Success = [guarded] };
        TxnResult result = await database.TxnAsync(request, cancellationToken).ConfigureAwait(false);
        return result.Results is [TxnResult { Succeeded: true }];
    }
}
