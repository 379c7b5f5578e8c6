using System.Diagnostics;
using System.Text;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Adapters;

/// <summary>Groups the events of one server with <c>harmony sql</c>, and with an export and <c>sqlite3</c>.</summary>
internal sealed class SqlComparison(NodeProcess node, CancellationToken cancellationToken)
{
    public const int Streams = 1000;

    private const int Amount = 42;
    private const string Total = "SELECT count(*) || ',' || sum(paid) FROM";

    private readonly string _tool = Path.Combine(AppContext.BaseDirectory, NodeProcess.ProgramName);
    private int _events;

    /// <summary>
    /// Appends events of about 200 bytes, as Akka.NET's default serializer and the plugin write them.
    /// </summary>
    public async Task FillAsync(int total)
    {
        using var client = new HarmonyDbClient(
            new() { Endpoints = [node.Endpoint.ToString()], RequestTimeout = TimeSpan.FromMinutes(1) });
        foreach (int[] numbers in Enumerable.Range((_events / Streams) + 1, (total - _events) / Streams).Chunk(100))
        {
            await Parallel.ForAsync(0, Streams, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (i, _) =>
                await client.Streams().AppendAsync(new($"order-{i}", [.. numbers.Select(Paid)]), cancellationToken));
            _events += numbers.Length * Streams;
        }
    }

    public Task<(double Rate, long PeakBytes)> QueryAsync() => RunAsync(
        "dotnet", _tool, "--endpoints", $"{node.Endpoint}", "sql",
        $"{Total} (SELECT sum(value ->> 'Amount') AS paid FROM events GROUP BY stream)");

    // sqlite3 keeps its tables in memory.
    public Task<(double Rate, long PeakBytes)> ExportAndQueryAsync() => RunAsync("/bin/sh", "-ec", $"""
        dotnet '{_tool}' --endpoints {node.Endpoint} journal events -w json > events.jsonl
        sqlite3 -bail <<'SQL'
        CREATE TABLE events (line TEXT);
        .mode ascii
        .separator "\t" "\n"
        .import events.jsonl events
        {Total} (
          SELECT sum(0 + substr(line ->> '$.value.Amount.$', 2)) AS paid FROM events GROUP BY line ->> 'stream');
        SQL
        rm events.jsonl
        """);

    // The header has format 2, serializer 1, no manifests and a writer's GUID.
    private static StreamEvent Paid(int number)
    {
        string json = $$"""{"$id":"1","$type":"Shop.Events.Paid, Shop","Payment":"{{Guid.NewGuid()}}","""
            + $$""" "Amount":{"$":"I{{Amount}}"},"Fee":{"$":"M0.30"},"Currency":"EUR","At":"{{DateTime.UtcNow:O}}"}""";
        byte[] data = [2, 1, .. new byte[23], .. Encoding.UTF8.GetBytes(json)];
        return new StreamEvent(number, data) { Timestamp = DateTime.UtcNow.Ticks, Tags = ["payments"] };
    }

    private async Task<(double Rate, long PeakBytes)> RunAsync(params string[] command)
    {
        (string last, long peak, long started) = ("", 0, Stopwatch.GetTimestamp());
        using var process = new ChildProcess(command, new() { WorkingDirectory = node.Folder, OnLine = l => last = l });
        Task ended = process.EndedAsync(cancellationToken);
        while (await Task.WhenAny(ended, Task.Delay(50, CancellationToken.None)) != ended)
        {
            try
            {
                peak = Math.Max(peak, ProcessTimes.PrivateBytes(process.Id));
            }
            catch (Exception e) when (e is IOException or InvalidOperationException)
            {
                // It has just ended.
            }
        }

        return last == $"{Streams},{(long)_events * Amount}"
            ? (_events / Stopwatch.GetElapsedTime(started).TotalSeconds, peak)
            : throw new InvalidOperationException($"The query has a wrong result: {last}");
    }
}
