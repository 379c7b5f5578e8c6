using System.Runtime.CompilerServices;

namespace HarmonyDB;

/// <summary>
/// LINQ operators that do not capture the caller's synchronization context. Those of <see cref="AsyncEnumerable"/> do,
/// unnoticed by the analyzer, and so deadlock a caller that blocks. Code within this namespace finds these first.
/// </summary>
internal static class AsyncOperators
{
    public static IAsyncEnumerable<TResult> Select<T, TResult>(this IAsyncEnumerable<T> source, Func<T, TResult> map)
    {
        return MapAsync(default);

        async IAsyncEnumerable<TResult> MapAsync([EnumeratorCancellation] CancellationToken token)
        {
            await foreach (T item in source.WithCancellation(token).ConfigureAwait(false))
            {
                yield return map(item);
            }
        }
    }

    public static IAsyncEnumerable<TResult> SelectMany<T, TResult>(
        this IAsyncEnumerable<T> source, Func<T, IEnumerable<TResult>> map)
    {
        return MapAsync(default);

        async IAsyncEnumerable<TResult> MapAsync([EnumeratorCancellation] CancellationToken token)
        {
            await foreach (T item in source.WithCancellation(token).ConfigureAwait(false))
            {
                foreach (TResult result in map(item))
                {
                    yield return result;
                }
            }
        }
    }

    public static IAsyncEnumerable<T> Where<T>(this IAsyncEnumerable<T> source, Func<T, bool> matches) =>
        source.SelectMany<T, T>(item => matches(item) ? [item] : []);

    public static async ValueTask<T?> FirstOrDefaultAsync<T>(this IAsyncEnumerable<T> source, CancellationToken token)
    {
        await foreach (T item in source.WithCancellation(token).ConfigureAwait(false))
        {
            return item;
        }

        return default;
    }

    public static ValueTask<bool> AnyAsync<T>(
        this IAsyncEnumerable<T> source, Func<T, bool> matches, CancellationToken token) =>
        source.Where(matches).Select(_ => true).FirstOrDefaultAsync(token);

    public static async ValueTask<T> LastAsync<T>(this IAsyncEnumerable<T> source, CancellationToken token)
    {
        (bool exists, T? last) = (false, default);
        await foreach (T item in source.WithCancellation(token).ConfigureAwait(false))
        {
            exists = true;
            last = item;
        }

        return exists ? last! : throw new InvalidOperationException("The sequence is empty.");
    }
}
