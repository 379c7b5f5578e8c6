using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;

namespace HarmonyDB.Samples.Quickstart;

// One node at a time runs this projection. Each event counts exactly once, even if that node is killed.
internal sealed class EventCounts() : ReadModelProjection("counts")
{
    public static readonly DictionaryDefinition<string, long> ByActor = new("by-actor");

    public override async ValueTask HandleAsync(EventEnvelope e, ICollectionScope model, CancellationToken token)
    {
        (_, long count) = await model.Open(ByActor).TryGetAsync(e.PersistenceId, token);
        await model.Open(ByActor).SetAsync(e.PersistenceId, count + 1, cancellationToken: token);
    }
}
