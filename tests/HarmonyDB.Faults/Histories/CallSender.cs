using System.Diagnostics;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Faults.Histories;

/// <summary>Sends calls as requests of the API and notes what came of them.</summary>
/// <param name="history">Where.</param>
internal sealed class CallSender(CallHistory history)
{
    /// <summary>Makes a call.</summary>
    /// <param name="client">The node to send calls to.</param>
    /// <param name="make">Makes it of its number and the time.</param>
    public async Task<RecordedCall> SendAsync(EtcdClient client, Func<long, long, RecordedCall> make)
    {
        var call = history.Begin(id => make(id, Stopwatch.GetTimestamp()));
        try
        {
            if (!call.MayWrite)
            {
                var read = await client.RangeAsync(Range(call));
                call.Answer(
                    succeeded: true, read.Header.Revision, [.. read.Kvs.Select(KeyVersion.From)],
                    Stopwatch.GetTimestamp());
                return call;
            }

            if (call is { Conditions.Count: 0, Deletes.Count: 0, Puts: [var single] })
            {
                var put = await client.PutAsync(Put(single, withPrevious: call.Reads is not null));
                KeyVersion[] previous = put.PrevKv is { } found ? [KeyVersion.From(found)] : [];
                call.Answer(succeeded: true, put.Header.Revision, previous, Stopwatch.GetTimestamp());
            }
            else
            {
                var done = await client.TxnAsync(Transaction(call));
                var seen = done.Responses.SelectMany(r => r.ResponseRange?.Kvs ?? []).Select(KeyVersion.From);
                call.Answer(done.Succeeded, done.Header.Revision, [.. seen], Stopwatch.GetTimestamp());
            }

            history.CountAnsweredWrite();
        }
        catch (EtcdException exception)
        {
            if (!exception.MayHaveHappened)
            {
                call.Refuse();
            }
        }

        return call;
    }

    private static RangeRequest Range(RecordedCall call)
    {
        var range = call.Reads ?? throw new ArgumentException("It neither reads nor writes.", nameof(call));
        return new RangeRequest
        {
            Key = ClusterClient.Bytes(range.Key),
            RangeEnd = ClusterClient.Bytes(range.End),
            Revision = call.AsOf,
            Serializable = call.IsSerializable,
        };
    }

    private static PutRequest Put((string Key, string Value, long Lease) put, bool withPrevious) => new()
    {
        Key = ClusterClient.Bytes(put.Key),
        Value = ClusterClient.Bytes(put.Value),
        Lease = put.Lease,
        PrevKv = withPrevious,
    };

    private static TxnRequest Transaction(RecordedCall call)
    {
        var request = new TxnRequest();
        request.Compare.AddRange(call.Conditions.Select(c => new Compare
        {
            Key = ClusterClient.Bytes(c.Key),
            Target = Compare.Types.CompareTarget.Mod,
            Result = Compare.Types.CompareResult.Equal,
            ModRevision = c.ModRevision,
        }));
        if (call.Reads is not null)
        {
            request.Success.Add(new RequestOp { RequestRange = Range(call) });
            request.Failure.Add(new RequestOp { RequestRange = Range(call) });
        }

        request.Success.AddRange(call.Puts.Select(p => new RequestOp { RequestPut = Put(p, withPrevious: false) }));
        request.Success.AddRange(call.Deletes.Select(
            d => new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = ClusterClient.Bytes(d) } }));
        return request;
    }
}
