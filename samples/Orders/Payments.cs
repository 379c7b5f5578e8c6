using Akka;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;

namespace HarmonyDB.Samples.Orders;

internal sealed record PaymentReceived(long Order);

/// <summary>Persists payments as events. It knows nothing of what follows from them.</summary>
internal sealed class Payments : ReceivePersistentActor
{
    public Payments()
    {
        Recover<PaymentReceived>(_ => { });
        Command<PaymentReceived>(payment => Persist(payment, _ => Sender.Tell(Done.Instance)));
    }

    public override string PersistenceId => "payments";
}

/// <summary>The outbox: each payment gives one item, even if this projection is rebuilt.</summary>
internal sealed class PaymentOutbox() : ReadModelProjection("payments")
{
    public static readonly QueueDefinition<long> Paid = new("paid");

    public override async ValueTask HandleAsync(
        EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
    {
        if (envelope.Event is PaymentReceived payment)
        {
            await model.Open(Paid).EnqueueAsync(payment.Order, cancellationToken: cancellationToken);
        }
    }
}

/// <summary>Marks an order as paid. A crash before the acknowledgement repeats the call.</summary>
internal sealed class Cashier(Shop shop) : IQueueHandler<long>
{
    public Task HandleAsync(Delivery<long> delivery, CancellationToken cancellationToken) =>
        shop.PayAsync(delivery.Item);
}
