using System.Runtime.CompilerServices;
using HarmonyDB.Client;

namespace HarmonyDB.Streams;

/// <summary>Starts a read that runs until it is cancelled.</summary>
internal static class LiveRead
{
    // The caller must learn of a limit that it has reached, such as the number of watches.
    private static readonly RetryLoop Retry =
        new() { While = e => e is RequestTimeoutException or NodeTimeoutException };

    /// <summary>Waits until it can start, and lets the host cancel it through its enumerator's token.</summary>
    public static IAsyncEnumerable<T> AsLiveRead<T>(
        this IAsyncEnumerable<T> read, EndlessCalls calls, CancellationToken cancellationToken) =>
        calls.RunAsync(read.WhenAvailableAsync(CancellationToken.None), cancellationToken);

    // Repeats its start for as long as that times out. Once it has begun, the read resumes itself.
    private static async IAsyncEnumerable<T> WhenAvailableAsync<T>(
        this IAsyncEnumerable<T> read, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        (IAsyncEnumerator<T> items, bool hasItem) = await Retry
            .BeginReadAsync(() => read.GetAsyncEnumerator(cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        await using ConfiguredAsyncDisposable disposal = items.ConfigureAwait(false);
        for (; hasItem; hasItem = await items.MoveNextAsync().ConfigureAwait(false))
        {
            yield return items.Current;
        }
    }
}
