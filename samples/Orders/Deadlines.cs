using Akka;
using Akka.Actor;

namespace HarmonyDB.Samples.Orders;

internal sealed record PaymentOverdue(long Order);

/// <summary>Receives the reminders of unpaid orders. Its reply acknowledges each, and a failure repeats it.</summary>
internal sealed class Deadlines : ReceiveActor
{
    public Deadlines(Shop shop) =>
        Receive<PaymentOverdue>(overdue =>
            shop.CancelUnpaidAsync(overdue.Order).PipeTo(Sender, success: () => Done.Instance));
}
