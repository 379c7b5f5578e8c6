using Google.Protobuf;
using HarmonyDB.Client;
using Etcd = HarmonyDB.Server.Etcd;
using Mvcc = HarmonyDB.Server.Mvcc;

namespace HarmonyDB.Cli.Client;

/// <summary>Reads, writes and transactions as etcd's messages, and its answers as ours. Keys and values are handed over without a copy.</summary>
internal static class TxnMessages
{
    public static Etcd.RangeRequest ToWire(this RangeRequest request) => new()
    {
        Key = Wrap(request.Key),
        RangeEnd = Wrap(request.RangeEnd),
        Limit = request.Limit,
        Revision = request.Revision,
        Serializable = request.Serializable,
        KeysOnly = request.KeysOnly,
        CountOnly = request.CountOnly,
    };

    public static Etcd.PutRequest ToWire(this PutRequest request) =>
        new() { Key = Wrap(request.Key), Value = Wrap(request.Value), Lease = request.Lease, PrevKv = request.PreviousKeyValue };

    public static Etcd.DeleteRangeRequest ToWire(this DeleteRangeRequest request) =>
        new() { Key = Wrap(request.Key), RangeEnd = Wrap(request.RangeEnd), PrevKv = request.PreviousKeyValues };

    public static Etcd.TxnRequest ToWire(this TxnRequest request) => new()
    {
        Compare = { request.Compares.Select(ToWire) },
        Success = { request.Success.Select(ToWire) },
        Failure = { request.Failure.Select(ToWire) },
    };

    public static ResponseHeader ToResult(this Etcd.ResponseHeader? header) =>
        header is null ? default : new ResponseHeader(header.ClusterId, header.MemberId, header.Revision, header.RaftTerm);

    public static KeyValue ToResult(this Mvcc.KeyValue pair) =>
        new(pair.Key.Memory, pair.Value.Memory, pair.CreateRevision, pair.ModRevision, pair.Version, pair.Lease);

    public static RangeResult ToResult(this Etcd.RangeResponse response) =>
        new(response.Header.ToResult(), [.. response.Kvs.Select(ToResult)], response.More, response.Count);

    public static PutResult ToResult(this Etcd.PutResponse response) => new(response.Header.ToResult(), response.PrevKv?.ToResult());

    public static DeleteRangeResult ToResult(this Etcd.DeleteRangeResponse response) =>
        new(response.Header.ToResult(), response.Deleted, [.. response.PrevKvs.Select(ToResult)]);

    public static TxnResult ToResult(this Etcd.TxnResponse response) =>
        new(response.Header.ToResult(), response.Succeeded, [.. response.Responses.Select(ToResult)]);

    private static TxnOperationResult ToResult(Etcd.ResponseOp response) => response.ResponseCase switch
    {
        Etcd.ResponseOp.ResponseOneofCase.ResponsePut => response.ResponsePut.ToResult(),
        Etcd.ResponseOp.ResponseOneofCase.ResponseDeleteRange => response.ResponseDeleteRange.ToResult(),
        Etcd.ResponseOp.ResponseOneofCase.ResponseTxn => response.ResponseTxn.ToResult(),
        _ => response.ResponseRange.ToResult(),
    };

    private static Etcd.RequestOp ToWire(TxnOperation operation) => operation switch
    {
        PutRequest put => new Etcd.RequestOp { RequestPut = put.ToWire() },
        DeleteRangeRequest delete => new Etcd.RequestOp { RequestDeleteRange = delete.ToWire() },
        TxnRequest txn => new Etcd.RequestOp { RequestTxn = txn.ToWire() },
        _ => new Etcd.RequestOp { RequestRange = ((RangeRequest)operation).ToWire() },
    };

    private static Etcd.Compare ToWire(TxnCompare compare)
    {
        var wire = new Etcd.Compare
        {
            Key = Wrap(compare.Key),
            Result = compare.Result switch
            {
                TxnCompareResult.Equal => Etcd.Compare.Types.CompareResult.Equal,
                TxnCompareResult.Greater => Etcd.Compare.Types.CompareResult.Greater,
                TxnCompareResult.Less => Etcd.Compare.Types.CompareResult.Less,
                _ => Etcd.Compare.Types.CompareResult.NotEqual,
            },
        };
        switch (compare.Target)
        {
            case TxnCompareTarget.Version:
                (wire.Target, wire.Version) = (Etcd.Compare.Types.CompareTarget.Version, compare.Number);
                break;
            case TxnCompareTarget.Create:
                (wire.Target, wire.CreateRevision) = (Etcd.Compare.Types.CompareTarget.Create, compare.Number);
                break;
            case TxnCompareTarget.Mod:
                (wire.Target, wire.ModRevision) = (Etcd.Compare.Types.CompareTarget.Mod, compare.Number);
                break;
            case TxnCompareTarget.Lease:
                (wire.Target, wire.Lease) = (Etcd.Compare.Types.CompareTarget.Lease, compare.Number);
                break;
            default:
                (wire.Target, wire.Value) = (Etcd.Compare.Types.CompareTarget.Value, Wrap(compare.Bytes));
                break;
        }

        return wire;
    }

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}
