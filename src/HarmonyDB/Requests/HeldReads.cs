using Akka.Actor;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>
/// The reads that arrive while a ReadIndex request is in flight. That request cannot cover them, so they wait here for
/// the next one, and do not each wake the thread of <c>ClientActor</c>.
/// </summary>
/// <remarks>Thread-safe. Held reads still count against the limit of pending reads.</remarks>
internal sealed class HeldReads(CallCompletions completions) : IContinuation, ILocalMessage
{
    private readonly Lock _gate = new();
    private readonly Queue<WaitingCall> _calls = new();
    private bool _isHolding;

    /// <summary>Holds new reads until <see cref="TryRelease"/> is called.</summary>
    public void Hold()
    {
        lock (_gate)
        {
            _isHolding = true;
        }
    }

    /// <summary>
    /// Sends this object to an actor after the callers of completed reads have resumed, so that their next reads can
    /// share the next ReadIndex request.
    /// </summary>
    public void NotifyAfterCallers(IActorRef actor) => completions.Add(this, actor);

    void IContinuation.Resume(object? outcome) => ((IActorRef)outcome!).Tell(this, ActorRefs.NoSender);

    /// <returns>False if the caller must send the read itself.</returns>
    public bool TryAdd(WaitingCall call)
    {
        lock (_gate)
        {
            if (_isHolding)
            {
                _calls.Enqueue(call);
            }

            return _isHolding;
        }
    }

    /// <summary>Stops holding new reads, and takes the oldest one.</summary>
    public WaitingCall? TryRelease()
    {
        lock (_gate)
        {
            _isHolding = false;
            return _calls.TryDequeue(out WaitingCall? call) ? call : null;
        }
    }
}
