using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Housekeeping;

/// <summary>Decides when the store's size needs an alarm or a warning. Pure.</summary>
/// <param name="quotaBytes">The quota of the store's file; 0 for none.</param>
internal sealed class SpaceMonitor(long quotaBytes)
{
    private const double WarningShare = 0.8;

    // The history has one entry for each key's current version as well.
    private const int DominantChangesPerKey = 3;

    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(10);

    private TimeSpan _nextWarning;

    /// <summary>The NOSPACE alarm to raise for an exceeded quota. As in etcd, it stays until it is disarmed.</summary>
    public AlarmCommand? QuotaAlarm(StoreSpace space, ulong self, AlarmSet alarms) =>
        quotaBytes > 0 && space.FileBytes > quotaBytes && self != 0
        && !alarms.SourcesOf(self, AlarmKind.NoSpace).HasFlag(AlarmSources.Request)
            ? new AlarmCommand { MemberId = self, Kind = (int)AlarmKind.NoSpace }
            : null;

    /// <summary>Whether to warn now that the store is running out of room and is mostly history.</summary>
    public bool ShouldWarn(TimeSpan now, StoreSpace space, long keys, long changes)
    {
        long capacity = quotaBytes > 0 ? Math.Min(quotaBytes, space.CapacityBytes) : space.CapacityBytes;
        if (now < _nextWarning || space.UsedBytes < WarningShare * capacity || changes <= DominantChangesPerKey * keys)
        {
            return false;
        }

        _nextWarning = now + WarningInterval;
        return true;
    }
}
