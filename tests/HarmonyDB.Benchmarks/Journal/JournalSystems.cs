using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Sql;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>The ActorSystems of one journal under test, in this process.</summary>
internal sealed class JournalSystems(IReadOnlyList<ActorSystem> systems, string? directory) : IAsyncDisposable
{
    private const string Logging = "akka { loglevel = ERROR, stdout-loglevel = ERROR }";

    public IReadOnlyList<ActorSystem> Systems => systems;

    /// <summary>The first node's database.</summary>
    public IHarmonyDb Database => HarmonyDb.Connect(systems[0]).WithTimeout(TimeSpan.FromMinutes(1));

    /// <summary>Starts a new HarmonyDB with its default settings.</summary>
    public static async Task<JournalSystems> HarmonyAsync(int nodes, string parent)
    {
        string root = Directory.CreateDirectory(Path.Combine(parent, $"harmony-journal-{Guid.NewGuid():N}")).FullName;
        IEnumerable<string> members = FreePorts.Take(nodes)
            .Select((port, i) => $"{{ name = n{i}, raft-address = \"127.0.0.1:{port}\" }}");
        string cluster = $"harmony.cluster.members = [{string.Join(", ", members)}]";
        ActorSystem[] systems = await Task.WhenAll(Enumerable.Range(0, nodes).Select(i => Task.Run(() =>
        {
            ActorSystem system = HarmonyConfig.CreateActorSystem(HarmonyConfig.Parse($$"""
                {{Logging}}
                {{cluster}}
                harmony { name = n{{i}}, data-dir = "{{root}}/n{{i}}" }
                akka.persistence.journal.plugin = "{{HarmonyPersistence.JournalId}}"
                akka.persistence.snapshot-store.plugin = "{{HarmonyPersistence.SnapshotStoreId}}"
                """));
            HarmonyPersistence.Get(system);
            return system;
        })));
        return new JournalSystems(systems, root);
    }

    /// <summary>Starts Akka.Persistence.Sql with its default settings.</summary>
    public static JournalSystems Sql(PostgresServer server)
    {
        string connection =
            $"connection-string = \"{server.ConnectionString}\", provider-name = PostgreSQL, auto-initialize = true";
        Config config = ConfigurationFactory.ParseString($$"""
            {{Logging}}
            akka.persistence {
              journal { plugin = "akka.persistence.journal.sql", sql { {{connection}} } }
              snapshot-store { plugin = "akka.persistence.snapshot-store.sql", sql { {{connection}} } }
            }
            """);
        return new JournalSystems(
            [ActorSystem.Create("sql", config.WithFallback(SqlPersistence.DefaultConfiguration))], null);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(systems.Select(system => system.Terminate()));
        if (directory is not null)
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
