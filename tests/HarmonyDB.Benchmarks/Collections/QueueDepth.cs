using System.Diagnostics;
using HarmonyDB.Collections;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Collections;

/// <summary>The time of a claim from a long queue, and from one that was long, beside that from a short one.</summary>
internal static class QueueDepth
{
    /// <summary>The items of the short queue, and of one transaction that fills a queue.</summary>
    public const int Few = 1000;

    private const int Claims = 2000;
    private static readonly TimeSpan ClaimFor = TimeSpan.FromHours(1);
    private static readonly string Item = new('x', 100);

    /// <summary>Adds the times to the figures, and returns the higher ratio. Nothing is compacted meanwhile.</summary>
    public static async Task<double> MeasureAsync(int many, string directory, Figures figures, CancellationToken token)
    {
        await using var small = new EmbeddedNode(directory);
        await using var large = new EmbeddedNode(directory);
        await FillAsync(small.Collections, Few, token);
        await FillAsync(large.Collections, many, token);
        double waiting = await CompareAsync("waiting");
        await ConsumeAsync(large.Collections.Open(HarmonyJobs.Jobs), many / Few * Few, token);
        await FillAsync(large.Collections, Few, token);
        return Math.Max(waiting, await CompareAsync("consumed"));

        async Task<double> CompareAsync(string state)
        {
            // The two queues take turns, and the first half is a warm-up.
            (double Small, double Large)[] times = await ClaimTimes(small.Collections.Open(HarmonyJobs.Jobs))
                .Zip(ClaimTimes(large.Collections.Open(HarmonyJobs.Jobs)))
                .Take(Claims)
                .Skip(Claims / 2)
                .ToArrayAsync(token);
            double few = Quantile.Median(times.Select(time => time.Small));
            double lots = Quantile.Median(times.Select(time => time.Large));
            figures.Add($"collections-depth-{state}-ms", lots, "ms");
            figures.Add($"collections-depth-{state}-short-ms", few, "ms");
            return lots / few;
        }
    }

    // Each claimed item is replaced, so the depth stays.
    private static async IAsyncEnumerable<double> ClaimTimes(HarmonyQueue<string> queue)
    {
        await using IAsyncEnumerator<Delivery<string>> deliveries = queue.ReceiveAsync(ClaimFor, 1)
            .GetAsyncEnumerator();
        while (true)
        {
            long started = Stopwatch.GetTimestamp();
            await deliveries.MoveNextAsync();
            double milliseconds = Stopwatch.GetElapsedTime(started).TotalMilliseconds;
            await queue.AckAsync(deliveries.Current);
            await queue.EnqueueAsync(Item);
            yield return milliseconds;
        }
    }

    private static Task FillAsync(HarmonyCollections collections, int items, CancellationToken token) =>
        Parallel.ForAsync(0, items / Few, token, async (_, stop) => await collections.TransactAsync(
            async scope =>
            {
                for (int i = 0; i < Few; i++)
                {
                    await scope.Open(HarmonyJobs.Jobs).EnqueueAsync(Item, cancellationToken: stop);
                }
            },
            stop));

    private static Task ConsumeAsync(HarmonyQueue<string> queue, int items, CancellationToken token) =>
        Parallel.ForEachAsync(
            queue.ReceiveAsync(ClaimFor, 64, token).Take(items),
            new ParallelOptions { MaxDegreeOfParallelism = 256, CancellationToken = token },
            queue.AckAsync);
}
