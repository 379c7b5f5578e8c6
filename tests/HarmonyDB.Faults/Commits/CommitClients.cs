using System.Collections.Concurrent;
using System.Diagnostics;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Faults.Commits;

/// <summary>Callers that read entries, streams and tags in any order, on any node, and record what they see.</summary>
/// <param name="nodes">Gives the collections of the nodes that run now.</param>
internal sealed class CommitClients(Func<IReadOnlyList<HarmonyCollections>> nodes)
{
    /// <summary>A stream that no call reads, and whose events may be deleted.</summary>
    public const string Noise = "noise";

    private const int Callers = 4;
    private const int Targets = 3;
    private const int MaxReads = 3;

    private static readonly DictionaryDefinition<int, long> Entries = new("entries");

    private readonly ConcurrentQueue<CommitRecord> _history = [];
    private long _lastId;
    private int _succeeded;

    public IReadOnlyCollection<CommitRecord> History => _history;

    public int Succeeded => Volatile.Read(ref _succeeded);

    /// <summary>Runs the callers until they are stopped, and waits for the transactions in flight.</summary>
    public Task RunAsync(int seed, CancellationToken stop) => Task.WhenAll(
        Enumerable.Range(0, Callers).Select(caller => Task.Run(
            async () =>
            {
                var random = new Random(unchecked((seed * 100) + caller));
                while (!stop.IsCancellationRequested)
                {
                    IReadOnlyList<HarmonyCollections> running = nodes();
                    await RecordAsync(running[random.Next(running.Count)], Draw(random), isLocal: random.Next(8) == 0);
                }
            },
            CancellationToken.None)));

    private static async Task<long> ReadAsync(ICollectionScope scope, CountingRead read) => read.Kind switch
    {
        ReadKind.Stream => (await scope.Streams().ReadAsync($"s{read.Target}")).Count,
        ReadKind.Highest => await scope.Streams().GetHighestSequenceNumberAsync($"s{read.Target}"),
        ReadKind.Tag => (await scope.Streams().ReadTaggedAsync([$"t{read.Target}"])).Count,
        _ => (await scope.Open(Entries).TryGetAsync(read.Target)).Value,
    };

    private static async Task RunBodyAsync(ICollectionScope scope, CommitRecord record)
    {
        for (int i = 0; i < record.Reads.Length; i++)
        {
            record.Results[i] = await ReadAsync(scope, record.Reads[i]);
        }

        if (record.Write is { } write)
        {
            await scope.Streams().AppendAsync($"s{write.Stream}", BitConverter.GetBytes(record.Id), [$"t{write.Tag}"]);
            await scope.Streams().AppendAsync(Noise, default);
        }

        if (record.Write?.Key is { } key)
        {
            await scope.Open(Entries).AddOrUpdateAsync(key, 1, (_, count) => count + 1);
        }
    }

    // Most writes hold only events. A read lease lets a read of keys pass those.
    private CommitRecord Draw(Random random)
    {
        bool writes = random.Next(5) < 2;
        int count = writes && random.Next(4) > 0 ? 0 : random.Next(1, MaxReads + 1);
        CountingRead[] reads = [.. Enumerable.Range(0, count).Select(i => new CountingRead(
            i == 0 && random.Next(3) == 0 ? ReadKind.Key : (ReadKind)random.Next(4), random.Next(Targets)))];
        int? key = random.Next(6) == 0 ? random.Next(Targets) : null;
        CommitWrite? write = writes ? new(random.Next(Targets), random.Next(Targets), key) : null;
        return new(Interlocked.Increment(ref _lastId), reads, write, Stopwatch.GetTimestamp());
    }

    private async Task RecordAsync(HarmonyCollections collections, CommitRecord record, bool isLocal)
    {
        bool? succeeded = true;
        try
        {
            await collections.TransactAsync(
                scope => RunBodyAsync(scope, record), isLocal ? ReadConsistency.Local : ReadConsistency.Linearizable);
            Interlocked.Increment(ref _succeeded);
        }
        catch (HarmonyException e) when (e is not (CollectionException or EventsDeletedException))
        {
            succeeded = e.MayHaveHappened ? null : false;
        }

        _history.Enqueue(record with { End = Stopwatch.GetTimestamp(), Succeeded = succeeded });
    }
}
