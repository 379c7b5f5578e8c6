using System.Diagnostics;
using System.Threading.Channels;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Import;

/// <summary>Writes records with a bounded number of puts in flight, and retries those that fail transiently.</summary>
/// <remarks>
/// A put with an unknown outcome is retried, because writing the same value twice is harmless. Records with the same
/// key go through the same lane in order, so the last one wins. A timed-out put that is applied late can still
/// overtake a later record with the same key: etcd's API has no sessions that would prevent it.
/// </remarks>
/// <param name="client">The cluster.</param>
/// <param name="concurrency">The number of puts in flight, at least 1.</param>
/// <param name="retry">When to retry.</param>
/// <param name="pause">Waits between attempts.</param>
internal sealed class Importer(
    IHarmonyDb client, int concurrency, RetryPolicy retry, Func<TimeSpan, CancellationToken, Task> pause)
{
    /// <summary>The number of bad lines that are reported with their problem. The rest are only counted.</summary>
    public const int MaxBadLinesKept = 20;

    private const int LaneDepth = 4;

    // A record takes one unit for each full UnitBytes, so that large values wait for memory and small ones do not.
    private const int UnitBytes = 16 << 10;
    private const int MaxUnits = 2048;

    private readonly RetryLoop _retry = new() { MaxAttempts = retry.MaxAttempts, Pause = pause };
    private readonly List<BadLine> _firstBadLines = [];
    private long _badLines;
    private long _written;
    private long _retries;

    /// <summary>Writes all records of a source. Call it once.</summary>
    /// <exception cref="CommandException">The input is invalid, or a record could not be written.</exception>
    public async Task<ImportSummary> RunAsync(
        ImportSource source,
        ImportWarnings warnings,
        Action<TransferProgress> report,
        CancellationToken cancellationToken)
    {
        var clock = Stopwatch.StartNew();
        var duplicates = new DuplicateKeys();
        using var memory = new SemaphoreSlim(MaxUnits);
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Channel<ImportRecord>[] lanes =
            [.. Enumerable.Range(0, concurrency).Select(_ => Channel.CreateBounded<ImportRecord>(LaneDepth))];
        Task writing = Task.WhenAll(lanes.Select(lane => WriteLaneAsync(lane.Reader, memory, stopping)));
        Task reading = Task.Run(ReadAsync, CancellationToken.None);
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Array.ForEach(lanes, lane => lane.Writer.Complete());

        // A lane that fails cancels the reader, so its exception comes first.
        await writing;
        if (reading.Exception?.InnerException is CommandException invalid && _written > 0)
        {
            string message = $"{invalid.Message}; {ByteText.Count(_written, "record")} written before that";
            throw new CommandException(ExitCode.Failed, message, invalid.Remedy, invalid);
        }

        await reading;
        report(new TransferProgress(_written, source.BytesRead));
        return new ImportSummary(
            _written, _retries, duplicates.Count, _badLines, _firstBadLines, warnings.Reported, clock.Elapsed);

        async Task ReadAsync()
        {
            foreach (ImportItem item in source.Read(stopping.Token))
            {
                if (item is not ImportRecord record)
                {
                    Add((BadLine)item);
                    continue;
                }

                if (duplicates.Add(record) is { } earlier)
                {
                    string key = ByteText.Excerpt(record.Key);
                    warnings.Add($"line {record.LineNumber} replaces line {earlier}: both have the key {key}");
                }

                for (int unit = 0; unit < Units(record); unit++)
                {
                    await memory.WaitAsync(stopping.Token);
                }

                await lanes[LaneOf(record.Key)].Writer.WriteAsync(record, stopping.Token);
                report(new TransferProgress(Interlocked.Read(ref _written), source.BytesRead));
            }
        }
    }

    private static int Units(ImportRecord record) =>
        Math.Min(MaxUnits, (record.Key.Length + record.Value.Length) / UnitBytes);

    private int LaneOf(ReadOnlySpan<byte> key)
    {
        var hash = default(HashCode);
        hash.AddBytes(key);
        return (int)((uint)hash.ToHashCode() % (uint)concurrency);
    }

    private async Task WriteLaneAsync(
        ChannelReader<ImportRecord> lane, SemaphoreSlim memory, CancellationTokenSource stopping)
    {
        try
        {
            await foreach (ImportRecord record in lane.ReadAllAsync(stopping.Token))
            {
                await WriteAsync(record, stopping.Token);
                if (Units(record) > 0)
                {
                    memory.Release(Units(record));
                }
            }
        }
        catch
        {
            await stopping.CancelAsync();
            throw;
        }
    }

    private async Task WriteAsync(ImportRecord record, CancellationToken cancellationToken)
    {
        int attempts = 0;
        try
        {
            await _retry.IdempotentAsync(PutAsync, cancellationToken);
            Interlocked.Increment(ref _written);
        }
        catch (Exception exception) when (RequestFailure.Of(exception) is { } failure)
        {
            if (failure.Kind != FailureKind.TooLarge)
            {
                string after = attempts == 1 ? "" : $" after {attempts} attempts";
                string message = $"line {record.LineNumber} could not be written{after}: {failure.Message}";
                throw new CommandException(failure.ExitCode, message, failure.Remedy, exception);
            }

            string sizes = $"a key of {record.Key.Length} bytes with a value of {record.Value.Length} bytes";
            Add(new BadLine(record.LineNumber, $"{sizes} exceeds the cluster's limits"));
        }

        Task<PutResult> PutAsync()
        {
            if (++attempts > 1)
            {
                Interlocked.Increment(ref _retries);
            }

            return client.PutAsync(new PutRequest(record.Key, record.Value), cancellationToken);
        }
    }

    private void Add(BadLine bad)
    {
        lock (_firstBadLines)
        {
            _badLines++;
            _firstBadLines.Insert(_firstBadLines.FindLastIndex(kept => kept.LineNumber <= bad.LineNumber) + 1, bad);
            if (_firstBadLines.Count > MaxBadLinesKept)
            {
                _firstBadLines.RemoveAt(MaxBadLinesKept);
            }
        }
    }
}
