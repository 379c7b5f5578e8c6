using System.Diagnostics;
using System.Security.Cryptography;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Persistence;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>Loads on more event streams than there can be actors, and the operations of a large store.</summary>
internal sealed class StreamLoads(IHarmonyDb database)
{
    /// <summary>The size of each event's data.</summary>
    public const int EventBytes = 200;

    private const int FillsInFlight = 256;

    private readonly IEventStreams _streams = database.Streams();
    private readonly byte[] _data = RandomNumberGenerator.GetBytes(EventBytes);

    // All streams take their sequence numbers from one counter, so no stream's highest number has to be known.
    private long _sequence;

    /// <summary>Like real ids, the names do not sort in the order of their creation.</summary>
    public static string NameOf(int stream) => $"account-{(uint)stream * 2654435761:x8}";

    /// <summary>Runs the load that a line names, and returns its figures; null if it names none of these.</summary>
    public async Task<double[]?> TryRunAsync(string line) => line.Split(' ') switch
    {
        ["ready"] => [_sequence = (await _streams.StatisticsAsync()).Position],
        ["status"] => Describe(await database.StatusAsync()),
        ["leader-term"] => [LeaderTerm(await database.StatusAsync())],
        ["extend", var streams, var each] => [await ExtendAsync(Number(streams), Number(each))],
        ["append", var streams, var hotPercent, var inFlight, var count] =>
            [await AppendRateAsync(Number(streams), Number(hotPercent), Number(inFlight), Number(count))],
        ["read", var streams, var count] => await ReadAsync(Number(streams), Number(count)),
        ["orders", var streams, var first, var last, var atOnce] =>
            [await AppendOrdersAsync(Number(streams), Number(first), Number(last), Number(atOnce))],
        ["rewrite", var tag] => [await RewriteRateAsync(tag)],
        ["events"] => [(await _streams.StatisticsAsync()).Events],
        ["last-event-ticks"] => [(await _streams.ReadAsync(new EventQuery { Last = 1 }).LastAsync())[^1].Timestamp],
        ["mark"] => [await database.MarkArchiveAsync("benchmark")],
        ["backup", var path] => [await BackUpAsync(path)],
        ["add", var address] => [(await database.AddMemberAsync(new(address) { IsLearner = true })).Members.Count],
        _ => null,
    };

    private static int Number(string text) => int.Parse(text, provider: null);

    private static double[] Describe(NodeStatus status) => [status.StoreBytesInUse, status.AppliedIndex];

    private static ulong LeaderTerm(NodeStatus status) =>
        status.Leader == status.Header.MemberId ? status.Header.RaftTerm : 0;

    private static Task ForEachAsync(int count, int inFlight, Func<int, Task> action) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = inFlight }, (i, _) => new ValueTask(action(i)));

    // Two appends to one stream can overtake each other, and the older one then takes new numbers.
    private async Task AppendAsync(int stream, int count)
    {
        for (bool isStored = false; !isStored;)
        {
            long first = Interlocked.Add(ref _sequence, count) - count + 1;
            StreamEvent[] events = [.. Enumerable.Range(0, count).Select(i => new StreamEvent(first + i, _data))];
            isStored = await TryAppendAsync(stream, events);
        }
    }

    private async Task<bool> TryAppendAsync(int stream, StreamEvent[] events)
    {
        while (true)
        {
            try
            {
                return (await _streams.AppendAsync(new AppendRequest(NameOf(stream), events))).Succeeded;
            }
            catch (HarmonyException e) when (e.IsTransient)
            {
                await Task.Delay(10);
            }
        }
    }

    private async Task<double> ExtendAsync(int streams, int each)
    {
        await ForEachAsync(streams, FillsInFlight, stream => AppendAsync(stream, each));
        return (double)streams * each;
    }

    // The streams take turns.
    private async Task<double> AppendOrdersAsync(int streams, int first, int last, int atOnce)
    {
        foreach (int[] numbers in Enumerable.Range(first, last - first + 1).Chunk(atOnce))
        {
            await ForEachAsync(streams, atOnce == 1 ? 1000 : FillsInFlight, stream => TryAppendAsync(
                stream, [.. numbers.Select(number => new StreamEvent(number, OrderEvents.Data(stream, number)))]));
        }

        return streams * (last - first + 1.0);
    }

    // A share of the appends goes to every hundredth stream, and the rest to any.
    private async Task<double> AppendRateAsync(int streams, int hotPercent, int inFlight, int count)
    {
        long started = Stopwatch.GetTimestamp();
        await ForEachAsync(count, inFlight, _ =>
            AppendAsync(
                Random.Shared.Next(100) < hotPercent
                    ? Random.Shared.Next(streams / 100) * 100
                    : Random.Shared.Next(streams),
                1));
        return count / Stopwatch.GetElapsedTime(started).TotalSeconds;
    }

    // Whole random streams, one after the other: the median time, and the mean number of events.
    private async Task<double[]> ReadAsync(int streams, int count)
    {
        (double[] times, long events) = (new double[count], 0);
        for (int i = 0; i < count; i++)
        {
            long started = Stopwatch.GetTimestamp();
            var query = new EventQuery { Stream = NameOf(Random.Shared.Next(streams)) };
            await foreach (IReadOnlyList<StoredEvent> page in _streams.ReadAsync(query))
            {
                events += page.Count;
            }

            times[i] = Stopwatch.GetElapsedTime(started).TotalMilliseconds;
        }

        return [Quantile.Median(times), events / (double)count];
    }

    // Gives each event with the tag another manifest, and fences its actor.
    private async Task<double> RewriteRateAsync(string tag)
    {
        long started = Stopwatch.GetTimestamp();
        string name = $"{started}";
        RepairResult result = await new JournalRepairs(database)
            .RewritePayloadsAsync(name, null, tag, payload => payload with { Manifest = name }, new("benchmark"));
        return result.Outcome == RepairOutcome.Done
            ? result.Events / Stopwatch.GetElapsedTime(started).TotalSeconds
            : throw new InvalidOperationException($"The rewrite has ended with {result.Outcome}.");
    }

    private async Task<double> BackUpAsync(string path)
    {
        await SnapshotFile.SaveAsync(database, path);
        return new FileInfo(path).Length;
    }
}
