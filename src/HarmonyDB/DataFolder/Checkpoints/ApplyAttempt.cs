using HarmonyDB.Replication;

namespace HarmonyDB.DataFolder;

/// <summary>What came of an attempt to apply the waiting entries to the store.</summary>
/// <param name="Outcome">How it ended.</param>
/// <param name="Bytes">The size of the entries that were applied.</param>
/// <param name="HasMigrated">Whether they raised the cluster version of an existing store.</param>
internal readonly record struct ApplyAttempt(ApplyOutcome Outcome, long Bytes = 0, bool HasMigrated = false)
{
    /// <summary>An attempt that applied entries.</summary>
    /// <param name="applied">The entries; at least one.</param>
    /// <param name="bytes">Their size.</param>
    /// <param name="versionBefore">The store's cluster version before them.</param>
    /// <param name="versionAfter">Its cluster version now.</param>
    public static ApplyAttempt Of(List<AppliedEntry> applied, long bytes, int versionBefore, int versionAfter)
    {
        // Entry 1 only gives a new store its first version.
        bool hasMigrated = versionAfter > versionBefore && applied[0].Index.Value > 1;
        return new(ApplyOutcome.Applied, bytes, hasMigrated);
    }
}

/// <summary>How an <see cref="ApplyAttempt"/> ended.</summary>
internal enum ApplyOutcome
{
    /// <summary>No entry was waiting, or the store waits for a repair.</summary>
    NothingToApply,

    /// <summary>Entries were applied.</summary>
    Applied,

    /// <summary>An entry needs a damaged page. All entries still wait.</summary>
    PageDamaged,

    /// <summary>The entries do not fit on the disk. All of them still wait.</summary>
    DiskFull,
}
