using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Fsm;
using HarmonyDB.Client;
using Xunit;
using static HarmonyDB.Persistence.Tests.Plugins;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Akka.Persistence's contract for a journal, on each kind of node.</summary>
[Collection(nameof(SharedNodes))]
public abstract class JournalTests(ActorSystem system)
{
    private const long Max = long.MaxValue;

    private readonly Plugins _plugins = Add(system);

    [Fact]
    public async Task Replay_KeepsItsBoundsAndItsMaximum()
    {
        await WriteFiveAsync();
        (long From, long To, long Max, string Expected)[] cases =
        [
            (1, Max, Max, "12345"), (0, Max, Max, "12345"), (3, Max, Max, "345"), (1, 3, Max, "123"),
            (1, Max, 3, "123"),
            (2, 3, Max, "23"), (2, 5, 2, "23"), (2, 2, Max, "2"), (2, 4, 1, "2"), (2, 4, 0, ""), (3, 2, Max, ""),
        ];
        foreach ((long from, long to, long max, string expected) in cases)
        {
            Assert.Equal((expected, 5), await NumbersAsync("a", from, to, max));
        }

        Assert.Equal(("", 0), await NumbersAsync("unknown"));
    }

    [Theory]
    [InlineData(0, "12345")]
    [InlineData(3, "45")]
    [InlineData(4, "5")]
    [InlineData(Max, "")]
    public async Task Delete_KeepsTheHighestNumber_AndLaterEvents(long to, string left)
    {
        await WriteFiveAsync();

        await _plugins.DeleteAsync("a", to);
        await _plugins.DeleteAsync("a", to);

        Assert.Equal((left, 5), await NumbersAsync("a"));
        await _plugins.WriteAsync("a", 6, "6");
        Assert.Equal((left + "6", 6), await NumbersAsync("a"));
    }

    [Fact]
    public async Task Event_ComesBackWithItsMetadata_AndWithoutSenderOrTags()
    {
        IActorRef actor = _plugins.Start("other");
        long before = DateTime.UtcNow.Ticks;

        await _plugins.SendAsync(
            new(new Persistent(Tag(new WithRef(actor), "red"), 1, "a", "v1", sender: actor, writerGuid: Writer)),
            new(new Persistent("copied", 2, "a", manifest: null, writerGuid: "writer 2")));

        List<IPersistentRepresentation> events = (await _plugins.ReplayAsync("a")).Events;
        Assert.Equal(
            [(new WithRef(actor), "a", "v1", Writer, null), ("copied", "a", "", "writer 2", null)],
            events.Select(e => (e.Payload, e.PersistenceId, e.Manifest, e.WriterGuid, (IActorRef?)e.Sender)));
        Assert.All(events, e => Assert.InRange(e.Timestamp, before, DateTime.UtcNow.Ticks));
    }

    [Fact]
    public async Task Events_GoThroughTheirSerializers()
    {
        var change = new PersistentFSM.StateChangeEvent("open", TimeSpan.FromSeconds(3));

        await _plugins.WriteAsync("a", 1, new Typed("x"), new Named("y"), change, Array.Empty<byte>());

        object[] read = await _plugins.PayloadsAsync("a");
        Assert.Equal([new Typed("x as Typed"), new Named("y as named-ü")], read[..2]);
        var changed = Assert.IsType<PersistentFSM.StateChangeEvent>(read[2]);
        Assert.Equal((change.StateIdentifier, change.Timeout), (changed.StateIdentifier, changed.Timeout));
        Assert.Empty(Assert.IsType<byte[]>(read[3]));
    }

    [Fact]
    public async Task BadWrites_AreRejectedWhole_AndTheOthersOfTheCallAreStored()
    {
        object[] responses = await _plugins.SendAsync(
            Atomic("a", 1, "1"),
            Atomic("a", 2, "2", new Unserializable()),
            Atomic("a", 4, "4"),
            Atomic("a", 5, "5", Tag("6", new string('t', 1025))),
            Atomic("a", 7, "7"));

        Assert.Equal(
            [null, typeof(FormatException), typeof(FormatException), null, typeof(InvalidRequestException),
                typeof(InvalidRequestException), null],
            responses.Select(
                response => response is WriteMessageSuccess ? null : ((WriteMessageRejected)response).Cause.GetType()));
        Assert.Equal(("147", 7), await NumbersAsync("a"));
    }

    [Fact]
    public async Task Call_WithoutWrites_Succeeds() => Assert.Empty(await _plugins.SendAsync());

    [Fact]
    public async Task Id_ThatIsAPrefixOfAnother_HasItsOwnEvents()
    {
        string[] ids = ["a", "a\0", "a/", "aa", "/sharding/ä"];
        await _plugins.SendAsync([.. ids.Select(id => Atomic(id, 1, id))]);

        await _plugins.DeleteAsync("a", Max);

        foreach (string id in ids[1..])
        {
            Assert.Equal([id], await _plugins.PayloadsAsync(id));
        }
    }

    [Fact]
    public async Task Recovery_WaitsForTheWriteOfAnEarlierIncarnation()
    {
        Task write = _plugins.WriteAsync("a", 1, new byte[1 << 20], "2");

        Assert.Equal(("12", 2), await NumbersAsync("a"));
        await write;
    }

    [Fact]
    public async Task StaleWriter_IsFenced_AlsoAfterARejection()
    {
        IActorRef stale = _plugins.Start("a");
        await stale.PersistAsync("1");
        await _plugins.Start("a").PersistAsync("2");

        await Assert.ThrowsAsync<WriterConflictException>(() => stale.PersistAsync(new Unserializable()));

        await stale.WatchAsync().WaitAsync(Plugins.Timeout);
        Assert.Equal(["1", "2"], await _plugins.Start("a").StateAsync());
    }

    [Fact]
    public async Task Writer_WhoseIdWasPurged_IsFenced_AlsoAtTheSameNumber()
    {
        (IActorRef first, IActorRef second) = (_plugins.Start("a"), _plugins.Start("b"));
        await Task.WhenAll(first.PersistAsync("old"), second.PersistAsync("old"));
        await Task.WhenAll(_plugins.Streams.PurgeAsync("a"), _plugins.Streams.PurgeAsync("b"));
        await _plugins.Start("b").PersistAsync("new");

        await Assert.ThrowsAsync<WriterConflictException>(() => first.PersistAsync("2"));
        await Assert.ThrowsAsync<WriterConflictException>(() => second.PersistAsync("2"));
    }

    [Fact]
    public async Task Writer_ContinuesFromASnapshotAheadOfAnEmptyJournal_AndAfterDeletingAll()
    {
        await _plugins.SaveAsync("a", 42, new object[] { "kept" });
        IActorRef actor = _plugins.Start("a");

        Assert.Equal(43, await actor.PersistAsync("43"));
        await actor.Ask<DeleteMessagesSuccess>(new Recorder.DeleteAll(), Plugins.Timeout);
        Assert.Equal(44, await actor.PersistAsync("44"));
    }

    [Fact]
    public async Task UnreadableEvent_IsNamedByARecoveryAndAQuery()
    {
        await _plugins.WriteAsync("other", 1, "1");
        await _plugins.Streams.AppendAsync(
            new("a", [new StreamEvent(7, new StoredPayload(404, "", default).Encode())]));

        UnreadableEventException[] failures =
        [
            await Assert.ThrowsAsync<UnreadableEventException>(() => _plugins.ReplayAsync("a")),
            await Assert.ThrowsAsync<UnreadableEventException>(
                () => _plugins.AllAsync(_plugins.Queries.CurrentAllEvents())),
        ];

        Assert.All(
            failures, e => Assert.StartsWith("Event 7 of \"a\" at offset 2", e.Message, StringComparison.Ordinal));
    }

    [Fact]
    public async Task RejectedNumber_CannotBeUsedByAnotherWriter()
    {
        (IActorRef first, IActorRef second) = (_plugins.Start("a"), _plugins.Start("a"));
        await second.StateAsync();
        await Assert.ThrowsAsync<FormatException>(() => first.PersistAsync(new Unserializable()));

        await Assert.ThrowsAsync<WriterConflictException>(() => second.PersistAsync("of the second"));

        Assert.Equal(2, await first.PersistAsync("of the first"));
        Assert.Equal(["of the first"], await _plugins.PayloadsAsync("a"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task ConflictsAndAdapterFailures_DoNotOpenABreakerThatIsOn()
    {
        Plugins plugins = Add(
            system,
            "circuit-breaker { max-failures = 2, reset-timeout = 1h }\nreplay-filter.mode = fail\n"
            + WordsAdapter.Settings);
        await plugins.WriteAsync("a", 1, "first");

        object[][] conflicts =
            await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => plugins.SendAsync(Atomic("a", 1, "x"))));
        object[][] failures =
            await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => plugins.SendAsync(Atomic("b", 1, "throw"))));

        Assert.All(conflicts, r => Assert.IsType<WriterConflictException>(((WriteMessageFailure)r[0]).Cause));
        Assert.All(failures, r => Assert.IsType<FormatException>(((WriteMessageFailure)r[0]).Cause));
        Assert.Equal(2, await plugins.Start("a").PersistAsync("second"));
        Assert.Equal(["first/v2", "second/v2"], await plugins.PayloadsAsync("a"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task PersistAll_OfSeveralRequests_IsStored()
    {
        byte[][] events = [.. Enumerable.Range(0, 1000).Select(i => Enumerable.Repeat((byte)i, 3000).ToArray())];

        await _plugins.WriteAsync("a", 1, events);

        Assert.True(
            events.Zip(await _plugins.PayloadsAsync("a")).Count(e => e.First.SequenceEqual((byte[])e.Second)) == 1000);
    }

    private Task<object[]> WriteFiveAsync() =>
        _plugins.SendAsync(Atomic("a", 1, "1"), Atomic("a", 2, "2"), Atomic("a", 3, "3"), Atomic("a", 4, "4", "5"));

    private async Task<(string Numbers, long Highest)> NumbersAsync(
        string id, long from = 1, long to = Max, long max = Max)
    {
        (List<IPersistentRepresentation> events, long highest) = await _plugins.ReplayAsync(id, from, to, max);
        Assert.All(events.Where(e => e.Payload is string), e => Assert.Equal($"{e.SequenceNr}", e.Payload));
        return (string.Concat(events.Select(e => e.SequenceNr)), highest);
    }

    public sealed class OnALocalNode(SharedNodes nodes) : JournalTests(nodes.Local);

    public sealed class OnAFollower(SharedNodes nodes) : JournalTests(nodes.Follower);

    public sealed class WithoutData(SharedNodes nodes) : JournalTests(nodes.Dataless);

    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedHost host) : JournalTests(host.System), IClassFixture<ConnectedHost>;
}
