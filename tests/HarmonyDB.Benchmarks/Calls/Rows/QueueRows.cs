using HarmonyDB.Collections;
using static HarmonyDB.Benchmarks.Calls.Digest;

namespace HarmonyDB.Benchmarks.Calls.Rows;

/// <summary>The calls of a queue whose items are all due. A write is a cycle that keeps the queue's length.</summary>
internal static class QueueRows
{
    private const int DeadLetters = 20;
    private const string Enqueue = "INSERT INTO queue VALUES (@a, @b, 0, @c)";
    private const string Acknowledge = "DELETE FROM queue WHERE id = @a";

    private static readonly TimeSpan ClaimTime = TimeSpan.FromMinutes(5);
    private static readonly DateTimeOffset FirstDue = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public static Fixture Queue { get; } = new(
        "queue",
        db => db.FillInTransactionsAsync(16, (scope, number) => scope.Open(db.QueueDefinition)
            .EnqueueAsync(db.Data.Customer(number), DueOf(number), DataSet.Key(number)).AsTask()),
        async (sql, data) =>
        {
            await sql.ExecuteAsync("""
                CREATE TABLE queue (id text COLLATE "C" PRIMARY KEY, due bigint NOT NULL, attempts integer NOT NULL,
                    body text NOT NULL) /* WITHOUT ROWID */;
                CREATE TABLE dead (id text COLLATE "C" PRIMARY KEY, body text NOT NULL) /* WITHOUT ROWID */
                """);
            await sql.InsertAsync("queue", data.Numbers.Select(number =>
                new object[] { DataSet.Key(number), DueOf(number).UtcTicks, 0, data.Customer(number).ToJson() }));
            await sql.ExecuteAsync("CREATE INDEX queue_due ON queue (due)");
        });

    // The rows that requeue or discard all dead letters would remove these, so they have a queue of their own.
    private static Fixture Failed { get; } = new(
        "dead letters",
        async db =>
        {
            for (int number = 0; number < DeadLetters; number++)
            {
                await db.Failed.EnqueueAsync(db.Data.Customer(number), id: DataSet.Key(number));
                await db.Failed.RetryAsync(await db.Failed.ReceiveAsync(ClaimTime, prefetch: 1).FirstAsync());
            }
        },
        async (sql, data) =>
        {
            await sql.ExecuteAsync(
                """CREATE TABLE failed (id text COLLATE "C" PRIMARY KEY, body text NOT NULL) /* WITHOUT ROWID */""");
            await sql.InsertAsync("failed", data.Numbers.Take(DeadLetters)
                .Select(number => new object[] { DataSet.Key(number), data.Customer(number).ToJson() }));
        });

    public static CallRow[] Reads { get; } =
    [
        new("queue-count", Queue,
            (db, _) => db.Queue.CountAsync(),
            (sql, _) => sql.ReadAsync("SELECT count(*) FROM queue", NumberRow)) { Targets = new(1, Target.Hold(14)) },
        new("queue-peek", Queue,
            async (db, c) => Of((await db.Queue.PeekAsync(c.Key))?.Item),
            (sql, c) => sql.ReadAsync("SELECT body FROM queue WHERE id = @a", ValueRow, c.Key)),
        new("queue-dead-letters-20", Failed,
            (db, _) => OfAsync(db.Failed.DeadLettersAsync(), letter => Of(letter.Id).Then(Of(letter.Item))),
            (sql, _) => sql.ReadAsync("SELECT id, body FROM failed ORDER BY id", EntryRow)),
    ];

    public static CallRow[] Writes { get; } =
    [
        new("queue-enqueue-cancel", Queue,
            async (db, c) => Of(await db.Queue.CancelAsync(await db.Queue.EnqueueAsync(c.NewValue))),
            async (sql, c) => await sql.WriteAsync($"{Acknowledge} RETURNING 1", await EnqueueAsync(sql, c))),
        new("queue-enqueue-receive-ack", Queue,
            async (db, c) =>
            {
                await db.Queue.EnqueueAsync(c.NewValue);
                return await HandleAsync(db, delivery => OfAsync(db.Queue.AckAsync(delivery)));
            },
            async (sql, c) =>
            {
                await EnqueueAsync(sql, c);
                return await HandleAsync(sql, id => sql.WriteAsync(Acknowledge, id));
            }),
        new("queue-defer-ack", Queue,
            async (db, c) =>
            {
                await db.Queue.EnqueueAsync(c.NewValue);
                return await HandleAsync(db, async delivery =>
                    await OfAsync(db.Queue.AckAsync(await db.Queue.DeferAsync(delivery, ClaimTime))));
            },
            async (sql, c) =>
            {
                await EnqueueAsync(sql, c);
                return await HandleAsync(sql, async id =>
                {
                    await sql.WriteAsync(
                        "UPDATE queue SET due = @b WHERE id = @a", id, (DateTime.UtcNow + ClaimTime).Ticks);
                    return await sql.WriteAsync(Acknowledge, id);
                });
            }),
        new("queue-retry-requeue", Queue,
            (db, _) => FailAsync(db, async id => Of(await db.Queue.RequeueAsync(id))),
            (sql, _) => FailAsync(sql, id => sql.WriteAsync(
                """
                INSERT INTO queue SELECT id, @b, 0, body FROM dead WHERE id = @a;
                DELETE FROM dead WHERE id = @a RETURNING 1
                """,
                id,
                DateTime.UtcNow.Ticks))),
        new("queue-retry-requeue-all", Queue,
            (db, _) => FailAsync(db, _ => db.Queue.RequeueAllAsync()),
            (sql, _) => FailAsync(sql, _ => sql.WriteAsync(
                sql.Choose(
                    "INSERT INTO queue SELECT id, @a, 0, body FROM dead; DELETE FROM dead RETURNING 1",
                    """
                    WITH moved AS (
                        DELETE FROM dead WHERE id IN (SELECT id FROM dead FOR UPDATE SKIP LOCKED) RETURNING *)
                    INSERT INTO queue SELECT id, @a, 0, body FROM moved RETURNING 1
                    """),
                DateTime.UtcNow.Ticks))),
        new("queue-retry-discard", Queue,
            async (db, c) =>
            {
                await db.Queue.EnqueueAsync(c.NewValue);
                return await FailAsync(db, async id => Of(await db.Queue.DiscardAsync(id)));
            },
            async (sql, c) =>
            {
                await EnqueueAsync(sql, c);
                return await FailAsync(sql, id => sql.WriteAsync("DELETE FROM dead WHERE id = @a RETURNING 1", id));
            }),
        new("queue-retry-discard-all", Queue,
            async (db, c) =>
            {
                await db.Queue.EnqueueAsync(c.NewValue);
                return await FailAsync(db, _ => db.Queue.DiscardAllAsync());
            },
            async (sql, c) =>
            {
                await EnqueueAsync(sql, c);
                return await FailAsync(sql, _ => sql.WriteAsync(
                    "DELETE FROM dead WHERE id IN (SELECT id FROM dead FOR UPDATE SKIP LOCKED) RETURNING 1"));
            }),
    ];

    private static DateTimeOffset DueOf(int number) => FirstDue.AddSeconds(number);

    private static async ValueTask<string> EnqueueAsync(SqlSession sql, Caller c)
    {
        string id = Guid.CreateVersion7().ToString("N");
        await sql.WriteAsync(Enqueue, id, DateTime.UtcNow.Ticks, c.NewValue.ToJson());
        return id;
    }

    // Claims the first item, decodes it and settles it.
    private static async ValueTask<long> HandleAsync(HarmonyData db, Func<Delivery<Customer>, ValueTask<long>> settle)
    {
        Delivery<Customer> delivery = await db.Queue.ReceiveAsync(ClaimTime, prefetch: 1).FirstAsync();
        return Of(delivery.Item).Then(await settle(delivery));
    }

    private static async ValueTask<long> HandleAsync(SqlSession sql, Func<string, ValueTask<long>> settle)
    {
        string id = "";
        DateTime now = DateTime.UtcNow;
        long item = await sql.WriteAsync(
            """
            UPDATE queue SET due = @b, attempts = attempts + 1
            WHERE id = (SELECT id FROM queue WHERE due <= @a ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED)
            RETURNING body, id
            """,
            row =>
            {
                id = row.GetString(1);
                return ValueRow(row);
            },
            now.Ticks,
            (now + ClaimTime).Ticks);
        return item.Then(await settle(id));
    }

    // Makes the first item a dead letter, and passes on its id.
    private static ValueTask<long> FailAsync(HarmonyData db, Func<string, ValueTask<long>> then) =>
        HandleAsync(db, async delivery =>
        {
            await db.Queue.RetryAsync(delivery);
            return await then(delivery.Id);
        });

    private static ValueTask<long> FailAsync(SqlSession sql, Func<string, ValueTask<long>> then) =>
        HandleAsync(sql, async id =>
        {
            await sql.WriteAsync(
                "INSERT INTO dead SELECT id, body FROM queue WHERE id = @a; DELETE FROM queue WHERE id = @a", id);
            return await then(id);
        });
}
