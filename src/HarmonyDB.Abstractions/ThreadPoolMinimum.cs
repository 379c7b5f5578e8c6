namespace HarmonyDB.Client;

/// <summary>Replaces blocked threads of the pool at once, which the runtime takes seconds for. Thread-safe.</summary>
internal static class ThreadPoolMinimum
{
    private const int MaxAddedThreads = 1024;

    private static readonly Lock Gate = new();
    private static int _addedThreads;

    /// <summary>Raises the pool's minimum for good. Returns false if the runtime refuses that.</summary>
    public static bool RaiseTo(int count)
    {
        lock (Gate)
        {
            ThreadPool.GetMinThreads(out int workers, out int ports);
            return workers - _addedThreads >= count || ThreadPool.SetMinThreads(count + _addedThreads, ports);
        }
    }

    /// <summary>Changes the pool's minimum, and returns by how much. The runtime's configuration may fix it.</summary>
    public static int Add(int count)
    {
        lock (Gate)
        {
            ThreadPool.GetMinThreads(out int workers, out int ports);
            count = Math.Min(count, MaxAddedThreads - _addedThreads);
            count = count != 0 && ThreadPool.SetMinThreads(workers + count, ports) ? count : 0;
            _addedThreads += count;
            return count;
        }
    }
}
