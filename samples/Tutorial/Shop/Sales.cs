using Akka.Persistence.Query;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;

namespace Shop;

public sealed class Sales() : ReadModelProjection("sales")
{
    public static readonly DictionaryDefinition<string, int> ByItem = new("by-item");

    public override async ValueTask HandleAsync(EventEnvelope envelope, ICollectionScope model, CancellationToken token)
    {
        if (envelope.Event is Sold sold)
        {
            HarmonyDictionary<string, int> counts = model.Open(ByItem);
            (_, int count) = await counts.TryGetAsync(sold.Item, token);
            await counts.SetAsync(sold.Item, count + 1, cancellationToken: token);
        }
    }

    public static async Task<int> CountAsync(string item, HarmonyProjections projections, CancellationToken token)
    {
        await projections.WaitAsync("sales", token);
        HarmonyDictionary<string, int> counts = projections.ReadModel("sales").Open(ByItem, ReadConsistency.Local);
        (_, int count) = await counts.TryGetAsync(item, token);
        return count;
    }
}
