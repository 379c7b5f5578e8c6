using System.Diagnostics;
using HarmonyDB.Faults.Day.Shop;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace HarmonyDB.Faults.Day;

/// <summary>The supervisor and the load balancer of the nodes. It looks after them while a caller waits.</summary>
internal sealed class Fleet(DayNode[] nodes, Timeline timeline, int seed, CancellationToken stopping) : IDisposable
{
    public const int UsualSize = 3;

    private static readonly TimeSpan WaitLimit = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(30);

    private readonly HashSet<DayNode> _wanted = [];
    private int _starts;
    private bool _hadReadyNode;

    public DayNode[] Nodes => nodes;

    /// <summary>The nodes that should be running.</summary>
    public DayNode[] Wanted => [.. nodes.Where(_wanted.Contains)];

    /// <summary>Whether nodes get load once they are ready.</summary>
    public bool IsOpen { get; set; }

    /// <summary>The time of the run at which every wait fails.</summary>
    public TimeSpan Deadline { get; set; } = TimeSpan.MaxValue;

    public void Start(DayNode node, bool isAlone = false)
    {
        timeline.Say($"start {node.Name}");
        _wanted.Add(node);
        node.Start((seed % 100_000 * 10_000) + ++_starts, isAlone);
    }

    /// <summary>Sends SIGTERM, after which the node must exit with 0 within the grace period.</summary>
    public async Task StopAsync(DayNode node)
    {
        timeline.Say($"stop {node.Name}{(node.Status is { Leads: true } ? ", the leader" : "")}");
        Release(node);
        node.Process!.Signal("TERM");
        var waited = Stopwatch.StartNew();
        await UntilAsync($"{node.Name} stops", () => !node.IsRunning || waited.Elapsed > GracePeriod);
        node.Kill();
        if (node.Process.ExitCode != 0)
        {
            timeline.Fail(
                $"{node.Name} ended with {node.Process.ExitCode}, {waited.Elapsed.TotalSeconds:F0} s after SIGTERM.");
        }
    }

    public void Kill(DayNode node)
    {
        Release(node);
        node.Kill();
    }

    /// <summary>Lets a node end without a complaint or a restart.</summary>
    public void Release(DayNode node) => _wanted.Remove(node);

    /// <summary>Runs one of the <see cref="ShopCommands"/>, and returns its result.</summary>
    public async Task<string> AskAsync(DayNode node, string command, TimeSpan? limit = null)
    {
        node.Send(command);
        await UntilAsync($"{node.Name} has done '{command}'", () => node.ReplyTo(command) is not null, limit);
        CommandEnded reply = node.ReplyTo(command)!;
        return reply.Result ?? throw new InvalidOperationException($"'{command}' failed on {node.Name}: {reply.Error}");
    }

    /// <summary>Waits for what a rollout waits for, and no more.</summary>
    public Task ReadyAsync() => UntilAsync("all nodes are ready", () => _wanted.All(node => node.IsReady));

    /// <summary>Waits until the nodes form one Akka.Cluster, are Healthy, and serve their load.</summary>
    public Task SettleAsync()
    {
        long since = Stopwatch.GetTimestamp();
        int[] calls = [.. nodes.Select(node => timeline.Succeeded(node.Name))];
        return UntilAsync("all nodes are healthy and serve", () => _wanted.All(node =>
            node.Status is { Health: HealthStatus.Healthy } status
            && status.At > since
            && status.NodesUp == _wanted.Count
            && (!IsOpen || timeline.Succeeded(node.Name) > calls[node.Index] + 5)));
    }

    public Task WaitAsync(TimeSpan duration)
    {
        var waited = Stopwatch.StartNew();
        return UntilAsync($"{duration} have passed", () => waited.Elapsed >= duration, TimeSpan.MaxValue);
    }

    /// <exception cref="TimeoutException">The condition did not come true.</exception>
    public async Task UntilAsync(string what, Func<bool> condition, TimeSpan? limit = null)
    {
        for (var waited = Stopwatch.StartNew(); !condition(); Supervise())
        {
            if (waited.Elapsed > (limit ?? WaitLimit) || timeline.Elapsed > Deadline)
            {
                throw new TimeoutException($"Timed out waiting until {what}. {string.Join("; ", _wanted)}");
            }

            await Task.Delay(100, stopping);
        }
    }

    public void Dispose() => Array.ForEach(nodes, node => node.Dispose());

    private void Supervise()
    {
        timeline.FailOverdueCalls();
        foreach (DayNode node in Wanted)
        {
            if (!node.IsRunning)
            {
                timeline.Fail($"{node.Name} ended by itself with {node.Process!.ExitCode}.");
                Start(node);
            }
            else if (IsOpen && node is { IsReady: true, IsAdmitted: false })
            {
                node.Admit();
            }
        }

        bool hasReadyNode = _wanted.Any(node => node.IsReady);
        if (IsOpen && _hadReadyNode && !hasReadyNode)
        {
            timeline.Fail($"No node is ready. {string.Join("; ", _wanted)}");
        }

        _hadReadyNode = hasReadyNode;
    }
}
