using HarmonyDB.Collections;
using static HarmonyDB.Benchmarks.Calls.Digest;

namespace HarmonyDB.Benchmarks.Calls.Rows;

/// <summary>The calls of a sorted set.</summary>
internal static class SortedSetRows
{
    private const string Range = "SELECT member, score FROM scores WHERE score >= @a ORDER BY score, member LIMIT 100";
    private const string OnConflict = "ON CONFLICT (member) DO UPDATE SET score = excluded.score";
    private const string Set = $"INSERT INTO scores VALUES (@a, @b) {OnConflict}";

    private static Fixture Scores { get; } = new(
        "sorted set",
        db => db.FillInBatchesAsync(numbers => db.Scores.SetManyAsync(
            numbers.Select(number => KeyValuePair.Create(DataSet.Key(number), db.Data.Score(number)))).AsTask()),
        async (sql, data) =>
        {
            await sql.ExecuteAsync("""
                CREATE TABLE scores (member text COLLATE "C" PRIMARY KEY, score double precision NOT NULL)
                /* WITHOUT ROWID */
                """);
            await sql.InsertAsync(
                "scores", data.Numbers.Select(number => new object[] { DataSet.Key(number), data.Score(number) }));
            await sql.ExecuteAsync("CREATE INDEX scores_score ON scores (score, member)");
        });

    public static CallRow[] Reads { get; } =
    [
        new("top-10", Scores,
            (db, _) => OfAsync(db.Scores.RangeAsync(new() { Descending = true, Limit = 10 }), Of),
            (sql, _) => sql.ReadAsync(
                "SELECT member, score FROM scores ORDER BY score DESC, member DESC LIMIT 10", ScoredRow))
        { Targets = new(1, 0.4) },
        new("rank", Scores,
            async (db, c) => await db.Scores.RankAsync(c.Key) ?? 0,
            (sql, c) => sql.ReadAsync(
                """
                SELECT count(*) FROM scores
                WHERE (score, member) < (SELECT score, member FROM scores WHERE member = @a)
                """,
                NumberRow,
                c.Key)) { Targets = new(Target.Hold(37), Target.Hold(8.3)) },
        new("sorted-score", Scores,
            async (db, c) => Of(await db.Scores.ScoreAsync(c.Key) ?? 0),
            (sql, c) => sql.ReadAsync(
                "SELECT score FROM scores WHERE member = @a", row => Of(row.GetDouble(0)), c.Key)),
        new("sorted-count", Scores,
            (db, _) => db.Scores.CountAsync(),
            (sql, _) => sql.ReadAsync("SELECT count(*) FROM scores", NumberRow)),
        new("sorted-range-100", Scores,
            (db, c) => OfAsync(db.Scores.RangeAsync(Next100(c)), Of),
            (sql, c) => sql.ReadAsync(Range, ScoredRow, (double)c.Start)),
        new("sorted-range-page-100", Scores,
            async (db, c) => Of((await db.Scores.RangePageAsync(Next100(c))).Items, Of),
            (sql, c) => sql.ReadAsync(Range, ScoredRow, (double)c.Start)),
    ];

    public static CallRow[] Writes { get; } =
    [
        new("sorted-set", Scores,
            (db, c) => OfAsync(db.Scores.SetAsync(c.Key, c.NewScore)),
            (sql, c) => sql.WriteAsync(Set, c.Key, c.NewScore)),
        new("sorted-add-remove", Scores,
            async (db, c) =>
            {
                await db.Scores.SetAsync(c.NewKey, c.NewScore);
                return Of(await db.Scores.RemoveAsync(c.NewKey));
            },
            async (sql, c) =>
            {
                await sql.WriteAsync(Set, c.NewKey, c.NewScore);
                return await sql.WriteAsync("DELETE FROM scores WHERE member = @a RETURNING 1", c.NewKey);
            }),
        new("sorted-add-remove-100", Scores,
            async (db, c) =>
            {
                await db.Scores.SetManyAsync(
                    c.Numbers.Select(n => KeyValuePair.Create(c.NewKeyAt(n), c.Data.Score(n))));
                return await db.Scores.RemoveManyAsync(c.NewKeys);
            },
            async (sql, c) =>
            {
                await sql.InsertAsync(
                    "scores", c.Numbers.Select(n => new object[] { c.NewKeyAt(n), c.Data.Score(n) }), OnConflict);
                return await sql.WriteAndCountAsync("DELETE FROM scores WHERE member = ANY(@a) RETURNING 1", c.NewKeys);
            }),
        new("sorted-pop-add", Scores,
            async (db, c) =>
            {
                KeyValuePair<string, double> popped = (await db.Scores.PopAsync())!.Value;
                await db.Scores.SetAsync(popped.Key, c.NewScore);
                return Of(popped);
            },
            async (sql, c) =>
            {
                string member = "";
                long popped = await sql.WriteAsync(
                    """
                    DELETE FROM scores
                    WHERE member = (SELECT member FROM scores ORDER BY score, member LIMIT 1 FOR UPDATE SKIP LOCKED)
                    RETURNING member, score
                    """,
                    row => Of(member = row.GetString(0)).Then(Of(row.GetDouble(1))));
                await sql.WriteAsync(Set, member, c.NewScore);
                return popped;
            }),
    ];

    private static Bounds<double> Next100(Caller c) => Bounds.From<double>(c.Start) with { Limit = 100 };
}
