using System.Diagnostics;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Applications;

/// <summary>
/// The nodes of a run, of which the first three hold data. Disposing it kills them and deletes their data.
/// </summary>
internal sealed class ApplicationCluster : IDisposable
{
    public const int Members = 3;

    private const string QuickJoin = """
        akka.cluster { gossip-interval = 200ms, leader-actions-interval = 200ms, seed-node-timeout = 1s }
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly string _root = Directory.CreateTempSubdirectory("harmony-application-").FullName;

    /// <summary>
    /// Creates the nodes: one in each namespace, with leases; or without a network, three on the loopback.
    /// </summary>
    public ApplicationCluster(NetworkNamespaces? network, string hocon, Action<ApplicationProcess, Report> reported) =>
        Nodes =
        [
            .. Enumerable.Range(0, network?.Count ?? Members).Select(i => new ApplicationProcess(
                $"n{i + 1}",
                new NodeSettings(
                    network?.PeerAddress(i) ?? "127.0.0.1",
                    network is null ? FreePorts.Take(1)[0] : 4053,
                    HoldsData: i < Members,
                    Path.Combine(_root, $"n{i + 1}"),
                    Seeds: [],
                    UsesLeases: network is not null,
                    $"{QuickJoin}\n{hocon}"),
                network?.Wrapper(i) ?? [],
                reported)),
        ];

    public IReadOnlyList<ApplicationProcess> Nodes { get; }

    /// <summary>Whether all these nodes have reported, after a time, that they alone are the Akka.Cluster.</summary>
    public static bool AreCluster(IReadOnlyList<ApplicationProcess> nodes, long since) => nodes.All(
        node => node is { IsRunning: true, Status: { AreAllUp: true } status } && status.At > since
            && status.Members == nodes.Count);

    /// <summary>Starts the nodes that do not run, and waits until all are up and the database has a leader.</summary>
    /// <param name="starting">Called before a node is started.</param>
    public Task CompleteAsync(Action<ApplicationProcess>? starting = null)
    {
        long since = Stopwatch.GetTimestamp(), unsettled = since;
        return UntilAsync("all nodes are up", () =>
        {
            ApplicationProcess[] running = [.. Nodes.Where(node => node.IsRunning)];
            foreach (ApplicationProcess node in Nodes.Except(running))
            {
                starting?.Invoke(node);
                node.Start(running is [] ? [Nodes[0]] : running);
            }

            // An unreachable mark that is still being gossiped would make the resolver misjudge the next fault.
            unsettled = AreCluster(Nodes, since) && Nodes.Any(node => node.Status!.Leads)
                ? unsettled
                : Stopwatch.GetTimestamp();
            return Stopwatch.GetElapsedTime(unsettled) > TimeSpan.FromSeconds(1.5);
        });
    }

    /// <exception cref="InvalidOperationException">The condition did not come true.</exception>
    public async Task UntilAsync(string what, Func<bool> condition)
    {
        for (var waited = Stopwatch.StartNew(); !condition(); await Task.Delay(50))
        {
            if (waited.Elapsed > Timeout)
            {
                throw Failure($"Timed out waiting until {what}.");
            }
        }
    }

    public InvalidOperationException Failure(string text) =>
        new(string.Join('\n', [text, .. Nodes.Select(n => n.Diagnosis)]));

    public void Dispose()
    {
        foreach (ApplicationProcess node in Nodes)
        {
            node.Kill();
        }

        Directory.Delete(_root, recursive: true);
    }
}
