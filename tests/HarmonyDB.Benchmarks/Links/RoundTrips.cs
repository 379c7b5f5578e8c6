using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>Counts an operation's serial round trips: how much its latency grows with the link's.</summary>
internal sealed class RoundTrips(Zones zones, Members members, int calls, Figures figures)
{
    private const int ShortMs = 10;
    private const int LongMs = 50;

    // A count comes from timings, so it is never exactly a whole number.
    private const double Tolerance = 0.25;

    private static readonly string[] Places = ["leader", "follower"];

    public static IReadOnlyList<Operation> Operations { get; } =
    [
        new("put", 1),
        new("persist", 1),
        new("enqueue", 1),
        new("cache-set", 1),
        new("set", 1),
        new("update", 1),
        new("counter-add", 1),
        new("list-add", 1),
        new("transact", 2),
        new("transact-local", 1),
        new("recover", 2, Before: "write-history"),
        new("enqueue-to-handler", 2),
        new("persist-to-model", 3, Before: "start-projection", After: "pause-projection"),
    ];

    public static string Heading => $"  {"serial round trips",-20} {Places[0],8} {Places[1],8} {"target",8}";

    public static IEnumerable<ClusterFigure> Targets =>
        from operation in Operations
        from figure in operation.Figures
        select new ClusterFigure(
            figure, LinksBenchmark.Verb, "serial round trips", operation.Target + Tolerance, IsCeiling: true);

    /// <summary>Prints an operation's row of the table, and adds its figures.</summary>
    public async Task MeasureAsync(Operation operation)
    {
        double[] counts = new double[Places.Length];
        foreach ((int i, string figure) in operation.Figures.Index())
        {
            counts[i] = await members.RunAsync(nodes => CountAsync(nodes[i], operation));
            figures.Add(figure, counts[i], "trips");
        }

        Console.WriteLine($"  {operation.Name,-20} {counts[0],8:F1} {counts[1],8:F1} {operation.Target,8}");
    }

    private async Task<double> CountAsync(CallerProcess node, Operation operation)
    {
        await (operation.Before is null ? Task.CompletedTask : node.CallAsync(operation.Before));

        // The first calls compile the code and open the collection.
        await node.CallAsync(operation.Name, minCalls: calls);
        double growth = await LatencyAsync(LongMs) - await LatencyAsync(ShortMs);
        zones.SetDelays(0, 0);
        await (operation.After is null ? Task.CompletedTask : node.CallAsync(operation.After));
        return growth / (LongMs - ShortMs);

        async Task<double> LatencyAsync(int roundTripMs)
        {
            zones.SetDelays(roundTripMs, flushMs: 0);
            return (await node.CallAsync(operation.Name, minCalls: calls)).MedianMilliseconds();
        }
    }

    /// <summary>An operation of <see cref="MemberNode"/>, and those that prepare for it and clean up.</summary>
    public sealed record Operation(string Name, int Target, string? Before = null, string? After = null)
    {
        public string[] Figures => [.. Places.Select(place => $"links-trips-{Name}-{place}")];
    }
}
