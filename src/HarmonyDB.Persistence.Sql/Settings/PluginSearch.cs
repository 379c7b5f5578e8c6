using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Persistence.Sql;

namespace HarmonyDB.Persistence.Sql;

/// <summary>Finds all journals and snapshot stores in an application's settings.</summary>
internal static class PluginSearch
{
    private const string JournalClass = "Akka.Persistence.Sql.Journal.SqlWriteJournal";
    private const string SnapshotClass = "Akka.Persistence.Sql.Snapshot.SqlSnapshotStore";
    private const string LocalSnapshots = "akka.persistence.snapshot-store.local";
    private const int MaxDepth = 8;

    // Plugins of Akka.Persistence that store nothing on disk themselves.
    private static readonly string[] WithoutData = ["inmem", "proxy", "no-snapshot-store"];

    private static readonly string[] Selectors =
    [
        "akka.persistence.journal.plugin", "akka.persistence.snapshot-store.plugin",
        "akka.cluster.sharding.journal-plugin-id", "akka.cluster.sharding.snapshot-plugin-id",
    ];

    /// <summary>The plugins of Akka.Persistence.Sql that have a database: journals first, each default first.</summary>
    /// <exception cref="MoveException">There is none, or one has code of its own for its tables.</exception>
    public static List<SqlPlugin> SqlPlugins(Application application, MoveArguments arguments)
    {
        List<SqlPlugin> plugins =
        [
            .. from section in SectionsOf(application.Config.WithFallback(SqlPersistence.DefaultConfiguration))
               where section.Class is JournalClass or SnapshotClass && !arguments.Skipped.Contains(section.Path)
               let plugin = new SqlPlugin(application, section.Path, section.Class == JournalClass)
               where plugin.IsConfigured
               let isDefault = plugin.Path == DefaultOf(application, plugin)
               orderby !plugin.IsJournal, !isDefault, plugin.Identifier != "sql", plugin.Path
               select plugin,
        ];
        if (plugins.Count == 0)
        {
            throw new MoveException(
                "The application has no plugin of Akka.Persistence.Sql with a connection string. Keep "
                + "WithSqlPersistence for the move. In place of an older plugin, add Akka.Persistence.Sql with that "
                + "plugin's table-mapping.");
        }

        if (plugins.Find(plugin => plugin.HasOwnDao) is { } custom)
        {
            throw new MoveException(
                $"{custom.Path}.dao is not the plugin's own, so its tables may hold something else. Remove the "
                + $"setting, or copy that plugin with JournalCopy and add --skip {custom.Path}");
        }

        string? unknown = arguments.Journals.Keys.Append(arguments.Only)
            .FirstOrDefault(name => name is not null && !plugins.Exists(plugin => plugin.Identifier == name));
        if (unknown is not null)
        {
            throw new MoveException(
                $"There is no SQL plugin '{unknown}', only "
                + $"{string.Join(", ", plugins.Select(plugin => plugin.Identifier).Distinct())}.");
        }

        return plugins;
    }

    /// <summary>The path of the default plugin of the same kind; null if the application names none.</summary>
    public static string? DefaultOf(Application application, SqlPlugin plugin) =>
        application.Config.GetString($"akka.persistence.{plugin.Kind}.plugin");

    /// <summary>The paths of the plugins that may have data, and are neither SQL nor HarmonyDB.</summary>
    public static IEnumerable<string> OtherPlugins(Application application)
    {
        Config config = application.Config;
        string?[] selected = [.. Selectors.Select(path => config.GetString(path))];
        foreach ((string path, string type) in SectionsOf(config))
        {
            bool isPlugin = path.Split('.') is ["akka", "persistence", "journal" or "snapshot-store", _];
            bool isKnown = type is JournalClass or SnapshotClass || PluginSettings.IsOurs(config, path);
            bool isBuiltIn = path == LocalSnapshots || WithoutData.Contains(path.Split('.')[^1]);
            if ((isPlugin || selected.Contains(path)) && !isKnown && !isBuiltIn)
            {
                yield return path;
            }
        }

        // Akka.Persistence's default, which an application with only a SQL journal uses.
        string directory = config.GetString($"{LocalSnapshots}.dir", "snapshots");
        if ((selected[1] is null or "" || selected.Contains(LocalSnapshots))
            && Directory.Exists(directory) && Directory.EnumerateFiles(directory, "snapshot-*").Any())
        {
            yield return LocalSnapshots;
        }
    }

    // Every section with a setting "class", and that class without its assembly.
    private static IEnumerable<(string Path, string Class)> SectionsOf(Config config) =>
        config.IsEmpty ? [] : SectionsOf(config.Root, []);

    private static IEnumerable<(string Path, string Class)> SectionsOf(HoconValue value, string[] path)
    {
        if (path.Length > MaxDepth || !value.IsObject())
        {
            return [];
        }

        Dictionary<string, HoconValue> items = value.GetObject().Items;
        if (items.TryGetValue("class", out HoconValue? type) && type.IsString())
        {
            return [(string.Join('.', path), (type.GetString() ?? "").Split(',')[0].Trim())];
        }

        return items.SelectMany(item => SectionsOf(item.Value, [.. path, item.Key]));
    }
}
