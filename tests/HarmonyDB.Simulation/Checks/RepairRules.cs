using static HarmonyDB.Simulation.ClusterChecks;

namespace HarmonyDB.Simulation;

/// <summary>What must hold at each step of a repair. docs/operate/recovery.md numbers the rules.</summary>
internal static class RepairRules
{
    // A permit may be on its way when another member finds damage, or crashes.
    private const long ReportTicks = TimeSpan.TicksPerSecond / 2;

    /// <summary>Rule 2: a node deletes its log for lack of space.</summary>
    public static void IsEvicted(SimulatedNode node) => Require(
        node.View.Damage is null, node, $"its damaged store costs it its log and its id (repair rule 2)");

    /// <summary>Rule 3: a node deletes files that have no replacement yet.</summary>
    public static void DeletesFiles(SimulatedNode node, long now) => Require(
        node.Site.Nodes.Exists(leader => Rules.HasQuorum(
            leader,
            voter => voter != node && !(now - voter.DamagedSince > ReportTicks),
            mayBeDown: voter => now - voter.EndedAt <= ReportTicks)),
        node,
        $"it deletes its store, although no quorum of sound members remains (repair rule 3)");

    /// <summary>Rule 4: a node takes its store for damaged.</summary>
    public static void FindsDamage(SimulatedNode node) => Require(
        node.Disk.WasDamaged, node, $"it takes its store for damaged, although it is intact (repair rule 4)");
}
