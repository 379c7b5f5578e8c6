using System.Threading.Channels;
using Google.Protobuf;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>etcdserverpb.Lease</c>.</summary>
internal sealed class LeaseService
{
    // What a TimeSpan can hold is far more; what the database takes is less.
    private const long TimeToLiveBound = 100_000_000_000;

    private const int RenewalsMax = 64;

    // Half of what a lease takes in the list of all, which is there twice until it is sent: its id, its message, and
    // its place in the lists.
    private const int ListedBytes = 40;

    private readonly Db.IHarmonyDb _database;

    public LeaseService(Db.IHarmonyDb database)
    {
        _database = database;
    }

    public async Task<LeaseGrantResponse> GrantAsync(LeaseGrantRequest request, CancellationToken cancellationToken)
    {
        // As in etcd, a time below the shortest one, zero and less too, is the shortest one.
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
            // Etcd's way to say that it is not there.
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
    /// Renews what the caller names, for as long as it does. Several renewals are under way at a time; the answers come
    /// in the order of the requests.
    /// </summary>
    public async Task KeepAliveAsync(RpcStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse> stream)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stream.Cancellation);
        var renewals = Channel.CreateBounded<Task<LeaseKeepAliveResponse>>(RenewalsMax);
        var answering = AnswerAsync(renewals.Reader, stream, stop);
        try
        {
            while (await stream.ReadAsync(stop.Token) is { } request)
            {
                await renewals.Writer.WriteAsync(RenewAsync(request, stop.Token), stop.Token);
            }
        }
        catch (OperationCanceledException) when (!stream.Cancellation.IsCancellationRequested)
        {
            // A renewal failed: its failure, below, is how the call ends. The caller renews the rest on another one.
        }
        catch
        {
            // How reading ended is how the call does; but nothing may be written to one that is over.
            await stop.CancelAsync();
            await answering.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        renewals.Writer.Complete();
        await answering;
    }

    private static async Task AnswerAsync(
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
