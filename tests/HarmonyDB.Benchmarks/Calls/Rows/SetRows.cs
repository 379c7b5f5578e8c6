using HarmonyDB.Collections;
using static HarmonyDB.Benchmarks.Calls.Digest;

namespace HarmonyDB.Benchmarks.Calls.Rows;

/// <summary>The calls of a set. Half of a second set's 20 members are in it.</summary>
internal static class SetRows
{
    private const string Range = "SELECT member FROM members WHERE member >= @a ORDER BY member LIMIT 100";
    private const string Add = "INSERT INTO members VALUES (@a) ON CONFLICT DO NOTHING RETURNING 1";
    private const string IsInMembers = "EXISTS (SELECT 1 FROM members WHERE members.member = few.member)";
    private const string Intersect = $"SELECT member FROM few WHERE {IsInMembers} ORDER BY member";

    private static readonly Targets IntersectTargets = new(0.7, 0.25);

    private static Fixture Members { get; } = new(
        "set",
        async db =>
        {
            await db.Few.AddManyAsync(FewOf(db.Data));
            await db.FillInBatchesAsync(numbers => db.Members.AddManyAsync(numbers.Select(DataSet.Key)).AsTask());
        },
        async (sql, data) =>
        {
            await sql.ExecuteAsync("""
                CREATE TABLE members (member text COLLATE "C" PRIMARY KEY) /* WITHOUT ROWID */;
                CREATE TABLE few (member text COLLATE "C" PRIMARY KEY) /* WITHOUT ROWID */
                """);
            await sql.InsertAsync("members", data.Numbers.Select(number => new object[] { DataSet.Key(number) }));
            await sql.InsertAsync("few", FewOf(data).Select(member => new object[] { member }));
        });

    public static CallRow[] Reads { get; } =
    [
        new("set-contains", Members,
            async (db, c) => Of(await db.Members.ContainsAsync(c.Key)),
            (sql, c) => sql.ReadAsync("SELECT 1 FROM members WHERE member = @a", NumberRow, c.Key)),
        new("set-count", Members,
            (db, _) => db.Members.CountAsync(),
            (sql, _) => sql.ReadAsync("SELECT count(*) FROM members", NumberRow)),
        new("set-scan-100", Members,
            (db, c) => OfAsync(db.Members.ScanAsync(Next100(c)), Of),
            (sql, c) => sql.ReadAsync(Range, TextRow, DataSet.Key(c.Start))),
        new("set-scan-page-100", Members,
            async (db, c) => Of((await db.Members.ScanPageAsync(Next100(c))).Items, Of),
            (sql, c) => sql.ReadAsync(Range, TextRow, DataSet.Key(c.Start))),
        new("intersect-small-large", Members,
            (db, _) => OfAsync(db.Few.IntersectAsync(db.MembersDefinition), Of),
            (sql, _) => sql.ReadAsync(Intersect, TextRow)) { Targets = IntersectTargets },
        new("intersect-large-small", Members,
            (db, _) => OfAsync(db.Members.IntersectAsync(db.FewDefinition), Of),
            (sql, _) => sql.ReadAsync(Intersect, TextRow)) { Targets = IntersectTargets },
        new("except-small-large", Members,
            (db, _) => OfAsync(db.Few.ExceptAsync(db.MembersDefinition), Of),
            (sql, _) => sql.ReadAsync($"SELECT member FROM few WHERE NOT {IsInMembers} ORDER BY member", TextRow)),
        new("except-large-small", Members,
            (db, _) => OfAsync(db.Members.ExceptAsync(db.FewDefinition), Of),
            (sql, _) => sql.ReadAsync(
                sql.Choose(
                    "SELECT member FROM members EXCEPT SELECT member FROM few ORDER BY member",
                    "SELECT member FROM members WHERE member NOT IN (SELECT member FROM few) ORDER BY member"),
                TextRow)) { AnswerGrows = true },
        new("union", Members,
            (db, _) => OfAsync(db.Members.UnionAsync(db.FewDefinition), Of),
            (sql, _) => sql.ReadAsync(
                $"SELECT member FROM members UNION ALL SELECT member FROM few WHERE NOT {IsInMembers} ORDER BY member",
                TextRow)) { AnswerGrows = true },
    ];

    public static CallRow[] Writes { get; } =
    [
        new("set-add-remove", Members,
            async (db, c) => Of(await db.Members.AddAsync(c.NewKey)).Then(Of(await db.Members.RemoveAsync(c.NewKey))),
            async (sql, c) => (await sql.WriteAsync(Add, c.NewKey))
                .Then(await sql.WriteAsync("DELETE FROM members WHERE member = @a RETURNING 1", c.NewKey))),
        new("set-add-remove-100", Members,
            async (db, c) =>
                Digest.Then(await db.Members.AddManyAsync(c.NewKeys), await db.Members.RemoveManyAsync(c.NewKeys)),
            async (sql, c) => Digest.Then(
                await sql.InsertAsync("members", c.NewKeys.Select(key => (object[])[key]), "ON CONFLICT DO NOTHING"),
                await sql.WriteAndCountAsync("DELETE FROM members WHERE member = ANY(@a) RETURNING 1", c.NewKeys))),
        new("set-pop-add", Members,
            async (db, _) =>
            {
                string member = (await db.Members.PopAsync()).Member;
                return Of(member).Then(Of(await db.Members.AddAsync(member)));
            },
            async (sql, _) =>
            {
                string member = "";
                long popped = await sql.WriteAsync(
                    """
                    DELETE FROM members
                    WHERE member = (SELECT member FROM members ORDER BY member LIMIT 1 FOR UPDATE SKIP LOCKED)
                    RETURNING member
                    """,
                    row => Of(member = row.GetString(0)));
                return popped.Then(await sql.WriteAsync(Add, member));
            }),
    ];

    private static IEnumerable<string> FewOf(DataSet data) => Enumerable.Range(1, 20)
        .Select(step => DataSet.Key((data.Size / 20 * step) - 1) + (step % 2 == 0 ? "" : "-absent"));

    private static Bounds<string> Next100(Caller c) => Bounds.From(DataSet.Key(c.Start)) with { Limit = 100 };
}
