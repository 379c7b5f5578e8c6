using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;

namespace HarmonyDB;

/// <summary>
/// The database for actors that use messages. It replies to the sender of a <see cref="PutRequest"/>,
/// <see cref="DeleteRangeRequest"/>, <see cref="RangeRequest"/>, <see cref="TxnRequest"/>,
/// <see cref="CompactRequest"/>, <see cref="GrantLeaseRequest"/>, <see cref="KeepAliveRequest"/>,
/// <see cref="RevokeLeaseRequest"/> or <see cref="TimeToLiveRequest"/> with the result that <see cref="IHarmonyDb"/>
/// has for it, or with a <see cref="Status.Failure"/> whose cause is the <see cref="HarmonyException"/>.
/// </summary>
/// <remarks>
/// A <see cref="WatchRequest"/> gets a <see cref="WatchResponse"/> at once, and one more for each
/// <see cref="WatchNext"/> that is sent to the sender of the responses, so a mailbox never holds more of them than were
/// requested. The watch ends when the requesting actor stops, when the sender of the responses gets a
/// <see cref="PoisonPill"/>, or with a <see cref="Status.Failure"/>. It also ends with this actor: to notice that,
/// watch the sender of the responses.
/// <para>The actor holds no state and never waits: requests run concurrently, as many as the database admits. One
/// actor's writes reach the database in order; to have one complete before the next, wait for its response. Requests
/// are for actors of the same process, since they have no network serializer.</para>
/// </remarks>
public sealed class HarmonyDbActor : ReceiveActor
{
    private readonly IHarmonyDb _database;

    /// <summary>Creates the actor. Use <see cref="Props"/> to start one.</summary>
    /// <param name="database">The database that serves the requests.</param>
    public HarmonyDbActor(IHarmonyDb database)
    {
        ArgumentNullException.ThrowIfNull(database);
        _database = database;
        Answer<PutRequest, PutResult>(request => _database.PutAsync(request));
        Answer<DeleteRangeRequest, DeleteRangeResult>(request => _database.DeleteRangeAsync(request));
        Answer<CompactRequest, CompactResult>(request => _database.CompactAsync(request));
        Answer<GrantLeaseRequest, LeaseResult>(request => _database.GrantLeaseAsync(request));
        Answer<KeepAliveRequest, LeaseResult>(request => _database.KeepAliveAsync(request.Id));
        Answer<RevokeLeaseRequest, RevokeLeaseResult>(request => _database.RevokeLeaseAsync(request.Id));
        Answer<TimeToLiveRequest, TimeToLiveResult>(request => _database.TimeToLiveAsync(request));

        // A read that need not wait runs on its caller's thread, and may be long. It must not run on this actor's.
        Answer<RangeRequest, RangeResult>(request => Task.Run(() => _database.RangeAsync(request)));
        Answer<TxnRequest, TxnResult>(
            request => Writes(request) ? _database.TxnAsync(request) : Task.Run(() => _database.TxnAsync(request)));
        Receive<WatchRequest>(request =>
        {
            IActorRef subscriber = Sender;
            Context.ActorOf(
                WatchSubscriptionActor.Props(cancellation => _database.WatchAsync(request, cancellation), subscriber));
        });
    }

    /// <summary>Props of the actor. Any number of instances may run, under any parent.</summary>
    /// <param name="database">
    /// A node in this process, or a client of nodes elsewhere; also one that <see cref="IHarmonyDb.WithTimeout"/>
    /// returned. It outlives the actor.
    /// </param>
    public static Props Props(IHarmonyDb database) => Akka.Actor.Props.Create(() => new HarmonyDbActor(database));

    private void Answer<TRequest, TResult>(Func<TRequest, Task<TResult>> ask) =>
        Receive<TRequest>(request => AskAsync(ask, request).PipeTo(Sender, Self));

    private static bool Writes(TxnRequest request) =>
        request.Success.Concat(request.Failure)
            .Any(o => o is PutRequest or DeleteRangeRequest || (o is TxnRequest inner && Writes(inner)));

    // Async, so that what is thrown at once reaches the sender as well.
    private static async Task<TResult> AskAsync<TRequest, TResult>(
        Func<TRequest, Task<TResult>> ask, TRequest request) => await ask(request).ConfigureAwait(false);
}
