using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Housekeeping;

/// <summary>Decides when the store's size needs an alarm or a warning. Pure.</summary>
/// <param name="quotaBytes">The quota of the store's file; 0 for none.</param>
internal sealed class SpaceMonitor(long quotaBytes)
{
    private const long LargeHistoryBytes = 1L << 30;
    private const double WarningShare = 0.8;

    // The history has one entry for each key's current version as well.
    private const int DominantChangesPerKey = 3;

    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(10);

    private TimeSpan _nextWarning;

    /// <summary>Whether history is compacted once it is older than its retention.</summary>
    public bool CompactsItself { get; set; } = true;

    /// <summary>The NOSPACE alarm to raise for an exceeded quota. As in etcd, it stays until it is disarmed.</summary>
    public AlarmCommand? QuotaAlarm(StoreSpace space, ulong self, AlarmSet alarms) =>
        quotaBytes > 0 && space.FileBytes > quotaBytes && self != 0
        && !alarms.SourcesOf(self, AlarmKind.NoSpace).HasFlag(AlarmSources.Request)
            ? new AlarmCommand { MemberId = self, Kind = (int)AlarmKind.NoSpace }
            : null;

    /// <summary>
    /// Whether to warn now that the store is mostly history, and is running out of space or grows without compaction.
    /// </summary>
    /// <param name="now">The monotonic clock.</param>
    /// <param name="space">The store's size.</param>
    /// <param name="keys">The number of keys.</param>
    /// <param name="changes">The number of entries in the history.</param>
    /// <param name="streamBytes">The size of events and their snapshots, which no compaction frees.</param>
    public bool ShouldWarn(TimeSpan now, StoreSpace space, long keys, long changes, long streamBytes = 0)
    {
        long capacity = quotaBytes > 0 ? Math.Min(quotaBytes, space.CapacityBytes) : space.CapacityBytes;
        bool isShort = space.UsedBytes >= WarningShare * capacity;

        // An estimate: it takes a key and a change to be equally large.
        double historyBytes = (double)(space.UsedBytes - streamBytes) * changes / Math.Max(1, changes + keys);
        bool isLarge = !CompactsItself && historyBytes > Math.Max(LargeHistoryBytes, space.UsedBytes / 2);
        if (now < _nextWarning || !(isShort || isLarge) || changes <= DominantChangesPerKey * keys)
        {
            return false;
        }

        _nextWarning = now + WarningInterval;
        return true;
    }
}
