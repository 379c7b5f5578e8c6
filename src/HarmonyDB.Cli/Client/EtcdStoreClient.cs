using System.Runtime.CompilerServices;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using Etcd = HarmonyDB.Server.Etcd;
using Mvcc = HarmonyDB.Server.Mvcc;

namespace HarmonyDB.Cli.Client;

/// <summary>A cluster reached over the etcd v3 API. The only place of the command line that knows etcd's messages.</summary>
internal sealed class EtcdStoreClient : IStoreClient
{
    private const string PeerUrlScheme = "tcp://";

    // The end of the text with which etcd's servers refuse a learner that has not caught up; the status has others.
    private const string NotInSync = "in sync with leader";

    // Parts of the texts that tell apart what has one status.
    private const string NoSpace = "database space exceeded";
    private const string MessageTooLarge = "message larger than max";
    private const string RequestTooLarge = "request is too large";

    private readonly EtcdClient _client;

    /// <summary>Creates a client; connections are made when the first request needs them.</summary>
    /// <param name="endpoints">The nodes to ask, at least one.</param>
    /// <param name="timeout">Bound of each request, failover included.</param>
    /// <param name="tls">Whom to trust and what to show where an endpoint has TLS, or null.</param>
    /// <exception cref="ArgumentException">A file for TLS cannot be used.</exception>
    public EtcdStoreClient(IReadOnlyList<Uri> endpoints, TimeSpan timeout, TlsClientOptions? tls) => _client = new EtcdClient(new EtcdClientOptions
    {
        Endpoints = [.. endpoints.Select(endpoint => endpoint.GetLeftPart(UriPartial.Authority))],
        RequestTimeout = timeout,
        Tls = tls,
    });

    /// <inheritdoc/>
    public Task<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken) =>
        AskAsync(async () => (await _client.PutAsync(request.ToWire(), cancellationToken)).ToResult());

    /// <inheritdoc/>
    public Task<DeleteRangeResult> DeleteRangeAsync(DeleteRangeRequest request, CancellationToken cancellationToken) =>
        AskAsync(async () => (await _client.DeleteRangeAsync(request.ToWire(), cancellationToken)).ToResult());

    /// <inheritdoc/>
    public Task<RangeResult> RangeAsync(RangeRequest request, CancellationToken cancellationToken) =>
        AskAsync(async () => (await _client.RangeAsync(request.ToWire(), cancellationToken)).ToResult());

    /// <inheritdoc/>
    public Task<TxnResult> TxnAsync(TxnRequest request, CancellationToken cancellationToken) =>
        AskAsync(async () => (await _client.TxnAsync(request.ToWire(), cancellationToken)).ToResult());

    /// <inheritdoc/>
    public Task<CompactResult> CompactAsync(CompactRequest request, CancellationToken cancellationToken) => AskAsync(async () =>
    {
        var response = await _client.CompactAsync(new Etcd.CompactionRequest { Revision = request.Revision, Physical = request.Physical }, cancellationToken);
        return new CompactResult(response.Header.ToResult());
    });

    /// <inheritdoc/>
    public Task<LeaseResult> GrantLeaseAsync(GrantLeaseRequest request, CancellationToken cancellationToken) => AskAsync(async () =>
    {
        var wire = new Etcd.LeaseGrantRequest { ID = request.Id, TTL = (long)request.TimeToLive.TotalSeconds };
        var response = await _client.LeaseGrantAsync(wire, cancellationToken);
        return new LeaseResult(response.Header.ToResult(), response.ID, TimeSpan.FromSeconds(response.TTL));
    });

    /// <inheritdoc/>
    public Task<ResponseHeader> RevokeLeaseAsync(long id, CancellationToken cancellationToken) =>
        AskAsync(async () => (await _client.LeaseRevokeAsync(new Etcd.LeaseRevokeRequest { ID = id }, cancellationToken)).Header.ToResult());

    /// <inheritdoc/>
    public Task<LeaseResult> KeepAliveAsync(long id, CancellationToken cancellationToken) => AskAsync(async () =>
    {
        var response = await _client.LeaseKeepAliveAsync(new Etcd.LeaseKeepAliveRequest { ID = id }, cancellationToken);
        return response.TTL > 0 ? new LeaseResult(response.Header.ToResult(), response.ID, TimeSpan.FromSeconds(response.TTL)) : throw NoLease(id);
    });

    /// <inheritdoc/>
    public Task<TimeToLiveResult> TimeToLiveAsync(TimeToLiveRequest request, CancellationToken cancellationToken) => AskAsync(async () =>
    {
        var response = await _client.LeaseTimeToLiveAsync(new Etcd.LeaseTimeToLiveRequest { ID = request.Id, Keys = request.Keys }, cancellationToken);
        return response.TTL >= 0
            ? new TimeToLiveResult(
                response.Header.ToResult(), response.ID, TimeSpan.FromSeconds(response.TTL), TimeSpan.FromSeconds(response.GrantedTTL),
                [.. response.Keys.Select(key => key.Memory)])
            : throw NoLease(request.Id);
    });

    /// <inheritdoc/>
    public Task<LeasesResult> LeasesAsync(CancellationToken cancellationToken) => AskAsync(async () =>
    {
        var response = await _client.LeaseLeasesAsync(new Etcd.LeaseLeasesRequest(), cancellationToken);
        return new LeasesResult(response.Header.ToResult(), [.. response.Leases.Select(lease => lease.ID)]);
    });

    /// <inheritdoc/>
    public async IAsyncEnumerable<SnapshotPart> SnapshotAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using var parts = _client.SnapshotAsync(_client.Endpoints[0], cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (await AskAsync(() => parts.MoveNextAsync().AsTask()))
        {
            var part = parts.Current;
            yield return new SnapshotPart(part.Header.ToResult(), part.Blob.Memory, (long)part.RemainingBytes);
        }
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<WatchResponse> WatchAsync(WatchRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var wire = new Etcd.WatchCreateRequest
        {
            Key = Wrap(request.Key),
            RangeEnd = Wrap(request.RangeEnd),
            StartRevision = request.StartRevision,
            PrevKv = request.PreviousKeyValues,
        };
        await using var responses = _client.WatchAsync(wire, cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (await AskAsync(() => responses.MoveNextAsync().AsTask()))
        {
            var response = responses.Current;
            if (response.Canceled)
            {
                throw new RequestFailedException(RequestFailure.Refused, response.CompactRevision > 0
                    ? $"the changes that would come next are compacted; the oldest revision to watch from is {response.CompactRevision}"
                    : response.CancelReason);
            }

            yield return new WatchResponse(response.Header.ToResult(), [.. response.Events.Select(Convert)]) { IsCreated = response.Created };
        }
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<Member>> MemberListAsync(CancellationToken cancellationToken) => AskAsync<IReadOnlyList<Member>>(async () =>
    {
        var response = await _client.MemberListAsync(new Etcd.MemberListRequest(), cancellationToken);
        return [.. response.Members.Select(Convert)];
    });

    /// <inheritdoc/>
    public Task<(ulong Id, IReadOnlyList<Member> Members)> MemberAddAsync(string raftAddress, bool isLearner, CancellationToken cancellationToken) =>
        AskAsync<(ulong, IReadOnlyList<Member>)>(async () =>
        {
            var request = new Etcd.MemberAddRequest { PeerURLs = { PeerUrlScheme + raftAddress }, IsLearner = isLearner };
            var response = await _client.MemberAddAsync(request, cancellationToken);
            return (response.Member.ID, [.. response.Members.Select(Convert)]);
        });

    /// <inheritdoc/>
    public Task<IReadOnlyList<Member>> MemberPromoteAsync(ulong id, CancellationToken cancellationToken) => AskAsync<IReadOnlyList<Member>>(async () =>
        [.. (await _client.MemberPromoteAsync(new Etcd.MemberPromoteRequest { ID = id }, cancellationToken)).Members.Select(Convert)]);

    /// <inheritdoc/>
    public Task<IReadOnlyList<Member>> MemberReplaceAsync(ulong id, ulong successor, CancellationToken cancellationToken) => AskAsync<IReadOnlyList<Member>>(async () =>
        [.. (await _client.MemberPromoteAsync(new Etcd.MemberPromoteRequest { ID = successor, Replaces = id }, cancellationToken)).Members.Select(Convert)]);

    /// <inheritdoc/>
    public Task<IReadOnlyList<Member>> MemberRemoveAsync(ulong id, CancellationToken cancellationToken) => AskAsync<IReadOnlyList<Member>>(async () =>
        [.. (await _client.MemberRemoveAsync(new Etcd.MemberRemoveRequest { ID = id }, cancellationToken)).Members.Select(Convert)]);

    /// <inheritdoc/>
    public Task MoveLeaderAsync(ulong target, CancellationToken cancellationToken) => AskAsync(() =>
        _client.MoveLeaderAsync(_client.Endpoints[0], new Etcd.MoveLeaderRequest { TargetID = target }, cancellationToken));

    /// <inheritdoc/>
    public Task<EndpointStatus> StatusAsync(CancellationToken cancellationToken) => AskAsync(async () =>
    {
        var response = await _client.StatusAsync(_client.Endpoints[0], cancellationToken);
        return new EndpointStatus
        {
            ClusterId = response.Header.ClusterId,
            MemberId = response.Header.MemberId,
            Leader = response.Leader,
            Term = response.RaftTerm,
            RaftIndex = response.RaftIndex,
            AppliedIndex = response.RaftAppliedIndex,
            Revision = response.Header.Revision,
            StoreBytes = response.DbSize,
            StoreBytesInUse = response.DbSizeInUse,
            IsLearner = response.IsLearner,
            Version = response.Version,
            Errors = [.. response.Errors.Select(error => error.TrimEnd())],
        };
    });

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>In which way a request failed of which it is certain that nothing was written.</summary>
    internal static RequestFailure Classify(GrpcStatusCode status, string detail) => status switch
    {
        GrpcStatusCode.Unavailable or GrpcStatusCode.DeadlineExceeded => RequestFailure.Unavailable,
        GrpcStatusCode.ResourceExhausted when detail.Contains(NoSpace, StringComparison.Ordinal) => RequestFailure.NoSpace,
        GrpcStatusCode.ResourceExhausted when detail.Contains(MessageTooLarge, StringComparison.Ordinal) => RequestFailure.TooLarge,
        GrpcStatusCode.ResourceExhausted => RequestFailure.Busy,
        GrpcStatusCode.NotFound => RequestFailure.NotFound,
        GrpcStatusCode.FailedPrecondition when detail.EndsWith(NotInSync, StringComparison.Ordinal) => RequestFailure.NotCaughtUp,
        GrpcStatusCode.InvalidArgument when detail.Contains(RequestTooLarge, StringComparison.Ordinal) => RequestFailure.TooLarge,
        GrpcStatusCode.InvalidArgument or GrpcStatusCode.OutOfRange or GrpcStatusCode.Unimplemented => RequestFailure.Refused,
        _ => RequestFailure.Failed,
    };

    private static async Task<T> AskAsync<T>(Func<Task<T>> request)
    {
        try
        {
            return await request();
        }
        catch (EtcdException exception)
        {
            throw new RequestFailedException(Classify(exception), Describe(exception), exception);
        }
    }

    private static RequestFailedException NoLease(long id) => new(RequestFailure.NotFound, $"there is no lease {id:x16}: it ended, or never was");

    private static RequestFailure Classify(EtcdException exception) =>
        exception.MayHaveHappened ? RequestFailure.OutcomeUnknown : Classify(exception.StatusCode, exception.Detail);

    private static string Describe(EtcdException exception) =>
        exception.Detail.Contains(exception.Endpoint.Authority, StringComparison.Ordinal)
            ? exception.Detail
            : $"{exception.Endpoint.Authority}: {exception.Detail}";

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    private static WatchEvent Convert(Mvcc.Event @event) => new(
        @event.Type == Mvcc.Event.Types.EventType.Delete ? WatchEventType.Delete : WatchEventType.Put,
        @event.Kv.ToResult(),
        @event.PrevKv?.ToResult());

    private static Member Convert(Etcd.Member member)
    {
        var peer = member.PeerURLs.FirstOrDefault() ?? "";
        var raftAddress = peer.StartsWith(PeerUrlScheme, StringComparison.Ordinal) ? peer[PeerUrlScheme.Length..] : peer;
        return new Member(member.ID, member.Name, raftAddress, [.. member.ClientURLs], member.IsLearner);
    }
}
