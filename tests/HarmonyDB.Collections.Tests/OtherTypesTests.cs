using HarmonyDB.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

[Collection(nameof(SharedCluster))]
[Trait("Speed", "Slow")]
public class OtherTypesTests(SharedCluster shared)
{
    private readonly HarmonyCollections _collections = new(shared.Database);

    [Theory]
    [InlineData(0, 0)]
    [InlineData(0, 5)]
    [InlineData(5, 0)]
    [InlineData(40, 3)]
    [InlineData(3, 40)]
    [InlineData(40, 40)]
    public async Task Sets_CombineAsSortedSetsDo(int leftCount, int rightCount)
    {
        var random = new Random(leftCount + rightCount);
        (SetDefinition<int> left, SortedSet<int> a) = await FillAsync(leftCount);
        (SetDefinition<int> right, SortedSet<int> b) = await FillAsync(rightCount);
        HarmonySet<int> set = _collections.Open(left);

        Assert.Equal(a.Union(b).Order(), await set.UnionAsync(right).ToListAsync());
        Assert.Equal(a.Intersect(b), await set.IntersectAsync(right).ToListAsync());
        Assert.Equal(a.Except(b), await set.ExceptAsync(right).ToListAsync());
        Assert.Equal((a.Count > 0, a.Min), await set.PopAsync());
        Assert.Equal(Math.Max(0, a.Count - 1), await set.CountAsync());

        async Task<(SetDefinition<int>, SortedSet<int>)> FillAsync(int count)
        {
            var definition = new SetDefinition<int>(NewName());
            SortedSet<int> model = [];
            await _collections.TransactAsync(async scope =>
            {
                foreach (int member in Enumerable.Range(0, count).Select(_ => random.Next(-30, 30)))
                {
                    Assert.Equal(model.Add(member), await scope.Open(definition).AddAsync(member));
                }
            });
            return (definition, model);
        }
    }

    [Fact]
    public async Task SortedSet_OrdersByScoreAndThenByMember()
    {
        HarmonySortedSet<string> board = _collections.Open(new SortedSetDefinition<string>(NewName()));
        foreach ((string name, double score) in new[] { ("a", 9.0), ("d", 2.0), ("c", 2.0), ("b", -1.5), ("a", 3.0) })
        {
            await board.SetAsync(name, score);
        }

        Assert.Equal(["c", "d", "a"], await board.RangeAsync(Bounds.From(0.0)).Select(e => e.Key).ToListAsync());
        Assert.Equal(
            (2, 1, null), (await board.RankAsync("d"), await board.RankAsync("d", true), await board.RankAsync("x")));
        Assert.Equal((3, null), (await board.ScoreAsync("a"), await board.ScoreAsync("x")));
        Assert.Equal(new("b", -1.5), await board.PopAsync());
        Assert.Equal(new("a", 3), await board.PopAsync(highest: true));
        Assert.True(await board.RemoveAsync("c"));
        Assert.Equal(1, await board.CountAsync());
        Assert.Throws<ArgumentOutOfRangeException>(() => board.SetAsync("n", double.NaN).AsTask().Dispose());
    }

    [Fact]
    public async Task List_BehavesAsAListDoes()
    {
        var random = new Random(37);
        List<int> model = [];
        HarmonyList<int> list = _collections.Open(new ListDefinition<int>(NewName()));
        for (int step = 0; step < 150; step++)
        {
            switch (random.Next(12))
            {
                case < 4:
                    model.Insert(0, step);
                    Assert.Equal(model.Count, await list.AddFirstAsync(step));
                    break;
                case < 8:
                    model.Add(step);
                    Assert.Equal(model.Count, await list.AddLastAsync(step));
                    break;
                case 8:
                    Assert.Equal((model.Count > 0, model.FirstOrDefault()), await list.RemoveFirstAsync());
                    model = [.. model.Skip(1)];
                    break;
                case 9:
                    Assert.Equal((model.Count > 0, model.LastOrDefault()), await list.RemoveLastAsync());
                    model = [.. model.SkipLast(1)];
                    break;
                default:
                    Range keep = RandomRange();
                    Assert.Equal(model.Count - model.Take(keep).Count(), await list.TrimAsync(keep));
                    model = [.. model.Take(keep)];
                    break;
            }

            Range range = RandomRange();
            Assert.Equal(model.Take(range), await list.RangeAsync(range).ToListAsync());
            Assert.Equal(model.LastOrDefault(), (await list.PeekLastAsync()).Item);
            Assert.Equal(model.Count, await list.CountAsync());
        }

        Range RandomRange() => random.Next(2) == 0 ? ^random.Next(20).. : random.Next(3)..^random.Next(2);
    }

    [Fact]
    public async Task List_TrimsMoreThanOneCommitHolds()
    {
        var feed = new ListDefinition<int>(NewName());
        foreach (int[] items in Enumerable.Range(0, 5000).Chunk(2500))
        {
            await _collections.TransactAsync(async scope =>
            {
                foreach (int item in items)
                {
                    await scope.Open(feed).AddLastAsync(item);
                }
            });
        }

        Assert.Equal(4998, await _collections.Open(feed).TrimAsync(2400..2402));
        Assert.Equal([2400, 2401], await _collections.Open(feed).RangeAsync().ToListAsync());
    }

    [Fact]
    public async Task Counter_FoldedOnAllNodesDuringAdds_IsExactAtEveryRead()
    {
        var counter = new CounterDefinition(NewName());
        long started = 0;
        long finished = 0;
        await Task.WhenAll(shared.Cluster.Nodes.SelectMany(node =>
        {
            var collections = new HarmonyCollections(node.Database);
            var runner = new TransactionRunner(node.Database, new CollectionOptions());
            return Enumerable.Range(0, 4).Select(async worker =>
            {
                for (int i = 0; i < 25; i++)
                {
                    Interlocked.Add(ref started, 3);
                    await collections.Open(counter).AddAsync(3);
                    long lowest = Interlocked.Add(ref finished, 3);
                    Assert.InRange(await collections.Open(counter).GetAsync(), lowest, Interlocked.Read(ref started));
                    if (worker == 0)
                    {
                        await runner.RunAsync(collections.Open(counter).FoldAsync, default);
                    }
                }
            });
        }));

        Assert.Equal(1200, await _collections.Open(counter).GetAsync());
    }

    [Fact]
    public async Task Counter_IsFoldedAfter32Adds()
    {
        var counter = new CounterDefinition(NewName());
        for (int i = 0; i < 32; i++)
        {
            await _collections.Open(counter).AddAsync();
        }

        await Poll.UntilAsync("they are folded", async () => (await shared.KeysAsync(counter.Name, "e/")).Count <= 16);
        Assert.Equal(32, await _collections.Open(counter).GetAsync());
    }

    [Fact]
    public async Task Counter_AddsNeverConflict_AndAreFolded()
    {
        var counter = new CounterDefinition(NewName());
        await _collections.Open(counter).AddAsync(-1);
        int runs = 0;
        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => _collections.TransactAsync(async scope =>
        {
            Interlocked.Increment(ref runs);
            for (int i = 0; i < 1000; i++)
            {
                await scope.Open(counter).AddAsync();
            }
        })));

        Assert.Equal(8, runs);
        await Poll.UntilAsync("the deltas are folded", async () => (await shared.KeysAsync(counter.Name)).Count < 4000);
        Assert.Equal(7999, await _collections.Open(counter).GetAsync());
    }

    [Fact]
    public async Task Sequence_InAndOutsideOfTransactions_HasNoGapAndNoRepeat()
    {
        var ids = new SequenceDefinition(NewName());
        long[][] taken = await Task.WhenAll(shared.OnEachNode().Select(async (collections, node) =>
        {
            List<long> numbers = [];
            for (int i = 0; i < 10; i++)
            {
                numbers.AddRange((i + node) % 2 == 0
                    ? [await collections.Open(ids).NextAsync(), await collections.NextAsync(ids.Name)]
                    : await collections.TransactAsync<long[]>(
                        async scope => [await scope.Open(ids).NextAsync(), await scope.Open(ids).NextAsync()]));
            }

            return numbers.ToArray();
        }));

        Assert.Equal(Enumerable.Range(1, 80).Select(n => (long)n), taken.SelectMany(numbers => numbers).Order());
        Assert.Equal(81, await _collections.Open(ids).NextAsync());
        await new HarmonyCollections(shared.Database).DropAsync(ids);
        Assert.Equal(1, await _collections.Open(ids).NextAsync());
    }

    [Collection(nameof(ConnectedCluster))]
    public sealed class Connected(ConnectedCluster shared) : OtherTypesTests(shared);
}
