using HarmonyDB.Housekeeping;
using HarmonyDB.Replication;

namespace HarmonyDB.DataFolder;

/// <summary>How much log is worth keeping for a store, and how much its volume can spare.</summary>
/// <param name="StoreBytes">The size of the state.</param>
/// <param name="RoomBytes">The size at which the log would fill the volume.</param>
internal readonly record struct LogBudget(long StoreBytes, long RoomBytes)
{
    // Two full-grown segments, since the newest may be almost empty.
    private const long MinUsefulBytes = 128 << 20;

    // A member that lacks more gets a snapshot anyway.
    private long UsefulBytes => Math.Max(MinUsefulBytes, CatchUpCost.ReplayFactor * StoreBytes);

    private long MaxUnneededBytes => RoomBytes / 4;

    private long MaxNeededBytes => RoomBytes / 2;

    /// <summary>Measures a data directory. For the log's thread.</summary>
    public static LogBudget Measure(NodeFiles files)
    {
        StoreSpace space = files.MeasureSpace();
        return new LogBudget(space.UsedBytes, space.DiskFreeBytes + files.Log.LengthBytes);
    }

    /// <summary>Lowers the automatic sizes of a truncation.</summary>
    public TruncateLogEffect Limit(TruncateLogEffect truncate) => truncate with
    {
        RetainBytes = truncate.Auto.ForAll
            ? Math.Min(
                truncate.RetainBytes,
                truncate.IsOnlyWayToRepair ? MaxUnneededBytes : Math.Min(UsefulBytes, MaxUnneededBytes))
            : truncate.RetainBytes,
        FollowersRetainBytes = truncate.Auto.ForFollowers
            ? Math.Min(truncate.FollowersRetainBytes, MaxNeededBytes)
            : truncate.FollowersRetainBytes,
    };

    /// <summary>Lowers the size that is kept for the archive, if there is one.</summary>
    public LogHold? Limit(LogHold? archive) =>
        archive is null ? null : archive with { MaxBytes = Math.Min(archive.MaxBytes, MaxNeededBytes) };
}
