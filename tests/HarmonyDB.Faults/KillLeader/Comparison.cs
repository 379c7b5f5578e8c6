using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.KillLeader;

/// <summary>Compares what nodes have with what clients received, and with each other.</summary>
internal static class Comparison
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Reads every node, as it stands and linearizably.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="nodes">All its members.</param>
    /// <param name="history">What clients received.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    /// <param name="isQuiet">Whether to print only what is not as it should be.</param>
    public static async Task<(int Lost, int Wrong, int DistinctChecksums)> RunAsync(
        ClusterProcesses cluster,
        IReadOnlyList<NodeProcess> nodes,
        WriteHistory history,
        CancellationToken cancellationToken,
        bool isQuiet = false)
    {
        var revision = await CommittedRevisionAsync(
            await cluster.LeaderAsync(nodes, cancellationToken), cancellationToken);
        var lost = new HashSet<string>();
        var wrong = new HashSet<string>();
        var checksums = new HashSet<string>();
        foreach (var node in nodes)
        {
            await cluster.RevisionAppliedAsync(node, revision, cancellationToken);
            using var client = ClusterProcesses.Client(ReadTimeout, node);
            foreach (var isSerializable in (bool[])[true, false])
            {
                // A write whose caller gave up may still be on its way: what comes after the revision does not count.
                var content = await ReadAsync(client, node, nodes, isSerializable, revision, cancellationToken);
                var verdict = history.Judge(content.Keys);
                lost.UnionWith(verdict.Lost);
                wrong.UnionWith(verdict.Wrong);
                checksums.Add(content.Checksum);
                if (isQuiet && checksums.Count == 1 && verdict is { Lost.Count: 0, Wrong.Count: 0 })
                {
                    continue;
                }

                Console.WriteLine(
                    $"  {node.Name} {(isSerializable ? "serializable" : "linearizable")}: {content.Keys.Count} keys, "
                    + $"sha256 {content.Checksum}, "
                    + $"{verdict.Lost.Count} lost {Examples(verdict.Lost)}, "
                    + $"{verdict.Wrong.Count} wrong {Examples(verdict.Wrong)}");
            }
        }

        return (lost.Count, wrong.Count, checksums.Count);
    }

    /// <summary>
    /// How far writes are acknowledged. A leader that was just elected may not have applied all that yet: only a
    /// linearizable read knows.
    /// </summary>
    public static async Task<long> CommittedRevisionAsync(NodeProcess leader, CancellationToken cancellationToken)
    {
        using var client = ClusterProcesses.Client(ReadTimeout, leader);
        var first = ByteString.CopyFrom(0);
        return (await client.RangeAsync(new RangeRequest { Key = first }, cancellationToken)).Header.Revision;
    }

    // Collect the state of an unresponsive node before its directory is deleted.
    private static async Task<KeySpaceContent> ReadAsync(
        EtcdClient client,
        NodeProcess node,
        IReadOnlyList<NodeProcess> nodes,
        bool isSerializable,
        long revision,
        CancellationToken cancellationToken)
    {
        try
        {
            return await KeySpaceContent.ReadAsync(client, isSerializable, revision, cancellationToken);
        }
        catch (EtcdException)
        {
            Console.WriteLine(
                $"  {node.Name} did not answer a {(isSerializable ? "serializable" : "linearizable")} read at revision "
                + $"{revision}. How the nodes stand:");
            foreach (var each in nodes)
            {
                Console.WriteLine($"  {each.Name}: {await StatusAsync(each, cancellationToken)}\n{each.LastOutput()}");
            }

            throw;
        }
    }

    private static async Task<string> StatusAsync(NodeProcess node, CancellationToken cancellationToken)
    {
        using var client = ClusterProcesses.Client(StatusTimeout, node);
        try
        {
            return (await client.StatusAsync(cancellationToken)).ToString();
        }
        catch (EtcdException exception)
        {
            return exception.Message;
        }
    }

    private static string Examples(IReadOnlyList<string> keys) =>
        keys.Count == 0 ? "" : $"({string.Join(", ", keys.Take(5))})";
}
