using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>v3lockpb.Lock</c>.</summary>
internal sealed class LockService
{
    private readonly Db.IHarmonyDb _database;
    private readonly WaiterQueue _turns;

    public LockService(Db.IHarmonyDb database, WaiterQueue turns)
    {
        _database = database;
        _turns = turns;
    }

    /// <summary>Waits until the lock is the caller's.</summary>
    /// <exception cref="GrpcStatusException">The lease ended while it waited.</exception>
    public async Task<LockResponse> LockAsync(LockRequest request, CancellationToken cancellationToken)
    {
        var place = await _turns.JoinAsync(request.Name.Memory, request.Lease, default, cancellationToken);
        try
        {
            place = await _turns.WaitAsync(place, cancellationToken);
        }
        catch (Db.LeaseException)
        {
            throw new GrpcStatusException(EtcdErrors.LockLeaseEnded);
        }

        return new LockResponse
        {
            Header = place.Header.ToWire(),
            Key = UnsafeByteOperations.UnsafeWrap(place.Own.Key),
        };
    }

    public async Task<UnlockResponse> UnlockAsync(UnlockRequest request, CancellationToken cancellationToken) => new()
    {
        Header = (await _database.DeleteRangeAsync(new Db.DeleteRangeRequest(request.Key.Memory), cancellationToken))
            .Header.ToWire(),
    };
}
