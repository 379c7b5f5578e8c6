using System.Text.Json;
using Akka.Hosting;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;

namespace HarmonyDB.Samples.Migration;

/// <summary>Akka.Persistence.Sql on PostgreSQL, with its default tables. It creates those that are missing.</summary>
internal static class SqlPlugins
{
    public const string Journal = "akka.persistence.journal.sql";
    public const string SnapshotStore = "akka.persistence.snapshot-store.sql";

    public static AkkaConfigurationBuilder WithPostgres(
        this AkkaConfigurationBuilder akka, string postgres, TagMode tags = TagMode.TagTable)
    {
        string connection = $"connection-string = {JsonSerializer.Serialize(postgres)}, provider-name = PostgreSQL";
        string settings = $$"""
            akka.persistence {
              journal { plugin = {{Journal}}, sql { {{connection}}, tag-write-mode = {{tags}} } }
              snapshot-store { plugin = {{SnapshotStore}}, sql { {{connection}} } }
              query.journal.sql {
                {{connection}}
                write-plugin = {{Journal}}
                tag-read-mode = {{tags}}
                journal-sequence-retrieval.ask-timeout = 60s
              }
            }
            """;
        return akka
            .AddHocon(settings, HoconAddMode.Prepend)
            .AddHocon(SqlPersistence.DefaultConfiguration, HoconAddMode.Append);
    }
}
