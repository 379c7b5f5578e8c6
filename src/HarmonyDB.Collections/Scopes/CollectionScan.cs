using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Options for the scans of all collections.</summary>
public static class CollectionScanExtensions
{
    /// <summary>
    /// Lets a scan that outlasts the retention of history continue after its last item, at the current revision,
    /// instead of throwing <see cref="CompactedRevisionException"/>.
    /// </summary>
    /// <remarks>
    /// The result is then no longer the state of one revision. An item that keeps its place in the order comes once.
    /// One whose indexed value or score changes may come twice or not at all. In a transaction it has no effect.
    /// </remarks>
    /// <typeparam name="T">The type of the items.</typeparam>
    /// <param name="scan">What a method such as <c>ScanAsync</c>, <c>FindAsync</c> or <c>RangeAsync</c> gave.</param>
    /// <exception cref="ArgumentException">It is another sequence, such as a watch or a LINQ query.</exception>
    public static IAsyncEnumerable<T> ContinueAfterCompaction<T>(this IAsyncEnumerable<T> scan)
    {
        ArgumentNullException.ThrowIfNull(scan);
        return (scan as CollectionScan<T>)?.Continuing() ?? throw new ArgumentException(
            "This is not the scan of a collection. Call ContinueAfterCompaction before any LINQ operator. For keys, "
            + "set ScanRequest.ContinueAfterCompaction.",
            nameof(scan));
    }
}

/// <summary>A scan that has not begun.</summary>
/// <typeparam name="T">The type of the items.</typeparam>
/// <param name="run">Runs it, given whether it continues after a compaction.</param>
internal sealed class CollectionScan<T>(Func<bool, IAsyncEnumerable<T>> run) : IAsyncEnumerable<T>
{
    public CollectionScan<T> Continuing() => new(_ => run(true));

    /// <summary>Maps the items. Unlike with LINQ, the result is still a scan.</summary>
    public CollectionScan<TResult> Select<TResult>(Func<T, TResult> map) =>
        new(continues => run(continues).Select(map));

    public IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        run(false).GetAsyncEnumerator(cancellationToken);
}
