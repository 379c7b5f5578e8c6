using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Testing;
using static HarmonyDB.Compatibility.Samples;

namespace HarmonyDB.Compatibility;

/// <summary>An application with a connection string that mirrors a collection.</summary>
internal sealed class MirrorRows() : RowSet("0.10.0")
{
    private static readonly DictionaryDefinition<int, Book> Books = new("mirrored-books");

    public override IEnumerable<Row> Rows() => [new("mirror/reads", ReadAsync)];

    // A local read sees the node's own writes, and a linearizable one also those of other nodes.
    private static async Task<object?> ReadAsync()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new() { Members = 1, ConnectedNodes = 1, Hocon = "harmony.limits.request-timeout = 30s" });
        var application = new HarmonyCollections(cluster["a1"].Database, new CollectionOptions { Mirrors = [Books] });
        HarmonyDictionary<int, Book> local = application.Open(Books, ReadConsistency.Local);

        await local.SetAsync(1, Emma);
        Book own = (await local.TryGetAsync(1)).Value;
        await new HarmonyCollections(cluster.Members[0].Database).Open(Books).SetAsync(2, new("Kim", 368));
        return (own, await application.Open(Books).ScanAsync().ToListAsync(), await local.CountAsync());
    }
}
