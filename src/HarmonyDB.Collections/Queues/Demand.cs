namespace HarmonyDB.Collections;

/// <summary>A consumer that waits for items.</summary>
/// <param name="claimFor">How long it may take for an item.</param>
/// <param name="freeSlots">How many items it can begin now.</param>
internal sealed class Demand(TimeSpan claimFor, Func<int> freeSlots)
{
    public TimeSpan ClaimFor => claimFor;

    public int FreeSlots => Math.Clamp(freeSlots(), 1, QueueLimits.MaxBatchItems);

    /// <summary>How many further items it takes into a <see cref="PrefetchBuffer"/>.</summary>
    public int Prefetch { get; init; }

    /// <summary>How long those may wait.</summary>
    public TimeSpan BufferFor { get; init; }

    public int MaxItems => FreeSlots + Prefetch;

    public TaskCompletionSource<List<Claim>> Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}
