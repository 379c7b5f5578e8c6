namespace HarmonyDB.Node;

/// <summary>
/// Checks a lease against the wall clock too, since the monotonic clock stops while the machine is suspended. Pure. One
/// thread observes, and any may check.
/// </summary>
/// <remarks>
/// The lead is the wall clock minus the monotonic clock, and a suspend increases it. The end of a lease is converted to
/// wall-clock time with the smallest lead since any running lease can have begun. So a lease from before a suspend ends
/// on time.
/// </remarks>
internal sealed class TimeOfDayCheck
{
    private long _leadInPeriod = long.MaxValue;
    private long _lead = long.MaxValue;
    private TimeSpan _periodBegan;

    /// <summary>Takes a reading of both clocks, before the messages of each event are sent.</summary>
    /// <param name="timeOfDay">Read first, so that a pause between the two readings only shortens leases.</param>
    /// <param name="now">The monotonic clock.</param>
    /// <param name="longestLease">How long a lease lasts at most.</param>
    public void Observe(DateTimeOffset timeOfDay, TimeSpan now, TimeSpan longestLease)
    {
        (long lead, long before) = (timeOfDay.UtcTicks - now.Ticks, _lead);
        if (now - _periodBegan > longestLease)
        {
            before = _leadInPeriod;
            _leadInPeriod = lead;
            _periodBegan = now;
        }

        _leadInPeriod = Math.Min(_leadInPeriod, lead);
        Volatile.Write(ref _lead, Math.Min(before, lead));
    }

    /// <summary>Whether a lease still runs by the time of day. Read the monotonic clock after this call.</summary>
    public bool IsBefore(TimeSpan end, DateTimeOffset timeOfDay) =>
        timeOfDay.UtcTicks - end.Ticks < Volatile.Read(ref _lead);
}
