using Akka.Hosting;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;

namespace HarmonyDB.Samples.Migration;

/// <summary>Akka.Persistence.Sql on PostgreSQL, without the application's event adapters and other settings.</summary>
internal static class SqlPlugins
{
    public const string Journal = "akka.persistence.journal.sql";
    public const string SnapshotStore = "akka.persistence.snapshot-store.sql";

    public static AkkaConfigurationBuilder WithPostgres(
        this AkkaConfigurationBuilder akka, string postgres, SqlLayout? layout = null, bool createsTables = true)
    {
        layout ??= SqlLayout.Read(new(postgres, ""));
        string connection = $"connection-string = {SqlTable.Text(postgres)}, provider-name = PostgreSQL, "
            + $"auto-initialize = {Switch(createsTables)}";
        string events = $$"""
            {{connection}}
            tag-separator = {{SqlTable.Text(layout.Separator)}}
            tag-write-mode = {{layout.TagMode}}
            tag-read-mode = {{(layout.TagMode == TagMode.Csv ? TagMode.Csv : TagMode.TagTable)}}
            delete-compatibility-mode = {{Switch(layout.KeepsMetadata)}}
            default {
              {{layout.Journal.SchemaHocon}}
              journal { use-writer-uuid-column = {{Switch(layout.HasWriter)}}, {{layout.Journal.Hocon}} }
              {{(layout.Tags is null ? "" : $"tag {{ {layout.Tags.Hocon} }}")}}
              {{(layout.Metadata is null ? "" : $"metadata {{ {layout.Metadata.Hocon} }}")}}
            }
            """;
        string snapshots = layout.Snapshots is { } table
            ? $"default {{ {table.SchemaHocon}\n snapshot {{ {table.Hocon} }} }}"
            : "";
        string settings = $$"""
            akka.persistence {
              journal { plugin = {{Journal}}, sql { {{events}} } }
              snapshot-store.plugin = {{SnapshotStore}}
              snapshot-store.sql {
                {{connection}}
                {{snapshots}}
              }
              query.journal.sql {
                {{events}}
                write-plugin = {{Journal}}
                journal-sequence-retrieval.ask-timeout = 60s
              }
            }
            """;
        return akka
            .AddHocon(settings, HoconAddMode.Prepend)
            .AddHocon(SqlPersistence.DefaultConfiguration, HoconAddMode.Append);
    }

    private static string Switch(bool isOn) => isOn ? "true" : "false";
}
