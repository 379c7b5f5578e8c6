using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace HarmonyDB.Collections.Tests;

[Collection(nameof(SharedCluster))]
public sealed class MetricsTests(SharedCluster shared)
{
    [Fact]
    public async Task Instruments_CountCommitsAndWhatHappensToItems()
    {
        ConcurrentQueue<string> seen = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name.Split('.') is ["harmonydb", "collections" or "queue", ..])
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((instrument, _, tags, _) => Record(instrument, tags));
        listener.SetMeasurementEventCallback<double>((instrument, _, tags, _) => Record(instrument, tags));
        listener.Start();
        string name = SharedCluster.NewName();
        HarmonyQueue<int> queue = new HarmonyCollections(shared.Database)
            .Open(new QueueDefinition<int>(name) { MaxAttempts = 2, RetryDelay = TimeSpan.Zero });

        await queue.EnqueueAsync(1, id: "a");
        await queue.RetryAsync(await ReceiveAsync());
        await queue.RetryAsync(await ReceiveAsync());
        await queue.RequeueAsync("a");
        Delivery<int> last = await ReceiveAsync();
        await queue.AckAsync(last);
        await Assert.ThrowsAsync<DeliveryLostException>(() => queue.AckAsync(last).AsTask());

        string items = $"harmonydb.queue.items {name} ";
        Assert.Equal(
            ["enqueued", "claimed", "retried", "claimed", "dead", "claimed", "acknowledged", "lost"],
            seen.Where(line => line.StartsWith(items, StringComparison.Ordinal))
                .Select(line => line[items.Length..]).Where(what => what != "claim_failed"));
        Assert.Equal(3, seen.Count(line => line == $"harmonydb.queue.wait {name}"));
        Assert.Contains("harmonydb.collections.commits committed", seen);
        Assert.Contains("harmonydb.collections.transaction.duration ", seen);

        ValueTask<Delivery<int>> ReceiveAsync() => queue.ReceiveAsync(TimeSpan.FromHours(1)).FirstAsync();

        void Record(Instrument instrument, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
            seen.Enqueue($"{instrument.Name} {string.Join(' ', tags.ToArray().Select(tag => tag.Value))}");
    }
}
