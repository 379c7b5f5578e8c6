using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Fsm;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Akka.Persistence's contract for a snapshot store, on each kind of node.</summary>
[Collection(nameof(SharedNodes))]
public abstract class SnapshotStoreTests(ActorSystem system)
{
    private const long Max = long.MaxValue;

    private readonly Plugins _plugins = Plugins.Add(system);

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Load_GivesTheHighestMatch()
    {
        await SaveFiveAsync();
        (SnapshotSelectionCriteria Criteria, long To, long? Expected)[] cases =
        [
            (SnapshotSelectionCriteria.Latest, Max, 15),
            (SnapshotSelectionCriteria.Latest, 13, 13),
            (SnapshotSelectionCriteria.Latest, 7, null),
            (new(13), Max, 13),
            (new(7), Max, null),
            (new(13, Time(13)), Max, 13),
            (new(Max, Time(13).AddTicks(-1)), Max, 12),
            (new(Max, Time(10)), Max, null),
            (new(Max, Time(13), 13), Max, 13),
            (new(Max, Time(13), 14), Max, null),
            (new(13, DateTime.MaxValue, 0, Time(13)), Max, 13),
            (new(13, DateTime.MaxValue, 0, Time(13).AddTicks(1)), Max, null),
        ];
        foreach ((SnapshotSelectionCriteria criteria, long to, long? expected) in cases)
        {
            SelectedSnapshot? loaded = await _plugins.LoadAsync("a", criteria, to);
            Assert.Equal(expected is { } n ? Metadata(n) : null, loaded?.Metadata);
            Assert.Equal(expected is null ? null : $"s{expected}", loaded?.Snapshot);
            Assert.Equal(DateTimeKind.Utc, loaded?.Metadata.Timestamp.Kind ?? DateTimeKind.Utc);
        }

        Assert.Null(await _plugins.LoadAsync("unknown"));
    }

    [Fact]
    public async Task Delete_ByMetadata_NeedsATimeThatIsNotTooEarly()
    {
        await SaveFiveAsync();

        foreach (SnapshotMetadata metadata in (SnapshotMetadata[])
            [Metadata(12), new("a", 13, DateTime.MinValue), new("a", 14, Time(14).AddSeconds(-2)),
                new("none", 1, Time(1))])
        {
            Assert.Equal(metadata,
                (await _plugins.AskSnapshotsAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(metadata))).Metadata);
        }

        Assert.Equal([15, 14, 11], await StoredAsync());
    }

    [Theory]
    [InlineData(0, new long[] { 15, 14 })]
    [InlineData(-1, new long[] { 15, 14, 13 })]
    [Trait("Speed", "Slow")]
    public async Task Delete_ByCriteria_KeepsLaterOnes(int ticks, long[] left)
    {
        await SaveFiveAsync();

        await _plugins.AskSnapshotsAsync<DeleteSnapshotsSuccess>(
            new DeleteSnapshots("a", new(13, Time(13).AddTicks(ticks))));

        Assert.Equal(left, await StoredAsync());
    }

    [Fact]
    public async Task Save_OfTheSameNumber_Overwrites_AndEchoesItsMetadata()
    {
        SaveSnapshotSuccess[] saved =
            await Task.WhenAll(_plugins.SaveAsync("a", 0, "old", Time(2)), _plugins.SaveAsync("a", 0, "new", Time(1)));

        Assert.Equal([new("a", 0, Time(2)), new("a", 0, Time(1))], saved.Select(success => success.Metadata));
        Assert.Equal(new SelectedSnapshot(saved[1].Metadata, "new"), await _plugins.LoadAsync("a"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task OverlappingSaves_TheLastWins(bool withEvents)
    {
        await Task.WhenAll(Enumerable.Range(0, TestNodes.IsFullSize ? 200 : 40).Select(async round =>
        {
            string id = $"a{round}";
            if (withEvents)
            {
                await _plugins.WriteAsync(id, 1, "event");
            }

            // A first save of several chunks would be overtaken.
            string[] first = [new string('x', round == 0 ? 1 << 20 : 1)];
            await Task.WhenAll(
                ((string[][])[first, ["2"], ["3"], ["4"]]).Select(s => _plugins.SaveAsync(id, withEvents ? 1 : 0, s)));

            IActorRef recovered = _plugins.Start(id);
            Assert.Equal(["4"], await recovered.StateAsync());
            system.Stop(recovered);
        }));
    }

    [Fact]
    public async Task FailedSaves_KeepTheOlderSnapshot_AndTheStoreUsable()
    {
        await _plugins.SaveAsync("a", 1, "good", Time(1));

        for (int i = 0; i < 10; i++)
        {
            var save = new SaveSnapshot(new("a", 1, Time(2)), new Unserializable());
            Assert.IsType<FormatException>((await _plugins.AskSnapshotsAsync<SaveSnapshotFailure>(save)).Cause);
        }

        Assert.Equal("good", (await _plugins.LoadAsync("a"))?.Snapshot);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Snapshots_GoThroughTheirSerializers()
    {
        IActorRef actor = _plugins.Start("other");
        var deliveries = new AtLeastOnceDeliverySnapshot(2, [new(1, actor.Path, "a"), new(2, actor.Path, "b")]);
        var none = new AtLeastOnceDeliverySnapshot(13, []);
        var state = new PersistentFSM.PersistentFSMSnapshot<string>("open", "data", TimeSpan.FromSeconds(3));

        Assert.Equal(new Typed("x as Typed"), await RoundTripAsync(new Typed("x")));
        Assert.Equal(new Named("y as named-ü"), await RoundTripAsync(new Named("y")));
        Assert.Equal(new WithRef(actor), await RoundTripAsync(new WithRef(actor)));
        Assert.Equal(deliveries, await RoundTripAsync(deliveries));
        Assert.Equal(none, await RoundTripAsync(none));
        Assert.Equal(state, await RoundTripAsync(state));
    }

    [Theory]
    [InlineData(10_000)]
    [InlineData(3_000_000)]
    [Trait("Speed", "Slow")]
    public async Task Bytes_ComeBack(int length)
    {
        byte[] state = new byte[length];
        new Random(length).NextBytes(state);

        Assert.True((await RoundTripAsync(state)).SequenceEqual(state));
    }

    [Fact]
    public async Task Actor_RecoversFromItsSnapshot_AndTheEventsAfterIt()
    {
        IActorRef actor = _plugins.Start("a");
        await actor.PersistAsync("1");
        await actor.SnapshotAsync();
        await actor.PersistAsync("2");
        await _plugins.DeleteAsync("a", 1);

        Assert.Equal(["1", "2"], await _plugins.Start("a").StateAsync());
    }

    private static DateTime Time(long n) =>
        new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc).AddMinutes(n).AddTicks(7);

    private static SnapshotMetadata Metadata(long n) => new("a", n, Time(n));

    private Task<SaveSnapshotSuccess[]> SaveFiveAsync() =>
        Task.WhenAll(Enumerable.Range(11, 5).Select(n => _plugins.SaveAsync("a", n, $"s{n}", Time(n))));

    private async Task<List<long>> StoredAsync() =>
        await _plugins.Streams.ListSnapshotsAsync("a", new()).Select(snapshot => snapshot.SequenceNumber).ToListAsync();

    private async Task<T> RoundTripAsync<T>(T state)
        where T : notnull
    {
        await _plugins.SaveAsync("a", 1, state);
        return Assert.IsType<T>((await _plugins.LoadAsync("a"))?.Snapshot);
    }

    public sealed class OnALocalNode(SharedNodes nodes) : SnapshotStoreTests(nodes.Local);

    public sealed class OnAFollower(SharedNodes nodes) : SnapshotStoreTests(nodes.Follower);

    public sealed class WithoutData(SharedNodes nodes) : SnapshotStoreTests(nodes.Dataless);

    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedHost host) : SnapshotStoreTests(host.System), IClassFixture<ConnectedHost>;
}
