namespace HarmonyDB.Actors;

/// <summary>What <see cref="RaftActor"/> learns from the readers of its node. Thread-safe.</summary>
internal interface ILeaseReaders
{
    /// <summary>How many reads a read lease has served, and how many asked a quorum instead.</summary>
    (long Local, long Fallbacks) Counts { get; }

    /// <summary>Whether the node is to have a read lease.</summary>
    bool WantReadLease(TimeSpan now);

    /// <summary>Whether the time of day agrees that a time of the monotonic clock has yet to come.</summary>
    bool IsBefore(TimeSpan? end);
}
