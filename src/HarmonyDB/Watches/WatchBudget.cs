namespace HarmonyDB.Watches;

/// <summary>
/// The bytes that may wait in the buffers of all watchers of a node together (S2). Safe for use from any thread.
/// </summary>
internal sealed class WatchBudget
{
    private readonly long _bytesMax;
    private long _used;

    public WatchBudget(long bytesMax)
    {
        _bytesMax = bytesMax;
    }

    /// <summary>
    /// Bytes that wait. Events that wait for several watchers count for each, though they are in memory once.
    /// </summary>
    public long UsedBytes => Interlocked.Read(ref _used);

    /// <summary>Whether less than an eighth is left.</summary>
    public bool IsNearlyFull => UsedBytes > _bytesMax - (_bytesMax / 8);

    /// <summary>Bytes that are left; fewer than none when more were taken with <see cref="Take"/>.</summary>
    public long LeftBytes => _bytesMax - UsedBytes;

    /// <summary>Takes bytes, whether there are so many or not.</summary>
    public void Take(long bytes) => Interlocked.Add(ref _used, bytes);

    /// <summary>Takes bytes if there are so many.</summary>
    public bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref _used, bytes) <= _bytesMax)
        {
            return true;
        }

        Interlocked.Add(ref _used, -bytes);
        return false;
    }

    /// <summary>Gives bytes back.</summary>
    public void Return(long bytes) => Interlocked.Add(ref _used, -bytes);
}
