using System.Threading.Channels;
using Google.Protobuf;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>etcdserverpb.Lease</c>.</summary>
internal sealed class LeaseService
{
    // Far below TimeSpan's range, and above the database's own limit.
    private const long TimeToLiveBound = 100_000_000_000;

    private const int RenewalsMax = 64;

    // Half of a lease's size in the full list, which is in memory twice until it is sent: its id, its message, and its
    // list slots.
    private const int ListedBytes = 40;

    private readonly Db.IHarmonyDb _database;

    public LeaseService(Db.IHarmonyDb database)
    {
        _database = database;
    }

    public async Task<LeaseGrantResponse> GrantAsync(LeaseGrantRequest request, CancellationToken cancellationToken)
    {
        // As in etcd, a time below the minimum, even zero or negative, means the minimum.
        var timeToLive = TimeSpan.FromSeconds(Math.Clamp(request.TTL, 0, TimeToLiveBound));
        var granted = await _database.GrantLeaseAsync(
            new Db.GrantLeaseRequest(timeToLive) { Id = request.ID }, cancellationToken);
        return new LeaseGrantResponse
        {
            Header = granted.Header.ToWire(),
            ID = granted.Id,
            TTL = (long)granted.TimeToLive.TotalSeconds,
        };
    }

    public async Task<LeaseRevokeResponse> RevokeAsync(LeaseRevokeRequest request, CancellationToken cancellationToken)
    {
        var revoked = await _database.RevokeLeaseAsync(request.ID, cancellationToken);
        return new LeaseRevokeResponse { Header = revoked.Header.ToWire() };
    }

    public async Task<LeaseTimeToLiveResponse> TimeToLiveAsync(
        LeaseTimeToLiveRequest request, Db.AnswerShare share, CancellationToken cancellationToken)
    {
        try
        {
            var found = await _database.TimeToLiveAsync(
                new Db.TimeToLiveRequest(request.ID) { Keys = request.Keys, Share = share }, cancellationToken);
            return new LeaseTimeToLiveResponse
            {
                Header = found.Header.ToWire(),
                ID = found.Id,
                TTL = (long)found.Remaining.TotalSeconds,
                GrantedTTL = (long)found.Granted.TotalSeconds,
                Keys = { found.Keys.Select(UnsafeByteOperations.UnsafeWrap) },
            };
        }
        catch (Db.LeaseException refused) when (refused.Reason == Db.LeaseRefusal.NotFound)
        {
            // etcd's response for a missing lease.
            return new LeaseTimeToLiveResponse
            {
                Header = await HeaderAsync(cancellationToken),
                ID = request.ID,
                TTL = -1,
            };
        }
    }

    public async Task<LeaseLeasesResponse> LeasesAsync(
        LeaseLeasesRequest request, Db.AnswerShare share, CancellationToken cancellationToken)
    {
        var all = await _database.LeasesAsync(cancellationToken);
        share.Take(0, (long)ListedBytes * all.Ids.Count);
        var response = new LeaseLeasesResponse { Header = all.Header.ToWire() };
        response.Leases.AddRange(all.Ids.Select(id => new LeaseStatus { ID = id }));
        return response;
    }

    /// <summary>
    /// Renews the leases that the caller names, for as long as it sends requests. Several renewals run concurrently;
    /// the responses keep the order of the requests.
    /// </summary>
    public async Task KeepAliveAsync(RpcStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse> stream)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stream.Cancellation);
        var renewals = Channel.CreateBounded<Task<LeaseKeepAliveResponse>>(RenewalsMax);
        var answering = RespondAsync(renewals.Reader, stream, stop);
        try
        {
            while (await stream.ReadAsync(stop.Token) is { } request)
            {
                await renewals.Writer.WriteAsync(RenewAsync(request, stop.Token), stop.Token);
            }
        }
        catch (OperationCanceledException) when (!stream.Cancellation.IsCancellationRequested)
        {
            // A renewal failed, and its failure ends the call below. The caller renews the rest on another call.
        }
        catch
        {
            // The reader's outcome is the call's, but nothing may be written to a call that is over.
            await stop.CancelAsync();
            await answering.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        renewals.Writer.Complete();
        await answering;
    }

    private static async Task RespondAsync(
        ChannelReader<Task<LeaseKeepAliveResponse>> renewals,
        RpcStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse> stream,
        CancellationTokenSource stop)
    {
        try
        {
            await foreach (var renewal in renewals.ReadAllAsync(stop.Token))
            {
                await stream.WriteAsync(await renewal);
            }
        }
        catch
        {
            await stop.CancelAsync();
            throw;
        }
    }

    private async Task<LeaseKeepAliveResponse> RenewAsync(
        LeaseKeepAliveRequest request, CancellationToken cancellationToken)
    {
        try
        {
            var renewed = await _database.KeepAliveAsync(request.ID, cancellationToken);
            return new LeaseKeepAliveResponse
            {
                Header = renewed.Header.ToWire(),
                ID = renewed.Id,
                TTL = (long)renewed.TimeToLive.TotalSeconds,
            };
        }
        catch (Db.LeaseException refused) when (refused.Reason == Db.LeaseRefusal.NotFound)
        {
            return new LeaseKeepAliveResponse
            {
                Header = await HeaderAsync(cancellationToken),
                ID = request.ID,
                TTL = 0,
            };
        }
    }

    private async Task<ResponseHeader> HeaderAsync(CancellationToken cancellationToken) =>
        (await _database.StatusAsync(cancellationToken)).Header.ToWire();
}
