namespace HarmonyDB.Housekeeping;

/// <summary>
/// Decides how a full member takes writes again after an automatic compaction: it shrinks its file, and then clears
/// the alarm of its quota. An alarm that a client raised stays. Pure.
/// </summary>
internal sealed class SpaceRecovery
{
    // A fuller store would be read whole for little gain.
    private const double UsedShareMaximum = 0.9;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);

    private TimeSpan _shrinksFrom;
    private bool _isQuotaAlarm;

    /// <summary>What the member does now.</summary>
    /// <param name="now">The monotonic clock.</param>
    /// <param name="space">The store's size and limits.</param>
    /// <param name="hasAlarm">Whether this member has a NOSPACE alarm that binds the cluster.</param>
    /// <param name="isBusy">Whether a compaction or a shrink is running.</param>
    public SpaceRemedy Due(TimeSpan now, SpacePressure space, bool hasAlarm, bool isBusy)
    {
        _isQuotaAlarm = hasAlarm && (_isQuotaAlarm || space.IsOverQuota);
        if (!space.IsFull)
        {
            _shrinksFrom = now;
            return _isQuotaAlarm ? SpaceRemedy.Disarm : SpaceRemedy.None;
        }

        // The quota's alarm must arrive first. After the shrink it would look like a client's.
        bool isRejecting = _isQuotaAlarm || !space.IsOverQuota;
        bool wouldHelp = space.Store.UsedBytes <= UsedShareMaximum * Math.Min(space.LimitBytes, space.Store.FileBytes);
        if (!isRejecting || !wouldHelp || isBusy || now < _shrinksFrom)
        {
            return SpaceRemedy.None;
        }

        _shrinksFrom = now + RetryInterval;
        return SpaceRemedy.Shrink;
    }
}

/// <summary>A step of <see cref="SpaceRecovery"/>.</summary>
internal enum SpaceRemedy
{
    /// <summary>Nothing to do now.</summary>
    None,

    /// <summary>Return the store's free pages to the file system.</summary>
    Shrink,

    /// <summary>Clear the member's NOSPACE alarm.</summary>
    Disarm,
}
