using HarmonyDB.Collections;
using HarmonyDB.Faults.Journal;
using HarmonyDB.Hosting;

namespace HarmonyDB.Faults.Connected;

/// <summary>Counts each item of the projection's outbox, in the transaction that acknowledges it.</summary>
internal sealed class CountingWorker(HarmonyCollections collections) : IQueueHandler<string>
{
    private static readonly DictionaryDefinition<string, int> Counts = new("counts");

    /// <summary>Waits until the outbox is empty, and reports each item as often as it was counted.</summary>
    public static async Task ReportAsync(HarmonyCollections collections)
    {
        while (await collections.Open(HashChain.Outbox).CountAsync() > 0)
        {
            await Task.Delay(100);
        }

        List<string> items = await collections.Open(Counts).ScanAsync()
            .SelectMany(count => Enumerable.Repeat(count.Key, count.Value)).ToListAsync();
        JournalNode.Report($"outbox {items.Count} {HashChain.FoldSorted(items)}");
    }

    public async Task HandleAsync(Delivery<string> delivery, CancellationToken cancellationToken)
    {
        await collections.TransactAsync(async scope => await CountAsync(scope, delivery), cancellationToken);
        JournalNode.Report("handled");
    }

    private static async Task CountAsync(ICollectionScope scope, Delivery<string> delivery)
    {
        await scope.Open(Counts).AddOrUpdateAsync(delivery.Item, 1, (_, count) => count + 1);
        await scope.Open(HashChain.Outbox).AckAsync(delivery);
    }
}
