using HarmonyDB.Collections;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

public sealed class ProjectionTesterTests
{
    private static readonly DictionaryDefinition<int, int> Rows = new("rows");
    private static readonly IndexDefinition<int, bool> ByParity = new(Rows, "even", number => number % 2 == 0);
    private static readonly QueueDefinition<int> Mail = new("mail");

    [Theory]
    [InlineData("model")]
    [InlineData("outbox")]
    public async Task CutText_IsRefusedOnlyIfStrict(string target)
    {
        var projection = new Chain("chain")
        {
            Then = (e, model, token) => e is "model"
                ? model.Open(new DictionaryDefinition<int, string>("texts")).SetAsync(1, "\uD83D", null, token).AsTask()
                : model.Open(new QueueDefinition<string>("q")).EnqueueAsync("\uD83D", null, null, token).AsTask(),
        };

        await new ProjectionTester(projection) { Strict = false }.HandleAsync("a", target);
        await Assert.ThrowsAsync<NotSupportedException>(
            () => new ProjectionTester(projection).HandleAsync("a", target));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task ReadModel_HasIndexesAndAnOutbox_AndDiscardsAFailedEvent()
    {
        var tester = new ProjectionTester(new Chain("chain")
        {
            Indexes = [ByParity],
            Then = async (e, model, token) =>
            {
                await model.Open(Rows).SetAsync((int)e, (int)e, null, token);
                await model.Open(Rows).RemoveAsync((int)e - 40, token);
                await model.Open(Mail).EnqueueAsync((int)e, DateTimeOffset.UnixEpoch, cancellationToken: token);
                ArgumentOutOfRangeException.ThrowIfNegative((int)e);
            },
        });
        HarmonyDictionary<int, int> rows = tester.Model.Open(Rows);

        await tester.HandleAsync("a", [.. Enumerable.Range(0, 50).Cast<object>()]);
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => tester.HandleAsync("a", -1));

        Assert.Equal(Enumerable.Range(10, 40), await rows.ScanAsync().Select(row => row.Key).ToListAsync());
        Assert.Equal((40, 20), (await rows.CountAsync(), await rows.FindAsync(ByParity, true).CountAsync()));
        Assert.Equal(Enumerable.Range(0, 50), (await tester.EnqueuedAsync(Mail)).Select(item => item.Item));
    }

    [Fact]
    public async Task ExternalProjection_GetsPositionsAndNumbers()
    {
        List<ProjectionBatch> batches = [];
        ProjectionTester tester = new(new External("x", (batch, token) => Task.Run(() => batches.Add(batch), token)));

        await tester.HandleAsync("a", "one", "two");
        await tester.HandleAsync("b", "one");

        Assert.Equal(
            [(0, 1, 1), (1, 2, 2), (2, 3, 1)], batches.Select(b => (b.After, b.Through, b.Events[0].SequenceNr)));
    }
}
