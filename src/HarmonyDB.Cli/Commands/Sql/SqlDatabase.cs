using HarmonyDB.Cli.Commands.StoreTools;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Microsoft.Data.Sqlite;
using static SQLitePCL.raw;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>
/// A temporary SQLite database that loads a table when SQLite reports it as missing. A table exists only with all its
/// rows, so no statement can read one that was not loaded.
/// </summary>
internal sealed class SqlDatabase : IDisposable
{
    private const string NoSuchTable = "no such table: ";
    private const int RowsPerReport = 4096;
    private const int StepsPerCancellationCheck = 100_000;

    // Without a name, SQLite creates a private file, which the OS deletes even if the process is killed.
    private readonly SqliteConnection _connection = new("Data Source=;Pooling=false");
    private readonly TableShapes _shapes;
    private readonly Terminal _terminal;
    private readonly CancellationToken _cancellationToken;
    private bool _isUserStatement;

    public SqlDatabase(SqlCatalog catalog, Terminal terminal, CancellationToken cancellationToken)
    {
        Catalog = catalog;
        _terminal = terminal;
        _cancellationToken = cancellationToken;
        _shapes = new TableShapes(_connection);
        _connection.Open();
        LetterCase.Register(_connection);
        _connection.CreateCollation(TimeText.InstantCollation, TimeText.CompareInstants);
        _connection.CreateCollation(TimeText.DurationCollation, TimeText.CompareDurations);
        _connection.CreateFunction<string?, double?>(TimeText.SecondsFunction, TimeText.Seconds, isDeterministic: true);
        _connection.CreateFunction<byte[]?, string?>(
            "protobuf", bytes => ProtobufText.Of(bytes), isDeterministic: true);
        Execute("PRAGMA page_size = 32768");

        // By default, a misspelled column in double quotes is a string.
        sqlite3_db_config(_connection.Handle, SQLITE_DBCONFIG_DQS_DML, 0, out _);
        sqlite3_set_authorizer(_connection.Handle, (SQLitePCL.strdelegate_authorizer)Authorize, null);
        sqlite3_progress_handler(
            _connection.Handle, StepsPerCancellationCheck, _ =>
                cancellationToken.IsCancellationRequested ? 1 : 0, null);
    }

    public SqlCatalog Catalog { get; }

    /// <summary>Runs the statements of a text, one after the other.</summary>
    /// <exception cref="CommandException">One has failed.</exception>
    public Task RunAsync(string sql, Action<string[], IEnumerable<object?[]>> print) => GuardAsync(async () =>
    {
        while (!string.IsNullOrWhiteSpace(sql))
        {
            using SqlStatement statement = await PrepareAsync(sql);
            if (statement.IsEmpty)
            {
                return;
            }

            var query = new TypedQuery(sql[..^statement.Rest.Length], _shapes);
            sql = statement.Rest;
            _isUserStatement = true;
            using SqlStatement? typed = TryPrepare(query);
            print(statement.Columns, (typed ?? statement).ReadRows().Select(row => Array.ConvertAll(row, query.Round)));
            foreach (string warning in query.Warnings)
            {
                _terminal.WriteRemark($"warning: {warning}");
            }
        }
    });

    /// <summary>Loads all of <see cref="SqlCatalog.Listed"/>.</summary>
    public Task LoadAllAsync() => RunAsync(
        string.Concat(Catalog.Listed.Select(table => $"SELECT * FROM {SqlCatalog.Quote(table.Name)};")),
        (_, _) => { });

    /// <summary>Copies the loaded tables into a new file, which only its owner can read.</summary>
    public Task SaveAsync(string path) => GuardAsync(() => StoreReplacement.WriteAsync(new SystemDisk(), path, file =>
    {
        // SQLite would create the file for all to read.
        new SystemDisk().Open(file, DiskFileMode.CreateNew).Dispose();
        var settings = new SqliteConnectionStringBuilder { DataSource = file, Pooling = false };
        using var copy = new SqliteConnection(settings.ConnectionString);
        _connection.BackupDatabase(copy);
        return Task.FromResult(true);
    }));

    public void Dispose() => _connection.Dispose();

    // A pragma acts while it is prepared. SQLite's own schema would show only the tables that are loaded.
    private int Authorize(object state, int action, string table, string column, string database, string view) =>
        _isUserStatement && (action == SQLITE_PRAGMA
            || (action == SQLITE_READ && table is "sqlite_master" or "sqlite_schema" && column != "ROWID"))
            ? SQLITE_DENY
            : SQLITE_OK;

    private async Task<SqlStatement> PrepareAsync(string sql)
    {
        Dictionary<string, SqlTable> missing = [];
        SqlStatement? statement = null;
        Execute("BEGIN");
        try
        {
            while (statement is null)
            {
                try
                {
                    _isUserStatement = true;
                    statement = new SqlStatement(_connection, sql);
                }
                catch (SqliteException e) when (e.Message.StartsWith(NoSuchTable, StringComparison.Ordinal))
                {
                    string name = e.Message[NoSuchTable.Length..];
                    if (await FindAsync(name) is not { } table || !missing.TryAdd(name, table))
                    {
                        throw;
                    }

                    Execute($"CREATE TABLE {SqlCatalog.Quote(name)} ({table.Columns})");
                }
                catch (SqliteException e) when (missing.Count > 0 && e.Message.Contains("no such column"))
                {
                    string columns = string.Join("; ", missing.Select(table => $"{table.Key} ({table.Value.Columns})"));
                    throw new CommandException(
                        ExitCode.Usage, e.Message, $"value ->> 'Name' for a JSON member; the columns are {columns}");
                }
            }

            ThrowIfRefused(statement);
            foreach ((string name, SqlTable table) in missing)
            {
                await LoadAsync(name, table);
            }

            Execute("COMMIT");
            foreach ((string name, SqlTable table) in missing)
            {
                _shapes.Add(name, table);
            }

            return statement;
        }
        catch
        {
            // The rollback fails if SQLite has done it already.
            statement?.Dispose();
            _isUserStatement = false;
            sqlite3_exec(_connection.Handle, "ROLLBACK");
            throw;
        }
    }

    // It fails if a name that was taken for a column is something else, such as an alias without AS.
    private SqlStatement? TryPrepare(TypedQuery query)
    {
        try
        {
            return new SqlStatement(_connection, query.Sql);
        }
        catch (SqliteException)
        {
            _terminal.WriteRemark(
                "warning: this statement runs without the rules for money, times and ids; name its columns with AS");
            return null;
        }
    }

    private static void ThrowIfRefused(SqlStatement statement)
    {
        if (statement is { IsEmpty: false } and ({ IsQuery: false } or { HasParameters: true }))
        {
            throw statement.IsQuery
                ? new CommandException(ExitCode.Usage, "the statement has a parameter", "its value in single quotes")
                : NotQuery();
        }
    }

    private static CommandException NotQuery() => new(
        ExitCode.Usage,
        "harmony sql only reads the data; this statement was refused",
        "SELECT; .tables and .schema for the names; --save FILE for a copy that other tools can change");

    private async Task<SqlTable?> FindAsync(string name)
    {
        SqlTable[] found = await Catalog.FindAsync(name, _cancellationToken);
        string others = string.Join(" or ", found.OfType<CollectionTable>().Select(t => SqlCatalog.Quote(t.FullName)));
        if (found is [CollectionTable, _, ..])
        {
            throw new CommandException(ExitCode.Usage, $"several collections have the name {name}", others);
        }

        if (found.Length > 1)
        {
            _terminal.WriteRemark($"warning: {name} is the built-in table; the collection is {others}");
        }

        return found.FirstOrDefault();
    }

    private async Task LoadAsync(string name, SqlTable table)
    {
        string parameters = string.Join(',', table.Columns.Split(',').Select(_ => '?'));
        using var insert = new SqlStatement(_connection, $"INSERT INTO {SqlCatalog.Quote(name)} VALUES ({parameters})");
        (long rows, long total) = (0, _terminal.IsInteractive ? await table.CountAsync(_cancellationToken) : 0);
        string? warning = await ProgressDisplay.RunAsync(
            _terminal,
            $"loading {name}",
            total,
            report => table.ReadAsync(insert, () => Insert(report), _cancellationToken),
            "rows");
        if (warning is not null)
        {
            _terminal.WriteRemark($"warning: {name}: {ByteText.ForLine(warning)}");
        }

        void Insert(Action<TransferProgress> report)
        {
            _cancellationToken.ThrowIfCancellationRequested();
            insert.Execute();
            if (++rows % RowsPerReport == 0)
            {
                report(new TransferProgress(rows, rows));
            }
        }
    }

    private void Execute(string sql)
    {
        _isUserStatement = false;
        using var statement = new SqlStatement(_connection, sql);
        statement.Execute();
    }

    private async Task GuardAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (SqliteException e)
        {
            _cancellationToken.ThrowIfCancellationRequested();
            throw e.SqliteErrorCode switch
            {
                SQLITE_AUTH => NotQuery(),
                SQLITE_FULL or SQLITE_IOERR or SQLITE_CANTOPEN => new CommandException(
                    ExitCode.Failed, e.Message, "free disk space; TMPDIR names the directory for temporary files"),
                _ => new CommandException(ExitCode.Usage, e.Message, RemedyFor(e.Message)),
            };
        }
        catch (CompactedRevisionException)
        {
            throw new CommandException(
                ExitCode.Failed,
                "the revision that is being read was compacted",
                ".refresh at the prompt, or --snapshot with a backup");
        }
        catch (Exception e) when (e is CollectionException or StoreDamagedException)
        {
            throw new CommandException(ExitCode.Failed, ByteText.ForLine(e.Message), "a statement without that table");
        }
    }

    private string RemedyFor(string message)
    {
        if (message.Contains("malformed JSON"))
        {
            return "WHERE json_valid(value), which leaves out the values that are not JSON";
        }

        if (message.Contains("syntax error"))
        {
            return "single quotes for text, and double quotes for a name with - or .";
        }

        return "the tables are " + string.Join(", ", Catalog.Tables.Select(table => SqlCatalog.Quote(table.Name)))
            + (Catalog.IsComplete ? "" : ", and those that this user may not list");
    }
}
