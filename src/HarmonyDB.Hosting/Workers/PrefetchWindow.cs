namespace HarmonyDB.Hosting;

/// <summary>
/// How many items a worker claims beyond its free slots. Quick handlers would otherwise spend most of their time
/// waiting for claims, and slow ones must leave the items to other nodes. Thread-safe.
/// </summary>
internal sealed class PrefetchWindow(int maxSize)
{
    /// <summary>How long a prefetched item waits for a slot before it is released.</summary>
    public static readonly TimeSpan BufferFor = TimeSpan.FromMilliseconds(500);

    private const int QuickItemsToOpen = 8;

    private static readonly TimeSpan QuickTime = TimeSpan.FromMilliseconds(25);

    private readonly Lock _changing = new();
    private int _quickItems;

    public int Size => Math.Max(0, Volatile.Read(ref _quickItems) - QuickItemsToOpen);

    public void Succeeded(TimeSpan duration)
    {
        lock (_changing)
        {
            _quickItems = duration > QuickTime
                ? _quickItems / 2
                : Math.Min(_quickItems + 1, QuickItemsToOpen + maxSize);
        }
    }

    public void Close()
    {
        lock (_changing)
        {
            _quickItems = 0;
        }
    }
}
