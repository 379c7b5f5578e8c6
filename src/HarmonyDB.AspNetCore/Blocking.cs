namespace HarmonyDB.AspNetCore;

/// <summary>Waits for a request in a synchronous method, such as the one behind <c>ISession.GetString</c>.</summary>
/// <remarks>
/// A response needs a thread of the pool, and many blocked callers would leave it none for seconds. So the pool's
/// minimum is one higher for each of its threads that waits here.
/// </remarks>
internal static class Blocking
{
    private const int MaxAddedThreads = 1024;

    private static readonly Lock Gate = new();
    private static int _addedThreads;

    public static T Wait<T>(Task<T> task)
    {
        Wait((Task)task);
        return task.Result;
    }

    public static void Wait(Task task)
    {
        bool isReplaced = !task.IsCompleted && Thread.CurrentThread.IsThreadPoolThread && TryAddThreads(1);
        try
        {
            task.GetAwaiter().GetResult();
        }
        finally
        {
            _ = isReplaced && TryAddThreads(-1);
        }
    }

    // It fails if the runtime's configuration fixes the minimum.
    private static bool TryAddThreads(int count)
    {
        lock (Gate)
        {
            ThreadPool.GetMinThreads(out int workers, out int ports);
            bool isSet = _addedThreads + count <= MaxAddedThreads && ThreadPool.SetMinThreads(workers + count, ports);
            _addedThreads += isSet ? count : 0;
            return isSet;
        }
    }
}
