using HarmonyDB.Benchmarks.Links;

namespace HarmonyDB.Benchmarks.Leases;

/// <summary>One caller writes on a follower while another member fails. A failed write fails the run.</summary>
internal static class LeaseFaults
{
    private static readonly TimeSpan Lead = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns the milliseconds of each write.</summary>
    /// <param name="cluster">The members.</param>
    /// <param name="zones">Their hosts.</param>
    /// <param name="fault">That of a holder: frozen, stalled or killed. Or leader, which is killed.</param>
    public static async Task<double[]> RunAsync(LeaseCluster cluster, Zones zones, string fault)
    {
        CallerProcess[] nodes = await cluster.RunAsync(Task.FromResult);
        CallerProcess victim = nodes[fault == "leader" ? 0 : 2];
        await nodes[1].CallAsync("put", Lead);
        await cluster.RunAsync(Task.FromResult);
        Task<Links.Calls> writes = nodes[1].CallAsync("put", 4 * Lead);
        await Task.Delay(Lead);
        switch (fault)
        {
            case "frozen":
                victim.Signal("STOP");
                await Task.WhenAny(writes);
                victim.Signal("CONT");
                break;
            case "stalled":
                zones.SetFlushTime(victim.Host, 3 * Lead);
                await writes;
                zones.SetDelays(0, 0);
                break;
            default:
                victim.Signal("KILL");
                await writes;
                await cluster.Members.RestartAsync(victim.Host);
                break;
        }

        return (await writes).Milliseconds;
    }
}
