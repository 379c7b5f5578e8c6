using Akka.Actor;
using HarmonyDB.Hosting;

namespace HarmonyDB.Persistence;

/// <summary>
/// The actor whose request a plugin is handling. Akka.Persistence does not pass it to the plugin's methods, but calls
/// them before it returns from the request's message.
/// </summary>
/// <remarks>Only the plugin's actor sets it. Any thread may read it.</remarks>
internal sealed class CurrentCaller(ActorSystem system)
{
    private IActorRef? _actor;
    private volatile int _threadId;

    /// <summary>Begins a message, on the thread that handles it.</summary>
    /// <param name="actor">The caller; null if the message is not a request.</param>
    public void Enter(IActorRef? actor)
    {
        _actor = actor;
        _threadId = Environment.CurrentManagedThreadId;
    }

    /// <summary>Ends the message.</summary>
    public void Exit()
    {
        _actor = null;
        _threadId = 0;
    }

    /// <summary>The caller. Outside its request this warns and gives null, and never another request's actor.</summary>
    public IActorRef? Find()
    {
        if (_threadId == Environment.CurrentManagedThreadId && _actor is { } actor)
        {
            return actor;
        }

        AkkaChanges.Warn(
            system,
            "calls a persistence plugin outside the message that asks for the call",
            "An actor that outlives a restore can then write on top of lost events, so restart all nodes after one.");
        return null;
    }
}
