using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>Large responses of the KV service, key by key.</summary>
/// <remarks>
/// A range takes its keys from the next deferred sequence if there is one, and else from the response.
/// </remarks>
internal static class KvPieces
{
    public static PiecewiseMessage Of(RangeResponse response, Queue<IEnumerable<Db.KeyValue>> deferred)
    {
        var keyValues = deferred.TryDequeue(out var lazy) ? lazy.Select(EtcdConversions.ToWire) : response.Kvs;
        return new PiecewiseMessage(
            new RangeResponse
            {
                Header = response.Header,
                More = response.More,
                Count = response.Count,
                Ahead = { response.Ahead },
            },
            RangeResponse.KvsFieldNumber,
            keyValues.Select(keyValue => new PiecewiseMessage(keyValue)));
    }

    public static PiecewiseMessage Of(TxnResponse response, Queue<IEnumerable<Db.KeyValue>> deferred) => new(
        new TxnResponse { Header = response.Header, Succeeded = response.Succeeded },
        TxnResponse.ResponsesFieldNumber,
        [.. response.Responses.Select(operation => Of(operation, deferred))]);

    private static PiecewiseMessage Of(ResponseOp operation, Queue<IEnumerable<Db.KeyValue>> deferred) =>
        operation switch
        {
            { ResponseRange: { } range } =>
                new(new ResponseOp(), ResponseOp.ResponseRangeFieldNumber, [Of(range, deferred)]),
            { ResponseTxn: { } txn } => new(new ResponseOp(), ResponseOp.ResponseTxnFieldNumber, [Of(txn, deferred)]),
            _ => new(operation),
        };
}
