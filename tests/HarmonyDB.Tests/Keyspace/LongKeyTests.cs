using System.Text;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>Keys above 1 KiB, which cluster version 2 allows.</summary>
public sealed class LongKeyTests : IDisposable
{
    // In order. They differ only behind what fits into a page, with or without a lease's id before them.
    private static readonly string[] Keys =
    [
        .. new[] { 1025, 1272, 1273, 1280, 1281, 5000, KeyspaceLayout.KeyBytesMax }
            .SelectMany(length => "abz".Select(last => new string('k', length - 1) + last))
            .Order(StringComparer.Ordinal),
    ];

    private readonly KeyspaceFixture _keyspace = new();

    public void Dispose() => _keyspace.Dispose();

    [Theory]
    [InlineData(1024, ClusterVersion.V1)]
    [InlineData(1025, ClusterVersion.V2)]
    public void RequiredBy_PutAloneOrInANestedTransaction_DependsOnTheKeysLength(int length, int version)
    {
        var put = new PutCommand { Key = ByteString.CopyFrom(new byte[length]) };
        var inner = new TxnCommand { Failure = { new OperationCommand { Put = put } } };
        var outer = new TxnCommand { Success = { new OperationCommand { Txn = inner } } };

        Assert.Equal(version, ClusterVersion.RequiredBy(new Command { Put = put }));
        Assert.Equal(version, ClusterVersion.RequiredBy(new Command { Txn = outer }));
        Assert.Equal(
            ClusterVersion.V1, ClusterVersion.RequiredBy(new Command { DeleteRange = new() { Key = put.Key } }));
    }

    [Fact]
    public void Apply_LongKeyAtVersion1_IsCorruption() =>
        Assert.Throws<KeyspaceCorruptException>(() => _keyspace.Put(Keys[0], "v"));

    [Fact]
    public void LongKeys_UnderALease_AreOrderedInRangesHistoryAndRevoke_AndCompactedAway()
    {
        _keyspace.RaiseClusterVersion();
        _keyspace.Apply(new Command { LeaseGrant = new LeaseGrantCommand { Id = 7, TimeToLive = 60 } });
        string[] shuffled = [.. Keys];
        new Random(1).Shuffle(shuffled);
        long revision = shuffled.Max(key => _keyspace.Put(key, key[^1..], lease: 7).Revision);
        _keyspace.Compact(revision);
        _keyspace.Reopen();
        Assert.Equal(Keys, KeysOf(_keyspace.Everything()));

        Assert.Equal(
            Keys.Length, _keyspace.Apply(new Command { LeaseRevoke = new LeaseRevokeCommand { Id = 7 } }).Deleted);

        Assert.Equal(Keys, EventKeys(revision + 1));
        Assert.Equal(
            Keys, KeysOf(_keyspace.Range(new RangeRequest("k"u8.ToArray(), "l"u8.ToArray()) { Revision = revision })));
        _keyspace.Compact(_keyspace.Put("other", "v").Revision);
        Assert.Empty(_keyspace.Store.Check().Problems);
        Assert.InRange(_keyspace.Store.Statistics.UsedPageCount, 1, 5);
    }

    private static string[] KeysOf(RangeResult result) =>
        [.. result.KeyValues.Select(found => Encoding.UTF8.GetString(found.Key.Span))];

    private List<string> EventKeys(long fromRevision)
    {
        var keys = new List<string>();
        using var read = _keyspace.Store.BeginRead();
        var events = KeyspaceReader.ReadEvents(read, fromRevision);
        while (events.Next())
        {
            keys.Add(Encoding.UTF8.GetString(events.Current.Key));
        }

        events.Dispose();
        return keys;
    }
}
