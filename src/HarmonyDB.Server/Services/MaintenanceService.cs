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
    /// <param name="sendTimeout">How long a caller may read nothing of a snapshot before the call is aborted.</param>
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
            Damaged = member.IsDamaged,
            UsesReadLeases = member.ReadLease is not null,
            HoldsReadLease = member.ReadLease?.IsHolder ?? false,
            LeaseReads = member.ReadLease?.LocalReads ?? 0,
            LeaseFallbacks = member.ReadLease?.Fallbacks ?? 0,
            CommitDelayUs = (long)(member.ReadLease?.CommitDelay.TotalMicroseconds ?? 0),
            SupportedClusterVersion = (uint)member.SupportedClusterVersion,
            Snapshot = member.Snapshot is not { } snapshot ? null : new()
            {
                Sender = snapshot.SenderId,
                Index = snapshot.Index,
                ReceivedBytes = snapshot.ReceivedBytes,
                TotalBytes = snapshot.TotalBytes,
            },
        }));
        if (_database is HarmonyDb { Archive: { Restorable: var range } archive } node)
        {
            response.ArchiveTimeline = archive.Timeline ?? 0;
            response.ArchiveFromMs = range?.From.ToUnixTimeMilliseconds() ?? 0;
            response.ArchiveToMs = range?.To.ToUnixTimeMilliseconds() ?? 0;
            response.ArchiveProblem = ArchiveDisclosure.Filter(archive.Problem ?? "", node, passesLogin: () => true);
        }

        if (status.Leader == 0)
        {
            response.Errors.Add(EtcdErrors.NoLeader.Message);
        }

        response.MirrorFeeds = status.MirrorFeeds;
        response.MirrorBytesSent = status.MirrorBytesSent;

        // etcd's tools take a member with errors for unhealthy, so only a stall is among them.
        response.Damage = status.Damage ?? "";
        if (_database is HarmonyDb { Serving.IsStalled: true })
        {
            response.Errors.Add(EtcdErrors.StoreStalled);
        }

        // Formatted as etcd formats an alarm there, including the trailing space.
        response.Errors.AddRange(status.Alarms.Select(alarm =>
            $"memberID:{alarm.MemberId} alarm:{(alarm.Kind == Db.AlarmKind.NoSpace ? "NOSPACE" : "CORRUPT")} "));
        return response;
    }

    /// <summary>
    /// Lists the alarms of all members, or raises or clears one for all. As in etcd, a change without a kind does
    /// nothing.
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

    /// <summary>Shrinks the store's file while the node keeps serving.</summary>
    public async Task<DefragmentResponse> DefragmentAsync(
        DefragmentRequest request, CancellationToken cancellationToken)
    {
        var result = await _database.DefragmentAsync(cancellationToken);
        return new DefragmentResponse { Header = result.Header.ToWire(), Warning = result.Warning ?? "" };
    }

    /// <summary>
    /// The hash of the whole replicated state. It is comparable only between members at the same applied index.
    /// </summary>
    public async Task<HashResponse> HashAsync(HashRequest request, CancellationToken cancellationToken)
    {
        var result = await _database.HashAsync(cancellationToken);
        return new HashResponse { Header = result.Header.ToWire(), Hash = Fold(result.Hash) };
    }

    /// <summary>The hash of what can be read at a revision.</summary>
    public async Task<HashKVResponse> HashKVAsync(HashKVRequest request, CancellationToken cancellationToken)
    {
        // In etcd a revision below zero means none.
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
    /// Sends the node's state, followed by its SHA-256. A caller that does not read blocks it and is aborted after a
    /// timeout, since only few snapshots can run at a time.
    /// </summary>
    public async Task SnapshotAsync(SnapshotRequest request, RpcStream<SnapshotRequest, SnapshotResponse> stream)
    {
        var parts = request.AllowStale && _database is HarmonyDb member
            ? member.StaleSnapshotAsync(stream.Cancellation)
            : _database.SnapshotAsync(stream.Cancellation);
        await foreach (var part in parts)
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

    // etcd's field has 32 bits. Clients treat 0, the hash of an empty state, as a missing hash.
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
