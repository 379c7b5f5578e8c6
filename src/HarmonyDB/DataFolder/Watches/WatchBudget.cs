using HarmonyDB.Client;

namespace HarmonyDB.Watches;

/// <summary>The bytes that may wait in the buffers of all watchers of a node together (S2). Thread-safe.</summary>
internal sealed class WatchBudget
{
    private readonly long _bytesMax;
    private readonly MemoryBudget _used = Budgets.Buffers.Part();

    public WatchBudget(long bytesMax)
    {
        _bytesMax = bytesMax;
    }

    /// <summary>
    /// The buffered bytes. An event that several watchers buffer counts once for each, though it is in memory once.
    /// </summary>
    public long UsedBytes => _used.Bytes;

    /// <summary>Whether less than an eighth is left.</summary>
    public bool IsNearlyFull => UsedBytes > _bytesMax - (_bytesMax / 8);

    /// <summary>The remaining bytes; negative if <see cref="Take"/> has exceeded the budget.</summary>
    public long LeftBytes => _bytesMax - UsedBytes;

    /// <summary>Takes bytes, even beyond the budget.</summary>
    public void Take(long bytes) => _used.Add(bytes);

    /// <summary>Takes bytes if the budget allows.</summary>
    public bool TryTake(long bytes)
    {
        if (_used.Add(bytes) <= _bytesMax)
        {
            return true;
        }

        _used.Add(-bytes);
        return false;
    }

    /// <summary>Returns bytes to the budget.</summary>
    public void Return(long bytes) => _used.Add(-bytes);
}
