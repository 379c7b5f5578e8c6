using HarmonyDB.Faults.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Lifecycle;

/// <summary>
/// <c>lifecycle</c>: an <see cref="Operator"/> changes an Akka.Cluster application under sharded load. At most one
/// database may ever serve, every acknowledged event must survive, and every pod must write at the end.
/// </summary>
internal static class LifecycleRun
{
    public static async Task<int> RunAsync(int rounds, int seed, CancellationToken cancellationToken)
    {
        Console.WriteLine($"lifecycle: {rounds} changes of a sharded application, seed {seed}");
        var history = new LifecycleHistory();
        var deployment = new Deployment(history, seed, cancellationToken);
        string[] violations;
        using (deployment)
        {
            violations = await TryAsync(deployment, history, rounds, seed);
            Array.ForEach(violations, violation => Console.WriteLine($"VIOLATION: {violation}"));
            foreach (Pod pod in violations is [] ? [] : deployment.Pods)
            {
                Console.WriteLine($"{pod}\n{pod.Process!.Log}");
            }
        }

        var figures = new Figures();
        figures.Add("events-acknowledged", history.Acknowledged, "events");
        figures.Add("node-starts", deployment.Starts, "starts");
        figures.Add("nodes-ended-by-themselves", deployment.Crashes, "nodes");
        figures.Add("stops-beyond-the-grace-period", deployment.SlowStops, "stops");
        figures.Print(Console.Out);
        if (violations is not [])
        {
            Console.WriteLine($"FAILED: seed {seed}; the logs and data directories are in {deployment.Root}");
            return 1;
        }

        Directory.Delete(deployment.Root, recursive: true);
        Console.WriteLine("ok: one database served at a time, it has every acknowledged event, and all pods write");
        return 0;
    }

    private static async Task<string[]> TryAsync(Deployment deployment, LifecycleHistory history, int rounds, int seed)
    {
        try
        {
            var changes = new Operator(deployment, history, seed);
            await changes.DeployAsync();
            await AllWriteAsync(deployment);
            await changes.ChangeAsync(rounds);
            await AllWriteAsync(deployment);

            // An actor that has lived all along could hide a loss, so the states are read after a recovery.
            Pod[] pods = [.. deployment.Pods];
            await deployment.StopAsync(pods, isGraceful: false);
            history.ExpectStates();
            Array.ForEach(pods, deployment.Start);
            await DumpAsync(deployment, pods[0]);
            return [.. history.Violations().Take(20)];
        }
        catch (Exception failure) when (failure is TimeoutException or InvalidOperationException)
        {
            return [failure.Message];
        }
    }

    private static Task AllWriteAsync(Deployment deployment)
    {
        var before = deployment.Pods.ToDictionary(pod => pod.Process!, pod => pod.Process!["ack"]);
        return deployment.UntilAsync("every pod writes", () => deployment.Pods.All(
            pod => pod.IsReady && pod.Process!["ack"] > before.GetValueOrDefault(pod.Process) + 10));
    }

    private static Task DumpAsync(Deployment deployment, Pod pod)
    {
        JournalProcess? asked = null;
        return deployment.UntilAsync("a pod has printed all states", () =>
        {
            if (asked != pod.Process)
            {
                asked = pod.Process!;
                asked.Send(JournalNode.Dump);
            }

            return asked!["dumped"] > 0;
        });
    }
}
