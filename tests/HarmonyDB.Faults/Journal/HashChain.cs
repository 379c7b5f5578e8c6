using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Akka.Persistence.Query;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;

namespace HarmonyDB.Faults.Journal;

/// <summary>A projection that folds all events into one hash, which exposes any loss, repeat or reordering.</summary>
/// <remarks>It also puts each event into its outbox.</remarks>
internal sealed class HashChain() : ReadModelProjection(ProjectionName)
{
    /// <summary>The hash of no events.</summary>
    public const string Empty = "-";

    private const string ProjectionName = "chain";
    private static readonly DictionaryDefinition<int, string> Hashes = new("hashes");

    public static QueueDefinition<string> Outbox { get; } = new("outbox");

    public static string Fold(string hash, object name) =>
        Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{hash} {name}")), 0, 8);

    public static string FoldSorted(IEnumerable<string> names) =>
        names.Order(StringComparer.Ordinal).Aggregate(Empty, Fold);

    /// <summary>Keeps reporting the owner, and the hash with the checkpoint of the same revision.</summary>
    public static async Task SampleAsync(IHarmonyDb database)
    {
        var sample = new TxnRequest
        {
            Compares = [TxnCompare.Version(Under("state", "dropping").Key, TxnCompareResult.Equal, 0)],
            Success = [Under("state", "checkpoint"), Under("state", "owner"), Under("data", $"{Hashes.Name}/e/")],
        };
        for (; ; await Task.Delay(200))
        {
            try
            {
                TxnResult result = await database.TxnAsync(sample);
                if (result.Results.Cast<RangeResult>().Select(ValueOf).ToArray() is [{ } stored, var owner, var hash])
                {
                    JsonElement position = JsonElement.Parse(stored).GetProperty("position");
                    JournalNode.Report($"chain {position} {(hash is null ? Empty : Hashes.Codec.Decode(hash))}");
                    JournalNode.Report($"owner {(owner is null ? Empty : Encoding.UTF8.GetString(owner))}");
                }
            }
            catch (HarmonyException e) when (e.IsTransient)
            {
                // This node has no quorum at the moment.
            }
        }
    }

    /// <summary>Reports the hash once the projection has all events.</summary>
    public static async Task ReportModelAsync(HarmonyProjections projections)
    {
        await projections.WaitAsync(ProjectionName);
        JournalNode.Report($"final-chain {await ReadAsync(projections.ReadModel(ProjectionName))}");
    }

    /// <summary>The same, and then the outbox after a rebuild.</summary>
    public static async Task ReportFinalAsync(HarmonyProjections projections, IHarmonyDb database)
    {
        await ReportModelAsync(projections);
        await projections.DropAsync(ProjectionName, 1);
        await projections.WaitAsync(ProjectionName);
        List<string> items = await ItemsAsync(database, Outbox);
        JournalNode.Report($"outbox {items.Count} {FoldSorted(items)}");
    }

    /// <summary>The items of a queue. It stays intact for another dump.</summary>
    public static ValueTask<List<string>> ItemsAsync(IHarmonyDb database, QueueDefinition<string> queue)
    {
        // An item's value ends with its payload.
        byte[] prefix = Encoding.UTF8.GetBytes($"/harmony/collections/{queue.Name}/q/");
        return database.ScanAsync(new ScanRequest(prefix, RangeEnd.OfPrefix(prefix)))
            .Select(item => Encoding.Latin1.GetString(item.Value.Span).Split('"')[^2]).ToListAsync();
    }

    public override async ValueTask HandleAsync(
        EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
    {
        await model.Open(Hashes).SetAsync(0, Fold(await ReadAsync(model), envelope.Event), null, cancellationToken);
        await model.Open(Outbox).EnqueueAsync($"{envelope.Event}", cancellationToken: cancellationToken);
    }

    // docs/internals/format.md has the keys.
    private static RangeRequest Under(string kind, string rest)
    {
        byte[] prefix = Encoding.UTF8.GetBytes($"/harmony/projections/{kind}/{ProjectionName}/1/{rest}");
        return new RangeRequest(prefix, RangeEnd.OfPrefix(prefix));
    }

    private static byte[]? ValueOf(RangeResult range) => range.KeyValues.SingleOrDefault()?.Value.ToArray();

    private static async Task<string> ReadAsync(ICollectionScope model) =>
        (await model.Open(Hashes).TryGetAsync(0)).Value ?? Empty;
}
