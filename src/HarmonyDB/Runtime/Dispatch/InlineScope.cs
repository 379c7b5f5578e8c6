using System.Diagnostics;
using Akka.Actor;

namespace HarmonyDB.Dispatch;

/// <summary>
/// Run to completion. While a thread has a scope open, it claims each idle non-blocking dispatcher that it gives work.
/// When the scope ends, the thread runs that work and the work that follows from it, instead of waking other threads.
/// </summary>
/// <remarks>
/// Heartbeats wait for a claimed dispatcher. So a scope must not contain a disk call, a wait or the application's code,
/// and must not end under a lock. Each dispatcher still runs its work in order, on one thread at a time.
/// </remarks>
internal readonly ref struct InlineScope
{
    // After this time the dispatchers return to their own threads, so that a busy node uses several CPUs.
    // It exceeds the OS's time slice, so that a thread that was merely preempted does not hand over its work.
    private static readonly TimeSpan Budget = TimeSpan.FromMilliseconds(5);

    [ThreadStatic]
    private static Queue<PinnedThread>? _claimed;

    [ThreadStatic]
    private static bool _isOpen;

    private readonly bool _isOutermost;

    private InlineScope(bool isOutermost) => _isOutermost = isOutermost;

    /// <summary>Whether heartbeats may be waiting for the calling thread.</summary>
    public static bool IsOpen => _isOpen;

    /// <summary>Opens a scope on the calling thread. A scope within another has no effect.</summary>
    public static InlineScope Open()
    {
        var scope = new InlineScope(!_isOpen);
        _isOpen = true;
        return scope;
    }

    /// <summary>Opens a scope for an actor, unless messages of its own wait for the thread.</summary>
    public static InlineScope OpenIfIdle(IActorContext context) =>
        context is ActorCell { HasMessages: false } ? Open() : default;

    /// <summary>Takes over the claim on a dispatcher. The calling thread must have a scope open.</summary>
    public static void Add(PinnedThread dispatcher) => (_claimed ??= new Queue<PinnedThread>()).Enqueue(dispatcher);

    /// <summary>Runs the claimed dispatchers in turns, until they are idle or the budget is spent.</summary>
    public void Dispose()
    {
        if (!_isOutermost)
        {
            return;
        }

        long began = Stopwatch.GetTimestamp();
        while (_claimed is { } claimed && claimed.TryDequeue(out PinnedThread? dispatcher))
        {
            if (Stopwatch.GetElapsedTime(began) > Budget)
            {
                dispatcher.ResumeOnOwnThread();
            }
            else if (dispatcher.RunNext())
            {
                claimed.Enqueue(dispatcher);
            }
        }

        _isOpen = false;
    }
}
