namespace HarmonyDB.Faults.KillLeader;

/// <summary>How a node's keys differ from what clients received.</summary>
/// <param name="Lost">
/// Keys whose write was acknowledged and which are not there, or with another value or revision.
/// </param>
/// <param name="Wrong">
/// Keys that exist although they were never written, or their write was rejected, or that were written more often than
/// sent.
/// </param>
internal sealed record Verdict(IReadOnlyList<string> Lost, IReadOnlyList<string> Wrong);
