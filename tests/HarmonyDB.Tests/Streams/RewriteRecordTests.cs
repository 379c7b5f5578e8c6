using HarmonyDB.Client;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Streams;

/// <summary>The one record of a rewrite, and the limit of names.</summary>
public sealed class RewriteRecordTests : IDisposable
{
    private const long End = 9;

    private readonly StreamFixture _fixture = new(ClusterVersion.V8) { RequestLimit = 1 << 20 };

    private IOwnStreams Streams => _fixture.Journal().Own();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public async Task Steps_ShareOneRecord_AlsoThoseFromBeforeVersion9()
    {
        IEnumerable<StreamEvent> events = Enumerable.Range(1, (int)End).Select(n => new StreamEvent(n, default));
        await Streams.AppendAsync(new("a", [.. events]));
        await StepAsync("r");
        await StepAsync("r", 2, 3);
        Assert.Equal(2, (await RecordsAsync()).Count);
        _fixture.Keyspace.RaiseClusterVersion();

        await StepAsync("r2");
        await StepAsync("r", 5);
        RepairRecord record = (await RecordsAsync())[^1];

        Assert.Equal(["r2", "r"], (await RecordsAsync()).Select(r => r.Rewrite));
        Assert.Equal((4, 3, "a"), (record.Number, record.Events, record.Stream));
        Assert.Equal((2, 5), (record.Position, record.LastPosition));
        Assert.Equal(RepairOutcome.EventChanged, (await StepAsync("r", 5, 6)).Outcome);
        await Streams.RepairAsync(Step("r", []) with { Finishes = true }, default);
        Assert.Equal(End, (await RecordsAsync())[^1].LastPosition);
        Assert.Equal(RepairOutcome.EventChanged, (await StepAsync("r", End)).Outcome);
        _fixture.AssertHashIsOfContent();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Name_OutlastsLaterRecords_UntilItIsForgotten()
    {
        _fixture.Keyspace.RaiseClusterVersion();
        await StepAsync("r");
        Import(2, 10_002, _ => "");

        List<RepairRecord> records = await RecordsAsync();
        Assert.Equal((10_001, "r", 4), (records.Count, records[0].Rewrite, records[1].Number));

        Assert.True(await Streams.ForgetRewriteAsync("r", default));
        Assert.False(await Streams.ForgetRewriteAsync("r", default));
        Import(20_000, 1, _ => "");
        Assert.Equal(4, (await RecordsAsync())[0].Number);
        _fixture.AssertHashIsOfContent();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task NewName_BeyondTheLimit_IsRefusedWithTheRemedy()
    {
        _fixture.Keyspace.RaiseClusterVersion();
        Import(1, EventRepairRules.MaxRewrites - 1, number => $"r{number}");
        await StepAsync("last");

        var refusal = await Assert.ThrowsAsync<InvalidRequestException>(() => StepAsync("new"));

        Assert.Contains("harmony journal forget-rewrite", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(RepairOutcome.Done, (await StepAsync("r7")).Outcome);
        await Streams.ForgetRewriteAsync("r7", default);
        Assert.Equal(RepairOutcome.Done, (await StepAsync("new")).Outcome);
    }

    private static RepairStep Step(string name, EventChange[] changes) =>
        new(RepairKind.Replace, changes, new("test")) { Rewrite = name, RewriteThrough = End };

    private async Task<RepairStepResult> StepAsync(string name, params long[] positions)
    {
        EventChange[] changes = await Streams.ReadAsync(new()).SelectMany(page => page)
            .Where(seen => positions.Contains(seen.Position))
            .Select(seen => new EventChange(seen.Position, EventRepairRules.HashOf(seen), new(new byte[] { 1 })))
            .ToArrayAsync();
        return await Streams.RepairAsync(Step(name, changes), default);
    }

    private void Import(int first, int count, Func<int, string> rewrite)
    {
        IEnumerable<Command> commands =
            from number in Enumerable.Range(first, count)
            let entry = new RepairEntry { Number = number, Time = 1, Reason = "old", Rewrite = rewrite(number) }
            select new Command { Stream = new() { ImportRepair = entry } };
        _fixture.Keyspace.Apply([.. commands.Chunk(100).Select(part => new CommandBatch { Commands = { part } })]);
    }

    private ValueTask<List<RepairRecord>> RecordsAsync() => Streams.ListRepairsAsync(0, default).ToListAsync();
}
