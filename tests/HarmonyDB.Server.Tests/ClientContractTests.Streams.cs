using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Server.Tests;

// What users of IEventStreams rely on.
public abstract partial class ClientContractTests
{
    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Streams_AppendOnlyAtTheExpectedVersion()
    {
        IEventStreams streams = Database.Streams("orders");
        StreamVersion empty = await streams.GetVersionAsync("a");
        await streams.AppendAsync(Append("other", 1));

        Assert.Equal(new AppendResult(true, 1, 2), await streams.AppendAsync(Append("a", 1, empty)));
        Assert.Equal(new StreamVersion(1, 2), await streams.GetVersionAsync("a"));
        Assert.False((await streams.AppendAsync(Append("a", 1))).Succeeded);
        Assert.False((await streams.AppendAsync(Append("a", 2, empty))).Succeeded);
        Assert.False((await streams.AppendAsync(Append("a", 2, new(1, 1)))).Succeeded);
        Assert.False((await streams.AppendAsync(Append("a", 9, new(8, null)))).Succeeded);
        await streams.DeleteAsync("a", 1);
        Assert.True((await streams.AppendAsync(Append("a", 2, new(1, 2)))).Succeeded);
        Assert.True((await streams.AppendAsync(Append("a", 3, new(2, null)))).Succeeded);
        Assert.Equal(new StreamInfo("a", 3, 1), await streams.GetAsync("a"));
        Assert.Null(await streams.FindLossAsync(1000));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Streams_ListTheJournalsThatHaveAny()
    {
        Assert.Empty(await Database.Streams().ListJournalsAsync());
        foreach (string journal in (string[])["", "größe", "purged"])
        {
            await Database.Streams(journal).AppendAsync(Append("a", 1));
        }

        await Database.Streams("purged").PurgeAsync("a");

        IReadOnlyList<string> names = await Database.Streams("unused").ListJournalsAsync();
        Assert.Equal(["", "größe"], names.Order(StringComparer.Ordinal));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Streams_ImportsUseReservedPositions_AndAppendsDoNot()
    {
        IEventStreams streams = Database.Streams();
        await streams.ImportAsync(new(0, [new StoredEvent("a", 5, 1, 0, [], default)]) { ReservedThrough = 100 });
        await streams.ImportAsync(new(5, [new StoredEvent("a", 7, 2, 0, [], default)]));
        await streams.AppendAsync(Append("a", 3, new(2, 7)));

        List<StoredEvent> events = await streams.ReadAsync(new()).SelectMany(page => page).ToListAsync();
        Assert.Equal([5, 7, 101], events.Select(e => e.Position));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Streams_QueriesSnapshotsAndPurges_AreAsAsked()
    {
        IEventStreams streams = Database.Streams();
        await streams.AppendAsync(Append("a", 1));
        await using IAsyncEnumerator<IReadOnlyList<StoredEvent>> live =
            streams.ReadAsync(new() { Tag = "b", Follow = true }).GetAsyncEnumerator();
        ValueTask<bool> next = live.MoveNextAsync();
        await streams.AppendAsync(Append("b", 1));
        byte[] state = new byte[1 << 20];
        new Random(1).NextBytes(state);
        await streams.SaveSnapshotAsync("b", new(1, 9, state));
        await streams.PurgeAsync("a");

        Assert.True(await next);
        Assert.Equal(("b", 2), (live.Current.Single().Stream, live.Current.Single().Position));
        Assert.Equal(["b"], await streams.ListAsync().Select(stream => stream.Name).ToListAsync());
        Assert.True((await streams.LoadSnapshotAsync("b", new()))!.Data.Span.SequenceEqual(state));
        await streams.DeleteSnapshotsAsync("b", new());
        Assert.Empty(await streams.ListSnapshotsAsync("b", new()).ToArrayAsync());
        Assert.False((await Assert.ThrowsAsync<InvalidRequestException>(() => streams.AppendAsync(Append("b", 0))))
            .IsTransient);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Streams_UnderANoSpaceAlarm_FailTransiently()
    {
        await Database.RaiseAlarmAsync(new Alarm((await Database.StatusAsync()).Header.MemberId, AlarmKind.NoSpace));

        var failure = await Assert.ThrowsAsync<DiskSpaceException>(
            () => Database.Streams().AppendAsync(Append("a", 1)));

        Assert.Equal((true, false), (failure.IsTransient, failure.MayHaveHappened));
    }

    private static AppendRequest Append(string stream, long number, StreamVersion? expected = null) =>
        new(stream, [new StreamEvent(number, default) { Tags = [stream] }]) { ExpectedVersion = expected };
}
