using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>etcdserverpb.KV</c>.</summary>
internal sealed class KvService
{
    // A caller that reads slowly holds a page of its response, no more.
    private const int PageBytesMax = 256 * 1024;
    private const int PageKeysMax = 1_000;

    private readonly Db.IHarmonyDb _database;
    private readonly Db.AnswerBudget _responses;
    private readonly TimeSpan _sendTimeout;

    /// <param name="database">What it serves.</param>
    /// <param name="responses">The memory budget for streamed responses.</param>
    /// <param name="sendTimeout">
    /// How long a caller may read nothing of a streamed response before the call is aborted.
    /// </param>
    public KvService(Db.IHarmonyDb database, Db.AnswerBudget responses, TimeSpan sendTimeout)
    {
        _database = database;
        _responses = responses;
        _sendTimeout = sendTimeout;
    }

    public async Task<RangeResponse> RangeAsync(
        RangeRequest request, Db.AnswerShare share, CancellationToken cancellationToken) =>
        (await _database.RangeAsync(request.ToRequest(share), cancellationToken)).ToWire();

    /// <summary>
    /// Streams a read in pieces, all at one revision, with one in memory at a time. As in etcd, only the last has the
    /// header, the count and <c>more</c>, so the merged pieces equal the response of <see cref="RangeAsync"/>. A read
    /// that is not in key order is rejected.
    /// </summary>
    public async Task RangeStreamAsync(RangeRequest request, RpcStream<RangeRequest, RangeStreamResponse> stream)
    {
        var read = request.ToRequest();
        if (read.SortOrder == Db.RangeSortOrder.Descend || read.SortTarget != Db.RangeSortTarget.Key)
        {
            throw GrpcStatusException.NotSupported("RangeStream", "sort_order");
        }

        if ((read.MinModRevision | read.MaxModRevision | read.MinCreateRevision | read.MaxCreateRevision) != 0)
        {
            throw GrpcStatusException.NotSupported(
                "RangeStream", "min_mod_revision, max_mod_revision, min_create_revision or max_create_revision");
        }

        using var share = _responses.Begin();
        if (read.CountOnly)
        {
            await WriteAsync(stream, await RangeAsync(request, share, stream.Cancellation));
            return;
        }

        await share.ReserveAsync(2 * PageBytesMax, stream.Cancellation);
        var sent = 0L;
        await foreach (var page in _database.ScanPagesAsync(
            read.ToScan(PageKeysMax, PageBytesMax), stream.Cancellation))
        {
            var left = read.Limit > 0 ? read.Limit - sent : long.MaxValue;
            var isCut = page.KeyValues.Count > left || (page.More && page.KeyValues.Count == left);
            var piece = new RangeResponse();
            piece.Kvs.AddRange(
                page.KeyValues.Take((int)Math.Min(left, page.KeyValues.Count)).Select(EtcdConversions.ToWire));
            sent += piece.Kvs.Count;
            if (isCut || !page.More)
            {
                await EndAsync(piece, read, page.Header, isCut, sent, stream.Cancellation);
                await WriteAsync(stream, piece);
                return;
            }

            await WriteAsync(stream, piece);
        }
    }

    public Task<Db.PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken) =>
        _database.PutAsync(request.ToRequest(), cancellationToken);

    public async Task<DeleteRangeResponse> DeleteRangeAsync(
        DeleteRangeRequest request, CancellationToken cancellationToken) =>
        (await _database.DeleteRangeAsync(request.ToRequest(), cancellationToken)).ToWire();

    public async Task<TxnResponse> TxnAsync(
        TxnRequest request, Db.AnswerShare share, CancellationToken cancellationToken) =>
        (await _database.TxnAsync(request.ToRequest(share), cancellationToken)).ToWire();

    public async Task<CompactionResponse> CompactAsync(CompactionRequest request, CancellationToken cancellationToken)
    {
        var result = await _database.CompactAsync(
            new Db.CompactRequest(request.Revision) { Physical = request.Physical }, cancellationToken);
        return new CompactionResponse { Header = result.Header.ToWire() };
    }

    private async ValueTask WriteAsync(RpcStream<RangeRequest, RangeStreamResponse> stream, RangeResponse piece)
    {
        await using var timeout = new SendTimeout(_sendTimeout, stream.Abort, piece.CalculateSize());
        await stream.WriteAsync(new RangeStreamResponse { RangeResponse = piece });
    }

    private async Task EndAsync(
        RangeResponse last,
        Db.RangeRequest read,
        Db.ResponseHeader scanned,
        bool isCut,
        long sent,
        CancellationToken cancellationToken)
    {
        last.Header = scanned.ToWire();
        last.More = isCut;
        last.Count = sent;
        if (isCut || read.Revision > 0)
        {
            // The pages report neither the total count nor, for a read at an older revision, the newest revision. This
            // node has applied the pages' revision.
            var all = await _database.RangeAsync(
                read with { CountOnly = true, Serializable = true, Revision = scanned.Revision }, cancellationToken);
            last.Count = all.Count;
            last.Header = read.Revision > 0 ? all.Header.ToWire() : last.Header;
        }
    }
}
