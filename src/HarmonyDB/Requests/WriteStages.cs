using HarmonyDB.Replication;

namespace HarmonyDB.Requests;

/// <summary>The duration of each stage of a write.</summary>
/// <param name="Queue">Until the leader's RaftActor had it.</param>
/// <param name="Flush">Until it was durable in the leader's log.</param>
/// <param name="Replicate">Until a quorum had it; zero if one had it before the leader.</param>
/// <param name="Apply">Until it was applied, and that was known here.</param>
internal readonly record struct WriteStages(TimeSpan Queue, TimeSpan Flush, TimeSpan Replicate, TimeSpan Apply)
{
    /// <summary>The stages of a write that is applied.</summary>
    public static WriteStages Of(TimeSpan arrivedAt, BatchTimes times, TimeSpan now)
    {
        TimeSpan replicatedAt = times.Committed > times.Durable ? times.Committed : times.Durable;
        return new WriteStages(
            times.Proposed - arrivedAt, times.Durable - times.Proposed, replicatedAt - times.Durable,
            now - replicatedAt);
    }
}
