using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Faults.KillLeader;
using HarmonyDB.Faults.Registers;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Partitions;

/// <summary>
/// <c>partitions</c>: each node in a network namespace of its own; the network between them is cut and made whole
/// again, under clients that reach every node all the time. A side without a majority must refuse what needs one,
/// within its deadline, and its leader must step down; a side with one must continue. No side founds another cluster or
/// changes the members, also when these follow Akka.Cluster. At the end every acknowledged write is there, once, and
/// the register calls are linearizable: there were never two leaders.
/// </summary>
internal static class PartitionsProgram
{
    private const int WriterCount = 6;
    private static readonly TimeSpan WriterPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan RegisterPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan StayingTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Runs it.</summary>
    /// <param name="rounds">How often the network is cut.</param>
    /// <param name="nodes">How many nodes.</param>
    /// <param name="members">
    /// How they know of each other: <c>listed</c>, or <c>akka-cluster</c>, which each side of a cut sees differently.
    /// </param>
    /// <param name="seed">Decides where.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public static async Task<int> RunAsync(
        int rounds, int nodes, string members, int seed, CancellationToken cancellationToken)
    {
        if (members is not ("listed" or "akka-cluster"))
        {
            throw new FormatException($"'--members {members}': listed or akka-cluster is needed.");
        }

        Console.WriteLine(
            $"partitions: {rounds}, of {nodes} nodes in network namespaces, members {members}, "
            + $"{WriterCount} writers, seed {seed}");
        if (NetworkNamespaces.Obstacle() is { } obstacle)
        {
            return Skip.Because($"partitions needs network namespaces: {obstacle}");
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(TimeSpan.FromMinutes(3) + (rounds * TimeSpan.FromSeconds(30)));
        using var network = NetworkNamespaces.Create(nodes);
        var history = new WriteHistory();
        var registers = new RegisterHistory();
        var run = new PartitionsRun(network, history);
        var requestTimeout =
            $"harmony.limits.request-timeout = "
            + $"{LonelyNode.NodeDeadline.TotalMilliseconds.ToString(CultureInfo.InvariantCulture)}ms";
        await using var cluster = new ClusterProcesses(new ClusterProcessesOptions
        {
            Nodes = nodes,
            Network = network,
            MembersFromAkkaCluster = members == "akka-cluster",
            ExtraConfiguration = requestTimeout,
        });
        await cluster.StartAsync(deadline.Token);
        await run.BeginAsync(cluster, deadline.Token);
        var began = Stopwatch.StartNew();
        await using (var writers = new Writers(history, cluster.Nodes, WriterCount, WriterPause))
        await using (var clients = new RegisterClients(
            registers, cluster.Nodes, stayingWithEach: 1, StayingTimeout, RegisterPause, seed))
        {
            var random = new Random(seed);
            for (var round = 1; round <= rounds; round++)
            {
                await Task.Delay(random.Next(0, 500), deadline.Token);
                var leader = await Progress.TryFindLeaderAsync(cluster, deadline.Token);
                var position = leader is null ? (int?)null : cluster.Nodes.ToList().IndexOf(leader);
                var cut = Cut.Draw(random, [.. Enumerable.Range(0, nodes)], position);
                await run.RoundAsync(cluster, cut, position, round, WriterCount, deadline.Token);
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"  {began.Elapsed.TotalSeconds,5:F0} s: "
                    + $"{cut.Name}{(position is { } p && cut.Lonely.Contains(p) ? " (with the leader)" : "")}: "
                    + $"{run.LastRound}, "
                    + $"{history.AcknowledgedCount} acknowledged"));
            }

            await writers.StopAsync();
            await clients.StopAsync();
        }

        var figures = new Figures();
        run.AddTo(figures);
        figures.Add("partitions-seconds", began.Elapsed.TotalSeconds, "s");
        var code = await Judgement.RunAsync(cluster, history, registers, figures, deadline.Token);
        foreach (var problem in run.Problems)
        {
            Console.WriteLine($"FAILED: {problem}");
        }

        return run.Problems.Count > 0 ? 1 : code;
    }
}
