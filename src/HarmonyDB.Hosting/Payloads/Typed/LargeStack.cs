using System.Runtime.ExceptionServices;

namespace HarmonyDB.Hosting;

/// <summary>Repeats the work on a deep value on a thread with a large stack.</summary>
/// <remarks>
/// Newtonsoft.Json catches and rethrows an exception at each level, and each time takes tens of KiB of stack. So a
/// failure inside a deep value would overflow the stack of an ordinary thread.
/// </remarks>
internal static class LargeStack
{
    private const int MaxOrdinaryDepth = 20;

    // Only the part that is used takes memory.
    private const int StackBytes = 64 << 20;

    [ThreadStatic]
    private static bool _isLarge;

    /// <summary>Ends the call of <see cref="Run"/>, to repeat it, if this depth needs the large stack.</summary>
    public static void RequireAt(int depth)
    {
        if (depth > MaxOrdinaryDepth && !_isLarge)
        {
            throw new InsufficientExecutionStackException();
        }
    }

    public static T Run<T>(Func<T> call)
    {
        try
        {
            return call();
        }
        catch (InsufficientExecutionStackException) when (!_isLarge)
        {
            // The stack is free only after this block.
        }

        T result = default!;
        ExceptionDispatchInfo? failure = null;
        var thread = new Thread(RunThere, StackBytes);
        thread.Start();
        thread.Join();
        failure?.Throw();
        return result;

        void RunThere()
        {
            try
            {
                _isLarge = true;
                result = call();
            }
            catch (Exception e)
            {
                failure = ExceptionDispatchInfo.Capture(e);
            }
        }
    }
}
