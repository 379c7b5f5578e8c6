using System.Globalization;
using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Decides between two databases in one Akka.Cluster, and between two copies of one data directory. Every node
/// decides for itself, from the same reports and by the same order. Pure.
/// </summary>
internal static class Rivals
{
    /// <summary>The nodes of other databases than this node's.</summary>
    public static CensusEntry[] Of(Census census, ulong clusterId) =>
        [.. census.Responding.Where(entry => entry.Identity is { IsBlank: false } id && id.ClusterId != clusterId)];

    /// <summary>The node whose database prevails. This node must be initialized, and in the Akka.Cluster.</summary>
    public static CensusEntry Winner(Census census)
    {
        CensusEntry[] initialized = [.. census.Nodes.Where(e => e is { Identity.IsBlank: false, Report: not null })];

        // If two serve, one has come from elsewhere. It joined later, so the oldest node is the other's.
        return initialized.FirstOrDefault(entry => entry.Report!.Phase == NodePhase.Serving)
            ?? initialized.MaxBy(entry => Rank(entry.Identity!, entry.Report!))!;
    }

    /// <summary>Whether a node holds nothing but the backup that another database was restored from, too.</summary>
    public static bool IsRedundant(NodeReport node, NodeReport winner) =>
        node.IsUnusedRestore && node.Lineage == winner.Lineage;

    /// <summary>A node with the same data directory as this one and a better claim to it; else null.</summary>
    public static CensusEntry? Original(Census census) => census.Self is { Identity: { } own } self
        ? census.Responding.FirstOrDefault(entry => entry.Identity!.BirthId == own.BirthId
            && entry is { IsLeaving: false, Node.IsReachable: true }
            && census.HasResponded(entry)
            && Claim(census, entry).CompareTo(Claim(census, self)) > 0)
        : null;

    /// <summary>Why a node with a copy of a data directory stops.</summary>
    public static string CopyMessage(NodeIdentity self, CensusEntry original) =>
        $"This node's data directory is a copy of that of member {self.MemberId:x} of cluster {self.ClusterId:x16}, "
        + $"which runs at {original.Address} in the same Akka.Cluster. Two copies could vote twice, so this node "
        + "stops. To add it as a member, start it with an empty data directory. To move the member, stop the "
        + "original first.";

    /// <summary>Describes two databases, and how to keep either.</summary>
    /// <param name="winner">A node of the database that prevails.</param>
    /// <param name="loser">A node of the other.</param>
    /// <param name="unixMilliseconds">The time of day.</param>
    public static string ConflictMessage(CensusEntry winner, CensusEntry loser, long unixMilliseconds)
    {
        string kept = $"{winner.Identity!.ClusterId:x16}";
        string other = $"{loser.Identity!.ClusterId:x16}";
        string reason = winner.Report!.Phase == NodePhase.Serving ? "it already serves"
            : winner.Report.Lineage?.CreatedAt != loser.Report!.Lineage?.CreatedAt ? "it is the older one"
            : winner.Report.Lineage?.Restores > loser.Report.Lineage?.Restores ? "it was restored later"
            : "it ranks first";
        return $"Two databases are in one Akka.Cluster: {Describe(winner, unixMilliseconds)} and "
            + $"{Describe(loser, unixMilliseconds)}. {kept} goes on, because {reason}. The nodes of {other} stop, "
            + $"and their files stay as they are. To keep {kept}, start those nodes with empty data directories. To "
            + $"keep {other}, stop all nodes of {kept}, move their data directories away, and start all nodes.";
    }

    // A restore keeps the age of its source, and so outranks exactly that. Of two restores the later backup wins.
    private static (bool, long, uint, ulong, bool, ulong) Rank(NodeIdentity identity, NodeReport report) => (
        report.Lineage is not null,
        -(report.Lineage?.CreatedAt ?? 0),
        report.Lineage?.Restores ?? 0,
        report.Lineage?.RestoredIndex ?? 0,
        !report.IsUnusedRestore,
        identity.ClusterId);

    private static (bool, bool, ulong, int) Claim(Census census, CensusEntry entry) => (
        entry.Report!.HasQuorum,
        !entry.Report.HasMoved,
        entry.Report.LastIndex,
        -census.Nodes.TakeWhile(older => older != entry).Count());

    private static string Describe(CensusEntry entry, long unixMilliseconds)
    {
        NodeReport report = entry.Report!;
        long minutes = Math.Max(0, unixMilliseconds - (report.Lineage?.CreatedAt ?? 0)) / 60_000;
        string age = report.Lineage?.CreatedAt is null or 0 ? "of unknown age"
            : minutes < 2 * 60 ? $"{minutes} minutes old"
            : minutes < 48 * 60 ? $"{minutes / 60} hours old"
            : $"{minutes / (24 * 60)} days old";
        string restored = report.Lineage?.Restores > 0 ? ", restored" : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{entry.Identity!.ClusterId:x16} at {entry.Address} ({age}{restored}, "
            + $"{report.StoreBytes / 1048576.0:F1} MiB, {report.LastIndex} log entries)");
    }
}
