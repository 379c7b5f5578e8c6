using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Faults.KillLeader;
using HarmonyDB.Faults.LateTicks;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.DiskStall;

/// <summary>
/// <c>disk-stall</c>: clients write as fast as they can while, again and again, the file system under a follower is
/// frozen for three seconds. A follower that waits for its disk still hears heartbeats and answers them: no node may
/// campaign, unless the machine made a node late.
/// </summary>
/// <remarks>
/// Freezing is the kernel's own (FIFREEZE): writes and flushes there block, and nothing else is slower for it. Delaying
/// the calls with strace slows the whole process, and so measured strace.
/// </remarks>
internal static class DiskStallProgram
{
    private const int RecordedOneIn = 16;
    private static readonly TimeSpan Stall = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan StallInterval = TimeSpan.FromSeconds(20);

    public static async Task<int> RunAsync(TimeSpan duration, int writerCount, CancellationToken cancellationToken)
    {
        Console.WriteLine(
            $"disk-stall: {duration.TotalSeconds:F0} s, {writerCount} writers, "
            + $"{Environment.ProcessorCount} processors, the file system of a follower frozen "
            + $"for {Stall.TotalSeconds:F0} s every {StallInterval.TotalSeconds:F0} s");
        if (NodeFileSystems.Obstacle is { } obstacle)
        {
            return Skip.Because($"disk-stall needs a file system that can be frozen: {obstacle}");
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(duration + TimeSpan.FromMinutes(5));
        using var disks = new NodeFileSystems("n1", "n2", "n3");
        return await RunAsync(duration, writerCount, disks, deadline.Token);
    }

    private static async Task<int> RunAsync(
        TimeSpan duration, int writerCount, NodeFileSystems disks, CancellationToken cancellationToken)
    {
        var history = new WriteHistory();
        await using var cluster = new ClusterProcesses(new ClusterProcessesOptions { DataFolder = disks.DataFolder });
        await cluster.StartAsync(cancellationToken);
        var firstTerm = (await LeaderAsync(cluster, cancellationToken)).Term;
        var preVotesAtStart = cluster.Nodes.Sum(PreVotes);
        var stalls = 0;
        long acknowledged;
        double seconds;
        await using (var writers = new Writers(history, cluster.Nodes, writerCount, recordedOneIn: RecordedOneIn))
        {
            var began = Stopwatch.StartNew();
            while (began.Elapsed < duration)
            {
                // Half of the rest of the interval before the stall, half after it: also the shortest run has load on
                // both sides.
                var part = (TimeSpan.FromTicks(Math.Min(StallInterval.Ticks, (duration - began.Elapsed).Ticks)) - Stall)
                    / 2;
                await Task.Delay(part > TimeSpan.Zero ? part : TimeSpan.Zero, cancellationToken);
                var (leader, term) = await LeaderAsync(cluster, cancellationToken);
                List<NodeProcess> followers = [.. cluster.Nodes.Where(n => n != leader)];
                var follower = followers[stalls % followers.Count];
                await disks[follower.Name].FreezeAsync(Stall, cancellationToken);
                stalls++;
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"  {began.Elapsed.TotalSeconds,4:F0} s: {follower.Name} was frozen, "
                    + $"{leader.Name} led in term {term}, "
                    + $"{history.AcknowledgedCount + writers.UnrecordedCount} acknowledged"));
                await Task.Delay(part > TimeSpan.Zero ? part : TimeSpan.Zero, cancellationToken);
            }

            seconds = began.Elapsed.TotalSeconds;
            await writers.StopAsync();
            acknowledged = history.AcknowledgedCount + writers.UnrecordedCount;
        }

        var lastTerm = (await LeaderAsync(cluster, cancellationToken)).Term;
        var unexplained = ElectionCauses.CountUnexplained(
            cluster.Nodes.SelectMany(n => File.ReadLines(n.LogFile)), firstTerm, lastTerm, Stall);
        var differences = await Comparison.RunAsync(cluster, cluster.Nodes, history, cancellationToken);
        var noticed = cluster.Nodes.SelectMany(n => StallNotices.Read(File.ReadLines(n.LogFile))).ToList();
        Explain(cluster.Nodes);
        return Verdict(
            cluster.Nodes, (lastTerm - firstTerm, unexplained), cluster.Nodes.Sum(PreVotes) - preVotesAtStart, stalls,
            seconds, acknowledged, noticed, differences);
    }

    private static int Verdict(
        IEnumerable<NodeProcess> nodes,
        (long All, int Unexplained) elections,
        int preVotes,
        int stalls,
        double seconds,
        long acknowledged,
        List<TimeSpan> noticed,
        (int Lost, int Wrong, int DistinctChecksums) differences)
    {
        var atLeast = Stall - TimeSpan.FromMilliseconds(500);
        var figures = new Figures();
        figures.Add("needless-elections", elections.All, "elections");
        figures.Add("needless-elections-unexplained", elections.Unexplained, "elections");
        figures.Add("needless-pre-votes", preVotes, "rounds");
        figures.Add("stalls", stalls, "stalls");
        figures.Add("stalls-noticed", noticed.Count(n => n >= atLeast), "stalls");
        figures.Add("stall-longest-noticed", noticed.Count == 0 ? 0 : noticed.Max().TotalSeconds, "s");
        figures.Add("load-seconds", seconds, "s");
        figures.Add("acknowledged-writes", acknowledged, "writes");
        figures.Add("acknowledged-writes-per-second", acknowledged / seconds, "writes/s");
        figures.Add("lost-writes", differences.Lost, "writes");
        figures.Add("wrong-keys", differences.Wrong, "keys");
        LateTick.AddTo(figures, nodes);
        figures.Print(Console.Out);
        if (stalls == 0 || acknowledged == 0 || noticed.Count(n => n >= atLeast) < stalls)
        {
            Console.WriteLine("FAILED: it proved nothing: no writes, or stalls that the follower did not notice");
            return 1;
        }

        var isGood = elections.Unexplained == 0 && differences is { Lost: 0, Wrong: 0, DistinctChecksums: 1 };
        Console.WriteLine(!isGood ? "FAILED"
            : elections.All == 0 ? "ok: nobody stood for election"
            : "ok: timers that rang late explain each election");
        return isGood ? 0 : 1;
    }

    // Which node campaigned, after what silence, and which timer fired late before: enough to distinguish a slow
    // machine from a fault.
    private static void Explain(IEnumerable<NodeProcess> nodes)
    {
        foreach (var node in nodes)
        {
            foreach (var line in File.ReadLines(node.LogFile)
                .Where(l => l.Contains("last heard", StringComparison.Ordinal) || LateTick.Read([l]).Any()))
            {
                Console.WriteLine($"  {node.Name}: {line}");
            }
        }
    }

    // Each is a heartbeat that was late by an election timeout; the other members reject it, so no election follows.
    private static int PreVotes(NodeProcess node) =>
        File.ReadLines(node.LogFile).Count(l => l.Contains("PreCandidate in term", StringComparison.Ordinal));

    private static async Task<(NodeProcess Node, long Term)> LeaderAsync(
        ClusterProcesses cluster, CancellationToken cancellationToken)
    {
        while (true)
        {
            // Under full load the status may come late; then it is asked again.
            var leader = await cluster.LeaderAsync(cluster.Nodes, cancellationToken);
            if (await cluster.TryStatusAsync(leader, cancellationToken) is { } status)
            {
                return (leader, (long)status.RaftTerm);
            }
        }
    }
}
