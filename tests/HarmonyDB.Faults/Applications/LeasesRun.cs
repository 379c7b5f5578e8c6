using System.Diagnostics;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using static HarmonyDB.Faults.Applications.Application;

namespace HarmonyDB.Faults.Applications;

/// <summary><c>leases</c>: partitions, pauses and kills of the nodes that hold leases.</summary>
internal sealed class LeasesRun(NetworkNamespaces network, ApplicationCluster cluster, Ledger ledger, Random random)
{
    // The defaults, scaled down. The lease still expires before the resolver decides.
    private const string Settings = """
        akka.coordination.lease.harmony {
          heartbeat-timeout = 3s
          heartbeat-interval = 300ms
          lease-operation-timeout = 4s
        }
        akka.cluster {
          down-removal-margin = 1ms
          split-brain-resolver { stable-after = 4s, down-all-when-unstable = off }
          split-brain-resolver.lease-majority { acquire-lease-delay-for-minority = 0s, release-after = 1s }
        }
        """;

    private static long Now => Stopwatch.GetTimestamp();

    public static async Task<int> RunAsync(int rounds, int splits, int nodes, int seed)
    {
        Console.WriteLine(
            $"leases: {rounds} + {splits} rounds, {nodes} nodes of an Akka.Cluster in network namespaces, seed {seed}");
        if (NetworkNamespaces.Obstacle() is { } obstacle)
        {
            return Skip.Because($"leases needs network namespaces: {obstacle}");
        }

        var ledger = new Ledger();
        string hocon = $"{Settings}\nharmony.transport = {Transports.Of(seed)}\n"
            + $"{ClusterKey.Setting} = \"{ClusterKey.New()}\"";
        using (var network = NetworkNamespaces.Create(nodes))
        using (var cluster = new ApplicationCluster(network, hocon, ledger.Add))
        {
            await new LeasesRun(network, cluster, ledger, new Random(seed)).RunAsync(rounds, splits);
        }

        var figures = new Figures();
        figures.Add("kept-lease-holders", ledger.AcquisitionsOf(KeptLease), "acquisitions");
        figures.Add("contested-lease-holders", ledger.AcquisitionsOf(ContestedLease), "acquisitions");
        figures.Add("singletons", ledger.Singletons, "starts");
        figures.Print(Console.Out);
        if (ledger.Problems() is [_, ..] problems)
        {
            throw new InvalidOperationException(string.Join('\n', problems));
        }

        ledger.Forge(KeptLease);
        if (ledger.Problems() is [])
        {
            throw new InvalidOperationException("The ledger accepted a forged second holder.");
        }

        Console.WriteLine("ok: never two holders, never two singletons");
        return 0;
    }

    private async Task RunAsync(int rounds, int splits)
    {
        long began = Now;
        for (int round = 1; round <= rounds + splits; round++)
        {
            await cluster.CompleteAsync(node => ledger.EndSingleton(node, Now));
            (ApplicationProcess singleton, ApplicationProcess holder) = await HoldersAsync(cluster.Nodes);

            // Counted from the end: a run that ends with a partition saves the restart after it.
            string outcome = await (round > rounds ? SplitAllAsync() : ((rounds - round) % 3) switch
            {
                0 => PartitionAsync(singleton, holder),
                1 => PauseAsync(holder),
                _ => KillAsync(holder),
            });
            Console.WriteLine($"  {Stopwatch.GetElapsedTime(began).TotalSeconds,4:F0} s: {outcome}");
        }
    }

    // Waits until the singleton runs on one of these nodes, and they hold all leases.
    private async Task<(ApplicationProcess Singleton, ApplicationProcess Holder)> HoldersAsync(
        IReadOnlyList<ApplicationProcess> nodes)
    {
        long since = Now;
        ApplicationProcess?[] found = [];
        await cluster.UntilAsync($"the singleton and the leases are on {string.Join(", ", nodes)}", () =>
        {
            found =
            [
                ledger.SingletonNode(),
                .. new[] { KeptLease, ContestedLease, SingletonLease }.Select(lease => ledger.HolderOf(lease, since)),
            ];
            return found.All(node => nodes.Contains(node));
        });
        return (found[0]!, found[1]!);
    }

    private async Task<string> PartitionAsync(ApplicationProcess singleton, ApplicationProcess holder)
    {
        // At most one member is cut off: the singleton's node, else the holder, else any.
        ApplicationProcess member =
            new[] { singleton, holder, cluster.Nodes[random.Next(ApplicationCluster.Members)] }.First(
                node => node.HoldsData);
        ApplicationProcess[] losers =
        [
            .. cluster.Nodes.Where(
                n => n == member || (!n.HoldsData && (n == singleton || n == holder || random.Next(2) == 0))),
        ];
        ApplicationProcess[] winners = [.. cluster.Nodes.Except(losers)];
        network.Partition(PositionsOf(winners), PositionsOf(losers));
        long cut = Now;
        await cluster.UntilAsync($"only {string.Join(", ", winners.AsEnumerable())} are left", () =>
            winners.All(node => node.IsRunning)
                ? losers.All(node => !node.IsRunning) && ApplicationCluster.AreCluster(winners, cut)
                : throw cluster.Failure("A node ended on the side that has the quorum."));
        await HoldersAsync(winners);
        network.Heal();
        return $"the side of {string.Join(", ", losers.AsEnumerable())} ended; the others have the singleton and "
            + "the leases";
    }

    private async Task<string> PauseAsync(ApplicationProcess holder)
    {
        long singleton = 0;
        await holder.PauseAsync(() =>
        {
            singleton = ledger.EndSingleton(holder, Now);
            return AnotherHolderAsync(holder);
        });
        await cluster.UntilAsync(
            $"the singleton of {holder} has stopped",
            () => singleton == 0 || !holder.IsRunning || ledger.SingletonOn(holder) != singleton);
        return $"{holder} was paused until another node had its lease";
    }

    private async Task<string> KillAsync(ApplicationProcess holder)
    {
        holder.Kill();
        ledger.EndSingleton(holder, Now);
        await AnotherHolderAsync(holder);
        return $"{holder} was killed, and another node has its lease";
    }

    private async Task<string> SplitAllAsync()
    {
        network.Partition(
            [.. Enumerable.Range(0, cluster.Nodes.Count).GroupBy(i => i % 3).Select(side => side.ToArray())]);
        await cluster.UntilAsync("all nodes have ended", () => cluster.Nodes.All(node => !node.IsRunning));
        if (cluster.Nodes.FirstOrDefault(node => node.HoldsData && node.ExitCode == 0) is { } member)
        {
            throw cluster.Failure($"{member} ended with exit code 0, so a supervisor might not restart it.");
        }

        network.Heal();
        await cluster.CompleteAsync();
        await HoldersAsync(cluster.Nodes);
        return "no side had a quorum, and all nodes ended; restarted, they have the singleton and the leases";
    }

    private Task AnotherHolderAsync(ApplicationProcess former) => cluster.UntilAsync(
        $"another node has the lease of {former}", () => ledger.HolderOf(KeptLease, 0) != former);

    private int[] PositionsOf(ApplicationProcess[] nodes) =>
        [.. cluster.Nodes.Index().Where(node => nodes.Contains(node.Item)).Select(node => node.Index)];
}
