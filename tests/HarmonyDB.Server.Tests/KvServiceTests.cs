using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;
using Db = HarmonyDB.Client;
using SortOrder = HarmonyDB.Server.Etcd.RangeRequest.Types.SortOrder;
using SortTarget = HarmonyDB.Server.Etcd.RangeRequest.Types.SortTarget;

namespace HarmonyDB.Server.Tests;

/// <summary>Every field of the KV service reaches the database, and every response reaches its client.</summary>
public sealed class KvServiceTests : ServerFixture
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("a");

    [Fact]
    public async Task SortOption_NotOfTheApi_IsInvalid()
    {
        var failed = await Assert.ThrowsAsync<EtcdException>(
            () => Client.RangeAsync(new RangeRequest { Key = Key, SortOrder = (SortOrder)9 }));
        Assert.Equal(
            (GrpcStatusCode.InvalidArgument, "etcdserver: invalid sort option"), (failed.StatusCode, failed.Detail));
    }

    [Fact]
    public async Task Range_EveryField_ReachesTheDatabase()
    {
        await Client.RangeAsync(new RangeRequest
        {
            Key = Key,
            RangeEnd = ByteString.CopyFromUtf8("b"),
            Limit = 3,
            Revision = 4,
            SortOrder = SortOrder.Descend,
            SortTarget = SortTarget.Value,
            Serializable = true,
            KeysOnly = true,
            MinModRevision = 5,
            MaxModRevision = 6,
            MinCreateRevision = 7,
            MaxCreateRevision = 8,
        });
        var range = Database.LastRange!;
        Assert.Equal((3L, 4L, 5L, 6L, 7L, 8L), (
            range.Limit, range.Revision, range.MinModRevision, range.MaxModRevision, range.MinCreateRevision,
            range.MaxCreateRevision));
        Assert.Equal((Db.RangeSortOrder.Descend, Db.RangeSortTarget.Value), (range.SortOrder, range.SortTarget));
        Assert.Equal((true, true, false), (range.Serializable, range.KeysOnly, range.CountOnly));
        await Client.RangeAsync(new RangeRequest { Key = Key, Limit = -1, Revision = -1, CountOnly = true });
        Assert.Equal(
            (0L, 0L, true), (Database.LastRange!.Limit, Database.LastRange.Revision, Database.LastRange.CountOnly));
    }

    [Fact]
    public async Task Compact_ReachesTheDatabase()
    {
        await Client.CompactAsync(new CompactionRequest { Revision = 5, Physical = true });
        Assert.Equal(new Db.CompactRequest(5) { Physical = true }, Database.LastCompact);
    }

    [Fact]
    public async Task Txn_EveryField_ReachesTheDatabase()
    {
        var request = new TxnRequest
        {
            Compare =
            {
                new Compare
                {
                    Key = Key,
                    Target = Compare.Types.CompareTarget.Version,
                    Result = Compare.Types.CompareResult.Greater,
                    Version = 1,
                },
                new Compare
                {
                    Key = Key,
                    Target = Compare.Types.CompareTarget.Create,
                    Result = Compare.Types.CompareResult.Less,
                    CreateRevision = 2,
                },
                new Compare
                {
                    Key = Key,
                    Target = Compare.Types.CompareTarget.Mod,
                    Result = Compare.Types.CompareResult.NotEqual,
                    ModRevision = 3,
                },
                new Compare
                {
                    Key = Key,
                    Target = Compare.Types.CompareTarget.Lease,
                    Lease = 4,
                    RangeEnd = ByteString.CopyFromUtf8("b"),
                },
                new Compare
                {
                    Key = Key,
                    Target = Compare.Types.CompareTarget.Value,
                    Value = ByteString.CopyFromUtf8("v"),
                },
            },
            Success =
            {
                new RequestOp
                {
                    RequestPut = new PutRequest { Key = Key, Lease = 9, IgnoreValue = true, PrevKv = true },
                },
                new RequestOp
                {
                    RequestTxn = new TxnRequest
                    {
                        Failure = { new RequestOp { RequestRange = new RangeRequest { Key = Key, Limit = 7 } } },
                    },
                },
            },
            Failure = { new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = Key, PrevKv = true } } },
        };
        await Client.TxnAsync(request);
        var txn = Database.LastTxn!;
        Assert.Equal(
            ["Version Greater 1", "Create Less 2", "Mod NotEqual 3", "Lease Equal 4", "Value Equal 0"],
            txn.Compares.Select(c => $"{c.Target} {c.Result} {c.Number}"));
        Assert.Equal((1, 1), (txn.Compares[3].RangeEnd.Length, txn.Compares[4].Bytes.Length));
        var put = Assert.IsType<Db.PutRequest>(txn.Success[0]);
        Assert.Equal((9L, true, false, true), (put.Lease, put.IgnoreValue, put.IgnoreLease, put.PreviousKeyValue));
        var inner = Assert.IsType<Db.TxnRequest>(txn.Success[1]);
        Assert.Equal(7, Assert.IsType<Db.RangeRequest>(Assert.Single(inner.Failure)).Limit);
        Assert.True(Assert.IsType<Db.DeleteRangeRequest>(Assert.Single(txn.Failure)).PreviousKeyValues);
    }

    [Fact]
    public async Task Txn_Answers_ReachTheClient()
    {
        var found = new Db.KeyValue("a"u8.ToArray(), "v"u8.ToArray(), 2, 3, 4, 5);
        Database.TxnAnswer = header => new Db.TxnResult(header, false,
        [
            new Db.PutResult(header, found),
            new Db.DeleteRangeResult(header, 6, [found]),
            new Db.RangeResult(header, [found], true, 7),
            new Db.TxnResult(header, true, []),
        ]);
        var answer = await Client.TxnAsync(new TxnRequest());
        Assert.False(answer.Succeeded);
        Assert.Equal((0xC1UL, 1L), (answer.Header.ClusterId, answer.Header.Revision));
        Assert.Equal(5, answer.Responses[0].ResponsePut.PrevKv.Lease);
        Assert.Equal(
            (0UL, 1L),
            (answer.Responses[0].ResponsePut.Header.ClusterId, answer.Responses[0].ResponsePut.Header.Revision));
        Assert.Equal(
            (6L, 1),
            (answer.Responses[1].ResponseDeleteRange.Deleted, answer.Responses[1].ResponseDeleteRange.PrevKvs.Count));
        Assert.Equal((true, 7L), (answer.Responses[2].ResponseRange.More, answer.Responses[2].ResponseRange.Count));
        Assert.True(answer.Responses[3].ResponseTxn.Succeeded);
        Assert.Equal(new ResponseHeader(), answer.Responses[3].ResponseTxn.Header);
    }

    [Fact]
    public async Task Txn_OperationOrComparisonThatIsNone_IsInvalid()
    {
        var operation = await Assert.ThrowsAsync<EtcdException>(
            () => Client.TxnAsync(new TxnRequest { Success = { new RequestOp() } }));
        var comparison = await Assert.ThrowsAsync<EtcdException>(() =>
            Client.TxnAsync(new TxnRequest { Compare = { new Compare { Target = (Compare.Types.CompareTarget)7 } } }));
        Assert.Equal(
            (GrpcStatusCode.InvalidArgument, GrpcStatusCode.InvalidArgument),
            (operation.StatusCode, comparison.StatusCode));
        Assert.Equal(0, Database.Requests);
    }
}
