using System.Text;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>Past revisions of a range in which many keys were deleted earlier.</summary>
[Trait("Speed", "Slow")]
public sealed class TombstoneScanTests : IDisposable
{
    private const int Tombstones = 1000;

    private readonly KeyspaceFixture _keyspace = new();

    public TombstoneScanTests()
    {
        var puts = Enumerable.Range(0, Tombstones).Select(i => new PutCommand { Key = ByteString.CopyFrom(Key(i)) });
        _keyspace.Apply([new CommandBatch { Commands = { puts.Select(put => new Command { Put = put }) } }]);
        _keyspace.Delete(Key(0), Key(Tombstones));
    }

    public void Dispose() => _keyspace.Dispose();

    [Theory]
    [InlineData(RangeSortOrder.Ascend)]
    [InlineData(RangeSortOrder.Descend)]
    public void RecentRevision_VisitsAtMost40EarlierTombstones(RangeSortOrder order)
    {
        _keyspace.Put("k0400a", "stays");
        var revision = _keyspace.Put("k0600a", "is deleted").Revision;
        var request = new RangeRequest(Key(0), Key(Tombstones)) { SortOrder = order, Revision = revision };
        var expected = Show(_keyspace.Range(request));
        _keyspace.Delete("k0600a"u8.ToArray());

        // A visit to a damaged tombstone throws.
        using (var write = _keyspace.Store.BeginWrite())
        {
            for (var i = 40; i < Tombstones; i++)
            {
                var key = Key(order == RangeSortOrder.Ascend ? i : Tombstones - 1 - i);
                write.OpenTree(KeyspaceLayout.DeletedTree).Put(key, [0]);
            }

            write.Commit(Storage.Tree.Durability.Deferred);
        }

        Assert.Equal(2, expected.Length);
        Assert.Equal(expected, Show(_keyspace.Range(request)));
    }

    [Theory]
    [InlineData(71)]
    [InlineData(72)]
    public void PastRevision_IsAsItWas_AlsoInAWriteTransaction(int seed)
    {
        var random = new Random(seed);
        List<(RangeRequest Request, string[] Expected)> reads = [];
        for (var i = 0; i < 400; i++)
        {
            var key = 20 * random.Next(Tombstones / 20);
            _ = random.Next(3) > 0 ? _keyspace.Put($"k{key:d4}", $"{i}") : _keyspace.Delete(Key(key), Key(key + 50));
            var current = new RangeRequest(Key(random.Next(300)), Key(Tombstones - random.Next(300)))
            {
                SortOrder = (RangeSortOrder)random.Next(3),
                Revision = _keyspace.StateMachine.State.Revision,
            };
            reads.Add((current, Show(_keyspace.Range(current))));

            var (past, expected) = reads[i - (random.Next(i + 1) >> random.Next(5))];
            Assert.Equal(expected, Show(_keyspace.Range(past)));
            using var write = _keyspace.Store.BeginWrite();
            var view = new KeyspaceView(
                new PackingWriter(write, KeyspaceLayout.LatestTree, new PackingRule(4096)),
                new PackingWriter(write, KeyspaceLayout.HistoryTree, new PackingRule(4096)),
                write.OpenTree(KeyspaceLayout.DeletedTree),
                _keyspace.StateMachine.State);
            Assert.Equal(expected, Show(RangeReader.Range(view, past, default)));
        }
    }

    private static byte[] Key(int number) => Encoding.UTF8.GetBytes($"k{number:d4}");

    private static string[] Show(RangeResult result) =>
        [.. result.KeyValues.Select(found => $"{Encoding.UTF8.GetString(found.Key.Span)} {found.ModRevision}")];
}
