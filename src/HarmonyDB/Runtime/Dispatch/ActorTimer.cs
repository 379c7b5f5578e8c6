using Akka.Actor;
using Akka.Dispatch;

namespace HarmonyDB.Dispatch;

/// <summary>
/// A single timer of an actor that has a <see cref="PinnedThread"/>. It fires on that thread, even while the
/// application blocks the thread pool, on which Akka.NET's scheduler runs.
/// </summary>
/// <remarks>Create and use it within the actor.</remarks>
/// <param name="context">The actor's context.</param>
/// <param name="message">What the actor receives when the timer fires.</param>
internal sealed class ActorTimer(IActorContext context, object message) : IRunnable
{
    private readonly IActorRef _self = context.Self;
    private readonly IScheduler _scheduler = context.System.Scheduler;
    private ICancelable? _scheduled;

    /// <summary>Sets the timer, replacing the time that it had.</summary>
    public void Set(TimeSpan delay)
    {
        Cancel();
        if (PinnedThread.Current is { } thread)
        {
            thread.SetAlarm(delay, this);
        }
        else
        {
            // The configuration has given the actor another kind of dispatcher.
            _scheduled = _scheduler.ScheduleTellOnceCancelable(delay, _self, message, ActorRefs.NoSender);
        }
    }

    /// <summary>Cancels the timer, if it is set.</summary>
    public void Cancel()
    {
        PinnedThread.Current?.CancelAlarm(this);
        _scheduled?.Cancel();
    }

    /// <inheritdoc/>
    public void Run() => _self.Tell(message, ActorRefs.NoSender);

    /// <inheritdoc/>
    void IThreadPoolWorkItem.Execute() => Run();
}
