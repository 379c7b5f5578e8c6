using static HarmonyDB.Benchmarks.Calls.Digest;

namespace HarmonyDB.Benchmarks.Calls.Rows;

/// <summary>The calls of a list. The peer keeps its ends in a row, whose lock orders the writers.</summary>
internal static class ListRows
{
    private const string Count = "SELECT tail - head FROM ends";
    private const string AddFirst =
        $"UPDATE ends SET head = head - 1; INSERT INTO list SELECT head, @a FROM ends; {Count}";
    private const string AddLast =
        $"UPDATE ends SET tail = tail + 1; INSERT INTO list SELECT tail - 1, @a FROM ends; {Count}";
    private const string RemoveFirst =
        "UPDATE ends SET head = head + 1; DELETE FROM list WHERE place = (SELECT head - 1 FROM ends) RETURNING body";
    private const string RemoveLast =
        "UPDATE ends SET tail = tail - 1; DELETE FROM list WHERE place = (SELECT tail FROM ends) RETURNING body";
    private const string Trim = """
        UPDATE ends SET head = tail - @a;
        DELETE FROM list WHERE place < (SELECT head FROM ends) RETURNING 1
        """;

    private static Fixture List { get; } = new(
        "list",
        db => db.FillInTransactionsAsync(
            1, (scope, number) => scope.Open(db.ListDefinition).AddLastAsync(db.Data.Customer(number)).AsTask()),
        async (sql, data) =>
        {
            await sql.ExecuteAsync($"""
                CREATE TABLE list (place integer PRIMARY KEY, body text NOT NULL);
                CREATE TABLE ends (head integer NOT NULL, tail integer NOT NULL);
                INSERT INTO ends VALUES (0, {data.Size})
                """);
            await sql.InsertAsync(
                "list", data.Numbers.Select(number => new object[] { number, data.Customer(number).ToJson() }));
        });

    public static CallRow[] Reads { get; } =
    [
        new("list-count", List, (db, _) => db.List.CountAsync(), (sql, _) => sql.ReadAsync(Count, NumberRow)),
        new("list-peek-first", List,
            async (db, _) => Of(await db.List.PeekFirstAsync()),
            (sql, _) => sql.ReadAsync("SELECT body FROM list ORDER BY place LIMIT 1", ValueRow)),
        new("list-peek-last", List,
            async (db, _) => Of(await db.List.PeekLastAsync()),
            (sql, _) => sql.ReadAsync("SELECT body FROM list ORDER BY place DESC LIMIT 1", ValueRow)),
        new("list-range-100", List,
            (db, c) => OfAsync(db.List.RangeAsync(c.Start..(c.Start + 100)), Of),
            (sql, c) => sql.ReadAsync(
                "SELECT body FROM list WHERE place >= (SELECT head + @a FROM ends) ORDER BY place LIMIT 100",
                ValueRow,
                c.Start)),
    ];

    public static CallRow[] Writes { get; } =
    [
        new("list-add-last-remove-first", List,
            async (db, c) => (await db.List.AddLastAsync(c.NewValue)).Then(Of(await db.List.RemoveFirstAsync())),
            async (sql, c) => (await sql.WriteAsync(AddLast, c.NewValue.ToJson()))
                .Then(await sql.WriteAsync(RemoveFirst, ValueRow))),
        new("list-add-first-remove-last", List,
            async (db, c) => (await db.List.AddFirstAsync(c.NewValue)).Then(Of(await db.List.RemoveLastAsync())),
            async (sql, c) => (await sql.WriteAsync(AddFirst, c.NewValue.ToJson()))
                .Then(await sql.WriteAsync(RemoveLast, ValueRow))),
        new("list-add-trim", List,
            async (db, c) => (await db.List.AddLastAsync(c.NewValue)).Then(await db.List.TrimAsync(^c.Data.Size..)),
            async (sql, c) => (await sql.WriteAsync(AddLast, c.NewValue.ToJson()))
                .Then(await sql.WriteAsync(Trim, c.Data.Size))),
    ];
}
