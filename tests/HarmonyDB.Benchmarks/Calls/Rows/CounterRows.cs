using static HarmonyDB.Benchmarks.Calls.Digest;

namespace HarmonyDB.Benchmarks.Calls.Rows;

/// <summary>The calls of a counter and of a sequence, which are the same at each size.</summary>
internal static class CounterRows
{
    private const int Adds = 100;

    private static Fixture Counters { get; } = new(
        "counter",
        db => db.FillAsync(Enumerable.Range(0, Adds), 1, _ => db.Counter.AddAsync().AsTask()),
        (sql, _) => sql.ExecuteAsync($"""
            CREATE TABLE counters (name text COLLATE "C" PRIMARY KEY, value bigint NOT NULL) /* WITHOUT ROWID */;
            INSERT INTO counters VALUES ('counter', {Adds}), ('sequence', 0)
            """));

    public static CallRow[] Reads { get; } =
    [
        new("counter-get", Counters,
            (db, _) => db.Counter.GetAsync(),
            (sql, _) => sql.ReadAsync("SELECT value FROM counters WHERE name = 'counter'", NumberRow)),
    ];

    public static CallRow[] Writes { get; } =
    [
        new("counter-add", Counters,
            (db, c) => OfAsync(db.Counter.AddAsync(c.Number)),
            (sql, c) => sql.WriteAsync("UPDATE counters SET value = value + @a WHERE name = 'counter'", c.Number)),
        new("sequence-next", Counters,
            (db, _) => db.Sequence.NextAsync(),
            (sql, _) => sql.WriteAsync(
                "UPDATE counters SET value = value + 1 WHERE name = 'sequence' RETURNING value")),
    ];
}
