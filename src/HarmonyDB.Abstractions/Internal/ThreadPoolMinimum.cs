namespace HarmonyDB.Client;

/// <summary>Replaces blocked threads of the pool at once, which the runtime takes seconds for. Thread-safe.</summary>
internal static class ThreadPoolMinimum
{
    private const int MaxAddedThreads = 1024;

    private static readonly Lock Gate = new();
    private static int _addedThreads;

    // The minimum as this class last left it.
    private static int _expected;

    /// <summary>Raises the pool's minimum for good. Returns false if the runtime refuses that.</summary>
    public static bool RaiseTo(int count)
    {
        lock (Gate)
        {
            int own = ReadOwnMinimum();
            return own >= count || Set(count, _addedThreads);
        }
    }

    /// <summary>Changes the pool's minimum, and returns by how much. The runtime's configuration may fix it.</summary>
    /// <remarks>It never goes below a minimum that the application has set meanwhile.</remarks>
    public static int Add(int count)
    {
        lock (Gate)
        {
            int own = ReadOwnMinimum();
            int before = _addedThreads;
            int added = Math.Clamp(before + count, 0, MaxAddedThreads);
            int change = added != before && Set(own, added) ? added - before : 0;

            // Threads that the application's own minimum has replaced count as given back.
            return count < 0 ? count : change;
        }
    }

    // The minimum without the added threads. A new one of the application replaces those.
    private static int ReadOwnMinimum()
    {
        ThreadPool.GetMinThreads(out int workers, out _);
        if (workers != _expected)
        {
            _expected = workers;
            _addedThreads = 0;
        }

        return workers - _addedThreads;
    }

    private static bool Set(int own, int added)
    {
        ThreadPool.GetMinThreads(out _, out int ports);
        if (!ThreadPool.SetMinThreads(own + added, ports))
        {
            return false;
        }

        _expected = own + added;
        _addedThreads = added;
        return true;
    }
}
