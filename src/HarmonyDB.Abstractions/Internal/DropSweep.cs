namespace HarmonyDB.Client;

/// <summary>Deletes the keys of a dropped collection or index, in steps that each guard the descriptor.</summary>
/// <remarks>Any number of processes may run it at once, and resume it.</remarks>
internal static class DropSweep
{
    /// <summary>The most keys that one commit deletes. Other writes wait for it.</summary>
    public const int StepKeys = 1000;

    private static readonly RetryLoop Retries = new() { MaxTime = TimeSpan.FromSeconds(30) };

    /// <summary>Deletes a dropped collection, its descriptor last, unless that has changed.</summary>
    public static async Task FinishAsync(IHarmonyDb database, KeyValue descriptor, CancellationToken token)
    {
        ReadOnlyMemory<byte> prefix = descriptor.Key[..^CollectionLayout.Definition.Length];
        var contents = new DeleteRangeRequest(RangeEnd.JustAfter(descriptor.Key.Span), RangeEnd.OfPrefix(prefix.Span));
        await TryDeleteAsync(database, descriptor, contents, new DeleteRangeRequest(descriptor.Key), token)
            .ConfigureAwait(false);
    }

    /// <summary>Deletes a range, and makes one more write with its last keys.</summary>
    /// <returns>False if the descriptor has changed first.</returns>
    public static async Task<bool> TryDeleteAsync(
        IHarmonyDb database, KeyValue descriptor, DeleteRangeRequest range, TxnOperation last, CancellationToken token)
    {
        while (true)
        {
            (bool isUnchanged, bool isLast) = await Retries.IdempotentAsync(StepAsync, token).ConfigureAwait(false);
            if (!isUnchanged || isLast)
            {
                return isUnchanged;
            }
        }

        async Task<(bool, bool)> StepAsync()
        {
            var first = new RangeRequest(range.Key, range.RangeEnd)
            {
                Limit = StepKeys,
                KeysOnly = true,
                WithoutCount = true,
            };
            RangeResult keys = await database.RangeAsync(first, token).ConfigureAwait(false);
            var step = new TxnRequest
            {
                Compares = [TxnCompare.Unchanged(descriptor.Key.ToArray(), descriptor.ModRevision)],
                Success = keys.More
                    ? [range with { RangeEnd = RangeEnd.JustAfter(keys.KeyValues[^1].Key.Span) }]
                    : [range, last],
            };
            return ((await database.TxnAsync(step, token).ConfigureAwait(false)).Succeeded, !keys.More);
        }
    }
}
