#:package Marten@9.62.0
#:property PublishAot=false
#:property InvariantGlobalization=true

// The peer of the benchmark "commits". Its argument is a connection string. It answers "process-id", and
// "LOAD CALLERS MILLISECONDS LOCKS" with the operations a second and those that failed.
using System.Diagnostics;
using JasperFx;
using JasperFx.Events;
using JasperFx.Events.Aggregation;
using JasperFx.Events.Projections;
using JasperFx.Events.Tags;
using Marten;
using Marten.Events.Projections;
using Npgsql;

const int Accounts = 10_000;
const int SeatLimit = 1_000_000;

// The settings that Marten's manual names for speed.
await using var pool =
    NpgsqlDataSource.Create($"{args[0]};Maximum Pool Size=50;Timeout=300;No Reset On Close=true;Max Auto Prepare=50");
await using DocumentStore store = DocumentStore.For(options =>
{
    options.Connection(pool);
    options.DisableNpgsqlLogging = true;
    options.Events.StreamIdentity = StreamIdentity.AsString;
    options.Events.AppendMode = EventAppendMode.Quick;
    options.Events.UseIdentityMapForAggregates = true;
    options.Events.RegisterTagType<CourseId>("course").ForAggregate<Seats>();
    options.Events.RegisterTagType<StudentId>("student").ForAggregate<Seats>();
    options.Projections.LiveStreamAggregation<Account>();
    options.Projections.Snapshot<Stock>(SnapshotLifecycle.Inline);
    options.Projections.Add(new Addresses(), ProjectionLifecycle.Inline);
    options.Schema.For<Entry>();
    options.Schema.For<OutboxItem>();
    options.Schema.For<Address>();
});
await store.Storage.ApplyAllConfiguredChangesToDatabaseAsync();
await using (IDocumentSession first = store.LightweightSession())
{
    for (int account = 0; account < Accounts; account++)
    {
        first.Events.StartStream<Account>($"account-{account}", new Deposited(1_000_000));
    }

    first.Events.StartStream<Stock>("stock", new Sold(-1_000_000_000));
    await first.SaveChangesAsync();
}

await using (NpgsqlCommand create = pool.CreateCommand(
    "CREATE TABLE numbers (id int PRIMARY KEY, n bigint);"
    + $"INSERT INTO numbers SELECT generate_series(-10, {Accounts}), 0"))
{
    await create.ExecuteNonQueryAsync();
}

var seeds = new Random(1);
while (await Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning) is { } line)
{
    string response = line.Split(' ') switch
    {
        ["process-id"] => $"{Environment.ProcessId}",
        [var load, var callers, var time, var locks] =>
            await RepeatAsync(load, int.Parse(callers), int.Parse(time), locks == "exclusive"),
        _ => throw new FormatException($"'{line}' is no command."),
    };
    Console.WriteLine($"@{response}");
}

async Task<string> RepeatAsync(string load, int callers, int milliseconds, bool exclusive)
{
    // Autovacuum comes too late for tables that were just empty, and their prepared statements would scan them.
    await using (NpgsqlCommand analyze = pool.CreateCommand("ANALYZE"))
    {
        await analyze.ExecuteNonQueryAsync();
    }

    var clock = Stopwatch.StartNew();
    int done = 0;
    await Task.WhenAll(Enumerable.Range(0, callers).Select(caller => CallAsync(caller, new Random(seeds.Next()))));
    return $"{done / clock.Elapsed.TotalSeconds} 0";

    async Task CallAsync(int caller, Random random)
    {
        while (clock.ElapsedMilliseconds < milliseconds)
        {
            if (load is "hot-entry" or "zipf" or "ten-accounts")
            {
                await UpdateAsync(load, random);
                Interlocked.Increment(ref done);
                continue;
            }

            await using IDocumentSession session = store.LightweightSession();
            try
            {
                await (load switch
                {
                    "transfers" => TransferAsync(session, random, exclusive),
                    "tags" => JoinAsync(session, random),
                    "hot-stream" or "hot-stock" => SellAsync(session, exclusive),
                    _ => RegisterAsync(session, caller),
                });
                session.Insert(new OutboxItem(Guid.CreateVersion7(), load));
                await session.SaveChangesAsync();
                Interlocked.Increment(ref done);
            }
            catch (Exception e) when (IsConflict(e))
            {
                // The caller tries again.
            }
            catch (Exception e) when (e.InnerException is PostgresException { SqlState: "08P01" or "26000" })
            {
                // After a failed batch, Npgsql can mix up the statements that it has prepared on a connection.
                pool.Clear();
            }
        }
    }
}

// Plain SQL in one round trip. A batch is one transaction, and its rows are locked in one order.
async Task UpdateAsync(string load, Random random)
{
    int from = random.Next(10);
    (int Id, int Amount)[] changes = load switch
    {
        "hot-entry" => [(0, 1)],
        "zipf" => [((int)Math.Pow(Accounts, random.NextDouble()), 1)],
        _ => [(-1 - from, -1), (-1 - ((from + 1 + random.Next(9)) % 10), 1)],
    };
    await using NpgsqlBatch batch = pool.CreateBatch();
    foreach ((int id, int amount) in changes.Order())
    {
        batch.BatchCommands.Add(new("UPDATE numbers SET n = n + $2 WHERE id = $1 RETURNING n")
        {
            Parameters = { new() { Value = id }, new() { Value = amount } },
        });
    }

    await batch.ExecuteNonQueryAsync();
}

static bool IsConflict(Exception? e) => e switch
{
    null => false,
    ConcurrencyException or Marten.Exceptions.ExistingStreamIdCollisionException => true,
    PostgresException { SqlState: "40P01" or "23505" } => true,
    _ => IsConflict(e.InnerException),
};

// Only the paying account is read. Both streams are written, in one order for all callers.
static async Task TransferAsync(IDocumentSession session, Random random, bool exclusive)
{
    int from = random.Next(Accounts);
    int to = (from + 1 + random.Next(Accounts - 1)) % Accounts;
    IEventStream<Account> payer = exclusive
        ? await session.Events.FetchForExclusiveWriting<Account>($"account-{from}")
        : await session.Events.FetchForWriting<Account>($"account-{from}");
    if (payer.Aggregate!.Balance < 1)
    {
        throw new InvalidOperationException("An account is overdrawn.");
    }

    payer.AppendOne(new Deposited(-1));
    session.Events.Append($"account-{to}", new Deposited(1));
    session.Insert(new Entry(Guid.CreateVersion7(), 1));
}

static async Task JoinAsync(IDocumentSession session, Random random)
{
    var course = new CourseId($"course-{random.Next(Accounts)}");
    var student = new StudentId($"student-{random.Next(Accounts)}");
    var boundary = await session.Events.FetchForWritingByTags<Seats>(new EventTagQuery().Or(course).Or(student));
    if (boundary.Aggregate?.Taken >= SeatLimit)
    {
        throw new InvalidOperationException("A course is full.");
    }

    IEvent joined = session.Events.BuildEvent(new Joined(1));
    joined.WithTag(student, course);
    boundary.AppendOne(joined);
    session.Insert(new Entry(Guid.CreateVersion7(), 1));
}

// The inline snapshot is the entry.
static async Task SellAsync(IDocumentSession session, bool exclusive)
{
    IEventStream<Stock> stock = exclusive
        ? await session.Events.FetchForExclusiveWriting<Stock>("stock")
        : await session.Events.FetchForWriting<Stock>("stock");
    if (stock.Aggregate!.Left < 1)
    {
        throw new InvalidOperationException("The stock is sold out.");
    }

    stock.AppendOne(new Sold(1));
}

static Task RegisterAsync(IDocumentSession session, int caller)
{
    session.Events.Append($"user-{caller}", new Registered($"{Guid.NewGuid():N}@example.com"));
    return Task.CompletedTask;
}

public sealed record Deposited(long Amount);

public sealed record Sold(long Amount);

public sealed record Joined(long Amount);

public sealed record Registered(string Address);

public sealed record CourseId(string Value);

public sealed record StudentId(string Value);

public sealed record Entry(Guid Id, long Amount);

public sealed record OutboxItem(Guid Id, string Text);

// Its primary key is the unique index.
public sealed record Address(string Id, string Owner);

public sealed partial class Account
{
    public string Id { get; set; } = "";

    public long Balance { get; set; }

    public void Apply(Deposited e) => Balance += e.Amount;
}

public sealed partial class Stock
{
    public string Id { get; set; } = "";

    public long Left { get; set; }

    public void Apply(Sold e) => Left -= e.Amount;
}

[BoundaryAggregate]
public sealed partial class Seats
{
    public long Taken { get; set; }

    public void Apply(Joined e) => Taken += e.Amount;
}

public sealed partial class Addresses : EventProjection
{
    public void Project(IEvent<Registered> e, IDocumentOperations operations) =>
        operations.Insert(new Address(e.Data.Address, e.StreamKey!));
}
