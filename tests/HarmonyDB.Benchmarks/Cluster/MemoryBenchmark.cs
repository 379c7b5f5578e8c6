using System.Globalization;
using HarmonyDB.Benchmarks.Cluster.Load;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>
/// <c>memory</c>: the private memory of one of three nodes after loading many keys and writing for a while. File pages,
/// which the OS may reclaim at any time, are not counted; data not yet written to the file is.
/// </summary>
internal static class MemoryBenchmark
{
    private const int InFlight = 1_000;

    /// <summary>Runs it.</summary>
    /// <param name="keys">The number of keys.</param>
    /// <param name="valueBytes">Bytes of each value.</param>
    /// <param name="duration">How long the keys are overwritten.</param>
    /// <param name="check">Whether a missed limit is a failure.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async Task<int> RunAsync(
        int keys, int valueBytes, TimeSpan duration, bool check, CancellationToken cancellationToken)
    {
        var value = new byte[valueBytes];
        new Random(1).NextBytes(value);
        var puts = new Workload { Templates = [RequestTemplate.Put(value)], Keys = keys, InFlight = InFlight };
        await using var cluster = new HarmonyServers();
        await cluster.StartAsync(cancellationToken);
        await cluster.ResumeAsync(cancellationToken);
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"three nodes, {keys:N0} keys, values of {valueBytes} bytes, {InFlight} puts in flight"));
        Print(cluster, "at the start");
        var failures = LoadRun.Fill(cluster, puts with { InOrder = true });
        Print(cluster, "with all keys");
        var load = LoadRun.Measure(cluster, puts, duration, seed: 1);
        Print(cluster, string.Create(
            CultureInfo.InvariantCulture, $"after {duration.TotalSeconds:F0} s more at {load.PerSecond:F0} puts/s"));

        var figures = new Figures();
        figures.Add("rss", cluster.Nodes.Max(n => Mebibytes(n)), "MiB");
        figures.Add("failed-operations", failures.Values.Sum() + load.Failures.Values.Sum(), "operations");
        return Math.Max(ClusterFigure.Report(figures, check), failures.Count + load.Failures.Count > 0 ? 1 : 0);
    }

    private static double Mebibytes(NodeProcess node) => ProcessTimes.PrivateBytes(node.ProcessId) / (double)(1 << 20);

    private static void Print(HarmonyServers cluster, string when) =>
        Console.WriteLine($"  {when}: " + string.Join(", ", cluster.Nodes.Select(node =>
            string.Create(CultureInfo.InvariantCulture, $"{node.Name} {Mebibytes(node):F1} MiB"))));
}
