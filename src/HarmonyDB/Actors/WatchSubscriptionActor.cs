using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Dispatch;

namespace HarmonyDB.Actors;

/// <summary>
/// A watch for an actor. It sends one response, and one more for each <see cref="WatchNext"/>. Unrequested events stay
/// in the watch, whose buffer is bounded.
/// </summary>
internal sealed class WatchSubscriptionActor : ReceiveActor
{
    private readonly Func<CancellationToken, IAsyncEnumerable<WatchResponse>> _watch;
    private readonly IActorRef _subscriber;
    private readonly CancellationTokenSource _stopped = new();
    private readonly SemaphoreSlim _wanted = new(0);

    /// <summary>Creates the actor.</summary>
    /// <param name="watch">Begins the watch.</param>
    /// <param name="subscriber">The receiver. This actor stops when the receiver does.</param>
    public WatchSubscriptionActor(Func<CancellationToken, IAsyncEnumerable<WatchResponse>> watch, IActorRef subscriber)
    {
        _watch = watch;
        _subscriber = subscriber;
        Receive<WatchNext>(_ => _wanted.Release());
        Receive<Terminated>(_ => Context.Stop(Self));
        Receive<Status.Failure>(failure =>
        {
            _subscriber.Tell(failure, Self);
            Context.Stop(Self);
        });
    }

    /// <summary>Props of the actor.</summary>
    public static Props Props(Func<CancellationToken, IAsyncEnumerable<WatchResponse>> watch, IActorRef subscriber) =>
        Akka.Actor.Props.Create(() => new WatchSubscriptionActor(watch, subscriber))
            .WithMailbox(NodeDispatchers.Mailbox);

    /// <inheritdoc/>
    protected override void PreStart()
    {
        Context.Watch(_subscriber);
        TellAsync(Self, _stopped.Token).PipeTo(Self);
    }

    /// <inheritdoc/>
    protected override void PostStop() => _stopped.Cancel();

    private async Task TellAsync(IActorRef self, CancellationToken stopped)
    {
        try
        {
            await foreach (WatchResponse response in _watch(stopped).ConfigureAwait(false))
            {
                _subscriber.Tell(response, self);
                if (_subscriber.Path.Elements is ["temp", ..])
                {
                    // An Ask takes one response, and Akka.NET does not report its termination.
                    self.Tell(PoisonPill.Instance);
                    return;
                }

                await _wanted.WaitAsync(stopped).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (stopped.IsCancellationRequested)
        {
            // The subscriber is gone.
        }
    }
}
