using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Tests.Streams;

/// <summary>What the model does not reach: uploads that fail, steps of bounded size, and limits.</summary>
public sealed class EventStreamTests : IDisposable
{
    private static readonly byte[] Large = [.. Enumerable.Range(0, 200_000).Select(i => (byte)(i / 251))];

    private readonly StreamFixture _fixture = new();

    private IEventStreams Streams => _fixture.Journal();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Delete_OfManyEvents_HidesThemAtOnce_AndFreesThemInSteps()
    {
        await AppendAsync("a", 1, 20_000);
        await AppendAsync("b", 1, 1);

        await Streams.DeleteAsync("a", 19_999);

        Assert.InRange((await Streams.StatisticsAsync()).Events, 19_000, 20_001);
        Assert.Equal([20_000, 20_001], await PositionsAsync(new EventQuery { Tag = "t" }));
        Assert.InRange(_fixture.Sweep(), 20, 60);
        Assert.Equal(2, (await Streams.StatisticsAsync()).Events);
    }

    [Fact]
    public async Task CurrentQuery_DoesNotSeeWhatIsAppendedAfterItsFirstPage()
    {
        await AppendAsync("a", 1, 10_000);
        long next = 10_001;
        _fixture.AfterPage = _ => Assert.True(AppendAsync("a", next++, 1).IsCompletedSuccessfully);

        Assert.Equal(10_000, (await PositionsAsync(new EventQuery())).Count);
        Assert.InRange(next, 10_003, 10_100);
    }

    [Fact]
    public async Task Upload_WhoseSenderCrashed_LeavesTheOldSnapshot_AndIsDroppedAfterTheTimeout()
    {
        await Streams.SaveSnapshotAsync("a", new StreamSnapshot(5, 0, "old"u8.ToArray()));
        _fixture.BeforeWrite = command => _ = command.SaveSnapshot is null ? 0 : throw new OperationCanceledException();
        await Assert.ThrowsAsync<OperationCanceledException>(
            () => Streams.SaveSnapshotAsync("a", new StreamSnapshot(5, 0, Large)));
        var upkeep = new StreamUpkeep(TimeSpan.FromSeconds(30));

        Assert.Equal(1, (await Streams.StatisticsAsync()).Pending);
        Assert.Empty(Due(upkeep, 100));
        Assert.Empty(Due(upkeep, 129));
        Due(upkeep, 130).ForEach(command => _fixture.Apply(command.Stream));

        Assert.Equal("old"u8.ToArray(), (await Streams.LoadSnapshotAsync("a", new()))!.Data.ToArray());
        Assert.Equal(
            [StreamTree.Journals, StreamTree.Names, StreamTree.Streams, StreamTree.Snapshots], _fixture.UsedTrees());
        Assert.Empty(Due(upkeep, 200));
    }

    [Fact]
    public async Task Upload_ThatWasDroppedMidway_StartsAgain()
    {
        int chunks = 0;
        _fixture.BeforeWrite = command =>
        {
            if (command.HasStage && ++chunks == 10)
            {
                _fixture.Apply(new StreamCommand { Upload = command.Upload, Abandon = 9 });
            }
        };

        await Streams.SaveSnapshotAsync("a", new StreamSnapshot(5, 0, Large));

        Assert.Equal(Large, (await Streams.LoadSnapshotAsync("a", new()))!.Data.ToArray());
        Assert.Equal(2 * (Large.Length / (StreamFixture.MaxRequestBytes / 2)), chunks);
    }

    [Fact]
    public async Task Chunk_ThatArrivesAgainAfterItsSnapshotIsSaved_DoesNotHarmIt()
    {
        await Streams.SaveSnapshotAsync("a", new StreamSnapshot(5, 0, Large));
        StreamCommand late = _fixture.Log[0].Commands[0].Stream;

        _fixture.Apply(late);
        _fixture.Apply(new StreamCommand { Upload = late.Upload, Abandon = 1 });
        _fixture.Sweep();

        Assert.Equal(Large, (await Streams.LoadSnapshotAsync("a", new()))!.Data.ToArray());
        Assert.Equal(0, (await Streams.StatisticsAsync()).Pending);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Snapshot_ReplacedWhileItIsRead_IsNeverMixed()
    {
        await Streams.SaveSnapshotAsync("a", new StreamSnapshot(5, 0, Large));
        _fixture.AfterPage = query =>
        {
            if (query.Of == StreamQuery.Types.Kind.Chunks)
            {
                _fixture.AfterPage = null;
                Assert.True(Streams.SaveSnapshotAsync("a", new StreamSnapshot(5, 1, "new"u8.ToArray()))
                    .IsCompletedSuccessfully);
                _fixture.Sweep();
            }
        };

        Assert.Equal("new"u8.ToArray(), (await Streams.LoadSnapshotAsync("a", new()))!.Data.ToArray());
    }

    [Fact]
    public async Task DeleteSnapshots_OfMoreThanOneStep_DeletesAll()
    {
        for (long number = long.MaxValue; number > long.MaxValue - 600; number--)
        {
            await Streams.SaveSnapshotAsync("a", new StreamSnapshot(number, 0, default));
        }

        await Streams.DeleteSnapshotsAsync("a", new());

        Assert.Equal(0, (await Streams.StatisticsAsync()).Snapshots);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Append_OfRandomBytes_IsRejectedOrReadable()
    {
        var random = new Random(1);
        for (int i = 1; i <= 3_000; i++)
        {
            byte[] data = [1, .. random.GetItems<byte>([0, 0, 1, 2, 3, 0x80, 0xff], random.Next(12))];
            _fixture.Apply(new StreamCommand
            {
                Stream = ByteString.CopyFromUtf8($"{i}"),
                Append = new SequenceRange { First = 1, Last = 3 },
                Data = ByteString.CopyFrom(data),
            });
        }

        using ReadTransaction read = _fixture.Keyspace.Store.BeginRead();
        var all = new StreamQuery
        {
            Of = StreamQuery.Types.Kind.AllEvents,
            Through = long.MaxValue,
            Limit = long.MaxValue,
        };
        Assert.InRange(
            HarmonyDB.Streams.StreamEncoding.Decode(StreamPageReader.Read(read, all).Data.Memory).Count, 1, 1_000);
    }

    [Fact]
    public async Task InvalidRequests_AreRejectedBeforeTheyAreSent()
    {
        StreamEvent one = new(1, default);
        AppendRequest[] invalid =
        [
            new("", [one]), new(new string('x', 1025), [one]), new("\ud800", [one]), new("a", []), new("a", [one, one]),
            new("a", [one with { SequenceNumber = 0 }]), new("a", [one with { Tags = [""] }]),
            new("a", [one with { Tags = [.. Enumerable.Repeat("t", 257)] }]),
            new("a", [one]) { FirstSequenceNumber = 2 },
        ];
        foreach (AppendRequest request in invalid)
        {
            await Assert.ThrowsAsync<InvalidRequestException>(() => Streams.AppendAsync(request));
        }

        Assert.Throws<InvalidRequestException>(() => _fixture.Journal(new string('x', 65)));
        Assert.Empty(_fixture.Log);
    }

    [Fact]
    public void StreamCommand_AtClusterVersion1_IsCorruption()
    {
        using var old = new Keyspace.KeyspaceFixture();

        Assert.Throws<KeyspaceCorruptException>(() => old.Apply(StreamUpkeep.Sweep));
    }

    private Task<AppendResult> AppendAsync(string stream, long first, int count) => Streams.AppendAsync(
        new(
            stream,
            [.. Enumerable.Range(0, count).Select(i => new StreamEvent(first + i, new byte[10]) { Tags = ["t"] })]));

    private ValueTask<List<long>> PositionsAsync(EventQuery query) =>
        Streams.ReadAsync(query).SelectMany(page => page).Select(e => e.Position).ToListAsync();

    private List<Command> Due(StreamUpkeep upkeep, int seconds)
    {
        using ReadTransaction read = _fixture.Keyspace.Store.BeginRead();
        return upkeep.Due(TimeSpan.FromSeconds(seconds), read);
    }
}
