using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>Decides whether the nodes of an Akka.Cluster may bootstrap a database, and which of them. Pure.</summary>
internal static class Founders
{
    /// <summary>The oldest nodes that may take part; fewer than expected if there are not enough.</summary>
    private static CensusEntry[] Choose(Census census, int expected) =>
        [.. census.Nodes.Where(entry => entry.IsAvailable && entry.Report is not { Joins: true }).Take(expected)];

    /// <summary>The founders if this node is to bootstrap now; otherwise null.</summary>
    public static NodeIdentity[]? Find(Census census, int expected) =>
        Choose(census, expected) is var founders
        && founders.Length == expected
        && founders[0] == census.Self

        // Views of reachability differ, so an older node that seems unreachable here may be bootstrapping too.
        && census.Nodes.First(entry => entry.Report is not { Joins: true }) == census.Self
        && Obstacle(census, expected) is null
            ? [.. founders.Select(entry => entry.Identity!)]
            : null;

    /// <summary>What forbids a bootstrap, with the remedy; null if nothing does but a lack of nodes.</summary>
    public static string? Obstacle(Census census, int expected)
    {
        if (census.Nodes.Any(e => e.Identity is { IsBlank: false } || e.Report is { KnowsDatabase: true }))
        {
            return "A database has existed in this Akka.Cluster, so no new one is bootstrapped. Start its nodes with "
                + "their data directories, or restore a backup on one node. For an empty database, stop all nodes "
                + "before you start any again.";
        }

        if (census.Others.Where(entry => !census.HasResponded(entry)).ToArray() is [_, ..] silent)
        {
            return $"There is no bootstrap until {string.Join(", ", silent.Select(e => e.Address))} responded, "
                + "which may have a database. Check that HarmonyDB runs on every node with its role.";
        }

        return census.Nodes.Count(entry => entry.IsAvailable) >= expected && Choose(census, expected).Length < expected
            ? "No node of this Akka.Cluster has a database, and harmony.cluster.join = on (AllowBootstrap = false) "
                + "or harmony.cluster.id forbids a new one. Check the volumes and the seed nodes, or restore a backup "
                + "on one node. For a first start, remove those settings."
            : null;
    }
}
