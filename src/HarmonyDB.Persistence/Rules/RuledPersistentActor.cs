using Akka.Actor;
using Akka.Persistence;

namespace HarmonyDB.Persistence;

/// <summary>A persistent actor whose events a <see cref="JournalRule"/> may reject.</summary>
/// <remarks>
/// Its overloads of <c>Persist</c> and <c>PersistAll</c> take a second handler, for a rejection. Exactly one of the two
/// runs, before the next command and with the command's <c>Sender</c>. Either may change the state, respond and persist
/// further events. Both must be synchronous. Other writes still report to <c>OnPersistRejected</c>.
/// </remarks>
public abstract class RuledPersistentActor : ReceivePersistentActor
{
    // Whether the journal's next response is for a write with a handler of rejections.
    private bool _expectsOwnWrite;

    // Set while such a response is handled, if it is a rejection.
    private Exception? _rejection;

    /// <summary>Persists an event.</summary>
    /// <typeparam name="TEvent">The event's type.</typeparam>
    /// <param name="event">The event.</param>
    /// <param name="stored">Runs once the event is stored.</param>
    /// <param name="rejected">Runs instead if it is rejected, and gets the cause.</param>
    protected void Persist<TEvent>(TEvent @event, Action<TEvent> stored, Action<Exception> rejected) =>
        PersistAll([@event], stored, rejected);

    /// <summary>Persists events, which are stored or rejected together.</summary>
    /// <typeparam name="TEvent">The events' type.</typeparam>
    /// <param name="events">The events. Without any, neither handler runs.</param>
    /// <param name="stored">Runs for each event once they are stored.</param>
    /// <param name="rejected">Runs once instead if they are rejected, and gets the cause.</param>
    protected void PersistAll<TEvent>(IEnumerable<TEvent> events, Action<TEvent> stored, Action<Exception> rejected)
    {
        ArgumentNullException.ThrowIfNull(events);
        ArgumentNullException.ThrowIfNull(stored);
        ArgumentNullException.ThrowIfNull(rejected);
        TEvent[] all = [.. events];
        int left = all.Length;
        if (left == 0)
        {
            return;
        }

        // A deferred handler runs just before the response to the write that follows it.
        DeferAsync(true, expects => { _expectsOwnWrite = expects; });
        PersistAll(all, e =>
        {
            _expectsOwnWrite = --left > 0;
            if (_rejection is null)
            {
                stored(e);
            }
            else if (left == 0)
            {
                rejected(_rejection);
            }
        });
    }

    /// <inheritdoc/>
    protected override bool AroundReceive(Receive receive, object message)
    {
        if (!_expectsOwnWrite || message is not WriteMessageRejected rejected)
        {
            return base.AroundReceive(receive, message);
        }

        // Akka.Persistence sends further events, and keeps commands waiting, only after the handler of a success.
        _rejection = rejected.Cause;
        try
        {
            return base.AroundReceive(receive, new WriteMessageSuccess(rejected.Persistent, rejected.ActorInstanceId));
        }
        finally
        {
            _rejection = null;
        }
    }
}
