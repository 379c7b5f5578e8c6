using System.Diagnostics;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Applications;

/// <summary>
/// <c>blocked-pool</c>: the application blocks the leader's thread pool, which must cause no election.
/// </summary>
internal static class BlockedPoolRun
{
    public static async Task<int> RunAsync(int rounds, int tasks, string? minPoolThreads, string transport)
    {
        Console.WriteLine($"blocked-pool: {tasks} tasks block the leader's pool for "
            + $"{Application.BlockTime.TotalSeconds} s, {rounds} times, on {transport}");
        int unblocked = 0, elections = 0;
        using var cluster = new ApplicationCluster(
            network: null,
            $"harmony.transport = \"{transport}\"\n"
                + (minPoolThreads is null ? "" : $"harmony.min-pool-threads = \"{minPoolThreads}\""),
            (_, report) => Interlocked.Add(ref unblocked, report is UnblockedReport ? 1 : 0));
        await cluster.CompleteAsync();
        (ApplicationProcess leader, ulong term) = await SettleAsync(cluster);
        for (int round = 1; round <= rounds; round++)
        {
            leader.BlockPool(tasks);
            await cluster.UntilAsync("the tasks have ended", () => Volatile.Read(ref unblocked) == round);
            (ApplicationProcess blocked, ulong before) = (leader, term);
            (leader, term) = await SettleAsync(cluster);
            elections += term == before ? 0 : 1;
            Console.WriteLine($"  {round}: {blocked} was blocked in term {before}; {leader} leads in term {term}");
        }

        var figures = new Figures();
        figures.Add("rounds-with-an-election", elections, "rounds");
        figures.Print(Console.Out);
        Console.WriteLine(
            elections == 0 ? "ok: no election" : $"FAILED: {elections} of {rounds} rounds had an election.");
        return elections == 0 ? 0 : 1;
    }

    // Waits until every node has written some more, and all are in the term of one leader.
    private static async Task<(ApplicationProcess Leader, ulong Term)> SettleAsync(ApplicationCluster cluster)
    {
        long since = Stopwatch.GetTimestamp();
        long[] writes = [.. cluster.Nodes.Select(node => node.Status!.Writes + 10)];
        StatusReport[] all = [];
        await cluster.UntilAsync("all nodes write under one leader", () =>
        {
            all = [.. cluster.Nodes.Select(node => node.Status!)];
            return all.Count(status => status.Leads) == 1
                && all.Index()
                    .All(s => s.Item.At > since && s.Item.Term == all[0].Term && s.Item.Writes >= writes[s.Index]);
        });
        return (cluster.Nodes[Array.FindIndex(all, status => status.Leads)], all[0].Term);
    }
}
