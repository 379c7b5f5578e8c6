using System.Diagnostics;
using HarmonyDB.DataFolder;

namespace HarmonyDB.Faults.Lifecycle;

/// <summary>
/// Makes random changes to a deployment. Between two steps it waits only until all pods are ready, and never asks the
/// database who votes or leads. Its choices depend on the seed alone.
/// </summary>
internal sealed class Operator(Deployment deployment, LifecycleHistory history, int seed)
{
    private const int MinPods = 3;
    private const int MaxPods = 5;

    private readonly Random _random = new(seed);
    private readonly Stopwatch _time = Stopwatch.StartNew();

    // Pods that were scaled in, and whose volumes were kept.
    private readonly Stack<Pod> _retained = [];

    public Task DeployAsync() => StartAllAsync("deploy", [.. NewPods()]);

    /// <summary>Makes changes. Every seven of them have each kind.</summary>
    public async Task ChangeAsync(int count)
    {
        Func<Task>[] changes =
        [
            () => ReplaceAsync("restart", moves: false, wipes: false),
            () => ReplaceAsync("move", moves: true, wipes: false),
            () => ReplaceAsync("wipe", moves: Toss(), wipes: true),
            RestartAllAsync,
            ScaleAsync,
            ScaleAsync,
            RestoreAsync,
        ];
        for (int done = 0; done < count; done++)
        {
            if (done % changes.Length == 0)
            {
                _random.Shuffle(changes);
            }

            await changes[done % changes.Length]();
        }
    }

    // One pod, or a rollout over all of them.
    private async Task ReplaceAsync(string what, bool moves, bool wipes)
    {
        foreach (Pod pod in Choose(Toss() ? 1 : deployment.Pods.Count))
        {
            // A voter that is killed and loses both data and address is a failure, which takes replace-after to repair.
            bool isGraceful = (moves && wipes) || Toss();
            Say($"{what} {pod.Name}{(moves ? " to a new address" : "")}, {How(isGraceful)}");
            await deployment.StopAsync([pod], isGraceful);
            if (moves)
            {
                pod.Move();
            }

            if (wipes)
            {
                pod.Wipe();
            }

            deployment.Start(pod);
            await deployment.ReadyAsync();
        }
    }

    private async Task RestartAllAsync()
    {
        Pod[] pods = Choose(deployment.Pods.Count);
        bool isGraceful = Toss();
        bool moves = Toss();
        Say($"stop all, {How(isGraceful)}");
        await deployment.StopAsync(pods, isGraceful);
        if (moves)
        {
            Array.ForEach(pods, pod => pod.Move());
        }

        await StartAllAsync(moves ? "start at new addresses" : "start", pods);
    }

    private async Task ScaleAsync()
    {
        if (deployment.Pods.Count == MinPods)
        {
            IEnumerable<Pod> added = Enumerable.Range(0, _random.Next(1, MaxPods - MinPods + 1))
                .Select(_ => _retained.TryPop(out Pod? pod) ? pod : deployment.Create());
            await StartAllAsync("scale out by", [.. added]);
            return;
        }

        Pod[] leaving = Choose(deployment.Pods.Count - MinPods);
        foreach (Pod[] batch in leaving.Chunk(Toss() ? 1 : leaving.Length))
        {
            Say($"scale in by {Names(batch)}");
            await deployment.StopAsync(batch, isGraceful: true);
            await deployment.ReadyAsync();
        }

        if (Toss())
        {
            Array.ForEach(leaving, _retained.Push);
        }
    }

    // All pods and volumes are lost some time after a backup.
    private async Task RestoreAsync()
    {
        int before = history.Acknowledged;
        await deployment.UntilAsync("events are written", () => history.Acknowledged > before + 20);
        Pod source = Choose(1)[0];
        string file = Path.Combine(deployment.Root, $"{deployment.Starts}.snapshot");
        int acknowledged = history.Acknowledged;
        Say($"back up {source.Name}, then kill all");
        source.Process!.Send($"backup {file}");
        await deployment.UntilAsync("the backup is saved", () => source.Process["saved"] > 0);
        await deployment.StopAsync([.. deployment.Pods], isGraceful: false);
        await deployment.UntilAsync("the last reports are checked", () => true);
        history.Restored(acknowledged);
        _retained.Clear();

        Pod[] pods = [.. NewPods()];
        Pod[] restored = Toss() ? pods : [pods[_random.Next(pods.Length)]];
        foreach (Pod pod in restored)
        {
            SnapshotFile.Restore(file, pod.DataDirectory, pod.Address, pod.Address, []);
        }

        await StartAllAsync($"restore on {Names(restored)} and start", pods);
    }

    // As a StatefulSet does under OrderedReady or under Parallel.
    private async Task StartAllAsync(string what, Pod[] pods)
    {
        bool isOrdered = Toss();
        Say($"{what} {Names(pods)}, {(isOrdered ? "in order" : "at once")}");
        foreach (Pod[] batch in pods.Chunk(isOrdered ? 1 : pods.Length))
        {
            Array.ForEach(batch, deployment.Start);
            await deployment.ReadyAsync();
        }
    }

    private IEnumerable<Pod> NewPods() => Enumerable.Range(0, MinPods).Select(_ => deployment.Create());

    private Pod[] Choose(int count)
    {
        Pod[] pods = [.. deployment.Pods];
        _random.Shuffle(pods);
        return pods[..count];
    }

    private bool Toss() => _random.Next(2) == 0;

    private void Say(string step) => Console.WriteLine(
        $"  [{DateTime.Now:HH:mm:ss.fff}] {_time.Elapsed.TotalSeconds,3:F0} s, {history.Acknowledged} events: {step}");

    private static string How(bool isGraceful) => isGraceful ? "gracefully" : "by a kill";

    private static string Names(Pod[] pods) => string.Join(' ', pods.Select(pod => pod.Name));
}
