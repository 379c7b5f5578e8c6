using System.Globalization;
using HarmonyDB.Benchmarks.Cluster.Load;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>
/// <c>overload</c>: what becomes of the puts that get through when many more are due than the servers manage.
/// </summary>
internal static class Overload
{
    private const int Keys = 100_000;
    private const int InFlightAtPeak = 1_000;

    // As many streams as all connections of the generator may have open at a node.
    private const int InFlightBeyond = 16_000;

    /// <summary>Runs it.</summary>
    /// <param name="duration">Of each measurement.</param>
    /// <param name="rounds">How many.</param>
    /// <param name="times">How much more is due than the peak.</param>
    /// <param name="valueBytes">Bytes of each value.</param>
    /// <param name="check">Whether a missed limit is a failure.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async Task<int> RunAsync(
        TimeSpan duration, int rounds, int times, int valueBytes, bool check, CancellationToken cancellationToken)
    {
        var value = new byte[valueBytes];
        new Random(1).NextBytes(value);
        var closed = new Workload { Templates = [RequestTemplate.Put(value)], Keys = Keys, InFlight = InFlightAtPeak };
        await using var cluster = new HarmonyServers();
        await cluster.StartAsync(cancellationToken);
        await cluster.ResumeAsync(cancellationToken);
        Console.WriteLine(
            $"puts of {valueBytes} bytes at the leader, {InFlightAtPeak} in flight, and {times} times that rate");
        LoadRun.WarmUp(cluster, closed);
        var goodput = new List<double>();
        var after = new List<double>();
        var latencies = new List<double>();
        for (var round = 1; round <= rounds; round++)
        {
            await cluster.ResumeAsync(cancellationToken);
            var peak = LoadRun.Measure(cluster, closed, duration, round);
            var flooded = LoadRun.Measure(
                cluster, closed with { InFlight = InFlightBeyond, PerSecond = times * peak.PerSecond }, duration,
                round);
            await cluster.ResumeAsync(cancellationToken);
            var again = LoadRun.Measure(cluster, closed, duration, round);
            goodput.Add(flooded.PerSecond / peak.PerSecond);
            after.Add(again.PerSecond / peak.PerSecond);
            latencies.Add(flooded.Milliseconds99);
            var refused = string.Join(
                ", ", flooded.Failures.Select(f => string.Create(CultureInfo.InvariantCulture, $"{f.Value} {f.Key}")));
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"  round {round}: {peak.PerSecond:F0}/s at peak, {flooded.PerSecond:F0}/s flooded (p99 "
                    + $"{flooded.Milliseconds99:F0} ms; {refused}), {again.PerSecond:F0}/s after"));
        }

        var figures = new Figures();
        figures.Add("overload", Quantile.Median(goodput), "ratio");
        figures.Add("overload-after", Quantile.Median(after), "ratio");
        figures.Add("overload-p99-ms", Quantile.Median(latencies), "ms");
        return ClusterFigure.Report(figures, check);
    }
}
