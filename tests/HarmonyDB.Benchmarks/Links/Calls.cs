using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>What callers achieved, each of which waited for one call before its next.</summary>
/// <param name="Milliseconds">The latency of each call.</param>
/// <param name="Seconds">The time until the last call had ended.</param>
internal sealed record Calls(double[] Milliseconds, double Seconds)
{
    /// <summary>Runs callers until the time is over and each has made a number of calls.</summary>
    public static async Task<Calls> MeasureAsync(Func<Task> call, TimeSpan duration, int callers = 1, int minCalls = 1)
    {
        var clock = Stopwatch.StartNew();
        return Merge(await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => Task.Run(LoopAsync))));

        async Task<Calls> LoopAsync()
        {
            List<double> latencies = [];
            while (latencies.Count < minCalls || clock.Elapsed < duration)
            {
                TimeSpan started = clock.Elapsed;
                await call();
                latencies.Add((clock.Elapsed - started).TotalMilliseconds);
            }

            return new Calls([.. latencies], clock.Elapsed.TotalSeconds);
        }
    }

    /// <summary>Combines callers that ran at the same time.</summary>
    public static Calls Merge(Calls[] all) =>
        new([.. all.SelectMany(calls => calls.Milliseconds)], all.Max(calls => calls.Seconds));

    public double PerSecond() => Milliseconds.Length / Seconds;

    public double MedianMilliseconds() => Quantile.Median(Milliseconds);
}
