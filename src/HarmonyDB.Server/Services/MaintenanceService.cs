using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>etcdserverpb.Maintenance</c>.</summary>
internal sealed class MaintenanceService
{
    private readonly Db.IHarmonyDb _database;
    private readonly TimeSpan _sendTimeout;
    private readonly long _quotaBytes;
    private readonly Func<CancellationToken, Task> _requireLogin;

    /// <param name="database">What it serves.</param>
    /// <param name="sendTimeout">How long a caller may take nothing of a snapshot before it is cut off.</param>
    /// <param name="quotaBytes">The quota of the store's file; 0 for none.</param>
    /// <param name="requireLogin">See <see cref="AccessControl.RequireLoginAsync"/>.</param>
    public MaintenanceService(
        Db.IHarmonyDb database, TimeSpan sendTimeout, long quotaBytes, Func<CancellationToken, Task> requireLogin)
    {
        _requireLogin = requireLogin;
        _quotaBytes = quotaBytes;
        _database = database;
        _sendTimeout = sendTimeout;
    }

    public async Task<StatusResponse> StatusAsync(StatusRequest request, CancellationToken cancellationToken)
    {
        var status = await _database.StatusAsync(cancellationToken);
        await _requireLogin(cancellationToken);
        var response = new StatusResponse
        {
            Header = status.Header.ToWire(),
            Version = ApiVersion.Etcd,
            DbSize = status.StoreBytes,
            DbSizeInUse = status.StoreBytesInUse,
            DbSizeQuota = _quotaBytes,
            Leader = status.Leader,
            RaftIndex = status.RaftIndex,
            RaftTerm = status.Header.RaftTerm,
            RaftAppliedIndex = status.AppliedIndex,
            ClusterVersion = (uint)status.ClusterVersion,
            SupportedClusterVersion = (uint)status.SupportedClusterVersion,

            // No downgrade is ever in progress.
            StorageVersion = ApiVersion.EtcdCluster,
            DowngradeInfo = new DowngradeInfo(),
            IsLearner = status.Members.Any(member => member.Id == status.Header.MemberId && member.IsLearner),
        };
        response.MemberProgress.AddRange(status.MemberProgress.Select(member => new MemberProgress
        {
            ID = member.MemberId,
            Lag = member.Lag ?? -1,
            LastContactMs = member.LastContactMilliseconds,
            Down = member.IsDown,
            SupportedClusterVersion = (uint)member.SupportedClusterVersion,
            Snapshot = member.Snapshot is not { } snapshot ? null : new()
            {
                Sender = snapshot.SenderId,
                Index = snapshot.Index,
                ReceivedBytes = snapshot.ReceivedBytes,
                TotalBytes = snapshot.TotalBytes,
            },
        }));
        if (status.Leader == 0)
        {
            response.Errors.Add(EtcdErrors.NoLeader.Message);
        }

        // As etcd words an alarm there, with the space at the end.
        response.Errors.AddRange(status.Alarms.Select(alarm =>
            $"memberID:{alarm.MemberId} alarm:{(alarm.Kind == Db.AlarmKind.NoSpace ? "NOSPACE" : "CORRUPT")} "));
        return response;
    }

    /// <summary>
    /// The alarms of all members; or one that is raised or taken back for all. Without a kind, a change is none, as in
    /// etcd.
    /// </summary>
    public async Task<AlarmResponse> AlarmAsync(AlarmRequest request, CancellationToken cancellationToken)
    {
        var alarm = new Db.Alarm(request.MemberID, (Db.AlarmKind)request.Alarm);
        var result = request.Action switch
        {
            AlarmRequest.Types.AlarmAction.Activate when request.Alarm != AlarmType.None =>
                await _database.RaiseAlarmAsync(alarm, cancellationToken),
            AlarmRequest.Types.AlarmAction.Deactivate when request.Alarm != AlarmType.None =>
                await _database.DisarmAsync(alarm, cancellationToken),
            AlarmRequest.Types.AlarmAction.Get => await _database.AlarmsAsync(cancellationToken),
            AlarmRequest.Types.AlarmAction.Activate or AlarmRequest.Types.AlarmAction.Deactivate =>
                new Db.AlarmsResult((await _database.StatusAsync(cancellationToken)).Header, []),
            _ => throw GrpcStatusException.NotSupported(nameof(AlarmRequest), $"action {request.Action}"),
        };
        var response = new AlarmResponse { Header = result.Header.ToWire() };
        response.Alarms.AddRange(result.Alarms
            .Where(a => (request.MemberID == 0 || request.MemberID == a.MemberId)
                && (request.Alarm == AlarmType.None || request.Alarm == (AlarmType)a.Kind))
            .Select(a => new AlarmMember { MemberID = a.MemberId, Alarm = (AlarmType)a.Kind }));
        return response;
    }

    /// <summary>Makes the store's file shorter, while the node goes on serving.</summary>
    public async Task<DefragmentResponse> DefragmentAsync(
        DefragmentRequest request, CancellationToken cancellationToken)
    {
        var result = await _database.DefragmentAsync(cancellationToken);
        return new DefragmentResponse { Header = result.Header.ToWire() };
    }

    /// <summary>
    /// The hash of all that is replicated: to be compared only between members that have applied as much.
    /// </summary>
    public async Task<HashResponse> HashAsync(HashRequest request, CancellationToken cancellationToken)
    {
        var result = await _database.HashAsync(cancellationToken);
        return new HashResponse { Header = result.Header.ToWire(), Hash = Fold(result.Hash) };
    }

    /// <summary>The hash of what can be read at a revision.</summary>
    public async Task<HashKVResponse> HashKVAsync(HashKVRequest request, CancellationToken cancellationToken)
    {
        // In etcd a revision below zero is as none.
        var result = await _database.HashKeyspaceAsync(Math.Max(0, request.Revision), cancellationToken);
        return new HashKVResponse
        {
            Header = result.Header.ToWire(),
            Hash = Fold(result.Hash),
            HashRevision = result.Revision,
            CompactRevision = result.CompactedRevision,
        };
    }

    /// <summary>
    /// Sends the node's state, and at last the SHA-256 of it. A caller that does not read makes it wait, and is cut off
    /// in time: few snapshots are made at a time.
    /// </summary>
    public async Task SnapshotAsync(SnapshotRequest request, RpcStream<SnapshotRequest, SnapshotResponse> stream)
    {
        await foreach (var part in _database.SnapshotAsync(stream.Cancellation))
        {
            await using var timeout = new SendTimeout(_sendTimeout, stream.Abort);
            await stream.WriteAsync(new SnapshotResponse
            {
                Header = part.Header.ToWire(),
                Blob = UnsafeByteOperations.UnsafeWrap(part.Data),
                RemainingBytes = (ulong)part.RemainingBytes,
                Version = ApiVersion.EtcdCluster,
            });
        }
    }

    // Etcd's field has half the bits. Clients take 0, which a state without keys has, for a missing hash.
    private static uint Fold(ulong hash) => Math.Max(1, (uint)hash ^ (uint)(hash >> 32));

    public async Task<MoveLeaderResponse> MoveLeaderAsync(
        MoveLeaderRequest request, CancellationToken cancellationToken)
    {
        await (request.Forward && _database is HarmonyDb node
            ? node.TransferLeadershipAsync(request.TargetID, cancellationToken)
            : _database.MoveLeaderAsync(request.TargetID, cancellationToken));
        var status = await _database.StatusAsync(cancellationToken);
        return new MoveLeaderResponse { Header = status.Header.ToWire() };
    }

    public async Task<FinalizeUpgradeResponse> FinalizeUpgradeAsync(
        FinalizeUpgradeRequest request, CancellationToken cancellationToken) =>
        new() { ClusterVersion = (uint)await _database.FinalizeUpgradeAsync(cancellationToken) };
}
