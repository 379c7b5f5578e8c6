using Akka.Persistence.Sql.Config;
using Npgsql;

namespace HarmonyDB.Samples.Migration;

/// <summary>Finds the usual slips before anything is started or written.</summary>
internal static class Preconditions
{
    /// <summary>A node would start an empty database in any other directory.</summary>
    public static void RequireDatabase(string directory)
    {
        if (!File.Exists(Path.Combine(directory, "store.hdb")))
        {
            throw new InvalidOperationException($"{directory} is not a data directory of HarmonyDB.");
        }
    }

    /// <summary>The SQL plugins would retry without end to create their tables.</summary>
    public static async Task RequireSchemaAsync(string postgres)
    {
        if (!await IsAsync(postgres, "SELECT current_schema() IS NOT NULL"))
        {
            throw new InvalidOperationException("The schema of Search Path does not exist. Run CREATE SCHEMA first.");
        }
    }

    /// <summary>Finds out where a journal has its tags. In the wrong mode, the plugin reads none.</summary>
    public static async Task<TagMode> FindTagModeAsync(string postgres)
    {
        if (!await IsAsync(postgres, "SELECT to_regclass('journal') IS NOT NULL"))
        {
            throw new InvalidOperationException("There is no table \"journal\". Check Database and Search Path.");
        }

        const string Column = "SELECT FROM pg_attribute WHERE attrelid = 'journal'::regclass AND attname = 'tags'";
        const string WithCsv = "SELECT FROM journal WHERE tags ~ '[^;]'";
        if (!await ExistsAsync(Column) || !await ExistsAsync(WithCsv))
        {
            return TagMode.TagTable;
        }

        if (!await IsAsync(postgres, "SELECT to_regclass('tags') IS NOT NULL") || !await ExistsAsync("TABLE tags"))
        {
            return TagMode.Csv;
        }

        return await ExistsAsync($"{WithCsv} AND NOT EXISTS (SELECT FROM tags t WHERE t.ordering_id = ordering)")
            ? throw new InvalidOperationException(
                "Some events have their tags only in the column journal.tags, and others in the table tags. "
                + "Finish Akka.Persistence.Sql's migration to the tag table first.")
            : TagMode.TagTable;

        Task<bool> ExistsAsync(string rows) => IsAsync(postgres, $"SELECT EXISTS ({rows})");
    }

    private static async Task<bool> IsAsync(string postgres, string sql)
    {
        await using var database = NpgsqlDataSource.Create($"Command Timeout=0;{postgres}");
        return await database.CreateCommand(sql).ExecuteScalarAsync() is true;
    }
}
