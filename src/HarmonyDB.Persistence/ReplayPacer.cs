using Akka.Actor;

namespace HarmonyDB.Persistence;

/// <summary>Keeps one recovery at most two pages of events ahead of its actor. Not thread-safe.</summary>
/// <remarks>
/// Akka.Persistence does not acknowledge replayed events, so an <see cref="Identify"/> goes between the pages. Akka.NET
/// replies when the mailbox reaches it or the actor has stopped, and the actor's code never sees it.
/// </remarks>
/// <param name="actor">The actor that recovers. Only one with a mailbox on this node is waited for.</param>
internal sealed class ReplayPacer(IActorRef? actor)
{
    // A bounded mailbox may drop the message, and a blocked actor may wait for a call that is queued behind this one.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);

    private Task? _handled;
    private long _inflatedBytes;

    /// <summary>Call before each page. It completes when the actor has only the previous page left.</summary>
    public Task BeforePageAsync()
    {
        _inflatedBytes = 0;
        Task? earlier = _handled;
        _handled = earlier is not null && actor is ActorRefWithCell ? HandledAsync(actor) : Task.CompletedTask;
        return earlier ?? Task.CompletedTask;
    }

    /// <summary>Call before each event. A page of compressed events can count as many pages.</summary>
    public Task BeforeEventAsync(ReadOnlySpan<byte> data) =>
        (_inflatedBytes += StoredPayload.InflatedLength(data) ?? 0) > (1 << 20)
            ? BeforePageAsync()
            : Task.CompletedTask;

    private static async Task HandledAsync(IActorRef receiver)
    {
        Task reply = receiver.Ask<ActorIdentity>(new Identify(null), MaxWait);
        await reply.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
