using HarmonyDB.Configuration;

namespace HarmonyDB.Persistence.Sql;

/// <summary>What the user does after a run that has verified everything.</summary>
internal static class NextSteps
{
    /// <summary>
    /// The plugin skips to the last row that it found at its start after max-tries times query-delay. Its polls must
    /// take clearly longer than that, or it first checks each number of a gap.
    /// </summary>
    public const string PassesGaps =
        "akka.persistence.query.journal.sql.journal-sequence-retrieval { query-delay = 20ms, max-tries = 500 }";

    private const string StartOnSql = "Start the application with the SQL plugins, and without WithHarmonyPersistence.";

    /// <summary>The lines that end a move in.</summary>
    public static IEnumerable<string> AfterIn(MovePlan plan, bool isPartial)
    {
        HarmonyPlace place = plan.Place;
        string verified = isPartial ? "Everything new" : "Everything";
        yield return $"{verified} is verified, and the SQL tables did not change during this run. Next:";
        yield return "1. If the application is still running, stop all its nodes and run this again with --last-run.";
        yield return "2. Replace WithSqlPersistence with these calls. Pass them your event adapters, and set";
        yield return "   'serializer' in their sections if the SQL plugins have it.";
        yield return "     using HarmonyDB.Hosting;";
        yield return "     using HarmonyDB.Persistence;";
        yield return "     builder.Services.AddHarmonyDb(); // before AddAkka";
        yield return $"     .WithHarmonyDb({DatabaseOptions(place)})";
        foreach (string call in PersistenceCalls(plan))
        {
            yield return $"     {call}";
        }

        foreach (Route route in plan.Routes.Where(route => route.IsDefault))
        {
            yield return $"   Where the code names {route.Plugin.Path}, "
                + $"use akka.persistence.{route.Plugin.Kind}.harmony.";
        }

        yield return "3. Query with ReadJournalFor<HarmonyReadJournal>(HarmonyReadJournal.Identifier). Saved offsets";
        yield return "   stay valid.";
        if (place.ConnectionString is null)
        {
            yield return "4. In an Akka.Cluster, give the directory to one node, and start all nodes with the role";
            yield return "   'harmony' and AllowBootstrap = false. Set ExpectedMembers if there are not three.";
        }

        if (isPartial)
        {
            yield return "After the switch, 'verify --after-switch' compares what this run has only counted.";
        }

        yield return "Keep the SQL tables until the application has run on HarmonyDB.";
    }

    /// <summary>The lines that end a move back.</summary>
    public static IEnumerable<string> AfterBack(MovePlan plan, bool keepsOffsets, bool hasLargeGap)
    {
        yield return "Everything is verified, and HarmonyDB did not change during this run. Next:";
        if (keepsOffsets && hasLargeGap)
        {
            yield return "1. Add this setting. The offsets have a large gap, at which the plugin's queries can hang.";
            yield return "   With it, they pass the gap about 10 s after each start of a node.";
            yield return $"     {PassesGaps}";
            yield return $"2. {StartOnSql} Saved offsets stay valid.";
            yield break;
        }

        yield return $"1. {StartOnSql}";
        if (keepsOffsets)
        {
            yield return "2. Saved offsets stay valid.";
            yield break;
        }

        yield return "2. Events have new offsets. Translate each saved one, here 4711:";
        foreach (Route route in plan.DistinctRoutes.Where(route => route.Plugin.IsJournal))
        {
            string schema = route.Tables.Name.Schema is [_, ..] name ? $"{name}." : "";
            string table = schema + JournalExport.OffsetsOf(route.Journal);
            yield return $"     SELECT coalesce(max(ordering), 0) FROM {table} WHERE harmony_offset <= 4711";
        }

        yield return "3. Rebuild each projection that keeps its offset where you cannot translate it, as inside an";
        yield return "   event or a snapshot. Or empty the tables, and run this again without --new-offsets.";
    }

    private static string DatabaseOptions(HarmonyPlace place)
    {
        // The unnamed database takes Harmony:ConnectionString by itself, and any database its HOCON.
        string location = place.ConnectionString is null
            ? $"db.DataDirectory = {HoconText.Quote(place.Directory)}"
            : "db.RequireConnectionString(null)";
        return place.Database is null
            ? $"db => {location}"
            : $"db => {{ db.Name = {HoconText.Quote(place.Database)}; {location}; }}";
    }

    // A plugin that is not the default one keeps its identifier, and so its path.
    private static IEnumerable<string> PersistenceCalls(MovePlan plan)
    {
        foreach (IGrouping<string, Route> pair in plan.Routes.GroupBy(IdentifierOf))
        {
            bool isUsual = plan.Place.Database is null && pair.Count() == 2
                && pair.All(route => !route.Compress && route.Journal == (route.IsDefault ? "" : pair.Key));
            if (!isUsual)
            {
                Route? journal = pair.FirstOrDefault(route => route.Plugin.IsJournal);
                Route? snapshots = pair.FirstOrDefault(route => !route.Plugin.IsJournal);
                yield return ".WithHarmonyPersistence(";
                yield return $"    {Options(nameof(HarmonyJournalOptions), journal, plan.Place)},";
                yield return $"    {Options(nameof(HarmonySnapshotOptions), snapshots, plan.Place)})";
            }
            else if (pair.First().IsDefault)
            {
                yield return ".WithHarmonyPersistence()";
            }
            else
            {
                string identifier = HoconText.Quote(pair.Key);
                yield return $".WithHarmonyPersistence(pluginIdentifier: {identifier}, isDefaultPlugin: false)";
            }
        }
    }

    private static string IdentifierOf(Route route) =>
        route.IsDefault ? PluginSettings.DefaultIdentifier : route.Plugin.Identifier;

    private static string Options(string type, Route? route, HarmonyPlace place)
    {
        if (route is null)
        {
            return "null";
        }

        string arguments = route.IsDefault ? "" : $"false, {HoconText.Quote(route.Plugin.Identifier)}";
        string database = place.Database is null ? "" : $", Database = {HoconText.Quote(place.Database)}";
        string compress = route.Compress ? ", Compress = true" : "";
        return $"new {type}({arguments}) {{ JournalName = {HoconText.Quote(route.Journal)}{database}{compress} }}";
    }
}
