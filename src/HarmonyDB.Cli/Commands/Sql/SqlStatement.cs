using System.Text.Json;
using System.Text.Unicode;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using static SQLitePCL.raw;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>
/// A prepared statement. Unlike <see cref="SqliteCommand"/>, it can be inspected before it runs, and binds UTF-8
/// without a conversion.
/// </summary>
internal sealed class SqlStatement : IDisposable
{
    private readonly sqlite3 _database;
    private readonly sqlite3_stmt _statement;
    private int _bound;

    /// <summary>Prepares the first statement of a text.</summary>
    /// <exception cref="SqliteException">It is not valid.</exception>
    public SqlStatement(SqliteConnection connection, string sql)
    {
        _database = connection.Handle!;
        Check(sqlite3_prepare_v2(_database, sql, out _statement, out string rest));
        Rest = rest;
    }

    /// <summary>The text after the statement.</summary>
    public string Rest { get; }

    /// <summary>Whether the text had only white space and comments.</summary>
    public bool IsEmpty => _statement.IsInvalid;

    /// <summary>Whether it returns rows and changes nothing. For SQLite, ATTACH and BEGIN are read-only too.</summary>
    public bool IsQuery => sqlite3_stmt_readonly(_statement) != 0 && Columns.Length > 0;

    public bool HasParameters => sqlite3_bind_parameter_count(_statement) > 0;

    public string[] Columns => field ??=
    [
        .. Enumerable.Range(0, sqlite3_column_count(_statement))
            .Select(i => sqlite3_column_name(_statement, i).utf8_to_string()),
    ];

    /// <summary>Binds the next parameter.</summary>
    public SqlStatement Add(long? value) =>
        value is { } number ? Check(sqlite3_bind_int64(_statement, ++_bound, number)) : AddNull();

    public SqlStatement AddNull() => Check(sqlite3_bind_null(_statement, ++_bound));

    public SqlStatement Add(string? text) =>
        text is null ? AddNull() : Check(sqlite3_bind_text(_statement, ++_bound, text));

    /// <summary>Binds UTF-8 as text, and other bytes as a blob. SQLite's text functions would stop at a NUL.</summary>
    public SqlStatement Add(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes) && !bytes.Contains((byte)0)
        ? Check(sqlite3_bind_text(_statement, ++_bound, bytes))
        : Check(sqlite3_bind_blob(_statement, ++_bound, bytes));

    /// <summary>Binds a time in the format of SQLite's <c>datetime</c>, so that the two compare correctly.</summary>
    public SqlStatement Add(DateTime? utc)
    {
        Span<byte> text = stackalloc byte[40];
        if (utc?.TryFormat(text, out _, "O") != true)
        {
            return AddNull();
        }

        text["yyyy-MM-dd".Length] = (byte)' ';
        return Add(text[.."yyyy-MM-dd HH:mm:ss.fff".Length]);
    }

    /// <summary>Binds an object or an array as JSON text, and any other value as itself.</summary>
    public SqlStatement Add(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Undefined or JsonValueKind.Null => AddNull(),
        JsonValueKind.True or JsonValueKind.False => Add(json.GetBoolean() ? 1 : 0),
        JsonValueKind.String => Add(json.GetString()),
        JsonValueKind.Number when json.TryGetInt64(out long number) => Add(number),

        // A larger integer stays text: as REAL, different keys would become equal.
        JsonValueKind.Number when json.GetRawText().AsSpan().ContainsAny(".eE") =>
            Check(sqlite3_bind_double(_statement, ++_bound, json.GetDouble())),
        _ => Add(json.GetRawText()),
    };

    /// <summary>Runs it with the bound parameters, and resets it.</summary>
    public void Execute()
    {
        _bound = 0;
        Check(sqlite3_step(_statement));
        Check(sqlite3_reset(_statement));
    }

    /// <summary>Runs a query. A value is null, a long, a double, a string or a byte array.</summary>
    public IEnumerable<object?[]> ReadRows()
    {
        int result;
        while ((result = sqlite3_step(_statement)) == SQLITE_ROW)
        {
            yield return [.. Columns.Select((_, i) => ValueOf(i))];
        }

        Check(result);
    }

    public void Dispose() => _statement.Dispose();

    private object? ValueOf(int column) => sqlite3_column_type(_statement, column) switch
    {
        SQLITE_NULL => null,
        SQLITE_INTEGER => sqlite3_column_int64(_statement, column),
        SQLITE_FLOAT => sqlite3_column_double(_statement, column),
        SQLITE_TEXT when sqlite3_column_blob(_statement, column) is var text && Utf8.IsValid(text) =>
            System.Text.Encoding.UTF8.GetString(text),
        _ => sqlite3_column_blob(_statement, column).ToArray(),
    };

    private SqlStatement Check(int result) => result is SQLITE_OK or SQLITE_DONE
        ? this
        : throw new SqliteException(sqlite3_errmsg(_database).utf8_to_string(), result);
}
