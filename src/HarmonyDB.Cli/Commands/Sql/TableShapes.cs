using Microsoft.Data.Sqlite;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>The shapes of the loaded tables' columns. Each is read when a statement first names it.</summary>
internal sealed class TableShapes(SqliteConnection connection)
{
    private readonly Dictionary<string, SqlTable> _tables = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<(string Table, string Column), ValueShape?> _shapes = [];

    public void Add(string name, SqlTable table) => _tables[name] = table;

    public bool Contains(string name) => _tables.ContainsKey(name);

    /// <returns>Null if the table has no such column.</returns>
    public ValueShape? Of(string name, string column)
    {
        SqlTable table = _tables[name];
        column = column.ToLowerInvariant();
        string[]? definition = table.Columns.Split(", ").Select(c => c.Split(' ')).FirstOrDefault(c => c[0] == column);
        if (definition is null)
        {
            return null;
        }

        if (!_shapes.TryGetValue((table.FullName, column), out ValueShape? shape))
        {
            using var values = new SqlStatement(connection, $"SELECT {column} FROM {SqlCatalog.Quote(name)}");
            _shapes[(table.FullName, column)] = shape = new ValueShape(
                values.ReadRows().Select(row => row[0]),
                definition.Contains("INTEGER") || table.HasTypedNumbers,
                hasTuples: column == "key",
                isAkkaJson: column == "value" && table is PayloadTable { HasAkkaJson: true });
        }

        return shape;
    }
}
