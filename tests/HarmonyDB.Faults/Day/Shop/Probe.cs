using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>Runs the readiness probe each second, and reports the node's status.</summary>
internal sealed class Probe(IServiceProvider services, HealthCheckService checks) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var cluster = Cluster.Get(services.GetRequiredService<ActorSystem>());
        for (; ; await Task.Delay(1000, stoppingToken))
        {
            long at = Stopwatch.GetTimestamp();
            HealthReport health = await checks.CheckHealthAsync(check => check.Tags.Contains("ready"), stoppingToken);
            IEnumerable<string?> reasons = health.Entries.Values
                .Where(entry => entry.Status != HealthStatus.Healthy)
                .Select(entry => entry.Description);
            NodeStatus? member = await MemberStatusAsync();
            ClusterEvent.CurrentClusterState state = cluster.State;
            bool areAllUp = state.Unreachable.IsEmpty && state.Members.All(node => node.Status == MemberStatus.Up);
            new ShopStatus(at, health.Status, string.Join(' ', reasons))
            {
                NodesUp = areAllUp ? state.Members.Count : 0,
                MemberId = member?.Header.MemberId ?? 0,
                Leads = member?.Role == "Leader",
                StoreBytes = member?.StoreBytes ?? 0,
                PrivateBytes = PrivateBytes(),
                HeapBytes = GC.GetGCMemoryInfo().HeapSizeBytes,
                CpuTime = Environment.CpuUsage.TotalTime,
            }.Print();
        }
    }

    private static long PrivateBytes()
    {
        const string Label = "RssAnon:";
        string line = File.ReadLines("/proc/self/status").First(l => l.StartsWith(Label, StringComparison.Ordinal));
        return 1024 * long.Parse(line[Label.Length..^"kB".Length], provider: null);
    }

    private async Task<NodeStatus?> MemberStatusAsync()
    {
        try
        {
            return await services.GetRequiredService<HarmonyDb>().StatusAsync();
        }
        catch (HarmonyException)
        {
            return null;
        }
    }
}
