using Akka;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Xunit;
using static HarmonyDB.Persistence.Tests.Plugins;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Akka.Persistence's contract for the eight queries, on each kind of node.</summary>
[Collection(nameof(SharedNodes))]
public abstract class QueryTests(ActorSystem system)
{
    private const long Max = long.MaxValue;

    private readonly Plugins _plugins = Add(system);

    private HarmonyReadJournal Queries => _plugins.Queries;

    [Fact]
    public async Task EventsByPersistenceId_GivesOldEventsThenNew_AndEndsAtItsBound()
    {
        await _plugins.WriteAsync("a", 1, "1", "2", "3");
        using Probe<EventEnvelope> events = _plugins.Run(Queries.EventsByPersistenceId("a", 2, 5));
        Assert.Equal("2", Text(await events.TakeAsync(1)));

        await _plugins.WriteAsync("b", 1, "other");
        await _plugins.WriteAsync("a", 4, "4", "5", "6");

        EventEnvelope[] rest = await events.TakeAsync(3);
        Assert.Equal([("a", 3, "3"), ("a", 4, "4"), ("a", 5, "5")],
            rest.Select(e => (e.PersistenceId, (int)e.SequenceNr, $"{e.Event}")));
        Assert.All(rest, e => Assert.True(e.Timestamp > 0));
        await events.CompletedAsync();
    }

    [Fact]
    public async Task CurrentEventsByPersistenceId_KeepsItsBounds_AndSkipsDeletedEvents()
    {
        await _plugins.WriteAsync("a", 1, "1", "2", "3");

        Assert.Equal("1 2 3", await TextAsync(Queries.CurrentEventsByPersistenceId("a", 0, Max)));
        Assert.Equal("1 2", await TextAsync(Queries.CurrentEventsByPersistenceId("a", 0, 2)));
        Assert.Equal("", await TextAsync(Queries.CurrentEventsByPersistenceId("a", 0, 0)));
        Assert.Equal("", await TextAsync(Queries.CurrentEventsByPersistenceId("a", 4, 3)));
        Assert.Equal("", await TextAsync(Queries.EventsByPersistenceId("a", 4, 3)));
        await _plugins.DeleteAsync("a", 2);
        Assert.Equal("3", await TextAsync(Queries.CurrentEventsByPersistenceId("a", 0, Max)));
        await _plugins.DeleteAsync("a", 3);
        foreach ((string id, long to) in ((string, long)[])[("a", Max), ("a", 0), ("unknown", Max), ("unknown", 0)])
        {
            using Probe<EventEnvelope> empty = _plugins.Run(Queries.CurrentEventsByPersistenceId(id, 0, to));
            await empty.CompletedAsync();
        }
    }

    [Fact]
    public async Task CurrentQueries_EndWithTheirLastElement_AndSeeNothingLater()
    {
        // Several pages.
        await _plugins.WriteAsync("a", 1, Enumerable.Range(1, 150).Select(object (_) => Tag(new byte[2000], "red")));
        Probe<EventEnvelope>[] queries =
        [
            _plugins.Run(Queries.CurrentEventsByPersistenceId("a", 0, Max)),
            _plugins.Run(Queries.CurrentEventsByTag("red", Offset.NoOffset())),
            _plugins.Run(Queries.CurrentAllEvents(Offset.NoOffset())),
        ];
        await Task.WhenAll(queries.Select(query => query.TakeAsync(2)));

        await _plugins.WriteAsync("a", 151, Tag("late", "red"));

        foreach (Probe<EventEnvelope> query in queries)
        {
            EventEnvelope[] rest = await query.TakeAsync(148);
            Assert.Equal(Enumerable.Range(3, 148), rest.Select(e => (int)e.SequenceNr));
            Assert.All(rest, e => Assert.True(e.Timestamp > 0));
            await query.CompletedAsync();
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task ByTagAndAll_AreInTheOrderOfCommits_AndResumeAfterAnOffset()
    {
        using Probe<EventEnvelope> red = _plugins.Run(Queries.EventsByTag("red", Offset.NoOffset()));
        using Probe<EventEnvelope> all = _plugins.Run(Queries.AllEvents(Offset.NoOffset()));

        await WriteColorsAsync();

        EventEnvelope[] reds = await red.TakeAsync(3);
        Assert.Equal("b1 a1 b2", Text(reds));
        Assert.Equal(["blue", "red"], reds[1].Tags.Order());
        Assert.Equal("b1 a1 a2 c1 b2", Text(await all.TakeAsync(5)));
        Assert.Equal("b1 a1 b2", await TextAsync(Queries.CurrentEventsByTag("red", Offset.Sequence(0))));
        Assert.Equal("a1", await TextAsync(Queries.CurrentEventsByTag("blue")));
        Assert.Equal("", await TextAsync(Queries.CurrentEventsByTag("re")));
        Assert.Equal("b2", await TextAsync(Queries.CurrentEventsByTag("red", reds[1].Offset)));
        Assert.Equal("b2", await TextAsync(Queries.EventsByTag("red", reds[1].Offset).Take(1)));
        Assert.Equal("a2 c1 b2", await TextAsync(Queries.CurrentAllEvents(reds[1].Offset)));
        Assert.Equal("a2 c1 b2", await TextAsync(Queries.AllEvents(reds[1].Offset).Take(3)));
        Assert.Equal("", await TextAsync(Queries.CurrentAllEvents(Offset.Sequence(Max))));
    }

    [Fact]
    public async Task FromEnd_StartsWithTheLastEvents_WhenTheStreamStarts()
    {
        Source<EventEnvelope, NotUsed> lastTwo = Queries.CurrentEventsByTag("red", new FromEnd(2));
        Assert.Equal("", await TextAsync(lastTwo));
        Assert.Equal("", await TextAsync(Queries.CurrentAllEvents(new FromEnd(2))));
        await WriteColorsAsync();

        Assert.Equal("a1 b2", await TextAsync(lastTwo));
        Assert.Equal("b1 a1 b2", await TextAsync(Queries.CurrentEventsByTag("red", new FromEnd(100))));
        Assert.Equal("c1 b2", await TextAsync(Queries.CurrentAllEvents(new FromEnd(2))));
        using Probe<EventEnvelope> red = _plugins.Run(Queries.EventsByTag("red", new FromEnd(1)));
        using Probe<EventEnvelope> all = _plugins.Run(Queries.AllEvents(new FromEnd(1)));
        Assert.Equal("b2 b2", Text([.. await red.TakeAsync(1), .. await all.TakeAsync(1)]));
        await _plugins.WriteAsync("d", 1, Tag("d1", "red"), Tag("d2", "red"));
        Assert.Equal("d1 d2 d1 d2", Text([.. await red.TakeAsync(2), .. await all.TakeAsync(2)]));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task DeletedAndPurgedEvents_AreInNoQuery()
    {
        await WriteColorsAsync();

        await _plugins.DeleteAsync("b", 1);
        await HarmonyPersistence.Get(system).PurgeAsync("a", _plugins.JournalId);

        Assert.Equal("b2", await TextAsync(Queries.CurrentEventsByTag("red")));
        Assert.Equal("c1 b2", await TextAsync(Queries.CurrentAllEvents()));
        Assert.Equal(["b", "c"], await _plugins.AllAsync(Queries.CurrentPersistenceIds()));
    }

    [Fact]
    public async Task PersistenceIds_GivesEachOnce_AlsoThoseWithOnlyASnapshot()
    {
        await WriteColorsAsync();
        using Probe<string> live = _plugins.Run(Queries.PersistenceIds());
        using Probe<string> current = _plugins.Run(Queries.CurrentPersistenceIds());
        Assert.Equal(["b", "b"], [.. await live.TakeAsync(1), .. await current.TakeAsync(1)]);

        await _plugins.WriteAsync("a", 3, "a3");
        await _plugins.SaveAsync("s", 1, "state");
        await _plugins.WriteAsync("d", 1, "d1");

        Assert.Equal(["a", "c", "s", "d"], await live.TakeAsync(4));
        Assert.Equal(["a", "c"], await current.TakeAsync(2));
        await current.CompletedAsync();
    }

    [Fact]
    public async Task EventAdapters_TagWrites_AndTurnAnEventIntoNoneOrSeveral()
    {
        Plugins plugins = Add(system, WordsAdapter.Settings);

        await plugins.WriteAsync("a", 1, "one two", "three", " ");

        using Probe<EventEnvelope> all = plugins.Run(plugins.Queries.CurrentAllEvents());
        EventEnvelope[] events = await all.TakeAsync(3);
        await all.CompletedAsync();
        Assert.Equal("one/v2 two/v2 three/v2", Text(events));
        Assert.Equal([1, 1, 2], events.Select(e => ((Sequence)e.Offset).Value));
        Assert.Equal("three/v2", await TextAsync(plugins.Queries.CurrentEventsByTag("t")));
        Assert.Equal(Text(events), await TextAsync(plugins.Queries.CurrentEventsByPersistenceId("a", 0, Max)));
    }

    [Fact]
    public async Task BadArgumentsAndForeignData_AreReported()
    {
        await _plugins.Streams.AppendAsync(new("raw", [new(1, "not an event"u8.ToArray())]));

        Assert.Throws<ArgumentException>(() => Queries.AllEvents(Offset.TimeBasedUuid(Guid.NewGuid())));
        Assert.Throws<ArgumentNullException>(() => Queries.EventsByTag(null!));
        Assert.Throws<ArgumentNullException>(() => Queries.EventsByPersistenceId(null!, 0, 1));
        await Assert.ThrowsAsync<UnreadableEventException>(() => TextAsync(Queries.AllEvents()));
        await Assert.ThrowsAsync<UnreadableEventException>(() => _plugins.ReplayAsync("raw"));
    }

    private static string Text(IEnumerable<EventEnvelope> events) => string.Join(' ', events.Select(e => e.Event));

    private async Task<string> TextAsync(Source<EventEnvelope, NotUsed> query) => Text(await _plugins.AllAsync(query));

    private async Task WriteColorsAsync()
    {
        await _plugins.WriteAsync("b", 1, Tag("b1", "red"));
        await _plugins.WriteAsync("a", 1, Tag("a1", "red", "blue"), "a2");
        await _plugins.WriteAsync("c", 1, Tag("c1", "reddish"));
        await _plugins.WriteAsync("b", 2, Tag("b2", "red"));
    }

    public sealed class OnALocalNode(SharedNodes nodes) : QueryTests(nodes.Local);

    public sealed class OnAFollower(SharedNodes nodes) : QueryTests(nodes.Follower);

    public sealed class WithoutData(SharedNodes nodes) : QueryTests(nodes.Dataless);

    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedHost host) : QueryTests(host.System), IClassFixture<ConnectedHost>;
}
