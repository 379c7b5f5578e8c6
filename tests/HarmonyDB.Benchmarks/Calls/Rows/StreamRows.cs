using System.Data.Common;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using static HarmonyDB.Benchmarks.Calls.Digest;

namespace HarmonyDB.Benchmarks.Calls.Rows;

/// <summary>
/// The calls of a journal. Its streams have taken turns, and each has 100 events and a snapshot. An event has one of
/// ten tags. Each caller appends to streams of its own.
/// </summary>
internal static class StreamRows
{
    private const int Tags = 10;
    private const string Events = "SELECT stream, number, body FROM events";
    private const string Highest = "SELECT highest FROM streams WHERE name = @a";
    private const string Streams = "SELECT name, highest FROM streams ORDER BY id";
    private const string SetHighest =
        "INSERT INTO streams (name, highest) VALUES (@a, @b) ON CONFLICT (name) DO UPDATE SET highest = @b";
    private const string InsertEvent =
        "INSERT INTO events (stream, number, tag, body) VALUES (@a, @b, @c, @d) RETURNING number";
    private const string SaveSnapshot =
        "INSERT INTO snapshots VALUES (@a, @b, @c) ON CONFLICT (stream, number) DO UPDATE SET body = excluded.body";

    private static readonly SnapshotCriteria Any = new();

    public static Fixture Journal { get; } = new("journal", FillAsync, FillAsync);

    public static CallRow[] Reads { get; } =
    [
        new("stream-get", Journal,
            async (db, c) => (await db.Streams.GetAsync(StreamOf(c))).HighestSequenceNumber,
            (sql, c) => sql.ReadAsync(Highest, NumberRow, StreamOf(c))),
        new("stream-version", Journal,
            async (db, c) => (await db.Streams.GetVersionAsync(StreamOf(c))).HighestSequenceNumber,
            (sql, c) => sql.ReadAsync(Highest, NumberRow, StreamOf(c))),
        new("stream-read-100", Journal,
            (db, c) => ReadAsync(db, new() { Stream = StreamOf(c) }),
            (sql, c) => sql.ReadAsync($"{Events} WHERE stream = @a ORDER BY number", EventRow, StreamOf(c))),
        new("stream-read-last", Journal,
            (db, c) => ReadAsync(db, new() { Stream = StreamOf(c), Last = 1 }),
            (sql, c) => sql.ReadAsync(
                $"{Events} WHERE stream = @a ORDER BY number DESC LIMIT 1", EventRow, StreamOf(c))),
        new("stream-read-journal-100", Journal,
            (db, c) => ReadAsync(db, new() { After = c.Start, Limit = 100 }),
            (sql, c) => sql.ReadAsync($"{Events} WHERE position > @a ORDER BY position LIMIT 100", EventRow, c.Start)),
        new("stream-read-tag-100", Journal,
            (db, c) => ReadAsync(db, new() { Tag = TagOf(c.Number), After = TagStart(c), Limit = 100 }),
            (sql, c) => sql.ReadAsync(
                $"{Events} WHERE tag = @a AND position > @b ORDER BY position LIMIT 100",
                EventRow,
                TagOf(c.Number),
                TagStart(c))),
        new("stream-list-10", Journal,
            (db, _) => OfAsync(
                db.Streams.ListPagesAsync(new() { Limit = 10 }).SelectMany(page => page.Streams), OfStream),
            (sql, _) => sql.ReadAsync($"{Streams} LIMIT 10", StreamRow)),
        new("stream-list-all", Journal,
            (db, _) => OfAsync(db.Streams.ListAsync(), OfStream),
            (sql, _) => sql.ReadAsync(Streams, StreamRow)) { AnswerGrows = true },
        new("stream-statistics", Journal,
            async (db, _) => (await db.Streams.StatisticsAsync()).Position,
            (sql, _) => sql.ReadAsync(
                sql.Choose(
                    "SELECT seq FROM sqlite_sequence WHERE name = 'events'",
                    "SELECT last_value FROM events_position_seq"),
                NumberRow)),
        new("stream-find-loss", Journal,
            async (db, c) => Of(await db.Streams.FindLossAsync(c.Number + 1) is not null),
            Peer: null),
        new("stream-list-journals", Journal, async (db, _) => (await db.Streams.ListJournalsAsync()).Count, Peer: null),
        new("snapshot-load", Journal,
            async (db, c) => OfJson((await db.Streams.LoadSnapshotAsync(StreamOf(c), Any))!.Data.Span),
            (sql, c) => sql.ReadAsync(
                "SELECT body FROM snapshots WHERE stream = @a ORDER BY number DESC LIMIT 1", ValueRow, StreamOf(c))),
        new("snapshot-list", Journal,
            (db, c) => OfAsync(db.Streams.ListSnapshotsAsync(StreamOf(c), Any), info => info.SequenceNumber),
            (sql, c) => sql.ReadAsync(
                "SELECT number FROM snapshots WHERE stream = @a ORDER BY number DESC", NumberRow, StreamOf(c))),
    ];

    // The last two make the journal grow.
    public static CallRow[] Writes { get; } =
    [
        new("snapshot-save", Journal,
            (db, c) => OfAsync(db.Streams.SaveSnapshotAsync(StreamOf(c), new(100, 0, c.NewValue.ToBytes()))),
            (sql, c) => sql.WriteAsync(SaveSnapshot, StreamOf(c), 100, c.NewValue.ToBytes())),
        new("snapshot-save-delete", Journal,
            async (db, c) =>
            {
                await db.Streams.SaveSnapshotAsync(StreamOf(c), new(c.Index, 0, c.NewValue.ToBytes()));
                return await OfAsync(db.Streams.DeleteSnapshotsAsync(
                    StreamOf(c), new() { MinSequenceNumber = c.Index, MaxSequenceNumber = c.Index }));
            },
            async (sql, c) =>
            {
                await sql.WriteAsync(SaveSnapshot, StreamOf(c), c.Index, c.NewValue.ToBytes());
                return await sql.WriteAsync(
                    "DELETE FROM snapshots WHERE stream = @a AND number = @b", StreamOf(c), c.Index);
            }),
        new("stream-append-delete", Journal,
            async (db, c) => (await AppendAsync(db, c, Own("deleted", c)))
                .Then(await OfAsync(db.Streams.DeleteAsync(Own("deleted", c), c.Serial))),
            async (sql, c) => (await AppendAsync(sql, c, Own("deleted", c))).Then(await sql.WriteAsync(
                "DELETE FROM events WHERE stream = @a AND number <= @b", Own("deleted", c), c.Serial))),
        new("stream-append-purge", Journal,
            async (db, c) => (await AppendAsync(db, c, Own("purged", c)))
                .Then(await OfAsync(db.Streams.PurgeAsync(Own("purged", c)))),
            async (sql, c) => (await AppendAsync(sql, c, Own("purged", c))).Then(await sql.WriteAsync(
                """
                DELETE FROM events WHERE stream = @a; DELETE FROM snapshots WHERE stream = @a;
                DELETE FROM streams WHERE name = @a
                """,
                Own("purged", c)))),
        new("stream-import-100-purge", Journal, ImportAsync, ImportAsync) { IsForOneCaller = true },
        new("stream-append", Journal,
            (db, c) => AppendAsync(db, c, Own("appended", c)), (sql, c) => AppendAsync(sql, c, Own("appended", c))),
        new("transact-append", Journal, DecideAsync, DecideAsync),
    ];

    public static string StreamName(int group) => $"stream-{group}";

    public static string TagOf(int number) => $"tag-{number % Tags}";

    private static string StreamOf(Caller c) => StreamName(c.Number % c.Data.Groups);

    private static string Own(string kind, Caller c) => $"{kind}-{c.Index}";

    // At least 100 events with each tag follow it.
    private static int TagStart(Caller c) => c.Number % (c.Data.Size - (100 * Tags) + 1);

    private static StoredEvent EventOf(DataSet data, int number) => new(
        StreamName(number % data.Groups), number + 1, (number / data.Groups) + 1, 0, [TagOf(number)],
        data.Customer(number).ToBytes());

    private static IEnumerable<StoredEvent> ImportedBy(Caller c, long after) => c.Numbers.Select((number, index) =>
        EventOf(c.Data, number) with
        {
            Stream = Own("imported", c),
            Position = after + index + 1,
            SequenceNumber = index + 1,
        });

    private static object[] TableRowOf(StoredEvent e) =>
        [e.Position, e.Stream, e.SequenceNumber, e.Tags[0], e.Data.ToArray()];

    private static long OfEvent(StoredEvent e) => Of(e.Stream).Then(e.SequenceNumber).Then(OfJson(e.Data.Span));

    private static long EventRow(DbDataReader row) => StreamRow(row).Then(OfJson(row.GetFieldValue<byte[]>(2)));

    private static long OfStream(StreamInfo stream) => Of(stream.Name).Then(stream.HighestSequenceNumber);

    private static long StreamRow(DbDataReader row) => TextRow(row).Then(row.GetInt64(1));

    private static async ValueTask<long> ReadAsync(HarmonyData db, EventQuery query)
    {
        long digest = 0;
        await foreach (IReadOnlyList<StoredEvent> page in db.Streams.ReadAsync(query))
        {
            digest = page.Aggregate(digest, (before, stored) => before.Then(OfEvent(stored)));
        }

        return digest;
    }

    private static async ValueTask<long> AppendAsync(HarmonyData db, Caller c, string stream)
    {
        AppendResult result = await db.Streams.AppendAsync(
            new(stream, [new StreamEvent(c.Serial, c.NewValue.ToBytes()) { Tags = [TagOf(c.Number)] }]));
        return result.Succeeded ? result.HighestSequenceNumber : throw new InvalidOperationException("Not appended.");
    }

    private static ValueTask<long> AppendAsync(SqlSession sql, Caller c, string stream) =>
        sql.WriteAsync($"{SetHighest}; {InsertEvent}", stream, c.Serial, TagOf(c.Number), c.NewValue.ToBytes());

    private static async ValueTask<long> ImportAsync(HarmonyData db, Caller c)
    {
        IEventStreams journal = db.Imports;
        long position = (await journal.StatisticsAsync()).Position;
        EventImportResult result = await journal.ImportAsync(new(position, [.. ImportedBy(c, position)]));
        await journal.PurgeAsync(Own("imported", c));
        return result.Succeeded ? result.Position - position : throw new InvalidOperationException("Not imported.");
    }

    private static async ValueTask<long> ImportAsync(SqlSession sql, Caller c)
    {
        long count = await sql.InsertAsync("imports", ImportedBy(c, 0).Select(TableRowOf));
        await sql.WriteAsync("DELETE FROM imports WHERE stream = @a", Own("imported", c));
        return count;
    }

    // Reads a stream's last event, and appends the next.
    private static ValueTask<long> DecideAsync(HarmonyData db, Caller c) =>
        new(db.Collections.TransactAsync(async scope =>
        {
            TransactionStreams streams = scope.Streams(db.Journal);
            string stream = Own("decided", c);
            long highest = await streams.GetHighestSequenceNumberAsync(stream);
            long last = Of(await streams.ReadAsync(stream, Math.Max(0, highest - 1)), OfEvent);
            await streams.AppendAsync(stream, c.NewValue.ToBytes(), [TagOf(c.Number)]);
            return last.Then(highest + 1);
        }));

    // The unique index on a stream's numbers guards the append, so the reads need no transaction.
    private static async ValueTask<long> DecideAsync(SqlSession sql, Caller c)
    {
        string stream = Own("decided", c);
        long highest = await sql.ReadAsync(Highest, NumberRow, stream);
        long last = await sql.ReadAsync($"{Events} WHERE stream = @a AND number >= @b", EventRow, stream, highest);
        return last.Then(await sql.WriteAsync(
            $"{SetHighest}; {InsertEvent}", stream, (int)highest + 1, TagOf(c.Number), c.NewValue.ToBytes()));
    }

    private static async Task FillAsync(HarmonyData db)
    {
        await db.Deployment.GrantJournalAsync(db.Journal);
        await db.Deployment.GrantJournalAsync(db.ImportJournal);
        await db.FillAsync(db.Data.Numbers.Chunk(1000), 1, batch =>
            db.Streams.ImportAsync(new(batch[0], [.. batch.Select(number => EventOf(db.Data, number))])));
        await db.FillAsync(Enumerable.Range(0, db.Data.Groups), 64, group =>
            db.Streams.SaveSnapshotAsync(StreamName(group), new(100, 0, db.Data.Customer(group).ToBytes())));
    }

    private static async Task FillAsync(SqlSession sql, DataSet data)
    {
        const string Id = "integer PRIMARY KEY GENERATED BY DEFAULT AS IDENTITY";
        const string Stream = "stream text COLLATE \"C\" NOT NULL, number bigint NOT NULL";
        foreach (string table in (string[])["events", "imports"])
        {
            await sql.ExecuteAsync($"""
                CREATE TABLE {table} (position {Id}, {Stream}, tag text COLLATE "C" NOT NULL, body bytea NOT NULL,
                    UNIQUE (stream, number));
                CREATE INDEX {table}_tag ON {table} (tag, position)
                """);
        }

        await sql.InsertAsync("events", data.Numbers.Select(number => TableRowOf(EventOf(data, number))));
        await sql.ExecuteAsync($"""
            CREATE TABLE streams (id {Id}, name text COLLATE "C" NOT NULL UNIQUE, highest bigint NOT NULL);
            CREATE TABLE snapshots ({Stream}, body bytea NOT NULL, PRIMARY KEY (stream, number)) /* WITHOUT ROWID */;
            INSERT INTO streams (name, highest)
            SELECT stream, max(number) FROM events GROUP BY stream ORDER BY min(position)
            """ + sql.Choose("", $"; SELECT setval('events_position_seq', {data.Size})"));
        await sql.InsertAsync("snapshots", Enumerable.Range(0, data.Groups)
            .Select(group => new object[] { StreamName(group), 100, data.Customer(group).ToBytes() }));
    }
}
