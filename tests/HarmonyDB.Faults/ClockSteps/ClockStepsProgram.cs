using System.Diagnostics;
using HarmonyDB.Faults.KillLeader;
using HarmonyDB.Faults.Registers;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.ClockSteps;

/// <summary>
/// <c>clock-steps</c>: no member can reach another, the wall clocks step back or forward, and the network returns. All
/// members must follow one leader within 5 s, and no acknowledged write may be lost.
/// </summary>
internal static class ClockStepsProgram
{
    private const int NodeCount = 3;
    private const int WriterCount = 2;

    // Shortens the run: connections are given up after 2 s of silence, not 11 s.
    private const string QuickDetection = "akka.remote.transport-failure-detector.acceptable-heartbeat-pause = 1s";

    private static readonly TimeSpan MaxTimeToLeader = TimeSpan.FromSeconds(5);

    // Long enough for every connection to fail and for the next attempt to be gated.
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan[] Steps =
        [TimeSpan.FromHours(-1), TimeSpan.FromDays(400), TimeSpan.FromDays(-400), TimeSpan.FromSeconds(-20)];

    public static async Task<int> RunAsync(int rounds, CancellationToken cancellationToken)
    {
        Console.WriteLine($"clock-steps: {rounds}, each while none of {NodeCount} nodes reaches another");
        using var clock = new SteppedClock();
        if ((NetworkNamespaces.Obstacle() ?? clock.Build()) is { } obstacle)
        {
            return Skip.Because($"clock-steps needs network namespaces and a C compiler: {obstacle}");
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(TimeSpan.FromMinutes(2 + rounds));
        using var network = NetworkNamespaces.Create(NodeCount);
        await using var cluster = new ClusterProcesses(new ClusterProcessesOptions
        {
            Network = network,
            Wrapper = _ => clock.Wrapper,
            ExtraConfiguration = QuickDetection,
        });
        await cluster.StartAsync(deadline.Token);
        var history = new WriteHistory();
        var recoveries = new Durations();
        await using (var writers = new Writers(history, cluster.Nodes, WriterCount, TimeSpan.FromMilliseconds(50)))
        {
            for (int round = 0; round < rounds; round++)
            {
                TimeSpan step = Steps[round % Steps.Length];
                CutAll(network);
                await Task.Delay(Outage, deadline.Token);
                clock.Step(step);
                network.Heal();
                var healed = Stopwatch.StartNew();
                await cluster.LeaderAsync(cluster.Nodes, deadline.Token);
                recoveries.Add(healed.Elapsed);
                Console.WriteLine(
                    $"  step of {step.TotalSeconds:+0;-0} s: a leader after {healed.Elapsed.TotalSeconds:F2} s");
                await Progress.WaitAsync(cluster.Nodes, history, WriterCount, deadline.Token);
            }

            await writers.StopAsync();
        }

        var figures = new Figures();
        figures.Add("clock-step-to-leader-longest", recoveries.Milliseconds(1), "ms");
        var differences = await Comparison.RunAsync(cluster, cluster.Nodes, history, deadline.Token);
        figures.Add("acknowledged-writes", history.AcknowledgedCount, "writes");
        figures.Add("lost-writes", differences.Lost, "writes");
        figures.Print(Console.Out);
        string? failure = differences is not { Lost: 0, Wrong: 0, DistinctChecksums: 1 } ? "writes were lost or differ"
            : recoveries.Milliseconds(1) > MaxTimeToLeader.TotalMilliseconds ? "a leader took longer than 5 s"
            : null;
        Console.WriteLine(failure is null ? "ok: a leader within 5 s of every step" : $"FAILED: {failure}");
        return failure is null ? 0 : 1;
    }

    // With these routes a connection attempt fails at once, so that the retry gates are closed nearly all the time.
    private static void CutAll(NetworkNamespaces network)
    {
        for (int from = 0; from < NodeCount; from++)
        {
            for (int offset = 1; offset < NodeCount; offset++)
            {
                network.CutOneWay(from, (from + offset) % NodeCount);
            }
        }
    }
}
