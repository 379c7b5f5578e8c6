using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;

namespace HarmonyDB;

/// <summary>
/// The database for actors that talk messages. It replies to the sender of a <see cref="PutRequest"/>,
/// <see cref="DeleteRangeRequest"/>, <see cref="RangeRequest"/>, <see cref="TxnRequest"/>,
/// <see cref="CompactRequest"/>, <see cref="GrantLeaseRequest"/>, <see cref="KeepAliveRequest"/>,
/// <see cref="RevokeLeaseRequest"/> or <see cref="TimeToLiveRequest"/> with the result that <see cref="IHarmonyDb"/>
/// has for it, or with a <see cref="Status.Failure"/> whose cause is the <see cref="HarmonyException"/>.
/// </summary>
/// <remarks>
/// A <see cref="WatchRequest"/> is answered again and again: with a <see cref="WatchResponse"/> at once, and with one more for each <see cref="WatchNext"/> that is sent
/// to the sender of the responses, so that no more of them wait in a mailbox than were asked for. The watch ends with the actor that asked for it, when the sender of the
/// responses gets a <see cref="PoisonPill"/>, or with a <see cref="Status.Failure"/>. It also ends with this actor: to notice, watch the sender of the responses.
/// <para>
/// It holds nothing and never waits: requests are under way side by side, as many as the database takes. Writes that one actor sends reach the database in their order;
/// whoever needs one to be done before another waits for its answer. Requests are for actors of the same process: they have no serializer for the network.
/// </para>
/// </remarks>
public sealed class HarmonyDbActor : ReceiveActor
{
    private readonly IHarmonyDb _database;

    /// <summary>Creates the actor; <see cref="Props"/> is how to.</summary>
    /// <param name="database">Whom it asks.</param>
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

        // A read that has nothing to wait for runs on its caller's thread, and may be long: that must not be this actor's.
        Answer<RangeRequest, RangeResult>(request => Task.Run(() => _database.RangeAsync(request)));
        Answer<TxnRequest, TxnResult>(request => Writes(request) ? _database.TxnAsync(request) : Task.Run(() => _database.TxnAsync(request)));
        Receive<WatchRequest>(request =>
        {
            IActorRef subscriber = Sender;
            Context.ActorOf(WatchSubscriptionActor.Props(cancellation => _database.WatchAsync(request, cancellation), subscriber));
        });
    }

    /// <summary>How to create it, under any actor and any number of times.</summary>
    /// <param name="database">A node in this process, or a client of nodes elsewhere; also one that <see cref="IHarmonyDb.WithTimeout"/> gave. It outlives the actor.</param>
    public static Props Props(IHarmonyDb database) => Akka.Actor.Props.Create(() => new HarmonyDbActor(database));

    private void Answer<TRequest, TResult>(Func<TRequest, Task<TResult>> ask) => Receive<TRequest>(request => AskAsync(ask, request).PipeTo(Sender, Self));

    private static bool Writes(TxnRequest request) =>
        request.Success.Concat(request.Failure).Any(o => o is PutRequest or DeleteRangeRequest || (o is TxnRequest inner && Writes(inner)));

    // Async, so that what is thrown at once reaches the sender as well.
    private static async Task<TResult> AskAsync<TRequest, TResult>(Func<TRequest, Task<TResult>> ask, TRequest request) => await ask(request).ConfigureAwait(false);
}
