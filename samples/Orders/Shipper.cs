using HarmonyDB.Collections;
using HarmonyDB.Hosting;

namespace HarmonyDB.Samples.Orders;

/// <summary>Ships paid orders. Any number of nodes may run it.</summary>
internal sealed class Shipper(HarmonyCollections collections) : IQueueHandler<long>
{
    public Task HandleAsync(Delivery<long> delivery, CancellationToken cancellationToken) =>
        collections.TransactAsync(async scope =>
        {
            await Shop.TryMoveAsync(scope, delivery.Item, OrderState.Paid, OrderState.Shipped);
            await scope.Open(Shop.Shipping).AckAsync(delivery);
        }, cancellationToken);
}
