using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cost;

/// <summary>The requests, bytes on the wire and allocations of each read over a connection string.</summary>
/// <remarks>Timing does not change them, so CI checks them.</remarks>
internal static class ReadCosts
{
    public const string Kind = "reads";

    private const int Rounds = 3;

    // Upper bounds for one read. Lower one when a change has lowered its count.
    private static readonly Limit[] Limits =
    [
        new("get", Times: 50, Requests: 1, WireBytes: 730, Bytes: 9_400),
        new("get-expiring", Times: 50, Requests: 1, WireBytes: 810, Bytes: 10_000),
        new("get-many", Times: 10, Requests: 1, WireBytes: 34_000, Bytes: 260_000),
        new("get-many-expiring", Times: 10, Requests: 2, WireBytes: 49_000, Bytes: 420_000),
        new("first", Times: 20, Requests: 1, WireBytes: 5_000, Bytes: 28_000),
        new("first-large", Times: 1, Requests: 1, WireBytes: 1_700_000, Bytes: 4_000_000),
        new("page", Times: 10, Requests: 1, WireBytes: 29_000, Bytes: 180_000),
        new("page-expiring", Times: 10, Requests: 2, WireBytes: 43_000, Bytes: 360_000),
        new("scan", Times: 1, Requests: 8, WireBytes: 2_800_000, Bytes: 16_000_000),
        new("find-one", Times: 20, Requests: 1, WireBytes: 950, Bytes: 15_000),
        new("find-page", Times: 10, Requests: 1, WireBytes: 40_000, Bytes: 190_000),
        new("find-all", Times: 1, Requests: 18, WireBytes: 4_000_000, Bytes: 23_000_000),
        new("count", Times: 10, Requests: 2, WireBytes: 690, Bytes: 19_000),
        new("rank", Times: 20, Requests: 2, WireBytes: 740, Bytes: 20_000),
        new("list-first", Times: 20, Requests: 1, WireBytes: 550, Bytes: 12_500),
        new("list-range", Times: 10, Requests: 3, WireBytes: 6_500, Bytes: 74_000),
        new("queue-count", Times: 20, Requests: 1, WireBytes: 390, Bytes: 9_800),
        new("counter", Times: 20, Requests: 1, WireBytes: 510, Bytes: 12_000),
    ];

    /// <summary>Prints the counts of each read.</summary>
    /// <returns>Whether all are within their limits.</returns>
    public static async Task<bool> RunAsync(CancellationToken cancellationToken)
    {
        await using var servers = new ClusterProcesses(new() { Nodes = 1 });
        await servers.StartAsync(cancellationToken);
        using var proxy = new TcpProxy(servers.Nodes[0].ClientPort);
        using var application = new LineProcess(
            CostLimits.Unoptimized, cancellationToken,
            Build.This.Program, CountedReads.Verb, "--of", $"http://{proxy.Endpoint.Authority}");
        bool passed = true;
        foreach (Limit limit in Limits)
        {
            List<double[]> rounds = [];
            while (rounds.Count < Rounds)
            {
                long before = proxy.PassedBytes;
                double[] counts = await application.MeasureAsync($"{limit.Read} {limit.Times}");
                rounds.Add([.. counts, proxy.PassedBytes - before]);
            }

            passed &= Check(limit, "requests", rounds.Min(round => round[0]), limit.Requests);
            passed &= Check(limit, "wire-bytes", rounds.Min(round => round[2]), limit.WireBytes);
            passed &= Check(limit, "bytes", rounds.Min(round => round[1]), limit.Bytes);
        }

        return passed;
    }

    // First calls and keep-alives only add to a count, so the lowest round is the reads' own.
    private static bool Check(Limit limit, string counter, double total, int maximum)
    {
        double count = total / limit.Times;
        bool passed = count > 0 && count <= maximum;
        Console.WriteLine($"figure {CostBenchmark.Verb}-read-{limit.Read}-{counter} {count:0.##} {counter}");
        if (!passed)
        {
            Console.WriteLine($"FAILED: at most {maximum}. Lower the cost, or raise the limit in Cost/ReadCosts.cs.");
        }

        return passed;
    }

    private sealed record Limit(string Read, int Times, int Requests, int WireBytes, int Bytes);
}
