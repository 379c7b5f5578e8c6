using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Hosting;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Several event adapters that apply to one event.</summary>
[Trait("Speed", "Slow")]
public sealed class AdapterTests
{
    public interface IEvent;

    public interface IAudited;

    [Fact]
    public Task ReadAdapter_OfOneType_LeavesTheTaggerOn() => CheckAsync(
        journal => journal.AddWriteEventAdapter<Tagger>("tags", [typeof(IEvent)])
            .AddReadEventAdapter<ToppedAdapter>("topped", [typeof(Topped)]),
        ["Credited { Cents = 300 } wallet", "Gifted { Tens = 1 } wallet", "Credited { Cents = 5 } wallet"]);

    [Fact]
    public Task TwoReadAdapters_OfOneBinding_GiveEachEventOnce() => CheckAsync(
        journal => journal.AddWriteEventAdapter<Tagger>("tags", [typeof(IEvent)])
            .AddReadEventAdapter<ToppedAdapter>("topped", [typeof(IEvent)])
            .AddReadEventAdapter<GiftedAdapter>("gifted", [typeof(IEvent)]),
        ["Credited { Cents = 300 } wallet", "Credited { Cents = 1000 } wallet", "Credited { Cents = 5 } wallet"]);

    [Fact]
    public Task TwoTaggers_BothTag_AndLeaveAReadAdapterOn() => CheckAsync(
        journal => journal.AddWriteEventAdapter<Tagger>("tags", [typeof(IEvent)])
            .AddWriteEventAdapter<Auditor>("audit", [typeof(IAudited), typeof(Topped)])
            .AddReadEventAdapter<ToppedAdapter>("topped", [typeof(IEvent)]),
        ["Credited { Cents = 300 } audit,wallet", "Gifted { Tens = 1 } audit,wallet", "Credited { Cents = 5 } wallet"]);

    [Fact]
    public Task AdaptersThatReturnNothingForOtherEvents_KeepTheirMeaning() => CheckAsync(
        journal => journal.AddReadEventAdapter<Only<Topped>>("topped", [typeof(IEvent)])
            .AddReadEventAdapter<Only<Gifted>>("gifted", [typeof(IEvent)]),
        ["Topped { Euros = 3 } ", "Gifted { Tens = 1 } "]);

    [Fact]
    public Task TwoReadAdapters_ThatAmendAnEvent_GiveItOnceWithBothChanges() => CheckAsync(
        journal => journal.AddReadEventAdapter<Adder<Topped>>("one", [typeof(IEvent)])
            .AddReadEventAdapter<Adder<Gifted>>("two", [typeof(IEvent)]),
        ["Topped { Euros = 3 } ", "Gifted { Tens = 1 } ", "Credited { Cents = 7 } "]);

    [Fact]
    public Task GeneralAdapter_DoesNotDropWhatASpecificOneReturns() => CheckAsync(
        journal => journal.AddReadEventAdapter<Only<Gifted>>("gifted", [typeof(Gifted)])
            .AddReadEventAdapter<Only<Topped>>("topped", [typeof(IEvent)]),
        ["Topped { Euros = 3 } ", "Gifted { Tens = 1 } "]);

    [Fact]
    public void ConvertedEvent_HasTheManifestOfItsConverter()
    {
        var adapter = new CombinedAdapter(
            [new(typeof(Topped), [new Writer("tagged", false)]), new(typeof(IEvent), [new Writer("cents", true)])]);

        Assert.Equal("cents", adapter.Manifest(new Topped(3)));
    }

    [Fact]
    public async Task TwoWriteAdapters_OfOneBinding_FailTheStart()
    {
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => CheckAsync(
            journal => journal.AddWriteEventAdapter<Tagger>("tags", [typeof(IEvent)])
                .AddWriteEventAdapter<Auditor>("audit", [typeof(IEvent)]),
            []));

        Assert.Matches(
            "\"tags\" and \"audit\"|\"audit\" and \"tags\"", Assert.IsType<ConfigurationException>(failure).Message);
    }

    // Persists the events and appends them in a transaction, and reads both in every way.
    private static async Task CheckAsync(Action<AkkaPersistenceJournalBuilder> adapters, string[] expected)
    {
        await using var nodes = new TestNodes();
        var plugins = new Plugins(await nodes.StartAsync(akka =>
            akka.WithHarmonyDb(nodes.In("data")).WithHarmonyCollections()
                .WithHarmonyPersistence(journalBuilder: adapters)));
        IServiceProvider services = nodes.HostOf(plugins.System).Services;
        var collections = services.GetRequiredService<HarmonyCollections>();
        var events = services.GetRequiredService<HarmonyEvents>();
        IActorRef actor = plugins.Start("actor");
        foreach (object e in (object[])[new Topped(3), new Gifted(1), new Credited(5)])
        {
            await actor.PersistAsync(e);
            await collections.TransactAsync(async scope => await events.In(scope).AppendAsync("stream", e));
        }

        foreach (string id in (string[])["actor", "stream"])
        {
            Assert.Equal(
                expected, Show(await plugins.AllAsync(plugins.Queries.CurrentEventsByPersistenceId(id, 0, 9))));
            Assert.Equal(
                expected, Show(await collections.TransactAsync(scope => events.In(scope).ReadAsync(id).AsTask())));
            Assert.Equal(
                expected.Select(line => line[..line.LastIndexOf(' ')]),
                (await plugins.Start(id).StateAsync()).Select(e => $"{e}"));
        }

        static IEnumerable<string> Show(IEnumerable<EventEnvelope> all) =>
            all.Select(each => $"{each.Event} {string.Join(',', each.Tags.Order(StringComparer.Ordinal))}");
    }

    public sealed record Topped(long Euros) : IEvent;

    public sealed record Gifted(long Tens) : IEvent, IAudited;

    public sealed record Credited(long Cents) : IEvent;

    public sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => new Tagged(evt, ["wallet"]);
    }

    public sealed class Auditor : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => new Tagged(evt, ["audit"]);
    }

    public sealed class ToppedAdapter : IReadEventAdapter
    {
        public IEventSequence FromJournal(object evt, string manifest) =>
            EventSequence.Single(evt is Topped old ? new Credited(old.Euros * 100) : evt);
    }

    public sealed class GiftedAdapter : IReadEventAdapter
    {
        public IEventSequence FromJournal(object evt, string manifest) =>
            EventSequence.Single(evt is Gifted old ? new Credited(old.Tens * 1000) : evt);
    }

    // The type argument only makes two adapters of it.
    public sealed class Adder<T> : IReadEventAdapter
    {
        public IEventSequence FromJournal(object evt, string manifest) =>
            EventSequence.Single(evt is Credited old ? old with { Cents = old.Cents + 1 } : evt);
    }

    public sealed class Writer(string manifest, bool converts) : IWriteEventAdapter
    {
        public string Manifest(object evt) => manifest;

        public object ToJournal(object evt) => converts ? new Credited(300) : new Tagged(evt, ["wallet"]);
    }

    public sealed class Only<T> : IReadEventAdapter
    {
        public IEventSequence FromJournal(object evt, string manifest) =>
            evt is T ? EventSequence.Single(evt) : EventSequence.Empty;
    }
}
