using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>
/// Ranges that are read a page at a time: by a client with a limit, or by the server from a snapshot.
/// </summary>
public sealed class PagingTests : IDisposable
{
    private readonly KeyspaceFixture _keyspace = new();

    public void Dispose() => _keyspace.Dispose();

    [Theory]
    [InlineData(61)]
    [InlineData(62)]
    [Trait("Speed", "Slow")]
    public void Pages_AtAnyRevisionAndInAnyOrder_AgreeWithTheModel(int seed)
    {
        var (random, generator) = (new Random(seed), new CommandGenerator(seed));
        var (model, counter) = (new KeyspaceModel(), new RangeCounter());
        var continued = 0;
        for (var i = 0; i < 500; i++)
        {
            var batch = generator.Batch();
            batch.Commands.ToList().ForEach(command => model.Apply(command));
            _keyspace.Apply([batch]);
            var request = (random.Next(2) == 0 ? generator.Range() : Everything) with
            {
                Limit = random.Next(6),
                Revision = Math.Max(1, model.Revision - (random.Next(100) >> random.Next(8))),
                SortOrder = (RangeSortOrder)random.Next(3),
                SortTarget = random.Next(4) > 0 ? RangeSortTarget.Key : (RangeSortTarget)random.Next(5),
                MinModRevision = random.Next(5) > 0 ? 0 : model.Revision / 2,
            };

            using var read = _keyspace.Store.BeginRead();
            using var share = new AnswerBudget(1 << 20).Begin();
            share.DeferredRanges = [];
            var head = KeyspaceReader.Range(read, request with { Share = share }, default);
            HistoryAssert.Same(
                seed, model.Range(request), head with { KeyValues = [.. share.DeferredRanges.Single()] });

            for (var pages = 0; pages < 20; pages++, continued++)
            {
                var page = KeyspaceReader.Range(read, request, default, counter);
                HistoryAssert.Same(seed, model.Range(request), page);
                if (!page.More)
                {
                    break;
                }

                // Now and then the other bound moves, which no remembered count may get wrong.
                request = Next(request, page, request.SortOrder == RangeSortOrder.Descend != (random.Next(8) == 0));
            }
        }

        Assert.InRange(continued, 300, int.MaxValue);
    }

    [Theory]
    [InlineData(RangeSortOrder.Ascend, false)]
    [InlineData(RangeSortOrder.Ascend, true)]
    [InlineData(RangeSortOrder.Descend, false)]
    [InlineData(RangeSortOrder.Descend, true)]
    public void NextPage_NeitherReadsNorCountsTheRestOfTheRange(RangeSortOrder order, bool isPastRevision)
    {
        var revision = PutKeys(300);
        if (isPastRevision)
        {
            _keyspace.Delete("k0001"u8.ToArray());
        }

        var counter = new RangeCounter();
        var request = Everything with { Limit = 10, Revision = revision, SortOrder = order };
        using (var before = _keyspace.Store.BeginRead())
        {
            request = Next(
                request, KeyspaceReader.Range(before, request, default, counter), order == RangeSortOrder.Descend);
        }

        // Behind the keyspace's back: reading the damaged key would throw, and counting would miss the other one.
        using (var write = _keyspace.Store.BeginWrite())
        {
            var latest = write.OpenTree(KeyspaceLayout.LatestTree);
            latest.Put("k0150"u8, [0]);
            latest.Delete("k0151"u8);
            write.Commit(Storage.Tree.Durability.Deferred);
        }

        using var read = _keyspace.Store.BeginRead();
        var page = KeyspaceReader.Range(read, request, default, counter);
        Assert.Equal((10, true, 290L), (page.KeyValues.Count, page.More, page.Count));
        Assert.Equal(10, KeyspaceReader.Range(read, request with { WithoutCount = true }, default).Count);
    }

    [Fact]
    public void DescendingRange_InAnAppliedTransaction_TakesWhatRelease010Takes()
    {
        PutKeys(10);
        using var write = _keyspace.Store.BeginWrite();
        var view = new KeyspaceView(
            new PackingWriter(write, KeyspaceLayout.LatestTree, new PackingRule(4096)),
            new PackingWriter(write, KeyspaceLayout.HistoryTree, new PackingRule(4096)),
            write.OpenTree(KeyspaceLayout.DeletedTree),
            _keyspace.StateMachine.State);
        using var share = new AnswerBudget(1 << 20).Begin();
        RangeReader.Range(
            view, Everything with { Limit = 3, SortOrder = RangeSortOrder.Descend, Share = share }, default);

        // Each key of 5 bytes counts once for the sort and once for the result, with 320 bytes of overhead.
        Assert.Equal(3 * 2 * (5 + 320), share.Bytes);
    }

    private static RangeRequest Everything => new(RangeEnd.FirstKey, new byte[] { 0 });

    private static RangeRequest Next(RangeRequest request, RangeResult page, bool movesEnd) => movesEnd
        ? request with { RangeEnd = page.KeyValues[^1].Key }
        : request with { Key = RangeEnd.JustAfter(page.KeyValues[^1].Key.Span) };

    private long PutKeys(int count)
    {
        var puts = Enumerable.Range(0, count).Select(i => new PutCommand { Key = ByteString.CopyFromUtf8($"k{i:d4}") });
        return _keyspace.Apply([new CommandBatch { Commands = { puts.Select(put => new Command { Put = put }) } }])[^1]
            .Revision;
    }
}
