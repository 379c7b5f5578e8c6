using HarmonyDB.Collections;
using static HarmonyDB.Benchmarks.Calls.Digest;

namespace HarmonyDB.Benchmarks.Calls.Rows;

/// <summary>The calls of a dictionary with two indexes. The peer has a column and an index for each.</summary>
internal static class DictionaryRows
{
    private const string Get = "SELECT body FROM entries WHERE key = @a";
    private const string Range = "SELECT key, body FROM entries WHERE key >= @a ORDER BY key LIMIT 100";
    private const string Newest = "SELECT key, body FROM entries ORDER BY day DESC, key DESC LIMIT 20";
    private const string Insert = "INSERT INTO entries VALUES (@a, @b, @c, @d)";
    private const string TryAdd = $"{Insert} ON CONFLICT (key) DO NOTHING RETURNING 1";
    private const string Replace =
        "ON CONFLICT (key) DO UPDATE SET email = excluded.email, day = excluded.day, body = excluded.body";

    private static readonly Bounds<DateTimeOffset> Newest20 = new() { Descending = true, Limit = 20 };

    public static Fixture Entries { get; } = new(
        "dictionary",
        db => db.Entries.LoadAsync(EntriesOf(db.Data, db.Data.Numbers)),
        async (sql, data) =>
        {
            await sql.ExecuteAsync(Schema("entries"));
            await sql.InsertAsync("entries", TableRowsOf(data, data.Numbers));
        });

    // The peers return text fastest, and filter their binary JSON fastest. So they get a copy for the filter.
    private static Fixture Documents { get; } = new(
        "binary JSON",
        _ => Task.CompletedTask,
        (sql, _) => sql.ExecuteAsync(sql.Choose(
            "CREATE TABLE documents AS SELECT key, jsonb(body) AS body FROM entries",
            "CREATE TABLE documents AS SELECT key, body::jsonb AS body FROM entries")))
    {
        CopyOf = Entries,
    };

    public static CallRow[] Reads { get; } =
    [
        new("get", Entries,
            async (db, c) => Of(await db.Entries.TryGetAsync(c.Key)),
            (sql, c) => sql.ReadAsync(Get, ValueRow, c.Key)) { Targets = new(2, 0.5) },
        new("get-100", Entries,
            async (db, c) => Unordered(await db.Entries.GetManyAsync(c.Keys)),
            (sql, c) => UnorderedAsync(sql, "SELECT key, body FROM entries WHERE key = ANY(@a)", c.Keys))
        { Targets = new(1.5, 0.8) },
        new("contains-key", Entries,
            async (db, c) => Of(await db.Entries.ContainsKeyAsync(c.Key)),
            (sql, c) => sql.ReadAsync("SELECT 1 FROM entries WHERE key = @a", NumberRow, c.Key)),
        new("find-unique", Entries,
            (db, c) => OfAsync(db.Entries.FindAsync(db.ByEmail, DataSet.Email(c.Number)), Of),
            (sql, c) => sql.ReadAsync(
                "SELECT key, body FROM entries WHERE email = @a", EntryRow, DataSet.Email(c.Number)))
        { Targets = new(1.5, 0.45) },
        new("find-100", Entries,
            (db, c) => OfAsync(db.Entries.FindAsync(db.ByDay, c.Data.Day(c.Number)), Of),
            (sql, c) => sql.ReadAsync(
                "SELECT key, body FROM entries WHERE day = @a ORDER BY key", EntryRow, c.Data.Day(c.Number).UtcTicks))
        { Targets = new(1.2, 0.6) },
        new("newest-20", Entries,
            (db, _) => OfAsync(db.Entries.FindAsync(db.ByDay, Newest20), Of),
            (sql, _) => sql.ReadAsync(Newest, EntryRow)) { Targets = new(1.3, 0.5) },
        new("find-page-20", Entries,
            async (db, _) => Of((await db.Entries.FindPageAsync(db.ByDay, Newest20)).Items, Of),
            (sql, _) => sql.ReadAsync(Newest, EntryRow)),
        new("scan-100", Entries,
            (db, c) => OfAsync(db.Entries.ScanAsync(Next100(c)), Of),
            (sql, c) => sql.ReadAsync(Range, EntryRow, DataSet.Key(c.Start))),
        new("scan-page-100", Entries,
            async (db, c) => Of((await db.Entries.ScanPageAsync(Next100(c))).Items, Of),
            (sql, c) => sql.ReadAsync(Range, EntryRow, DataSet.Key(c.Start))),
        new("watch-100", Entries,
            (db, c) => OfAsync(
                db.Entries.WatchAsync(Next100(c).Through(DataSet.Key(c.Start + 99))).Take(100),
                change => Of(change.Key).Then(Of(change.Value))),
            (sql, c) => sql.ReadAsync(Range, EntryRow, DataSet.Key(c.Start))),
        new("scan-all", Entries,
            (db, _) => OfAsync(db.Entries.ScanAsync(), Of),
            (sql, _) => sql.ReadAsync("SELECT key, body FROM entries ORDER BY key", EntryRow)) { AnswerGrows = true },
        new("scan-filter", Documents,
            (db, c) => OfAsync(InCity(db, DataSet.City(c.Number)), Of),
            (sql, c) => sql.ReadAsync(
                sql.Choose(
                    "SELECT key, json(body) FROM documents WHERE body ->> 'City' = @a ORDER BY key",
                    "SELECT key, body FROM documents WHERE body ->> 'City' = @a ORDER BY key"),
                EntryRow,
                DataSet.City(c.Number))) { Targets = new(1, 0.8), AnswerGrows = true },
        new("count", Entries,
            (db, _) => db.Entries.CountAsync(),
            (sql, _) => sql.ReadAsync("SELECT count(*) FROM entries", NumberRow))
        { Targets = new(0.5, Target.Hold(12)) },
        new("get-or-add", Entries,
            async (db, c) => Of(await db.Entries.GetOrAddAsync(c.Key, _ => c.NewValue)),
            (sql, c) => sql.ReadAsync(Get, ValueRow, c.Key)),
        new("transact-get-10", Entries,
            (db, c) => new(db.Collections.TransactAsync(async scope =>
            {
                long digest = 0;
                foreach (int number in c.Numbers.Take(10))
                {
                    digest = digest.Then(Of(await scope.Open(db.EntriesDefinition).TryGetAsync(DataSet.Key(number))));
                }

                return digest;
            })),
            async (sql, c) =>
            {
                long digest = 0;
                await sql.ReadAsync(sql.Choose("BEGIN", "BEGIN ISOLATION LEVEL REPEATABLE READ"), NumberRow);
                foreach (int number in c.Numbers.Take(10))
                {
                    digest = digest.Then(await sql.ReadAsync(Get, ValueRow, DataSet.Key(number)));
                }

                await sql.ReadAsync("COMMIT", NumberRow);
                return digest;
            }),
    ];

    public static CallRow[] Writes { get; } =
    [
        new("set", Entries,
            (db, c) => OfAsync(db.Entries.SetAsync(c.Key, c.NewValue)),
            (sql, c) => sql.WriteAsync($"{Insert} {Replace}", TableRowOf(c.Key, c.NewValue)))
        { Targets = new(1, 0.5) },
        new("try-add-remove", Entries,
            async (db, c) => Of(await db.Entries.TryAddAsync(c.NewKey, c.NewValue))
                .Then(Of(await db.Entries.RemoveAsync(c.NewKey))),
            async (sql, c) => (await sql.WriteAsync(TryAdd, TableRowOf(c.NewKey, c.NewValue)))
                .Then(await sql.WriteAsync("DELETE FROM entries WHERE key = @a RETURNING 1", c.NewKey))),
        new("add-remove-100", Entries,
            async (db, c) =>
            {
                await db.Entries.SetManyAsync(
                    c.Numbers.Select(n => KeyValuePair.Create(c.NewKeyAt(n), c.NewValueAt(n))));
                return await db.Entries.RemoveManyAsync(c.NewKeys);
            },
            async (sql, c) =>
            {
                await sql.InsertAsync(
                    "entries", c.Numbers.Select(n => TableRowOf(c.NewKeyAt(n), c.NewValueAt(n))), Replace);
                return await sql.WriteAndCountAsync("DELETE FROM entries WHERE key = ANY(@a) RETURNING 1", c.NewKeys);
            }),
        new("try-update", Entries,
            async (db, c) => Of(await db.Entries.TryUpdateAsync(c.Key, value => WithPoints(value, 1))),
            (sql, c) => UpdateAsync(sql, c.Key)),
        new("add-or-update", Entries,
            async (db, c) => Of(await db.Entries.AddOrUpdateAsync(c.Key, c.NewValue, (_, old) => WithPoints(old, 1))),
            (sql, c) => UpdateAsync(sql, c.Key)),
        new("transact-transfer", Entries, TransferAsync, TransferAsync),
    ];

    public static string Schema(string table) => $"""
        CREATE TABLE {table} (key text COLLATE "C" PRIMARY KEY, email text COLLATE "C" NOT NULL UNIQUE,
            day bigint NOT NULL, body text NOT NULL) /* WITHOUT ROWID */;
        {DayIndex(table)}
        """;

    public static string DayIndex(string table) => $"CREATE INDEX {table}_day ON {table} (day, key)";

    public static IEnumerable<KeyValuePair<string, Customer>> EntriesOf(DataSet data, IEnumerable<int> numbers) =>
        numbers.Select(number => KeyValuePair.Create(DataSet.Key(number), data.Customer(number)));

    public static IEnumerable<object[]> TableRowsOf(DataSet data, IEnumerable<int> numbers) =>
        numbers.Select(number => TableRowOf(DataSet.Key(number), data.Customer(number)));

    private static object[] TableRowOf(string key, Customer value) =>
        [key, value.Email, value.Day.UtcTicks, value.ToJson()];

    private static Bounds<string> Next100(Caller c) => Bounds.From(DataSet.Key(c.Start)) with { Limit = 100 };

    private static IAsyncEnumerable<KeyValuePair<string, Customer>> InCity(HarmonyData db, string city) =>
        db.Entries.ScanAsync().Where(entry => entry.Value.City == city);

    private static Customer WithPoints(Customer value, int more) => value with { Points = value.Points + more };

    private static long Unordered(IEnumerable<KeyValuePair<string, Customer>> entries) =>
        entries.Aggregate(0L, (sum, entry) => sum + Of(entry));

    private static async ValueTask<long> UnorderedAsync(SqlSession sql, string query, string[] keys)
    {
        long sum = 0;
        await sql.ReadAsync(query, row => sum += EntryRow(row), [keys]);
        return sum;
    }

    // A compare-and-swap takes two round trips, where a transaction with a lock takes three.
    private static async ValueTask<long> UpdateAsync(SqlSession sql, string key)
    {
        const string Swap = "UPDATE entries SET body = @b WHERE key = @a AND body = @c RETURNING 1";
        while (true)
        {
            string json = "";
            await sql.ReadAsync(Get, row => (json = row.GetString(0)).Length, key);
            Customer value = WithPoints(Customer.Decode(json), 1);
            if (await sql.WriteAsync(Swap, key, value.ToJson(), json) == 1)
            {
                return Of(value);
            }
        }
    }

    private static string[] PairOf(Caller c) =>
        [DataSet.Key(c.Number / 2), DataSet.Key((c.Number / 2) + (c.Data.Size / 2))];

    private static ValueTask<long> TransferAsync(HarmonyData db, Caller c) =>
        new(db.Collections.TransactAsync(async scope =>
        {
            HarmonyDictionary<string, Customer> entries = scope.Open(db.EntriesDefinition);
            string[] keys = PairOf(c);
            IReadOnlyDictionary<string, Customer> found = await entries.GetManyAsync(keys);
            await entries.SetAsync(keys[0], WithPoints(found[keys[0]], -1));
            await entries.SetAsync(keys[1], WithPoints(found[keys[1]], 1));
            return Of(found[keys[0]]).Then(Of(found[keys[1]]));
        }));

    private static ValueTask<long> TransferAsync(SqlSession sql, Caller c) => sql.TransactAsync(async () =>
    {
        string[] keys = PairOf(c);
        List<Customer> found = [];
        long digest = await sql.ReadAsync(
            "SELECT body FROM entries WHERE key IN (@a, @b) ORDER BY key FOR UPDATE",
            row =>
            {
                found.Add(Customer.Decode(row.GetFieldValue<byte[]>(0)));
                return Of(found[^1]);
            },
            keys[0],
            keys[1]);
        await sql.WriteAsync(
            "UPDATE entries SET body = CASE key WHEN @a THEN @c ELSE @d END WHERE key IN (@a, @b)",
            keys[0], keys[1], WithPoints(found[0], -1).ToJson(), WithPoints(found[1], 1).ToJson());
        return digest;
    });
}
