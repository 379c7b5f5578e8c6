using Akka.Configuration;

namespace HarmonyDB.Persistence.Sql;

/// <summary>A SQL plugin, and its journal in HarmonyDB.</summary>
/// <param name="Tables">The plugin's tables.</param>
/// <param name="Journal">The journal's name; empty for the default one.</param>
/// <param name="Compress">Whether payloads are stored compressed.</param>
/// <param name="IsDefault">Whether it serves the actors that name no plugin.</param>
internal sealed record Route(PluginTables Tables, string Journal, bool Compress, bool IsDefault)
{
    public SqlPlugin Plugin => Tables.Plugin;

    public string JournalText => Journal is "" ? "the default journal" : $"the journal '{Journal}'";
}

/// <summary>Which SQL tables belong to which journals of which HarmonyDB database.</summary>
/// <param name="Place">The database.</param>
/// <param name="Routes">Those of the run. Plugins that share tables have one each.</param>
/// <param name="AllTables">The tables of all plugins, also of those that the run leaves out.</param>
internal sealed record MovePlan(HarmonyPlace Place, IReadOnlyList<Route> Routes, IReadOnlyList<PluginTables> AllTables)
{
    /// <summary>The routes without those that repeat an earlier one's tables and journal.</summary>
    public IEnumerable<Route> DistinctRoutes => Routes.Where((route, index) =>
        !Routes.Take(index).Any(other => other.Journal == route.Journal && other.Tables.IsSameAs(route.Tables)));

    /// <summary>Finds the plugins, and surveys their tables.</summary>
    /// <exception cref="MoveException">A move would leave something behind, or mix two journals.</exception>
    public static async Task<MovePlan> ReadAsync(
        Application application, MoveArguments arguments, Secrets secrets, CancellationToken token)
    {
        List<SqlPlugin> plugins = PluginSearch.SqlPlugins(application, arguments);
        plugins.ForEach(plugin => secrets.Add(plugin.ConnectionString));
        if (arguments is { Action: MoveAction.In, Only: null }
            && PluginSearch.OtherPlugins(application).Except(arguments.Skipped).ToArray() is [_, ..] others)
        {
            throw new MoveException(
                $"These plugins are not Akka.Persistence.Sql's, and would not move: {string.Join(", ", others)}. To "
                + $"keep them, or to copy them with JournalCopy, add --skip {string.Join(',', others)}");
        }

        List<PluginTables> all = [];
        List<Route> routes = [];
        HashSet<string?> databases = [];
        foreach (SqlPlugin plugin in plugins)
        {
            SqlDatabase database =
                await SqlDatabase.ConnectAsync(plugin, arguments is { Action: MoveAction.Back }, token)
                    .ConfigureAwait(false);
            secrets.Add(database.ConnectionString);
            PluginTables tables =
                plugin.IsJournal ? new JournalTables(plugin, database) : new SnapshotTable(plugin, database);
            await tables.SurveyAsync(token).ConfigureAwait(false);
            all.Add(tables);

            bool isDefault = plugin == DefaultAmong(application, plugins.FindAll(p => p.Kind == plugin.Kind));
            PluginSettings? successor = SuccessorOf(application.Config, plugin, isDefault);
            string journal = arguments.Journals.GetValueOrDefault(plugin.Identifier)
                ?? successor?.JournalName
                ?? routes.Find(earlier => earlier.Tables.IsSameAs(tables))?.Journal
                ?? (isDefault ? "" : plugin.Identifier);
            if (arguments.Only is null || arguments.Only == plugin.Identifier)
            {
                routes.Add(new Route(tables, journal, arguments.Compress || successor?.Compress == true, isDefault));
                databases.Add(successor?.Database);
            }
        }

        if (databases.Count > 1)
        {
            throw new MoveException("The plugins use several databases of HarmonyDB. Move each with --only PLUGIN.");
        }

        var plan = new MovePlan(new HarmonyPlace(application, databases.Single(), arguments), routes, all);
        secrets.Add(plan.Place.ConnectionString);
        plan.RequireOwnJournals();
        return plan;
    }

    // When HarmonyDB is the default, as on the way back, the SQL plugin with the usual name takes its place.
    private static SqlPlugin? DefaultAmong(Application application, List<SqlPlugin> ofKind)
    {
        string? path = PluginSearch.DefaultOf(application, ofKind[0]);
        return ofKind.Find(plugin => plugin.Path == path)
            ?? ofKind.Find(plugin => plugin.Identifier == "sql")
            ?? (ofKind is [var only] && PluginSettings.IsOurs(application.Config, path) ? only : null);
    }

    // HarmonyDB's plugin for the default one, if the application has it already. No other can have the same path.
    private static PluginSettings? SuccessorOf(Config config, SqlPlugin plugin, bool isDefault)
    {
        string?[] paths =
        [
            config.GetString($"akka.persistence.{plugin.Kind}.plugin"),
            $"akka.persistence.{plugin.Kind}.{PluginSettings.DefaultIdentifier}",
        ];
        return isDefault && Array.Find(paths, path => PluginSettings.IsOurs(config, path)) is { } ours
            ? PluginSettings.From(ours, config.GetConfig(ours))
            : null;
    }

    private void RequireOwnJournals()
    {
        foreach (var shared in DistinctRoutes.GroupBy(route => (route.Plugin.IsJournal, route.Journal)))
        {
            if (shared.ToArray() is [var first, var second, ..])
            {
                throw new MoveException(
                    $"{first.Plugin.Path} and {second.Plugin.Path} have different tables, and both would use "
                    + $"{first.JournalText}. Add --journal {second.Plugin.Identifier}=NAME");
            }
        }
    }
}
