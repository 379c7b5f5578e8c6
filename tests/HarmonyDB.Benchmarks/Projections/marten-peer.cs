#:package Marten@9.62.0
#:property PublishAot=false
#:property InvariantGlobalization=true

// The peer of the benchmark "projections": the same events and documents on Marten's async daemon. Its argument is a
// connection string. It answers "catchup EVENTS", each in a new schema, "latency SECONDS RATE" and "process-id".
using System.Collections.Concurrent;
using System.Diagnostics;
using JasperFx.Events;
using JasperFx.Events.Daemon;
using JasperFx.Events.Projections;
using Marten;
using Marten.Events.Aggregation;
using Marten.Services;
using Npgsql;

const int Accounts = 10_000;
const int LiveAccounts = 1000;

await using var postgres = NpgsqlDataSource.Create($"{args[0]};Command Timeout=1800");
var commits = new CommitListener();
DocumentStore? live = null;
for (int run = 0; await Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning) is { } line; run++)
{
    string response = line.Split(' ') switch
    {
        ["catchup", var events] => await CatchUpAsync($"run{run}", int.Parse(events)),
        ["latency", var seconds, var rate] => await LatencyAsync($"run{run}", int.Parse(seconds), int.Parse(rate)),
        ["process-id"] => $"{Environment.ProcessId}",
        _ => throw new FormatException($"'{line}' is no command."),
    };
    Console.WriteLine($"@{response}");
}

// The settings that Marten's manual names for speed.
async Task<DocumentStore> OpenAsync(string schema, IChangeListener? listener)
{
    DocumentStore store = DocumentStore.For(options =>
    {
        options.Connection($"{args[0]};Maximum Pool Size=50;Timeout=300;No Reset On Close=true;Max Auto Prepare=50");
        options.DisableNpgsqlLogging = true;
        options.Projections.AsyncMode = DaemonMode.Solo;
        options.DatabaseSchemaName = schema;
        options.Events.StreamIdentity = StreamIdentity.AsString;
        options.Events.AppendMode = EventAppendMode.Quick;
        options.Events.UseListenNotifyForEventAppends = true;
        options.Projections.FastPollingTime = TimeSpan.FromMilliseconds(10);
        options.Projections.SlowPollingTime = TimeSpan.FromMilliseconds(10);
        options.Projections.Add(new Balances(), ProjectionLifecycle.Async);
        options.Projections.AsyncListeners.AddRange(listener is null ? [] : [listener]);
    });
    await store.Storage.ApplyAllConfiguredChangesToDatabaseAsync();
    return store;
}

async Task<object?> SqlAsync(string sql)
{
    await using NpgsqlCommand command = postgres.CreateCommand(sql);
    return await command.ExecuteScalarAsync();
}

// One event is appended and then copied, so that the accounts take turns.
async Task<string> CatchUpAsync(string schema, int events)
{
    await using DocumentStore store = await OpenAsync(schema, null);
    await AppendAsync(store, "account-0", new Deposited(1, Stopwatch.GetTimestamp()));
    await SqlAsync($"""
        INSERT INTO {schema}.mt_streams (id, version)
        SELECT 'account-' || n, 0 FROM generate_series(1, {Accounts - 1}) n;
        UPDATE {schema}.mt_streams SET version = {events / Accounts};
        INSERT INTO {schema}.mt_events (seq_id, id, stream_id, version, data, type, timestamp, mt_dotnet_type)
        SELECT n + 1, gen_random_uuid(), 'account-' || n % {Accounts}, n / {Accounts} + 1, data, type, timestamp,
            mt_dotnet_type
        FROM {schema}.mt_events, generate_series(1, {events - 1}) n;
        SELECT setval('{schema}.mt_events_sequence', {events});
        """);
    await SqlAsync("VACUUM ANALYZE");
    await SqlAsync("CHECKPOINT");

    using IProjectionDaemon daemon = await store.BuildProjectionDaemonAsync();
    long started = Stopwatch.GetTimestamp();
    await daemon.StartAllAsync();
    await daemon.Tracker.WaitForShardState("Balance:All", events, TimeSpan.FromMinutes(30));
    double rate = events / Stopwatch.GetElapsedTime(started).TotalSeconds;
    await daemon.StopAllAsync();
    object? count = await SqlAsync($"SELECT sum((data ->> 'Count')::int) FROM {schema}.mt_doc_balance");
    return Equals(count, (long)events)
        ? $"{rate}"
        : throw new InvalidOperationException($"Marten's documents have {count} of {events} events.");
}

// From the append's start until the daemon has committed the document. Returns each time. The store and its
// connections stay between rounds, and the first appends fill the daemon's cache.
async Task<string> LatencyAsync(string schema, int seconds, int rate)
{
    commits.Latencies.Clear();
    DocumentStore store = live ??= await OpenAsync(schema, commits);
    using IProjectionDaemon daemon = await store.BuildProjectionDaemonAsync();
    await daemon.StartAllAsync();
    for (int account = 0; account < LiveAccounts; account++)
    {
        await AppendAsync(store, $"account-{account}", new Deposited(0, 0));
    }

    await daemon.WaitForNonStaleData(TimeSpan.FromMinutes(1));
    List<Task> appends = [];
    await Task.Factory.StartNew(Send, TaskCreationOptions.LongRunning);
    await Task.WhenAll(appends);
    await daemon.WaitForNonStaleData(TimeSpan.FromMinutes(5));
    await daemon.StopAllAsync();
    return commits.Latencies.Count == appends.Count
        ? string.Join(' ', commits.Latencies)
        : throw new InvalidOperationException($"Marten reported {commits.Latencies.Count} of {appends.Count} events.");

    void Send()
    {
        long started = Stopwatch.GetTimestamp();
        for (int sent = 0; sent < seconds * rate; sent++)
        {
            while (Stopwatch.GetElapsedTime(started).TotalSeconds * rate < sent)
            {
                Thread.Sleep(1);
            }

            string account = $"account-{sent % LiveAccounts}";
            var deposited = new Deposited(1, Stopwatch.GetTimestamp());
            commits.Sent.GetOrAdd(account, _ => new()).Enqueue(deposited.Sent);
            appends.Add(Task.Run(() => AppendAsync(store, account, deposited)));
        }
    }
}

static async Task AppendAsync(DocumentStore store, string account, Deposited deposited)
{
    await using IDocumentSession session = store.LightweightSession();
    session.Events.Append(account, deposited);
    await session.SaveChangesAsync();
}

public sealed record Deposited(long Amount, long Sent);

public sealed record Balance(string Id, long Total, long Count, long Sent);

public sealed partial class Balances : SingleStreamProjection<Balance, string>
{
    public Balances()
    {
        Options.BatchSize = 5000;
        Options.CacheLimitPerTenant = 20_000;
    }

    public override Balance Evolve(Balance? snapshot, string id, IEvent e)
    {
        var deposited = (Deposited)e.Data;
        return new Balance(id, (snapshot?.Total ?? 0) + deposited.Amount, (snapshot?.Count ?? 0) + 1, deposited.Sent);
    }
}

public sealed class CommitListener : IChangeListener
{
    private readonly ConcurrentDictionary<string, long> _totals = [];

    // The times of each account's events that its document does not have yet.
    public ConcurrentDictionary<string, ConcurrentQueue<long>> Sent { get; } = [];

    public ConcurrentQueue<double> Latencies { get; } = [];

    public Task BeforeCommitAsync(IDocumentSession session, IChangeSet commit, CancellationToken token) =>
        Task.CompletedTask;

    public Task AfterCommitAsync(IDocumentSession session, IChangeSet commit, CancellationToken token)
    {
        foreach (Balance balance in commit.Updated.Concat(commit.Inserted).OfType<Balance>())
        {
            // A daemon that lags turns several events into one change. Each timed event deposits 1.
            long total = _totals.GetValueOrDefault(balance.Id);
            for (; total < balance.Total && Sent[balance.Id].TryDequeue(out long sent); total++)
            {
                Latencies.Enqueue(Stopwatch.GetElapsedTime(sent).TotalMilliseconds);
            }

            _totals[balance.Id] = total;
        }

        return Task.CompletedTask;
    }
}
