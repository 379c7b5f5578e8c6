using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Streams;
using Xunit;

namespace HarmonyDB.Tests.Streams;

/// <summary>An operator's delete of snapshots, in a stream with nine events and snapshots at 3 and 8.</summary>
public sealed class SnapshotDropTests : IAsyncLifetime, IDisposable
{
    private readonly StreamFixture _fixture = new(ClusterVersion.V9);

    private IOwnStreams Streams => _fixture.Journal().Own();

    private EventStreams Fenced => (EventStreams)Streams;

    public async Task InitializeAsync()
    {
        await Streams.AppendAsync(new("a", [.. Enumerable.Range(1, 9).Select(n => new StreamEvent(n, default))]));
        await Streams.SaveSnapshotAsync("a", new(3, 0, default));
        await Streams.SaveSnapshotAsync("a", new(8, 0, default));
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _fixture.Dispose();

    [Theory]
    [InlineData(0, 0, 8, true)]
    [InlineData(1, 0, 8, false)]
    [InlineData(3, 8, 8, true)]
    [InlineData(4, 8, 8, false)]
    [InlineData(8, 0, 7, true)]
    public async Task Drop_IsRefused_IfARecoveryWouldLackEvents(int deleted, int lowest, int highest, bool succeeds)
    {
        await Streams.DeleteAsync("a", deleted);

        Assert.Equal(succeeds, await Streams.DropSnapshotsAsync("a", lowest, highest, default));

        Assert.Equal(succeeds, await Streams.ListSnapshotsAsync("a", new()).CountAsync() < 2);
        _fixture.AssertHashIsOfContent();
    }

    [Fact]
    public async Task Drop_IsRefused_IfTheEventsAreInAnotherJournal()
    {
        await Streams.SaveSnapshotAsync("b", new(3, 0, default));

        Assert.False(await Streams.DropSnapshotsAsync("b", 0, 3, default));
    }

    [Fact]
    public async Task RunningWriter_StillAppends_ButDeletesOnlyWhatASnapshotCovers()
    {
        StreamVersion before = await Streams.GetVersionAsync("a");
        await Streams.DropSnapshotsAsync("a", 8, 8, default);

        Assert.True((await Streams.AppendAsync(new("a", [new(10, default)]) { ExpectedVersion = before })).Succeeded);
        IEventStreams writer = Fenced.BuiltOn(await Streams.GetVersionAsync("a"));
        await Assert.ThrowsAsync<HistoryLostException>(() => writer.DeleteAsync("a", 8));
        await writer.DeleteAsync("a", 3);
        SnapshotCriteria older = new() { MaxSequenceNumber = 7 };
        await Assert.ThrowsAsync<HistoryLostException>(() => writer.DeleteSnapshotsAsync("a", older));
        await writer.SaveSnapshotAsync("a", new(10, 0, default));
        await writer.DeleteAsync("a", 8);
        await writer.DeleteSnapshotsAsync("a", older);

        Assert.Equal(8, (await Streams.GetAsync("a")).DeletedThrough);
    }

    [Fact]
    public async Task Writer_OfAnEarlierRelease_IsNotFenced()
    {
        await Streams.DropSnapshotsAsync("a", 0, 8, default);

        var delete = new StreamCommand { Stream = ByteString.CopyFromUtf8("a"), DeleteThrough = 8 };
        delete.Expected = new() { Highest = 9 };

        Assert.Equal(StreamResult.Types.Outcome.Done, _fixture.Apply(delete).Outcome);
    }

    [Fact]
    public async Task Writer_ThatHasRecoveredSinceTheDrop_DeletesAsItLikes()
    {
        await Streams.DropSnapshotsAsync("a", 0, 8, default);
        (StreamVersion version, StreamOrigin origin) = await Fenced.GetVersionAndOriginAsync("a", default);

        await Fenced.BuiltOn(version, origin.SnapshotDrops).DeleteAsync("a", 8);

        Assert.Equal(8, (await Streams.GetAsync("a")).DeletedThrough);
    }
}
