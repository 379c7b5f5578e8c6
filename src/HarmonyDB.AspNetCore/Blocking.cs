using HarmonyDB.Client;

namespace HarmonyDB.AspNetCore;

/// <summary>Waits for a request in a synchronous method, such as the one behind <c>ISession.GetString</c>.</summary>
/// <remarks>
/// A response needs a thread of the pool, and many blocked callers would leave it none for seconds. So the pool's
/// minimum is one higher for each of its threads that waits here.
/// </remarks>
internal static class Blocking
{
    public static T Wait<T>(Task<T> task)
    {
        Wait((Task)task);
        return task.Result;
    }

    public static void Wait(Task task)
    {
        bool isReplaced = !task.IsCompleted && Thread.CurrentThread.IsThreadPoolThread && ThreadPoolMinimum.Add(1) > 0;
        try
        {
            task.GetAwaiter().GetResult();
        }
        finally
        {
            if (isReplaced)
            {
                ThreadPoolMinimum.Add(-1);
            }
        }
    }
}
