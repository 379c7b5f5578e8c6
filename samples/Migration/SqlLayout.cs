using Akka.Configuration;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;
using HarmonyDB.Configuration;

namespace HarmonyDB.Samples.Migration;

/// <summary>The settings of Akka.Persistence.Sql that decide what is stored, and where.</summary>
internal sealed record SqlLayout(SqlTable Journal, SqlTable? Tags, SqlTable? Metadata, SqlTable? Snapshots)
{
    /// <summary>Whether the journal has a column with tags.</summary>
    public bool HasCsv { get; init; }

    public bool HasWriter { get; init; }

    public bool KeepsMetadata { get; init; }

    public TagMode TagMode { get; init; }

    /// <summary>The setting tag-separator; null if the application's file does not have it.</summary>
    public string? GivenSeparator { get; init; }

    public string Separator => GivenSeparator ?? ";";

    /// <summary>Whether rows without a serializer's id are read by another one than Akka.NET's default.</summary>
    public bool HasOwnSerializer { get; init; }

    /// <summary>Reads them, and stops at those that the tool cannot follow.</summary>
    public static SqlLayout Read(MoveOptions options)
    {
        Config file = options.ConfigFile is null ? Config.Empty : HarmonyConfig.Load(options.ConfigFile);
        (string journalPath, string snapshotPath) = (PathOf("journal"), PathOf("snapshot-store"));
        if (options.Plugin is not (null or "sql") && !file.HasPath($"akka.persistence.journal.{options.Plugin}"))
        {
            throw new InvalidOperationException($"The file of --config has no journal {options.Plugin}.");
        }

        Config journal = Section(file, journalPath, SqlPlugins.Journal);
        Config snapshots = Section(file, snapshotPath, SqlPlugins.SnapshotStore);
        string given = PlaceOf(options.Postgres)!;
        string configured = PlaceOf(journal.GetString("connection-string")) ?? given;
        Console.Write(configured == given ? "" : $"This run uses {given}, and {journalPath} has {configured}.\n");
        if ((PlaceOf(snapshots.GetString("connection-string")) ?? configured) != configured)
        {
            throw new InvalidOperationException(
                $"{snapshotPath}.connection-string is not the journal's. The tool needs both tables in one database.");
        }

        if (file.GetString("akka.persistence.snapshot-store.plugin") is [_, ..] other && !IsSql(other)
            && !other.Contains("harmony", StringComparison.Ordinal))
        {
            Console.WriteLine($"Not copied: the snapshots of {other}, which is another plugin.");
        }

        TagMode mode = Enum.TryParse(journal.GetString("tag-write-mode"), ignoreCase: true, out TagMode parsed)
            ? parsed
            : throw new InvalidOperationException($"{journalPath}.tag-write-mode must be Csv, TagTable or Both.");
        return new(Table(journal, "journal"), Table(journal, "tag"), Table(journal, "metadata"), Table(snapshots))
        {
            TagMode = mode,
            HasWriter = Mapping(journal).GetBoolean("journal.use-writer-uuid-column"),
            KeepsMetadata = journal.GetBoolean("delete-compatibility-mode"),
            GivenSeparator = file.GetString($"{journalPath}.tag-separator"),
            HasOwnSerializer = new[] { journal, snapshots }.Any(s => s.GetString("serializer") is not (null or "json")),
        };

        // A journal without a snapshot store of its own shares the default one.
        string PathOf(string kind) =>
            $"akka.persistence.{kind}.{options.Plugin}" is var own && options.Plugin != null && file.HasPath(own) ? own
            : file.GetString($"akka.persistence.{kind}.plugin") is [_, ..] path && IsSql(path) ? path
            : $"akka.persistence.{kind}.sql";

        bool IsSql(string path) =>
            path.EndsWith(".sql", StringComparison.Ordinal) || file.HasPath($"{path}.provider-name");
    }

    private static string? PlaceOf(string? connection) =>
        connection is [_, ..] && new Npgsql.NpgsqlConnectionStringBuilder(connection) is var parts
            ? $"{parts.Host}:{parts.Port}/{parts.Database}/{parts.SearchPath}"
            : null;

    private static Config Section(Config file, string path, string standard)
    {
        Config defaults = SqlPersistence.DefaultConfiguration.GetConfig(standard);
        Config section = file.GetConfig(path).SafeWithFallback(defaults);
        foreach (string key in (string[])["class", "dao", "provider-name"])
        {
            string expected = key == "provider-name" ? "PostgreSQL" : defaults.GetString(key).Split(',')[0];
            if (section.GetString(key) is [_, ..] value && !value.StartsWith(expected, StringComparison.Ordinal))
            {
                throw new InvalidOperationException($"{path}.{key} is {value}. The tool supports only {expected}.");
            }
        }

        return section;
    }

    private static Config Mapping(Config plugin)
    {
        string name = plugin.GetString("table-compatibility-mode") ?? plugin.GetString("table-mapping");
        return plugin.GetConfig(name) is { IsEmpty: false } mapping
            ? mapping.WithFallback(plugin.GetConfig("default"))
            : throw new InvalidOperationException($"table-mapping is {name}, and the plugin has no such section.");
    }

    private static SqlTable Table(Config plugin, string kind = "snapshot") => new(
        Mapping(plugin).GetString("schema-name") is [_, ..] schema ? schema : null, Mapping(plugin).GetConfig(kind));
}
