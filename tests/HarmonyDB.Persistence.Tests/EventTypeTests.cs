using System.Runtime.Serialization;
using System.Text.Json;
using Akka.Actor;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Serialization;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The examples and statements of docs/guide/changing-types.md.</summary>
[Trait("Speed", "Slow")]
public sealed class EventTypeTests
{
    [Fact]
    public async Task Adapter_ConvertsForRecoveriesQueriesAndProjections_ButNotSnapshots()
    {
        await using var nodes = new TestNodes();
        var before = new Plugins(await nodes.StartLocalAsync());
        await before.WriteAsync("a", 1, new Paid("ada", 5));
        await before.SaveAsync("b", 1, new Paid("ada", 5));
        await nodes.HostOf(before.System).StopAsync();

        var after = new Plugins(await nodes.StartAsync(akka =>
        {
            akka.WithHarmonyDb(nodes.In("local"));
            akka.WithHarmonyPersistence(
                journalBuilder: journal => journal.AddReadEventAdapter<PaidAdapter>("paid", [typeof(Paid)]));
            return akka.WithHarmonyProjection<Payments>();
        }));

        var converted = new PaymentReceived("ada", 500, "EUR");
        Assert.Equal([converted], await after.Start("a").StateAsync());
        Assert.Equal(converted, Assert.Single(await after.AllAsync(after.Queries.CurrentAllEvents())).Event);
        Assert.Equal(new Paid("ada", 5), (await after.LoadAsync("b"))?.Snapshot);
        var projections = nodes.HostOf(after.System).Services.GetRequiredService<HarmonyProjections>();
        await projections.WaitAsync("payments").WaitAsync(Plugins.Timeout);
        Assert.Equal((true, converted), await projections.ReadModel("payments").Open(Payments.Last).TryGetAsync("a"));
    }

    [Fact]
    public async Task NewSerializer_LeavesOldEventsReadable_ButTheOldProgramCannotReadNewOnes()
    {
        await using var nodes = new TestNodes();
        object[] events = [new PaymentReceived("ada", 1, "EUR"), new PaymentReceived("bob", 2, "EUR")];
        var before = new Plugins(await nodes.StartLocalAsync());
        await before.WriteAsync("a", 1, events[0]);
        await nodes.HostOf(before.System).StopAsync();

        var after = new Plugins(await nodes.StartAsync(akka =>
        {
            akka.WithCustomSerializer("events", [typeof(PaymentReceived)], system => new EventSerializer(system));
            return akka.WithHarmonyDb(nodes.In("local")).WithHarmonyPersistence();
        }));
        await after.WriteAsync("a", 2, events[1]);
        Assert.Equal(events, await after.PayloadsAsync("a"));
        await nodes.HostOf(after.System).StopAsync();

        var rolledBack = new Plugins(await nodes.StartLocalAsync());
        await Assert.ThrowsAsync<UnreadableEventException>(() => rolledBack.PayloadsAsync("a"));
        await nodes.HostOf(rolledBack.System).StopAsync();

        var onlyReading = new Plugins(await nodes.StartAsync(akka => akka
            .WithCustomSerializer("events", [], system => new EventSerializer(system))
            .WithHarmonyDb(nodes.In("local"))
            .WithHarmonyPersistence()));
        Assert.Equal(events, await onlyReading.PayloadsAsync("a"));
        Assert.IsType<NewtonSoftJsonSerializer>(onlyReading.System.Serialization.FindSerializerFor(events[0]));
    }

    public sealed record Paid(string Customer, long Euros);

    public sealed record PaymentReceived(string Customer, long Cents, string Currency);

    public sealed class PaidAdapter : IReadEventAdapter
    {
        public IEventSequence FromJournal(object stored, string manifest) => EventSequence.Single(
            stored is Paid paid ? new PaymentReceived(paid.Customer, paid.Euros * 100, "EUR") : stored);
    }

    public sealed class EventSerializer(ExtendedActorSystem actors) : SerializerWithStringManifest(actors)
    {
        private static readonly Dictionary<string, Type> Types = new() { ["payment-1"] = typeof(PaymentReceived) };

        public override int Identifier => 7001;

        public override string Manifest(object value) => Types.Single(type => type.Value == value.GetType()).Key;

        public override byte[] ToBinary(object value) => JsonSerializer.SerializeToUtf8Bytes(value);

        public override object FromBinary(byte[] bytes, string manifest) => Types.TryGetValue(manifest, out Type? type)
            ? JsonSerializer.Deserialize(bytes, type)!
            : throw new SerializationException($"Unknown event {manifest}.");
    }

    public sealed class Payments() : ReadModelProjection("payments")
    {
        public static readonly DictionaryDefinition<string, PaymentReceived> Last = new("last");

        public override async ValueTask HandleAsync(EventEnvelope e, ICollectionScope model, CancellationToken token) =>
            await model.Open(Last).SetAsync(e.PersistenceId, (PaymentReceived)e.Event, cancellationToken: token);
    }
}
