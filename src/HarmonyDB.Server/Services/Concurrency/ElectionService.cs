using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>v3electionpb.Election</c>.</summary>
internal sealed class ElectionService
{
    private readonly Db.IHarmonyDb _database;
    private readonly WaiterQueue _turns;

    public ElectionService(Db.IHarmonyDb database, WaiterQueue turns)
    {
        _database = database;
        _turns = turns;
    }

    /// <summary>Waits until the caller is elected.</summary>
    /// <exception cref="Db.LeaseException">The lease does not exist, or ended during the wait.</exception>
    public async Task<CampaignResponse> CampaignAsync(CampaignRequest request, CancellationToken cancellationToken)
    {
        var place = await _turns.JoinAsync(request.Name.Memory, request.Lease, request.Value.Memory, cancellationToken);
        if (!place.Own.Value.Span.SequenceEqual(request.Value.Span))
        {
            var changing = ChangeAsync(place, request);
            try
            {
                place = await changing.WaitAsync(cancellationToken);
            }
            catch
            {
                // Remove the entry, or it blocks others until its lease expires. The caller does not wait for that.
                _ = LeaveAsync(place, changing);
                throw;
            }
        }

        place = await _turns.WaitAsync(place, cancellationToken);
        return new CampaignResponse { Header = place.Header.ToWire(), Leader = ToWire(request.Name, place.Own) };
    }

    /// <summary>
    /// Gives the caller's key another value, if it still leads. Without a lease the key keeps the one it has: it must
    /// not outlive its owner.
    /// </summary>
    public async Task<ProclaimResponse> ProclaimAsync(ProclaimRequest request, CancellationToken cancellationToken)
    {
        var leader = request.Leader ?? throw Refuse(EtcdErrors.LeaderNotGiven);
        return new ProclaimResponse
        {
            Header = (await ProclaimAsync(leader, request.Value, cancellationToken)).ToWire(),
        };
    }

    public async Task<LeaderResponse> LeaderAsync(LeaderRequest request, CancellationToken cancellationToken)
    {
        var first = await _turns.FirstAsync(request.Name.Memory, cancellationToken);
        return first.KeyValues.Count > 0
            ? ToWire(first.Header, first.KeyValues[0])
            : throw Refuse(EtcdErrors.ElectionNoLeader);
    }

    public async Task<ResignResponse> ResignAsync(ResignRequest request, CancellationToken cancellationToken)
    {
        var leader = request.Leader ?? throw Refuse(EtcdErrors.LeaderNotGiven);
        return new ResignResponse
        {
            Header = (await _turns.LeaveAsync(leader.Key.Memory, leader.Rev, cancellationToken)).ToWire(),
        };
    }

    /// <summary>
    /// Streams the leader and every value that it proclaims, until the caller cancels. Short-lived leaders may be
    /// skipped.
    /// </summary>
    public async Task ObserveAsync(LeaderRequest request, RpcStream<LeaderRequest, LeaderResponse> stream)
    {
        while (true)
        {
            var first = await _turns.FirstAsync(request.Name.Memory, stream.Cancellation);
            if (first.KeyValues.Count > 0)
            {
                await stream.WriteAsync(ToWire(first.Header, first.KeyValues[0]));
                await FollowAsync(first.KeyValues[0].Key, first.Header.Revision + 1, stream);
            }
            else
            {
                var all = WaiterQueue.RangeOf(request.Name.Memory);
                await _turns.ChangedAsync(
                    new Db.WatchRequest(all.Key, all.RangeEnd)
                    {
                        WithoutDeletes = true,
                        StartRevision = first.Header.Revision + 1,
                    },
                    stream.Cancellation);
            }
        }
    }

    private static LeaderResponse ToWire(Db.ResponseHeader header, Db.KeyValue leader) =>
        new() { Header = header.ToWire(), Kv = leader.ToWire() };

    private static LeaderKey ToWire(ByteString name, Db.KeyValue own) => new()
    {
        Name = name,
        Key = UnsafeByteOperations.UnsafeWrap(own.Key),
        Rev = own.CreateRevision,
        Lease = own.Lease,
    };

    private static GrpcStatusException Refuse(GrpcStatus status) => new(status.Code, status.Message);

    private async Task<WaiterQueue.Place> ChangeAsync(WaiterQueue.Place place, CampaignRequest request)
    {
        var changed = await _turns.WriteAsync(new Db.TxnRequest
        {
            Compares =
                [Db.TxnCompare.CreateRevision(place.Own.Key, Db.TxnCompareResult.Equal, place.Own.CreateRevision)],
            Success = [new Db.PutRequest(place.Own.Key, request.Value.Memory) { Lease = place.Own.Lease },
                WaiterQueue.FirstKeyOf(place.Name)],
        });
        if (!changed.Succeeded)
        {
            throw Refuse(EtcdErrors.NotElected);
        }

        // The entry may have become first meanwhile, and an earlier call for the same lease may have been elected.
        var isFirst = ((Db.RangeResult)changed.Results[^1]).KeyValues[0].Key.Span.SequenceEqual(place.Own.Key.Span);
        return place with
        {
            Own = place.Own with { Value = request.Value.Memory, ModRevision = changed.Header.Revision },
            IsFirst = isFirst,
            Header = changed.Header,
        };
    }

    private async Task LeaveAsync(WaiterQueue.Place place, Task<WaiterQueue.Place> changing)
    {
        try
        {
            place = await changing;
        }
        catch (Exception exception)
            when (exception is Db.HarmonyException or GrpcStatusException or OperationCanceledException)
        {
            // The entry is unchanged or gone; or the outcome is unknown, and it ends with its lease.
        }

        // An entry that is first is held by an earlier call for the same lease.
        if (!place.IsFirst)
        {
            await _turns.LeaveQuietlyAsync(place);
        }
    }

    private async Task<Db.ResponseHeader> ProclaimAsync(
        LeaderKey leader, ByteString value, CancellationToken cancellationToken)
    {
        var proclaimed = await _database.TxnAsync(
            new Db.TxnRequest
            {
                Compares = [Db.TxnCompare.CreateRevision(leader.Key.Memory, Db.TxnCompareResult.Equal, leader.Rev)],
                Success =
                [
                    new Db.PutRequest(
                        leader.Key.Memory, value.Memory) { Lease = leader.Lease, IgnoreLease = leader.Lease == 0 },
                ],
            },
            cancellationToken);
        return proclaimed.Succeeded ? proclaimed.Header : throw Refuse(EtcdErrors.NotElected);
    }

    /// <summary>Streams the changes of a leader's key until it is deleted.</summary>
    private async Task FollowAsync(
        ReadOnlyMemory<byte> key, long revision, RpcStream<LeaderRequest, LeaderResponse> stream)
    {
        try
        {
            await foreach (var response in _database.WatchAsync(
                new Db.WatchRequest(key) { StartRevision = revision }, stream.Cancellation))
            {
                foreach (var change in response.Events)
                {
                    if (change.Type == Db.WatchEventType.Delete)
                    {
                        return;
                    }

                    await stream.WriteAsync(ToWire(response.Header, change.KeyValue));
                }
            }
        }
        catch (Db.CompactedRevisionException)
        {
            // The history was compacted, so read the leader again.
        }
    }
}
