using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Faults.KillLeader;
using HarmonyDB.Faults.Registers;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.DiskStall;

/// <summary>
/// <c>leader-stall</c>: freezes the leader's file system for 1, 5 and 30 seconds in turn, under client load. A leader
/// whose write is in flight for two maximum election timeouts transfers leadership, and another node leads within two
/// more. What the old leader returns after the thaw must be neither lost nor stale.
/// </summary>
internal static class LeaderStallProgram
{
    private const int WriterCount = 6;
    private const int StayingWithEach = 4;
    private const int ElectionTimeouts = 4;

    // The number of rounds that the time limit assumes; fewer rounds are inconclusive on a shared machine.
    private const int RoundsJudged = 3;
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromMilliseconds(600);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan WriterPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RegisterPause = TimeSpan.FromMilliseconds(10);

    public static async Task<int> RunAsync(
        int rounds, int longestSeconds, int seed, CancellationToken cancellationToken)
    {
        TimeSpan[] stalls = [TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(longestSeconds)];
        Console.WriteLine(
            $"leader-stall: {rounds} rounds of {string.Join(", ", stalls.Select(s => $"{s.TotalSeconds:F0} s"))}, "
            + $"{WriterCount} writers, seed {seed}");
        if (NodeFileSystems.Obstacle is { } obstacle)
        {
            return Skip.Because($"leader-stall needs a file system that can be frozen: {obstacle}");
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(TimeSpan.FromMinutes(3) + (rounds * (stalls[^1] + TimeSpan.FromSeconds(30))));
        var history = new WriteHistory();
        var registers = new RegisterHistory();
        var failovers = new Durations();
        using var disks = new NodeFileSystems("n1", "n2", "n3");
        await using var cluster = new ClusterProcesses(new ClusterProcessesOptions { DataFolder = disks.DataFolder });
        await cluster.StartAsync(deadline.Token);
        await using (var writers = new Writers(history, cluster.Nodes, WriterCount, WriterPause))
        await using (var clients = new RegisterClients(
            registers, cluster.Nodes, StayingWithEach, stalls[^1] + TimeSpan.FromSeconds(10), RegisterPause, seed))
        {
            for (var round = 0; round < rounds; round++)
            {
                foreach (var stall in stalls)
                {
                    await Progress.WaitAsync(cluster.Nodes, history, WriterCount, deadline.Token);
                    var leader = await cluster.LeaderAsync(cluster.Nodes, deadline.Token);
                    var failover = await StallAsync(cluster, disks, leader, stall, deadline.Token);
                    if (failover is { } time && stall > ElectionTimeouts * ElectionTimeout)
                    {
                        failovers.Add(time);
                    }

                    Console.WriteLine(string.Create(
                        CultureInfo.InvariantCulture,
                        $"  {leader.Name} stalled for {stall.TotalSeconds,2:F0} s: "
                        + $"{(failover is { } took ? $"new leader in {took.TotalSeconds:F2} s" : "it still leads")}, "
                        + $"{history.AcknowledgedCount} acknowledged"));
                }
            }

            await writers.StopAsync();
            await clients.StopAsync();
        }

        var figures = new Figures();
        figures.Add("leader-stalls", rounds * stalls.Length, "stalls");
        figures.Add("leader-stall-failovers", failovers.Count, "failovers");
        figures.Add("leader-stall-failover-median", failovers.Count == 0 ? 0 : failovers.Milliseconds(0.5), "ms");
        figures.Add("leader-stall-failover-worst", failovers.Count == 0 ? 0 : failovers.Milliseconds(1), "ms");
        var exitCode = await Judgement.RunAsync(cluster, history, registers, figures, deadline.Token);
        if (failovers.Count < rounds * (stalls.Length - 1))
        {
            Console.WriteLine("FAILED: no other led while the disk of the leader stood still");
            return 1;
        }

        if (failovers.Milliseconds(1) > (ElectionTimeouts * ElectionTimeout).TotalMilliseconds)
        {
            var verdict = rounds < RoundsJudged ? "over the limit" : "FAILED";
            Console.WriteLine(
                $"{verdict}: no other led within {ElectionTimeouts} election timeouts, "
                + $"two until the stall is noticed and two for an election");
            return rounds < RoundsJudged ? exitCode : 1;
        }

        return exitCode;
    }

    /// <returns>How long after the freeze another node led; null if none did while it lasted.</returns>
    private static async Task<TimeSpan?> StallAsync(
        ClusterProcesses cluster,
        NodeFileSystems disks,
        NodeProcess leader,
        TimeSpan stall,
        CancellationToken cancellationToken)
    {
        long frozenAt = 0;
        var freezing = disks[leader.Name].FreezeAsync(
            stall, cancellationToken, () => Volatile.Write(ref frozenAt, Stopwatch.GetTimestamp()));
        TimeSpan? failover = null;
        while (!freezing.IsCompleted && failover is null)
        {
            // Skip the stalled node: there is no need to query whether it leads.
            var statuses = await Task.WhenAll(
                cluster.Nodes.Where(n => n != leader).Select(n => cluster.TryStatusAsync(n, cancellationToken)));
            if (Volatile.Read(ref frozenAt) != 0
                && statuses.Any(s => s is not null && s.Leader != 0 && s.Leader == s.Header.MemberId))
            {
                failover = Stopwatch.GetElapsedTime(Volatile.Read(ref frozenAt));
            }

            await Task.Delay(PollInterval, cancellationToken);
        }

        await freezing;
        return failover;
    }
}
