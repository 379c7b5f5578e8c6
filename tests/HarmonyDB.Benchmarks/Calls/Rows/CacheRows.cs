using System.Buffers;
using Microsoft.Extensions.Caching.Distributed;
using static HarmonyDB.Benchmarks.Calls.Digest;

namespace HarmonyDB.Benchmarks.Calls.Rows;

/// <summary>The calls of the distributed cache. Expiry is absolute, so a refresh only reads.</summary>
internal static class CacheRows
{
    private const string IsLive = "key = @a AND expires > @b";
    private const string Get = $"SELECT body FROM cache WHERE {IsLive}";
    private const string Set = """
        INSERT INTO cache VALUES (@a, @b, @c)
        ON CONFLICT (key) DO UPDATE SET expires = excluded.expires, body = excluded.body
        """;

    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(1);
    private static readonly DistributedCacheEntryOptions Options = new() { AbsoluteExpirationRelativeToNow = Lifetime };

    private static Fixture Cache { get; } = new(
        "cache",
        db => db.FillAsync(db.Data.Numbers, 256, number =>
            db.Cache.SetAsync(DataSet.Key(number), db.Data.Customer(number).ToBytes(), Options)),
        async (sql, data) =>
        {
            await sql.ExecuteAsync("""
                CREATE TABLE cache (key text COLLATE "C" PRIMARY KEY, expires bigint NOT NULL, body bytea NOT NULL)
                /* WITHOUT ROWID */
                """);
            await sql.InsertAsync(
                "cache", data.Numbers.Select(number => TableRowOf(DataSet.Key(number), data.Customer(number))));
        });

    public static CallRow[] Reads { get; } =
    [
        new("cache-get", Cache,
            async (db, c) => OfJson(await db.Cache.GetAsync(c.Key)),
            (sql, c) => sql.ReadAsync(Get, ValueRow, c.Key, DateTime.UtcNow.Ticks)),
        new("cache-try-get", Cache,
            async (db, c) =>
            {
                var buffer = new ArrayBufferWriter<byte>();
                return await db.Cache.TryGetAsync(c.Key, buffer) ? OfJson(buffer.WrittenSpan) : 0;
            },
            (sql, c) => sql.ReadAsync(Get, ValueRow, c.Key, DateTime.UtcNow.Ticks)),
        new("cache-refresh", Cache,
            (db, c) => OfAsync(db.Cache.RefreshAsync(c.Key)),
            (sql, c) => sql.ReadAsync($"SELECT 0 FROM cache WHERE {IsLive}", NumberRow, c.Key, DateTime.UtcNow.Ticks)),
    ];

    public static CallRow[] Writes { get; } =
    [
        new("cache-set", Cache,
            (db, c) => OfAsync(db.Cache.SetAsync(c.Key, c.NewValue.ToBytes(), Options)),
            (sql, c) => sql.WriteAsync(Set, TableRowOf(c.Key, c.NewValue))),
        new("cache-add-remove", Cache,
            async (db, c) =>
            {
                await db.Cache.SetAsync(c.NewKey, c.NewValue.ToBytes(), Options);
                return await OfAsync(db.Cache.RemoveAsync(c.NewKey));
            },
            async (sql, c) =>
            {
                await sql.WriteAsync(Set, TableRowOf(c.NewKey, c.NewValue));
                return await sql.WriteAsync("DELETE FROM cache WHERE key = @a", c.NewKey);
            }),
    ];

    private static object[] TableRowOf(string key, Customer value) =>
        [key, (DateTime.UtcNow + Lifetime).Ticks, value.ToBytes()];
}
