using Npgsql;

namespace HarmonyDB.Samples.Migration;

/// <summary>Finds the plugin's data in tables and columns that the settings do not name.</summary>
internal static class UnknownData
{
    // Tables with a persistence id and a sequence number. Another schema counts unless it has a journal of its own.
    private const string Lookalikes = """
        WITH tables AS (
          SELECT c.oid, relnamespace, bool_or(name = 'ordering') is_journal,
            bool_or(atttypid = 'bytea'::regtype OR name = 'orderingid') has_content,
            min(quote_ident(attname)) FILTER (WHERE name = 'persistenceid') id,
            min(quote_ident(attname)) FILTER (WHERE name ~ '^sequence' AND atttypid = 'bigint'::regtype) number
          FROM pg_class c JOIN pg_attribute ON attrelid = c.oid, lower(replace(attname, '_', '')) name
          WHERE relkind IN ('r', 'p') AND NOT relispartition AND attnum > 0 AND NOT attisdropped GROUP BY 1, 2)
        SELECT oid::regclass::text, has_content, id, number,
          has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(oid, 'SELECT')
        FROM tables WHERE id || number IS NOT NULL AND oid <> ALL ($1::text[]::regclass[]) AND relnamespace
          NOT IN (SELECT relnamespace FROM tables WHERE is_journal
            EXCEPT SELECT relnamespace FROM tables WHERE oid = to_regclass($1[1]))
        """;

    private const string OtherTexts = """
        SELECT quote_ident(attname) FROM pg_attribute
        WHERE attrelid = to_regclass($1) AND atttypid IN ('text'::regtype, 'varchar'::regtype) AND NOT attisdropped
          AND attname NOT IN (SELECT (parse_ident(known))[1] FROM unnest($2) known)
        """;

    /// <summary>Their names, without quotation marks.</summary>
    public static IAsyncEnumerable<string> FindAsync(SqlTables tables) =>
        TablesAsync(tables).Concat(ColumnsAsync(tables)).Select(name => name.Replace("\"", ""));

    private static async IAsyncEnumerable<string> TablesAsync(SqlTables tables)
    {
        (SqlTable journal, SqlTable? tags, SqlTable? metadata, SqlTable? snapshots) = tables.Layout;
        object known = new[] { journal, tags, metadata, snapshots }.OfType<SqlTable>().Select(t => $"{t}").ToArray();
        await foreach (NpgsqlDataReader other in tables.RowsAsync(Lookalikes, known))
        {
            // Mere numbers matter only beyond the journal's. A projection's progress never is.
            string rows = $"SELECT FROM {other[0]} o" + (other[1] is true
                ? ""
                : $" LEFT JOIN ({tables.Streams}) s(id, nr) ON s.id = o.{other[2]}::text"
                    + $" WHERE o.{other[3]} > coalesce(s.nr, 0)");
            if (other[4] is false || await tables.HasAsync(rows))
            {
                yield return other.GetString(0);
            }
        }
    }

    // Those whose values begin and end with one separator, as tags do.
    private static IAsyncEnumerable<string> ColumnsAsync(SqlTables tables)
    {
        SqlTable journal = tables.Layout.Journal;
        string[] known = [journal["persistence-id"], journal["manifest"], journal["tags"], journal["writer-uuid"]];
        return tables.TextsAsync(OtherTexts, $"{journal}", known)
            .Where((column, _) => tables.HasAsync($@"SELECT FROM {journal} WHERE {column} ~ '^(\W).+\1$'"))
            .Select(column => $"{journal}.{column}");
    }
}
