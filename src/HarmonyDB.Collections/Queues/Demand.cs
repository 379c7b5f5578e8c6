namespace HarmonyDB.Collections;

/// <summary>One consumer's pending request for items.</summary>
/// <param name="claimFor">How long the consumer may work on an item.</param>
/// <param name="freeSlots">Returns how many items the consumer can start now.</param>
internal sealed class Demand(TimeSpan claimFor, Func<int> freeSlots)
{
    public TimeSpan ClaimFor => claimFor;

    public int FreeSlots => Math.Clamp(freeSlots(), 1, QueueLimits.MaxBatchItems);

    /// <summary>How many items it accepts beyond its free slots. They wait in a <see cref="PrefetchBuffer"/>.</summary>
    public int Prefetch { get; init; }

    /// <summary>How long a prefetched item may wait in the buffer.</summary>
    public TimeSpan BufferFor { get; init; }

    public int MaxItems => FreeSlots + Prefetch;

    public TaskCompletionSource<List<Claim>> Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}
