using System.Globalization;
using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Decides between two databases in one Akka.Cluster, and between two copies of one data directory. Every node
/// decides for itself, from the same reports and by the same order. Pure.
/// </summary>
internal static class Rivals
{
    /// <summary>
    /// This node's contests with the nodes of other databases, the worst outcome first. A history that conflicts with
    /// this node's counts as another database. This node must be initialized, and in the Akka.Cluster.
    /// </summary>
    public static Contest[] Of(Census census) =>
    [
        .. from rival in Members(census)
           where AreRivals(census.Self!, rival)
           let contest = Judge(census, Best(census, census.Self!, rival), Best(census, rival, census.Self!), rival)
           orderby contest.Outcome
           select contest,
    ];

    /// <summary>
    /// Whether a majority of the voters of a node's database is in the Akka.Cluster, or was there while the node
    /// served.
    /// </summary>
    public static bool HasMajority(Census census, CensusEntry node)
    {
        NodeReport report = node.Report!;
        IEnumerable<ulong> present =
            Members(census).Where(other => !AreRivals(node, other)).Select(other => other.Identity!.MemberId);
        return report.IsEstablished || 2 * report.Voters.Intersect(present).Count() > report.Voters.Count;
    }

    /// <summary>
    /// Whether a node was restored from the same backup as the winner and has not been used since, so that it has no
    /// data of its own.
    /// </summary>
    public static bool IsRedundant(NodeReport node, NodeReport winner) =>
        node.IsUnusedRestore && node.Lineage == winner.Lineage;

    /// <summary>
    /// Finds another node that runs the same data directory as this one and takes precedence, which makes this node the
    /// copy; null if there is none.
    /// </summary>
    public static CensusEntry? FindOriginal(Census census) => census.Self is { Identity: { } own } self
        ? census.Responding.FirstOrDefault(entry => entry.Identity!.BirthId == own.BirthId
            && entry is { IsLeaving: false, Node.IsReachable: true }
            && census.HasResponded(entry)
            && !AreRivals(self, entry)
            && Claim(census, entry).CompareTo(Claim(census, self)) > 0)
        : null;

    /// <summary>Why a node with a copy of a data directory stops.</summary>
    public static string CopyMessage(NodeIdentity self, CensusEntry original) =>
        $"This node's data directory is a copy of that of member {self.MemberId:x} of cluster {self.ClusterId:x16}, "
        + $"which runs at {original.Address} in the same Akka.Cluster. Two copies could vote twice, so this node "
        + "stays out. To add it as a member, start it with an empty data directory. To move the member, stop the "
        + "original before you copy it.";

    /// <summary>Describes two databases, and how to keep either.</summary>
    /// <param name="contest">The two.</param>
    /// <param name="unixMilliseconds">The time of day.</param>
    public static string ConflictMessage(Contest contest, long unixMilliseconds)
    {
        (CensusEntry first, CensusEntry second) =
            contest.Outcome == ContestOutcome.Lost ? (contest.Other, contest.Own) : (contest.Own, contest.Other);
        bool isClone = first.Identity!.ClusterId == second.Identity!.ClusterId;
        string kept = isClone ? $"the one at {first.Address}" : $"{first.Identity.ClusterId:x16}";
        string other = isClone ? $"the one at {second.Address}" : $"{second.Identity.ClusterId:x16}";
        string finding = $"Two databases are in one Akka.Cluster: {Describe(first, unixMilliseconds)} and "
            + $"{Describe(second, unixMilliseconds)}. "
            + (isClone ? "Their histories differ: a volume was cloned, or restored from a snapshot. " : "");
        string pin = isClone ? "" : ", or set harmony.cluster.id (ClusterId) on all nodes to the id to keep";
        return finding + (contest.Outcome == ContestOutcome.Undecided
            ? $"Neither serves, because {contest.Reason}. To choose, stop the nodes of one and move their data "
                + $"directories away{pin}."
            : $"The first remains, because {contest.Reason}. The nodes of {other} stop, and their files are kept. To "
                + $"keep {kept}, start those nodes with empty data directories. To keep {other}, stop all nodes of "
                + $"{kept}, move their data directories away, delete the file 'refused' in the others, and start all "
                + "nodes.");
    }

    private static IEnumerable<CensusEntry> Members(Census census) =>
        census.Nodes.Where(entry => entry is { Identity.IsBlank: false, Report: not null });

    private static bool AreRivals(CensusEntry one, CensusEntry other) =>
        one.Identity!.ClusterId != other.Identity!.ClusterId
        || (one.History is not null && other.History is not null && one.History.ConflictsWith(other.History));

    // The node that speaks for one side: of equals, the oldest. A member that is behind a fork is on neither side.
    private static CensusEntry Best(Census census, CensusEntry node, CensusEntry rival) => Members(census)
        .Where(other => !AreRivals(node, other) && AreRivals(rival, other))
        .MaxBy(e => (HasMajority(census, e), Serves(e), e.Report!.HasQuorum, e.Report.Lineage.HasValue, !IsEmpty(e)))!;

    private static bool Serves(CensusEntry node) => node.Report!.Phase == NodePhase.Serving;

    // It has its first configuration, and has never had a leader. An import can have data at that index.
    private static bool IsEmpty(CensusEntry node) =>
        node.Report is { LastIndex: 1, Lineage: not { Restores: > 0 } } && !Serves(node);

    // It was bootstrapped, and none of its nodes here has logged anything since.
    private static bool IsUnusedBootstrap(Census census, CensusEntry node) =>
        node.Report!.Lineage is { CreatedAt: not 0, Restores: 0 }
        && Members(census)
            .Where(member => member.Identity!.ClusterId == node.Identity!.ClusterId)
            .All(member => member.Report!.LastIndex <= 1 && !Serves(member));

    private static Contest Judge(Census census, CensusEntry own, CensusEntry other, CensusEntry rival)
    {
        Verdict verdict = new Rules(census, own, other).Decide();
        return new Contest(own, other, rival, verdict.Outcome, verdict.Reason);
    }

    // A clone that has run elsewhere may have the longer log, but the other members do not share its configuration.
    private static (bool, bool, int, ulong, int) Claim(Census census, CensusEntry entry) => (
        entry.Report!.HasQuorum,
        !entry.Report.HasMoved,
        Members(census).Count(
            other => !AreRivals(entry, other) && other.Report!.ConfigurationIndex == entry.Report.ConfigurationIndex),
        entry.Report.LastIndex,
        Age(census, entry));

    private static int Age(Census census, CensusEntry entry) =>
        -census.Nodes.TakeWhile(older => older != entry).Count();

    private static string Describe(CensusEntry entry, long unixMilliseconds)
    {
        NodeReport report = entry.Report!;
        long minutes = Math.Max(0, unixMilliseconds - (report.Lineage?.CreatedAt ?? 0)) / 60_000;
        string age = minutes switch
        {
            _ when report.Lineage?.CreatedAt is null or 0 => "of unknown age",
            < 2 * 60 => $"{minutes} minutes old",
            < 48 * 60 => $"{minutes / 60} hours old",
            _ => $"{minutes / (24 * 60)} days old",
        };
        string restored = report.Lineage?.Restores > 0 ? ", restored" : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{entry.Identity!.ClusterId:x16} at {entry.Address} ({age}{restored}, "
            + $"{report.StoreBytes / 1048576.0:F1} MiB, {report.LastIndex} log entries)");
    }

    // The reason names the rule in the log and in the health check.
    private sealed record Verdict(ContestOutcome Outcome, string Reason)
    {
        public static Verdict Undecided(string reason) => new(ContestOutcome.Undecided, reason);

        public static Verdict WonIf(bool wins, string reason) =>
            new(wins ? ContestOutcome.Won : ContestOutcome.Lost, reason);
    }

    // The first rule that applies decides. Each gives the two sides opposite outcomes, or leaves both undecided.
    private sealed class Rules(Census census, CensusEntry own, CensusEntry other)
    {
        public Verdict Decide() =>
            DataBeatsEmpty()
            ?? OnlyOne(side => HasMajority(census, side), "only it has a majority of its voters here")
            ?? WaitWithoutMajority()
            ?? OnlyOne(Serves, "it already serves")
            ?? OnlyOne(side => side.Report!.HasQuorum, "only it has a leader")
            ?? LongerServiceWins()
            ?? UnusedRestoreYields()
            ?? OneUnusedBootstrapYields()
            ?? Verdict.Undecided("each has a majority of its voters here");

        // Empty nodes may have bootstrapped just before the nodes with the data joined.
        private Verdict? DataBeatsEmpty()
        {
            if (IsEmpty(own) == IsEmpty(other))
            {
                return null;
            }

            return HasMajority(census, IsEmpty(own) ? other : own)
                ? Verdict.WonIf(IsEmpty(other), "the second is empty")
                : Verdict.Undecided("one is empty, and the other has no majority of its voters here");
        }

        private Verdict? WaitWithoutMajority() =>
            HasMajority(census, own) ? null : Verdict.Undecided("neither has a majority of its voters here");

        // One has come from elsewhere, and so has joined later.
        private Verdict? LongerServiceWins() =>
            Serves(own) ? Verdict.WonIf(Age(census, own) > Age(census, other), "it has served here for longer") : null;

        private Verdict? UnusedRestoreYields()
        {
            const string Reason = "both were restored from the same backup";
            return IsRedundant(own.Report!, other.Report!) && IsRedundant(other.Report!, own.Report!)
                ? HigherIdWins(Reason)
                : OnlyOne(side => !IsRedundant(side.Report!, (side == own ? other : own).Report!), Reason);
        }

        // Each has a majority here, of which one node would have logged any committed write.
        private Verdict? OneUnusedBootstrapYields() =>
            IsUnusedBootstrap(census, own) && IsUnusedBootstrap(census, other)
                ? HigherIdWins("both are empty, and it has the higher id")
                : null;

        private Verdict? OnlyOne(Func<CensusEntry, bool> has, string reason) =>
            has(own) == has(other) ? null : Verdict.WonIf(has(own), reason);

        private Verdict HigherIdWins(string reason) =>
            Verdict.WonIf(own.Identity!.ClusterId > other.Identity!.ClusterId, reason);
    }
}

/// <summary>The decision between this node's database and another.</summary>
/// <param name="Own">The node whose report represents this database.</param>
/// <param name="Other">The node whose report represents the other database.</param>
/// <param name="Rival">
/// The node of the other database that this contest is about. There is one contest for each.
/// </param>
/// <param name="Outcome">The outcome for this database.</param>
/// <param name="Reason">Why, as the end of a sentence.</param>
internal sealed record Contest(
    CensusEntry Own, CensusEntry Other, CensusEntry Rival, ContestOutcome Outcome, string Reason);

/// <summary>The outcomes of a <see cref="Contest"/>, the worst first.</summary>
internal enum ContestOutcome
{
    /// <summary>The other database goes on.</summary>
    Lost,

    /// <summary>Neither begins to serve.</summary>
    Undecided,

    /// <summary>This database goes on.</summary>
    Won,
}
