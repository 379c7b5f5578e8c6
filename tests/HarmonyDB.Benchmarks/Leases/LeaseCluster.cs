using HarmonyDB.Benchmarks.Links;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Leases;

/// <summary>Three members with or without read leases. Loads get their nodes with the leader first.</summary>
internal sealed class LeaseCluster(Zones? zones, string transport, bool isOn, CancellationToken token) : IDisposable
{
    private const int PacedReadsPerSecond = 200;

    public Members Members { get; } =
        new(zones, $"transport = {transport}\nraft.lease-reads = {(isOn ? "everywhere" : "on-request")}", token);

    public LoadHost[] Hosts => field ??= [.. Enumerable.Range(0, Zones.Servers).Select(HostOf)];

    public async Task FillAsync()
    {
        await Members.ReadyAsync();
        await Members.MeasureAsync(0, "fill");
        await Members.RunAsync(nodes => nodes[0].CallAsync("hot-key"));
    }

    /// <summary>The sum of a query's results on all nodes.</summary>
    public async Task<double> SumAsync(string query) =>
        (await Task.WhenAll(Hosts.Select(host => host(query)))).Sum(result => result[0]);

    /// <summary>Runs a load once all nodes are holders, if the mode is on.</summary>
    public Task<T> RunAsync<T>(Func<CallerProcess[], Task<T>> load) => Members.RunAsync(async nodes =>
    {
        await Poll.UntilAsync("all members hold a read lease", async () =>
        {
            await Task.WhenAll(nodes.Select(node => node.CallAsync("read")));
            return !isOn || await SumAsync("holds") == nodes.Length;
        });
        return await load(nodes);
    });

    /// <summary>The same beside paced reads on every node.</summary>
    public Task<T> BesideReadersAsync<T>(Func<CallerProcess[], Task<T>> load) => RunAsync(async nodes =>
    {
        await SumAsync($"pace read {PacedReadsPerSecond}");
        T result = await load(nodes);
        await SumAsync("rest");
        return result;
    });

    /// <summary>The percentage of reads that are local during a load.</summary>
    public async Task<double> LocalPercentAsync(Func<Task> load)
    {
        string[] verdicts = Enum.GetNames<Replication.LeaseVerdict>();
        double[] counts = new double[verdicts.Length];
        await AddAsync(-1);
        await load();
        await AddAsync(1);
        Console.WriteLine($"  {string.Join(", ", verdicts.Zip(counts, (verdict, count) => $"{verdict} {count}"))}");
        return 100 * counts[0] / counts.Sum();

        async Task AddAsync(int sign)
        {
            for (int i = 0; i < counts.Length; i++)
            {
                counts[i] += sign * await SumAsync($"reads {verdicts[i]}");
            }
        }
    }

    public void Dispose() => Members.Dispose();

    private LoadHost HostOf(int host) => async line => [await Members.MeasureAsync(host, line)];
}
