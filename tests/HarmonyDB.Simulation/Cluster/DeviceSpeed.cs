namespace HarmonyDB.Simulation;

/// <summary>How slow the disk and the store of a node are for the time being.</summary>
internal sealed class DeviceSpeed
{
    /// <summary>What each flush takes beyond its usual time, in ticks.</summary>
    public long FlushTicks { get; set; }

    /// <summary>What the next flush takes beyond that, once.</summary>
    public long StallTicks { get; set; }

    /// <summary>What each application of entries takes beyond its usual time, in ticks.</summary>
    public long ApplyTicks { get; set; }

    /// <summary>Until when a stall may keep the node from campaigning: its end, and twice as long afterwards.</summary>
    public long DelaysElectionUntil { get; private set; }

    /// <summary>Returns <see cref="StallTicks"/> for a flush that begins now, and clears them.</summary>
    public long TakeStall(long now)
    {
        long ticks = StallTicks;
        StallTicks = 0;
        DelaysElectionUntil = Math.Max(DelaysElectionUntil, now + (3 * ticks));
        return ticks;
    }

    /// <summary>As fast as ever.</summary>
    public void Reset()
    {
        FlushTicks = 0;
        StallTicks = 0;
        ApplyTicks = 0;
    }
}
