namespace HarmonyDB.Collections;

/// <summary>
/// The lines that commits outside of the queues update right now. Without it, a burst on one entry would send all of
/// its commits before the first had lost. Thread-safe.
/// </summary>
/// <remarks>A table of hashes, without a lock. It may forget a line, which only costs a conflict.</remarks>
internal sealed class UpdatesInFlight
{
    private const int Slots = 1024;

    private readonly long[] _slots = new long[Slots];

    /// <summary>Records a commit, unless another one updates one of its lines.</summary>
    public bool TryAdd(TouchedLines lines)
    {
        foreach (uint hash in lines.Updated)
        {
            if (Volatile.Read(ref _slots[hash % Slots]) == MarkOf(hash))
            {
                return false;
            }
        }

        foreach (uint hash in lines.Updated)
        {
            Volatile.Write(ref _slots[hash % Slots], MarkOf(hash));
        }

        return true;
    }

    public void Remove(TouchedLines lines)
    {
        foreach (uint hash in lines.Updated)
        {
            Interlocked.CompareExchange(ref _slots[hash % Slots], 0, MarkOf(hash));
        }
    }

    private static long MarkOf(uint hash) => hash + 1L;
}
