using System.Runtime.CompilerServices;
using HarmonyDB.Client;

namespace HarmonyDB.Streams;

/// <summary>Starts a read that runs until it is cancelled.</summary>
internal static class LiveRead
{
    /// <summary>Repeats its start for as long as that times out. Once it has begun, the read resumes itself.</summary>
    public static async IAsyncEnumerable<T> WhenAvailableAsync<T>(
        this IAsyncEnumerable<T> read, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            IAsyncEnumerator<T> items = read.GetAsyncEnumerator(cancellationToken);
            await using ConfiguredAsyncDisposable disposal = items.ConfigureAwait(false);
            bool hasItem;
            try
            {
                hasItem = await items.MoveNextAsync().ConfigureAwait(false);
            }
            catch (HarmonyException e) when (e is RequestTimeoutException or NodeTimeoutException)
            {
                await Task.Delay(Backoff.After(attempt), cancellationToken).ConfigureAwait(false);
                continue;
            }

            for (; hasItem; hasItem = await items.MoveNextAsync().ConfigureAwait(false))
            {
                yield return items.Current;
            }

            yield break;
        }
    }
}
