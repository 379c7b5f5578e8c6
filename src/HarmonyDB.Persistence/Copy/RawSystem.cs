using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Persistence.Query;
using Akka.Serialization;

namespace HarmonyDB.Persistence;

/// <summary>
/// Akka.Persistence has no call that reads stored bytes. So a copy runs the source's plugins a second time, in a local
/// ActorSystem whose serializers return a <see cref="RawPayload"/> for whatever they are asked to deserialize.
/// </summary>
internal static class RawSystem
{
    private const string ReadJournals = "akka.persistence.query.journal";

    // Akka.NET's modules, such as Cluster Sharding, add serializers only when they start. Their ids are below this.
    private const int AkkaSerializerIds = 100;

    /// <summary>Starts it with the settings of another system, but without its extensions, remoting or logs.</summary>
    public static ActorSystem Start(ActorSystem original, string journalPluginId)
    {
        Config config = ConfigurationFactory.ParseString($$"""
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              log-config-on-start = off
              log-serializer-override-on-start = off
              loggers = ["Akka.Event.DefaultLogger, Akka"]
              extensions = ["{{typeof(PersistenceQueryProvider).AssemblyQualifiedName}}"]
              actor.provider = local
              coordinated-shutdown { exit-clr = off, run-by-clr-shutdown-hook = off }
              persistence.journal.auto-start-journals = ["{{journalPluginId}}"]
              persistence.snapshot-store.auto-start-snapshot-stores = ["akka.persistence.no-snapshot-store"]
            }
            """).WithFallback(original.Settings.Config);
        BootstrapSetup bootstrap =
            BootstrapSetup.Create().WithConfig(config).WithActorRefProvider(ProviderSelection.Local.Instance);
        IEnumerable<int> configured = SerializersOf((ExtendedActorSystem)original).Select(each => each.Identifier);
        int[] ids = [.. configured.Union(Enumerable.Range(0, AkkaSerializerIds))];
        var serializers = SerializationSetup.Create(system =>
            [.. ids.Select(id => SerializerDetails.Create($"raw-{id}", new RawSerializer(system, id), []))]);
        return ActorSystem.Create(original.Name, original.Settings.Setup.And(bootstrap).And(serializers));
    }

    /// <summary>The same read journal in the raw system; null if the given one is not that of a section.</summary>
    public static IReadJournal? Counterpart(
        ActorSystem raw, ActorSystem original, IReadJournal queries, string journalPluginId)
    {
        Type type = queries.GetType();
        foreach (string name in KeysOf(original.Settings.Config.GetConfig(ReadJournals)))
        {
            string id = $"{ReadJournals}.{name}";
            Config section = original.Settings.Config.GetConfig(id);
            if (section.GetString("write-plugin", "") is var plugin
                && (plugin is "" or null || plugin == journalPluginId)
                && Type.GetType(section.GetString("class", "") ?? "")?.Assembly == type.Assembly
                && ReferenceEquals(PersistenceQuery.Get(original).ReadJournalFor(type, id), queries))
            {
                return PersistenceQuery.Get(raw).ReadJournalFor(type, id);
            }
        }

        return null;
    }

    private static string[] KeysOf(Config? section) =>
        section is { IsEmpty: false } ? [.. section.AsEnumerable().Select(pair => pair.Key)] : [];

    // Akka.NET does not list a system's serializers, so they are created again to learn their ids.
    private static IEnumerable<Serializer> SerializersOf(ExtendedActorSystem system)
    {
        Config actor = system.Settings.Config.GetConfig("akka.actor");
        foreach ((string name, HoconValue value) in actor.GetConfig("serializers").AsEnumerable())
        {
            if (Type.GetType(value.GetString()) is { } type)
            {
                Config settings = actor.GetConfig($"serialization-settings.{name}");
                object[] arguments = settings.IsNullOrEmpty() ? [system] : [system, settings];
                yield return (Serializer)Activator.CreateInstance(type, arguments)!;
            }
        }

        if (system.Settings.Setup.Get<SerializationSetup>() is { HasValue: true } setup)
        {
            foreach (SerializerDetails details in setup.Value.CreateSerializers(system))
            {
                yield return details.Serializer;
            }
        }
    }

    // No type is bound to it, so it is only asked to read.
    private sealed class RawSerializer(ExtendedActorSystem system, int id) : SerializerWithStringManifest(system)
    {
        public override int Identifier => id;

        public override object FromBinary(byte[] bytes, string manifest) => new RawPayload(id, manifest ?? "", bytes);

        public override string Manifest(object o) => ((RawPayload)o).SerializerManifest;

        public override byte[] ToBinary(object obj) => ((RawPayload)obj).Bytes.ToArray();
    }
}
