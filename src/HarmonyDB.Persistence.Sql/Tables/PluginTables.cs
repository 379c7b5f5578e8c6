using System.Data.Common;

namespace HarmonyDB.Persistence.Sql;

/// <summary>The tables of one SQL plugin, as they exist. That can differ from what its settings would create.</summary>
internal abstract class PluginTables(SqlPlugin plugin, SqlDatabase database, TableName name)
{
    public SqlPlugin Plugin => plugin;

    public SqlDatabase Database => database;

    /// <summary>The table with the payloads.</summary>
    public TableName Name => name;

    /// <summary>That table's columns; null if it does not exist.</summary>
    public TableShape? Shape { get; protected set; }

    /// <summary>All of its tables that exist.</summary>
    public abstract IEnumerable<TableShape> Existing { get; }

    /// <summary>Finds out which tables and columns exist.</summary>
    /// <exception cref="MoveException">The plugin could not read them.</exception>
    public abstract Task SurveyAsync(CancellationToken cancellationToken);

    /// <summary>Creates the tables as the plugin would, and surveys them.</summary>
    public async Task CreateAsync(CancellationToken cancellationToken)
    {
        try
        {
            await CreateTablesAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (DbException e)
        {
            throw new MoveException(
                $"The table {Name} cannot be created. Check the login's rights and its default schema, or run "
                + "CREATE SCHEMA first.",
                e);
        }

        await SurveyAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Whether both name the same rows. Different connection strings count as different databases.</summary>
    public bool IsSameAs(PluginTables other) => other.Plugin.IsJournal == plugin.IsJournal
        && other.Name == name && other.Database.ConnectionString == database.ConnectionString;

    protected abstract Task CreateTablesAsync(CancellationToken cancellationToken);

    protected void RequireColumns(TableShape? table, params string[] columns)
    {
        if (table is not null && Array.Find(columns, column => table[column] is null) is { } missing)
        {
            throw new MoveException(
                $"The table {table.Name} has no column {missing}. Check table-mapping and columns in {plugin.Path}.");
        }
    }

    protected void RequireBinary(string column)
    {
        // SQLite's driver does not know the type VarBinary, with which the plugin creates its columns.
        if (Shape?[column] is { } payload && payload.DataType != typeof(byte[])
            && payload.DataTypeName?.Contains("binary", StringComparison.OrdinalIgnoreCase) != true)
        {
            throw new MoveException(
                $"The payloads of {Name} are {payload.DataTypeName} (stored-as). Akka.Persistence.Sql reads only "
                + "binary columns, so convert the column first.");
        }
    }
}
