using Akka.Persistence.Sql.Config;
using HarmonyDB.Client;

namespace HarmonyDB.Samples.Migration;

/// <summary>Finds what a move would lose, before anything is written.</summary>
internal static class Preconditions
{
    private const string PassSettings = "Pass the application's settings with --config FILE.";

    /// <summary>A node would start an empty database in any other directory.</summary>
    public static void RequireDatabase(string directory) => StopIf(
        !File.Exists(Path.Combine(directory, "store.hdb")), $"{directory} is not a data directory of HarmonyDB.");

    /// <summary>The SQL plugins would retry without end to create their tables.</summary>
    public static async Task RequireSchemasAsync(SqlTables tables)
    {
        const string Schema = "SELECT FROM pg_namespace, parse_ident($1) name "
            + "WHERE nspname = CASE cardinality(name) WHEN 1 THEN current_schema() ELSE name[1] END";
        foreach ((SqlTable table, _, _) in tables.WithPayloads)
        {
            StopIf(
                !await tables.HasAsync(Schema, $"{table}"),
                $"The schema for {table} does not exist. Check Search Path, or run CREATE SCHEMA first.");
        }
    }

    /// <summary>One run moves one journal, so the user must know of the others.</summary>
    public static async Task CheckJournalsAsync(IHarmonyDb database, string? chosen)
    {
        IReadOnlyList<string> all = await database.Streams().ListJournalsAsync();
        string others = string.Join(", ", all.Except([chosen ?? ""]).Select(name => $"'{name}'"));
        StopIf(chosen is [_, ..] && !all.Contains(chosen), $"There is no journal '{chosen}', only {others}.");
        StopIf(
            chosen is null && others != "",
            $"The database has further journals: {others}. Move each into tables of its own with --journal NAME. "
            + "The default one is --journal ''.");
        Console.Write(others == "" ? "" : $"Not in this run: the journals {others}.\n");
    }

    /// <summary>Checks that the plugin can read all of the surveyed tables.</summary>
    public static async Task CheckSourceAsync(SqlTables tables, string[] skipped)
    {
        await CheckColumnsAsync(tables);
        string others = string.Join(',', (await UnknownData.FindAsync(tables).ToListAsync()).Except(skipped));
        StopIf(
            others != "",
            $"This looks like the plugin's data, and would not be copied: {others}. Check table-name, schema-name and "
            + $"columns. {PassSettings} If it belongs to something else, such as another journal, add --skip {others}");
        Console.Write(tables.Layout.Snapshots is null ? "No snapshots are copied: their table does not exist.\n" : "");
        await CheckTagsAsync(tables);
        foreach (string type in await TypesWithoutSerializerAsync(tables))
        {
            StopIf(
                tables.Layout.HasOwnSerializer || Type.GetType(type) is null,
                $"Rows of the type '{type}' have no serializer id, so they depend on the setting serializer and on "
                + "the application's types. Fill in their ids, which is 1 for Akka.NET's JSON.");
        }
    }

    /// <summary>The manifests of rows from old plugins, which only their types can read.</summary>
    public static ValueTask<List<string>> TypesWithoutSerializerAsync(SqlTables tables) =>
        tables.WithPayloads.ToAsyncEnumerable().SelectMany(each => tables.TextsAsync(
            $"SELECT DISTINCT {each.Table["manifest"]} FROM {each.Table} WHERE {each.Table[each.Serializer]} IS NULL"))
            .ToListAsync();

    private static async Task CheckColumnsAsync(SqlTables tables)
    {
        const string Shared = "persistence-id sequence-number";
        (SqlTable? Table, string Keys)[] needed =
        [
            (tables.Layout.Journal, $"{Shared} ordering deleted created message identifier manifest"),
            (tables.Layout.Snapshots, $"{Shared} created snapshot serializerId manifest"),
            (tables.Layout.Metadata, Shared),
            (tables.Layout.Tags, "ordering-id tag-value"),
        ];
        foreach ((SqlTable table, string key) in needed.Where(each => each.Table is not null)
            .SelectMany(each => each.Keys.Split(' '), (each, key) => (each.Table!, key)))
        {
            string? type = await tables.TypeAsync(table, key);
            StopIf(type is null, $"The table {table} has no column {table[key]} (columns.{key}). {PassSettings}");
            StopIf(
                key is "message" or "snapshot" && type != "bytea",
                $"The payloads of {table} are {type} (stored-as). Akka.Persistence.Sql reads only bytea.");
        }
    }

    private static async Task CheckTagsAsync(SqlTables tables)
    {
        SqlLayout layout = tables.Layout;
        (SqlTable journal, SqlTable? tags, string csv) = (layout.Journal, layout.Tags, layout.Journal["tags"]);
        StopIf(
            tags is null && !layout.HasCsv,
            $"There is neither a tag table (tag.table-name) nor a column of tags (columns.tags). {PassSettings}");

        // The plugin puts the separator before, between and after the tags.
        string withCsv = $"SELECT FROM {journal} j WHERE NOT {journal["deleted"]} AND replace({csv}, $1, '') <> ''";
        string otherSeparator = $"{withCsv} AND NOT starts_with({csv}, $1)"
            + (layout.GivenSeparator is null ? "" : $@" AND {csv} ~ '^(\W).*\1$'");
        StopIf(
            layout.HasCsv && await tables.HasAsync(otherSeparator, layout.Separator),
            $"The tags in {journal} have another tag-separator than '{layout.Separator}'. {PassSettings} One line "
            + $"is enough: {SqlPlugins.Journal}.tag-separator = \",\"");
        if (tags is not null && layout.TagMode != TagMode.Csv)
        {
            StopIf(
                await tables.HasAsync($"SELECT FROM {tags} WHERE {tags["tag-value"]} LIKE '%;%'"),
                $"A tag in {tags} contains ';'. With tag-read-mode = TagTable the plugin reads it as two. Rename it.");
            string inTable = $"SELECT FROM {tags} t WHERE t.{tags["ordering-id"]} = j.{journal["ordering"]}";
            StopIf(
                layout.HasCsv && await tables.HasAsync($"{withCsv} AND NOT EXISTS ({inTable})", layout.Separator),
                $"Some events have their tags only in the column {csv}, and others in the table {tags}. "
                + "Finish Akka.Persistence.Sql's migration to the tag table first (tag-write-mode).");
        }
    }

    private static void StopIf(bool condition, string message)
    {
        if (condition)
        {
            throw new InvalidOperationException(message);
        }
    }
}
