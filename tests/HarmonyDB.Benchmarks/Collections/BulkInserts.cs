using System.Diagnostics;
using System.Text.Json;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Testing;
using Npgsql;

namespace HarmonyDB.Benchmarks.Collections;

/// <summary>A bulk load with ascending keys and a unique index in random order, against PostgreSQL.</summary>
internal static class BulkInserts
{
    public const string Figure = "collections-bulk";
    public const string Allocated = $"{Figure}-allocated";

    private const int Batch = 1000;

    private static readonly DictionaryDefinition<long, Customer> Customers = new("customers");
    private static readonly IndexDefinition<Customer, string> ByEmail = new(Customers, "email", c => c.Email, true);

    public static async Task MeasureAsync(
        int count, int rounds, string parent, Figures figures, CancellationToken token)
    {
        // The JIT compiler needs about as long as a whole load.
        await LoadAsync(count, parent, token);
        List<(double Own, double Peer, double Growth, double Bytes)> results = [];
        for (int round = 0; round < rounds; round++)
        {
            (double own, double growth, double bytes) = await LoadAsync(count, parent, token);
            results.Add((own, await InsertAsync(count, parent, token), growth, bytes));
            Console.WriteLine($"{Figure}: {own:N0}/s, PostgreSQL {results[^1].Peer:N0}/s");
        }

        List<double> beside = await PutBesideLoadAsync(count, parent, token);
        figures.Add($"{Figure}-other-put-p50", Quantile.Median(beside), "ms");
        figures.Add($"{Figure}-other-put-p99", Quantile.Of(beside, 0.99), "ms");
        figures.Add(Allocated, Quantile.Median(results.Select(result => result.Bytes)), "B");
        figures.Add($"{Figure}-rate", Quantile.Median(results.Select(result => result.Own)), "ops/s");
        figures.Add($"{Figure}-peer-rate", Quantile.Median(results.Select(result => result.Peer)), "ops/s");
        figures.Add($"{Figure}-heap-growth", Quantile.Median(results.Select(result => result.Growth)), "x");
        figures.Add(Figure, Quantile.Median(results.Select(result => result.Own / result.Peer)), "x");
    }

    private static IEnumerable<KeyValuePair<long, Customer>> Entries(int count) => Enumerable.Range(0, count).Select(
        id => KeyValuePair.Create((long)id, new Customer($"{(uint)id * 2654435761:x8}@example.org", $"Name {id}", id)));

    // The growth is the largest heap in the second half of the load, over that in the first.
    private static async Task<(double Rate, double Growth, double Bytes)> LoadAsync(
        int count, string parent, CancellationToken token)
    {
        GC.Collect();
        await using var node = new EmbeddedNode(parent, ByEmail);
        HarmonyDictionary<long, Customer> customers = node.Collections.Open(Customers);
        await customers.CountAsync(token);
        long[] heap = [1, 1];
        var progress = new Progress<long>(done =>
        {
            int half = 2 * done > count ? 1 : 0;
            heap[half] = Math.Max(heap[half], GC.GetTotalMemory(forceFullCollection: false));
        });
        long allocated = GC.GetTotalAllocatedBytes(precise: true);
        long started = Stopwatch.GetTimestamp();
        await customers.LoadAsync(Entries(count), progress, token);
        double rate = count / Stopwatch.GetElapsedTime(started).TotalSeconds;
        allocated = GC.GetTotalAllocatedBytes(precise: true) - allocated;
        return await customers.CountAsync(token) == count
            ? (rate, (double)heap[1] / heap[0], (double)allocated / count)
            : throw new InvalidOperationException("The load lost entries.");
    }

    // The latencies of another writer, in milliseconds. Its pauses vary, so that it meets every stage of a commit.
    private static async Task<List<double>> PutBesideLoadAsync(int count, string parent, CancellationToken token)
    {
        await using var node = new EmbeddedNode(parent, ByEmail);
        var put = new PutRequest("other"u8.ToArray(), "value"u8.ToArray());
        await node.Database.PutAsync(put, token);
        Task load = Task.Run(() => node.Collections.Open(Customers).LoadAsync(Entries(count), null, token), token);
        var random = new Random(1);
        List<double> latencies = [];
        do
        {
            await Task.Delay(random.Next(5, 45), token);
            long started = Stopwatch.GetTimestamp();
            await node.Database.PutAsync(put, token);
            latencies.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
        }
        while (!load.IsCompleted);

        await load;
        return latencies;
    }

    // One prepared statement with arrays is its fastest insert. As in the load, a batch is encoded while one commits.
    private static async Task<double> InsertAsync(int count, string parent, CancellationToken token)
    {
        using var server = new PostgresServer(parent);
        await using var connection =
            new NpgsqlConnection($"{server.ConnectionString};Pooling=false;Max Auto Prepare=4");
        await connection.OpenAsync(token);
        await RunAsync("""CREATE TABLE customers (id bigint PRIMARY KEY, email text COLLATE "C" UNIQUE, body text)""");
        long started = Stopwatch.GetTimestamp();
        Task previous = Task.CompletedTask;
        foreach (KeyValuePair<long, Customer>[] batch in Entries(count).Chunk(Batch))
        {
            object[] columns =
            [
                Array.ConvertAll(batch, entry => entry.Key),
                Array.ConvertAll(batch, entry => entry.Value.Email),
                Array.ConvertAll(batch, entry => JsonSerializer.Serialize(entry.Value)),
            ];
            await previous;
            previous = RunAsync("INSERT INTO customers SELECT * FROM unnest($1, $2, $3)", columns);
        }

        await previous;
        return count / Stopwatch.GetElapsedTime(started).TotalSeconds;

        async Task RunAsync(string sql, params object[] values)
        {
            await using var command = new NpgsqlCommand(sql, connection);
            Array.ForEach(values, value => command.Parameters.Add(new NpgsqlParameter { Value = value }));
            await command.ExecuteNonQueryAsync(token);
        }
    }

    private sealed record Customer(string Email, string Name, int Points);
}
