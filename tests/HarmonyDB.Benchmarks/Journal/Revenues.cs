using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>A read model with the orders and the revenue of each customer.</summary>
internal sealed class Revenues(string name) : ReadModelProjection(name)
{
    public static readonly DictionaryDefinition<string, Revenue> ByCustomer = new("by-customer");

    public override async ValueTask HandleAsync(
        EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
    {
        var placed = (OrderPlaced)envelope.Event;
        await model.Open(ByCustomer).AddOrUpdateAsync(
            placed.Customer,
            new Revenue(1, placed.Price),
            (_, old) => new(old.Orders + 1, old.Total + placed.Price),
            null,
            cancellationToken);
    }

    public sealed record Revenue(long Orders, decimal Total);
}
