using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Serialization;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The plugins in an ActorSystem that is set up in HOCON, without Akka.Hosting.</summary>
[Trait("Speed", "Slow")]
public sealed class PlainSystemTests
{
    [Theory]
    [InlineData("harmony")]
    [InlineData("bare")]
    public async Task Sections_HaveTheManualsDefaults_AndUseTheSerializerOfObject(string identifier)
    {
        await using var nodes = new TestNodes();
        ActorSystem system = Start(nodes, $$"""
            akka.actor.serializers.own = "{{typeof(OwnSerializer).AssemblyQualifiedName}}"
            akka.actor.serialization-bindings { "System.Object" = own }
            akka.persistence.journal.bare.class = "{{typeof(HarmonyJournal).AssemblyQualifiedName}}"
            akka.persistence.snapshot-store.bare.class = "{{typeof(HarmonySnapshotStore).AssemblyQualifiedName}}"
            """);
        try
        {
            var plugins = new Plugins(system, identifier);
            await plugins.WriteAsync("a", 1, new Version(1, 2));
            await plugins.SaveAsync("a", 1, new Uri("urn:state"));

            StoredEvent stored = Assert.Single(await plugins.Streams.ReadAsync(new()).SingleAsync());
            StreamSnapshot? snapshot = await plugins.Streams.LoadSnapshotAsync("a", new());
            Assert.Equal(OwnSerializer.Id, StoredPayload.Decode(stored.Data).SerializerId);
            Assert.Equal(OwnSerializer.Id, StoredPayload.Decode(snapshot!.Data).SerializerId);

            Config all = system.Settings.Config;
            Config journal = all.GetConfig(plugins.JournalId)
                .WithFallback(all.GetConfig("akka.persistence.journal-plugin-fallback"));
            Config snapshots = all.GetConfig(plugins.SnapshotStoreId)
                .WithFallback(all.GetConfig("akka.persistence.snapshot-store-plugin-fallback"));
            string[] breaker =
                ["circuit-breaker.call-timeout", "circuit-breaker.max-failures", "circuit-breaker.reset-timeout"];
            Assert.Equal(
                ["20d", "2147483647", "1s", "20d", "off"],
                breaker.Concat(["recovery-event-timeout", "replay-filter.mode"]).Select(key => journal.GetString(key)));
            Assert.Equal(
                ["20d", "2147483647", "1s", "false"],
                breaker.Append("snapshot-is-optional").Select(key => snapshots.GetString(key)));
            Assert.Equal(60, PluginSettings.From(system, plugins.JournalId).CallTimeout.TotalSeconds);
            Assert.Equal(120, PluginSettings.From(system, plugins.SnapshotStoreId).CallTimeout.TotalSeconds);
        }
        finally
        {
            await system.Terminate();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Snapshots_SavedInPostStop_SurviveAGracefulStop(bool usesHosting)
    {
        await using var nodes = new TestNodes();
        var plugins = new Plugins(usesHosting ? await nodes.StartLocalAsync() : Start(nodes));
        string[] ids = [.. Enumerable.Range(0, 20).Select(i => $"a{i}")];
        await Task.WhenAll(ids.Select(async id =>
        {
            IActorRef actor = plugins.Start(id);
            await actor.PersistAsync("event");
            await actor.Ask(new Recorder.SaveAtStop(), Plugins.Timeout);
        }));

        await (usesHosting ? nodes.HostOf(plugins.System).StopAsync() : plugins.System.Terminate());

        plugins = new Plugins(usesHosting ? await nodes.StartLocalAsync() : Start(nodes));
        SelectedSnapshot?[] snapshots = await Task.WhenAll(ids.Select(id => plugins.LoadAsync(id)));
        await plugins.System.Terminate();
        Assert.All(snapshots, Assert.NotNull);
    }

    private static ActorSystem Start(TestNodes nodes, string hocon = "") => ActorSystem.Create("shop", $$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        harmony { data-dir = {{HoconPath.Quote($"{nodes.Root}/plain")}}, {{TestNodes.Settings}} }
        akka.extensions = ["HarmonyDB.Persistence.HarmonyPersistenceProvider, HarmonyDB.Persistence"]
        akka.persistence.journal.plugin = "{{HarmonyPersistence.JournalId}}"
        akka.persistence.snapshot-store.plugin = "{{HarmonyPersistence.SnapshotStoreId}}"
        {{hocon}}
        """);

    public sealed class OwnSerializer(ExtendedActorSystem system) : NewtonSoftJsonSerializer(system)
    {
        public const int Id = 7003;

        public override int Identifier => Id;
    }
}
