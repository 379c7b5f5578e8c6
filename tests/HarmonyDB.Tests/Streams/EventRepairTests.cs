using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Streams;
using Xunit;

namespace HarmonyDB.Tests.Streams;

/// <summary>The rules of repairs that the model test does not reach.</summary>
public sealed class EventRepairTests : IDisposable
{
    private static readonly RepairOptions Plain = new("test") { Operator = "ada" };

    private readonly StreamFixture _fixture = new(ClusterVersion.V8) { RequestLimit = 1 << 20 };

    private IOwnStreams Streams => _fixture.Journal().Own();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public async Task Repair_FencesTheWriter_EvenAfterItsSuccessorHasAppended()
    {
        _fixture.Keyspace.RaiseClusterVersion(ClusterVersion.Oldest);
        await AppendAsync(1, 3);
        StreamVersion old = await Streams.GetVersionAsync("a");
        await SkipAsync(2, Plain);

        Assert.False((await Streams.AppendAsync(new("a", [new(4, default)]) { ExpectedVersion = old })).Succeeded);
        StreamVersion recovered = await Streams.GetVersionAsync("a");
        Assert.True((await Streams.AppendAsync(new("a", [new(4, default)]) { ExpectedVersion = recovered })).Succeeded);

        var fenced = (EventStreams)Streams;
        await Assert.ThrowsAsync<HistoryLostException>(
            () => fenced.BuiltOn(old).SaveSnapshotAsync("a", new(3, 0, default)));
        await Assert.ThrowsAsync<HistoryLostException>(() => fenced.BuiltOn(old).DeleteAsync("a", 3));
        await fenced.BuiltOn(recovered).SaveSnapshotAsync("a", new(3, 0, default));
        Assert.True(await fenced.IsOutdatedAsync("a", old.Position!.Value, default));
        Assert.False(await fenced.IsOutdatedAsync("a", recovered.Position!.Value, default));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(200)]
    public async Task SkippedEvent_ThatIsDeleted_IsNotMissed(int others)
    {
        // With many, the sweeper has not reached the last event when it is first read.
        await AppendAsync(1, others + 1);
        await SkipAsync(others + 1, Plain);
        await Streams.DeleteAsync("a", others + 1);

        Assert.Equal(0, await MissedAsync(others));
        _fixture.Sweep();
        Assert.Equal(0, await MissedAsync(others));
        Assert.Equal(others, await MissedAsync(0));
    }

    [Fact]
    public async Task Snapshots_AreDeletedOnlyIfARecoveryStillHasItsEvents()
    {
        await AppendAsync(1, 9);
        await Streams.SaveSnapshotAsync("a", new(3, 0, default));
        await Streams.SaveSnapshotAsync("a", new(8, 0, default));
        await Streams.DeleteAsync("a", 4);
        RepairOptions deleting = Plain with { Snapshots = RepairSnapshots.Delete };

        Assert.Equal(RepairOutcome.SnapshotsNeedChoice, (await SkipAsync(8, Plain)).Outcome);
        Assert.Equal(RepairOutcome.EarlierEventsDeleted, (await SkipAsync(8, deleting)).Outcome);
        await Streams.SaveSnapshotAsync("a", new(4, 0, default));
        Assert.Equal(new(RepairOutcome.Done, 1, 0, 10), await SkipAsync(8, deleting));
        Assert.Equal([4, 3], await Streams.ListSnapshotsAsync("a", new()).Select(s => s.SequenceNumber).ToListAsync());
    }

    [Fact]
    public async Task Record_NamesWhoWhenAndWhy_AndNoIdAfterAPurge()
    {
        await AppendAsync(1, 3);
        DateTimeOffset before = DateTimeOffset.UtcNow;
        await SkipAsync(2, Plain);

        RepairRecord record = await Streams.ListRepairsAsync(0, default).SingleAsync();
        Assert.InRange(record.Time, before.AddMinutes(-1), DateTimeOffset.UtcNow.AddMinutes(1));
        var expected = new RepairRecord(1, record.Time, RepairKind.Skip, "test")
        {
            Operator = "ada",
            SequenceNumber = 2,
            Position = 2,
            LastPosition = 2,
            Events = 1,
        };
        Assert.Equal(expected with { Stream = "a" }, record);
        await Streams.PurgeAsync("a");
        await AppendAsync(1, 1);
        Assert.Equal(expected, await Streams.ListRepairsAsync(0, default).SingleAsync());
    }

    [Fact]
    public async Task Records_AreImportedOnce_AndOnlyTheNewestAreKept()
    {
        await AppendAsync(1, 1);
        foreach (long number in (long[])[1, 2, 2, 1, 10_000])
        {
            var record = new RepairRecord(number, DateTimeOffset.UnixEpoch, RepairKind.Skip, "old") { Events = 1 };
            await Streams.ImportRepairAsync(record, default);
        }

        await SkipAsync(1, Plain);

        Assert.Equal(
            [2, 10_000, 10_001], await Streams.ListRepairsAsync(0, default).Select(r => r.Number).ToListAsync());
        _fixture.AssertHashIsOfContent();
    }

    [Fact]
    public async Task SkippedEvent_IsNotImportedBelowClusterVersion8()
    {
        using var old = new StreamFixture(ClusterVersion.V7);
        var skipped = new StoredEvent("a", 1, 1, 0, [], default) { IsSkipped = true };

        await Assert.ThrowsAsync<InvalidRequestException>(() => old.Journal().ImportAsync(new(0, [skipped])));

        Assert.Equal(0, (await old.Journal().StatisticsAsync()).Position);
        Assert.False(ClusterVersion.Allows(ClusterVersion.V7, new() { Stream = new() { Repair = new() } }));
    }

    [Fact]
    public async Task Repair_WithItsEventsOutOfOrder_ChangesNothing()
    {
        await AppendAsync(1, 2);
        EventChange[] changes = [await ChangeAsync(2), await ChangeAsync(1)];

        await Assert.ThrowsAsync<InvalidRequestException>(
            () => Streams.RepairAsync(new(RepairKind.Skip, changes, Plain), default));

        Assert.Equal(2, (await Streams.ReadAsync(new()).SingleAsync()).Count);
    }

    private Task<AppendResult> AppendAsync(int first, int count) => Streams.AppendAsync(
        new("a", [.. Enumerable.Range(first, count).Select(number => new StreamEvent(number, new byte[] { 1 }))]));

    private async Task<EventChange> ChangeAsync(long number)
    {
        StoredEvent seen = (await Streams.ReadAsync(new() { Stream = "a", After = number - 1 }).FirstAsync())[0];
        return new EventChange(seen.Position, EventRepairRules.HashOf(seen));
    }

    private async Task<RepairStepResult> SkipAsync(long number, RepairOptions options) =>
        await Streams.RepairAsync(new(RepairKind.Skip, [await ChangeAsync(number)], options), default);

    private async Task<long> MissedAsync(long after)
    {
        long missed = 0;
        await Streams.ReadAsync(new() { After = after, OnMissed = at => missed = Math.Max(missed, at) }).CountAsync();
        return missed;
    }
}
