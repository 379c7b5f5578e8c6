using System.Diagnostics;
using Akka;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;
using Xunit.Abstractions;
using static HarmonyDB.Persistence.Tests.Plugins;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Limits, and costs that must not grow with the journal. See <see cref="TestNodes.IsFullSize"/>.</summary>
[Collection(nameof(SharedNodes))]
[Trait("Speed", "Slow")]
public sealed class ScaleTests(SharedNodes nodes, ITestOutputHelper output)
{
    private const int Batch = 10_000;

    private static readonly byte[] Event = new StoredPayload(4, "", new byte[20]).Encode();

    private readonly Plugins _plugins = Add(nodes.Local);

    [Fact]
    public async Task PersistAll_Of64MiB_IsStored_AndOneAboveTheLimitIsRejected()
    {
        byte[] mebibyte = new byte[1 << 20];
        new Random(1).NextBytes(mebibyte);

        await _plugins.WriteAsync("a", 1, Enumerable.Repeat(mebibyte, 64));
        object[] responses =
            await _plugins.SendAsync(Atomic("a", 65, Enumerable.Repeat(mebibyte, 128)), Atomic("a", 193, mebibyte));

        Assert.All(responses[..^1],
            r => Assert.Contains("128 MiB", ((WriteMessageRejected)r).Cause.Message, StringComparison.Ordinal));
        Assert.Equal(65, (await _plugins.PayloadsAsync("a")).Count(read => mebibyte.SequenceEqual((byte[])read)));
    }

    [Fact]
    public async Task Snapshot_Of256MiB_IsSavedAndLoaded()
    {
        // At full size a node without data sends it to a cluster.
        Plugins plugins = TestNodes.IsFullSize ? Add(nodes.Dataless) : _plugins;
        byte[] state = new byte[256 << 20];
        for (int i = 0; i < state.Length; i += 1021)
        {
            state[i] = (byte)(i >> 10);
        }

        await plugins.SaveAsync("a", 1, "small");
        ulong term = (await HarmonyDb.Connect(plugins.System).StatusAsync()).Header.RaftTerm;

        nodes.LeaderKeeper.IsOn = !TestNodes.IsFullSize;
        await plugins.SaveAsync("a", 1, state);

        Assert.True(((byte[])(await plugins.LoadAsync("a"))!.Snapshot).SequenceEqual(state));
        nodes.LeaderKeeper.IsOn = true;
        Assert.Equal(term, (await HarmonyDb.Connect(plugins.System).StatusAsync()).Header.RaftTerm);
    }

    [Fact]
    public async Task RareTagAndFirstEventAfterAnOffset_CostTheSameInALargeJournalWithDeletes()
    {
        int batches = Size(6, 200);
        await _plugins.WriteAsync("rare", 1, Enumerable.Repeat<object>(Tag(new byte[20], "rare"), 50));
        await FillAsync("small", 1);
        TimeSpan tag = await FastestAsync(_plugins.Queries.CurrentEventsByTag("rare"), 50);
        TimeSpan first = await FastestAsync(_plugins.Queries.AllEvents(Offset.Sequence(100)).Take(1), 1);
        await FillAsync("deleted", batches / 2);
        await FillAsync("kept", batches / 2);
        await _plugins.DeleteAsync("deleted", long.MaxValue);
        await SweptAsync();

        AssertSimilar("a tag with 50 events", tag, await FastestAsync(_plugins.Queries.CurrentEventsByTag("rare"), 50));
        foreach (long offset in (long[])[Batch + 50, batches * Batch / 4, batches * Batch])
        {
            Source<EventEnvelope, NotUsed> query = _plugins.Queries.AllEvents(Offset.Sequence(offset)).Take(1);
            Assert.Equal("kept", (await _plugins.AllAsync(query))[0].PersistenceId);
            AssertSimilar($"the first event after {offset}", first, await FastestAsync(query, 1));
        }
    }

    [Fact]
    public async Task IdleQueries_DoNoWork_WhileOthersGetEventsPushed()
    {
        int count = Size(500, 3000);
        long written = 0;
        using var measurements = new Measurements(_plugins.JournalId);
        using Probe<EventEnvelope> busy = _plugins.Run(_plugins.Queries.EventsByTag("busy"));
        await _plugins.WriteAsync("idle", 1, Enumerable.Range(0, count).Select(object (i) => Tag("x", $"t{i}")));
        long alone = await AllocatedForPushesAsync();
        Probe<EventEnvelope>[] idle =
            [.. Enumerable.Range(0, count).Select(i => _plugins.Run(_plugins.Queries.EventsByTag($"t{i}")))];
        await Task.WhenAll(idle.Select(query => query.TakeAsync(1)));

        // Reading a page, even an empty one, allocates several hundred bytes.
        Assert.InRange(await AllocatedForPushesAsync(), 0, alone + (100L * count));

        Array.ForEach(idle, query => query.Dispose());
        await Poll.UntilAsync("the cancelled queries have ended", () => measurements["queries"] == 1);

        async Task<long> AllocatedForPushesAsync()
        {
            List<long> bytes = [];
            for (int i = 0; i < 50; i++)
            {
                long before = GC.GetTotalAllocatedBytes(precise: true);
                await _plugins.WriteAsync("busy", ++written, Tag("x", "busy"));
                await busy.TakeAsync(1);
                bytes.Add(GC.GetTotalAllocatedBytes(precise: true) - before);
            }

            return bytes.Order().ElementAt(10);
        }
    }

    [Fact]
    public async Task ManyActors_RecoverAtOnce_BesideAWriter()
    {
        int count = Size(1000, 100_000);
        await CreateIdsAsync(count);
        IActorRef writer = _plugins.Start("writer");

        Task<object[][]> recovered = Task.WhenAll(Enumerable.Range(0, count).Select(async i =>
        {
            IActorRef actor = _plugins.Start($"id{i}");
            object[] state = await actor.StateAsync();
            _plugins.System.Stop(actor);
            return state;
        }));
        for (long written = 1; !recovered.IsCompleted; written++)
        {
            Assert.Equal(written, await writer.PersistAsync("x"));
        }

        Assert.All(await recovered, state => Assert.Single(state));
    }

    [Fact]
    public async Task LargeDelete_IsSpreadOverManyEntries_AndItsSpaceIsUsedAgain()
    {
        int batches = Size(3, 100);
        IHarmonyDb database = HarmonyDb.Connect(_plugins.System);
        IActorRef writer = _plugins.Start("writer");
        await writer.PersistAsync("x");
        long empty = (await database.StatusAsync()).StoreBytesInUse;
        await FillAsync("a", batches);
        NodeStatus full = await database.StatusAsync();

        await _plugins.DeleteAsync("a", long.MaxValue);

        Assert.Empty(await _plugins.PayloadsAsync("a"));
        Task swept = SweptAsync();
        TimeSpan slowest = default;
        while (!swept.IsCompleted)
        {
            var watch = Stopwatch.StartNew();
            await writer.PersistAsync("x");
            slowest = watch.Elapsed > slowest ? watch.Elapsed : slowest;
        }

        await swept;
        output.WriteLine(
            $"the slowest write beside the delete of {batches * Batch} events: {slowest.TotalMilliseconds:F1} ms");
        Assert.True((await database.StatusAsync()).AppliedIndex - full.AppliedIndex > (ulong)(batches * Batch / 1024));
        await Poll.UntilAsync("the pages are free", async () =>
        {
            await writer.PersistAsync("x");
            return (await database.StatusAsync()).StoreBytesInUse < (empty + full.StoreBytesInUse) / 2;
        });
    }

    [Fact]
    public async Task ManyIds_AreListedAPageAtATime_AndAPurgeLeavesNothing()
    {
        int count = Size(20_000, 1_000_000);
        await CreateIdsAsync(count);
        await _plugins.AllAsync(_plugins.Queries.CurrentPersistenceIds().Take(1));
        long before = GC.GetTotalAllocatedBytes(precise: true);
        await _plugins.AllAsync(_plugins.Queries.CurrentPersistenceIds().Take(1));
        Assert.InRange(GC.GetTotalAllocatedBytes(precise: true) - before, 0, 2 << 20);
        Assert.Equal(
            count, await _plugins.Queries.CurrentPersistenceIds()
                .RunAggregate(0, (n, _) => n + 1, _plugins.System.Materializer()));
        JournalStatistics others = await _plugins.Streams.StatisticsAsync();
        await _plugins.WriteAsync("purged", 1, Tag("x", "red"), "y");
        await _plugins.SaveAsync("purged", 2, new byte[1 << 20]);

        await HarmonyPersistence.Get(_plugins.System).PurgeAsync("purged", _plugins.JournalId);

        Assert.Equal(0, (await _plugins.ReplayAsync("purged")).Highest);
        Assert.Null(await _plugins.LoadAsync("purged"));
        await SweptAsync();
        Assert.Equal(others with { Position = others.Position + 2 }, await _plugins.Streams.StatisticsAsync());
    }

    private static int Size(int small, int full) => TestNodes.IsFullSize ? full : small;

    private async Task FillAsync(string id, int batches)
    {
        for (int i = 0; i < batches; i++)
        {
            StreamEvent[] events = [.. Enumerable.Range((i * Batch) + 1, Batch)
                .Select(n => new StreamEvent(n, Event) { Tags = ["common"] })];
            await _plugins.Streams.AppendAsync(new(id, events));
        }
    }

    private async Task CreateIdsAsync(int count)
    {
        IEventStreams streams = _plugins.Streams;
        foreach (int[] ids in Enumerable.Range(0, count).Chunk(5000))
        {
            await Task.WhenAll(ids.Select(i => streams.AppendAsync(new($"id{i}", [new(1, Event)]))));
        }
    }

    private Task SweptAsync()
    {
        IEventStreams streams = _plugins.Streams;
        return Poll.UntilAsync("the space is free", async () => (await streams.StatisticsAsync()).Pending == 0);
    }

    // The fastest of many runs is what the query costs, however busy the machine is.
    private async Task<TimeSpan> FastestAsync(Source<EventEnvelope, NotUsed> query, int events)
    {
        TimeSpan fastest = TimeSpan.MaxValue;
        for (int i = 0; i < 50; i++)
        {
            var watch = Stopwatch.StartNew();
            Assert.Equal(events, (await _plugins.AllAsync(query)).Count);
            fastest = watch.Elapsed < fastest ? watch.Elapsed : fastest;
        }

        return fastest;
    }

    private void AssertSimilar(string what, TimeSpan small, TimeSpan large)
    {
        output.WriteLine($"{what}: {small.TotalMilliseconds:F2} ms before, {large.TotalMilliseconds:F2} ms now");
        Assert.InRange(large, TimeSpan.Zero, (3 * small) + TimeSpan.FromMilliseconds(10));
    }
}
