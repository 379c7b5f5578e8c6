using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Tests.Streams;

/// <summary>Deleted events that the store keeps for projections.</summary>
public sealed class HeldEventTests : IDisposable
{
    private readonly StreamFixture _fixture = new(ClusterVersion.V10);

    private IEventStreams Streams => _fixture.Journal();

    public void Dispose() => _fixture.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task RandomHistory_KeepsExactlyWhatProjectionsNeed_AndReplaysToTheSameHash(int seed)
    {
        var random = new Random(seed);
        Dictionary<string, (string? Tag, long Position)> projections = [];
        List<StoredEvent> events = [];
        HashSet<long> deleted = [];
        for (int step = 0; step < 80; step++)
        {
            string stream = $"s{random.Next(4)}";
            string name = $"p{random.Next(3)}";
            long highest = (await Streams.GetAsync(stream)).HighestSequenceNumber;
            switch (random.Next(12))
            {
                case < 4:
                    await AppendAsync(stream, highest + 1, random.Next(1, 90), $"t{random.Next(2)}");
                    events.AddRange(await ReadAsync(new() { Stream = stream, After = highest }));
                    break;
                case < 7:
                    long through = random.NextInt64(highest + 2);
                    await Streams.DeleteAsync(stream, through);
                    deleted.UnionWith(
                        events.Where(e => e.Stream == stream && e.SequenceNumber <= through).Select(e => e.Position));
                    break;
                case 7:
                    await Streams.PurgeAsync(stream);
                    events.RemoveAll(e => e.Stream == stream);
                    break;
                case 8 when projections.Remove(name):
                    Apply(new() { DeleteRange = new() { Key = KeyOf(name) } });
                    break;
                default:
                    (string? tag, long position) = projections.GetValueOrDefault(name, (name == "p0" ? null : "t1", 0));
                    long end = (await Streams.StatisticsAsync()).Position;
                    projections[name] = (tag, Math.Min(end, position + random.Next(100)));
                    Checkpoint(name, projections[name].Position, tag);
                    break;
            }

            // A new projection would also hold what is not swept yet, which the model does not know.
            _fixture.Sweep();
            events.RemoveAll(e => deleted.Contains(e.Position) && !projections.Values.Any(p => Needs(p, e)));
            Assert.Equal(Positions(events), Positions(await ReadAsync(new() { IncludeHeld = true })));
            Assert.Equal(
                Positions(events.Where(e => e.Stream == stream)),
                Positions(await ReadAsync(new() { Stream = stream, IncludeHeld = true })));
            Assert.Equal(Positions(events).Except(deleted), Positions(await ReadAsync(new())));
            JournalStatistics totals = await Streams.StatisticsAsync();
            Assert.Equal((events.Count, 0), (totals.Events, totals.Pending));
            Assert.All(totals.Holds, hold => Assert.InRange(
                hold.Events, 1, events.Count(e => deleted.Contains(e.Position) && Needs(projections[hold.Name], e))));
            if (step % 20 == 0)
            {
                _fixture.Keyspace.Reopen();
            }
        }

        _fixture.AssertHashIsOfContent();
        using var other = new StreamFixture(ClusterVersion.V10);
        other.Keyspace.Apply(_fixture.Log);
        Assert.Equal(_fixture.Keyspace.StateMachine.State.Hash, other.Keyspace.StateMachine.State.Hash);

        static bool Needs((string? Tag, long Position) projection, StoredEvent e) =>
            e.Position > projection.Position && (projection.Tag is null || e.Tags.Contains(projection.Tag));
    }

    [Fact]
    public async Task EachProjection_HasItsOwnTotals_AndTheLastOneFreesTheEvents()
    {
        Checkpoint("ahead", 1000);
        Checkpoint("behind", 0);
        await AppendAsync("a", 1, 3000, "t");

        await Streams.DeleteAsync("a", 3000);
        _fixture.Sweep();

        JournalStatistics totals = await Streams.StatisticsAsync();
        Assert.Equal([("ahead", 2000), ("behind", 3000)], totals.Holds.Select(hold => (hold.Name, hold.Events)));
        Assert.Equal(totals.EventBytes, totals.Holds[1].Bytes);
        Assert.False(IsSweepDue());

        Checkpoint("behind", 3000);
        Assert.True(IsSweepDue());
        Assert.InRange(_fixture.Sweep(), 2, 20);
        Assert.Equal(2000, (await Streams.StatisticsAsync()).Events);

        _fixture.Keyspace.Put("/harmony/projections/state/ahead/1/dropping", "");
        _fixture.Sweep();
        Assert.Equal([StreamTree.Journals, StreamTree.Names, StreamTree.Streams], _fixture.UsedTrees());
    }

    [Fact]
    public async Task Delete_DoesNotLookAtTheHeldEventsAgain()
    {
        Checkpoint("paused", 0);
        await AppendAsync("a", 1, 3001, "t");
        await Streams.DeleteAsync("a", 3000);
        _fixture.Sweep();

        await Streams.DeleteAsync("a", 3001);

        JournalStatistics totals = await Streams.StatisticsAsync();
        Assert.Equal((0, 3001), (totals.Pending, Assert.Single(totals.Holds).Events));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(3000)]
    public async Task Purge_RemovesHeldEvents_AndNoQueryMissesThem(int count)
    {
        Checkpoint("paused", 0);
        await AppendAsync("a", 1, count, "t");
        await Streams.DeleteAsync("a", count / 2);

        await Streams.PurgeAsync("a");

        var query = new EventQuery { IncludeHeld = true, OnMissed = position => Assert.Fail($"{position} is missed") };
        Assert.Empty(await ReadAsync(query));
        _fixture.Sweep();
        Assert.Empty(await ReadAsync(query with { Tag = "t" }));
        Assert.Equal([StreamTree.Journals], _fixture.UsedTrees());
    }

    [Theory]
    [InlineData("/sharding/cartShard/7", "", false, 0)]
    [InlineData("/sharding/cartShard/7", "", true, 1)]
    [InlineData("a", "other", false, 0)]
    public async Task Projection_HoldsOnlyWhatItWouldHandle(string stream, string journal, bool internals, int held)
    {
        var checkpoint = new ProjectionCheckpoint(new("read-model", journal), 1) { IncludesInternalEvents = internals };
        Put("p", checkpoint);
        await AppendAsync(stream, 1, 1, "t");

        await Streams.DeleteAsync(stream, 1);

        Assert.Equal(held, (await Streams.StatisticsAsync()).Events);
    }

    [Fact]
    public async Task ClusterVersion9_HoldsNothing_AsRelease0100()
    {
        using var old = new StreamFixture(ClusterVersion.V9);
        old.Keyspace.Put("/harmony/projections/state/p/1/checkpoint", """{"definition":{"kind":"","journal":""}}""");
        await old.Journal().AppendAsync(new("a", [new(1, default)]));

        await old.Journal().DeleteAsync("a", 1);

        Assert.Equal([StreamTree.Journals, StreamTree.Names, StreamTree.Streams], old.UsedTrees());
    }

    private static IEnumerable<long> Positions(IEnumerable<StoredEvent> events) => events.Select(e => e.Position);

    private static ByteString KeyOf(string name) => ByteString.CopyFrom(new ProjectionKeys(name, 1).Checkpoint);

    private bool IsSweepDue()
    {
        using ReadTransaction read = _fixture.Keyspace.Store.BeginRead();
        return new HarmonyDB.Housekeeping.StreamUpkeep(TimeSpan.MaxValue).Due(default, read) is [_];
    }

    private void Checkpoint(string name, long position, string? tag = null) =>
        Put(name, new ProjectionCheckpoint(new("read-model", "", tag), 1) { Position = position });

    private void Put(string name, ProjectionCheckpoint checkpoint)
    {
        ByteString value = ByteString.CopyFrom(ProjectionJson.Encode(checkpoint));
        Apply(new() { Put = new() { Key = KeyOf(name), Value = value } });
    }

    private void Apply(Command command)
    {
        _fixture.Log.Add(new CommandBatch { Commands = { command } });
        _fixture.Keyspace.Apply([_fixture.Log[^1]]);
    }

    private Task<AppendResult> AppendAsync(string stream, long first, int count, string tag) => Streams.AppendAsync(
        new(stream, [.. Enumerable.Range(0, count).Select(i => new StreamEvent(first + i, default) { Tags = [tag] })]));

    private async Task<List<StoredEvent>> ReadAsync(EventQuery query) =>
        await Streams.ReadAsync(query).SelectMany(page => page).ToListAsync();
}
