using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Google.Protobuf;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Budgets = HarmonyDB.Client.Budgets;
using MemoryBudget = HarmonyDB.Client.MemoryBudget;
using PermitGate = HarmonyDB.Client.PermitGate;

namespace HarmonyDB.Server.Client;

/// <summary>
/// A small client of the etcd v3 API over HTTP/2, in clear text or with TLS: as much as the command line and tests
/// need. It works against any server of that API.
/// </summary>
/// <remarks>
/// Thread-safe; keep one for the life of the program. A call goes to the node that responded last, and fails over to
/// the next if that one is unavailable. A write fails over only if it is certain that nothing was written. Each node is
/// tried once, and again for as long as one reports no leader, all within one deadline.
/// </remarks>
public sealed partial class EtcdClient : IDisposable
{
    // For operations on a node's whole store.
    private static readonly TimeSpan MaintenanceTimeout = TimeSpan.FromDays(1);

    private readonly HttpClient _http;
    private readonly GrpcTransport _transport;
    private readonly WatchCaller _watches;
    private readonly PermitGate _writes;
    private readonly WriteSession? _session;
    private readonly TimeSpan _timeout;
    private readonly bool _ownsConnections = true;
    private readonly CancellationTokenSource _disposed;
    private readonly Failover _failover;

    /// <summary>Creates a client. Connections are made when the first call needs them.</summary>
    /// <exception cref="ArgumentException">
    /// An endpoint does not parse, an option is out of its range, or a file of <see cref="EtcdClientOptions.Tls"/>
    /// cannot be used.
    /// </exception>
    public EtcdClient(EtcdClientOptions options)
        : this(options, handler: null)
    {
    }

    /// <summary>Creates a client that sends its requests to <paramref name="handler"/>; null for sockets.</summary>
    /// <remarks>With <paramref name="login"/> it uses the token of an earlier client.</remarks>
    internal EtcdClient(EtcdClientOptions options, HttpMessageHandler? handler, LoginSession? login = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        Endpoints = options.Validate();
        _disposed = new CancellationTokenSource();
        _writes = new PermitGate(Budgets.MinClientWindow, Budgets.MaxClientWindow);
        _timeout = options.RequestTimeout;
        handler ??= new ConnectionPools(options);
        _http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        _http.DefaultRequestHeaders.Add(EtcdMethods.FailFastHeader, EtcdMethods.KnowsOverload);
        _transport = new GrpcTransport(_http, options.MaxResponseBytes, _disposed.Token)
        {
            Login = options.Credentials is { } credentials ? login ?? new LoginSession(credentials) : null,
            Insecure = options.Insecure,
            Pools = handler as ConnectionPools,
        };
        _watches = new WatchCaller(_transport, Endpoints, options.RequestTimeout);
        _session = options.UseSession ? new WriteSession(_transport) : null;
        _failover = new Failover(_transport, Endpoints, _session, _timeout, new StrongBox<int>());
    }

    private EtcdClient(EtcdClient other, TimeSpan timeout)
    {
        Endpoints = other.Endpoints;
        _http = other._http;
        _transport = other._transport;
        _failover = other._failover.WithTimeout(timeout);
        _disposed = other._disposed;
        _writes = other._writes;
        _timeout = timeout;
        _ownsConnections = false;
        _session = other._session;
        _watches = new WatchCaller(_transport, Endpoints, timeout);
    }

    /// <summary>The nodes, in the order given.</summary>
    public IReadOnlyList<Uri> Endpoints { get; }

    /// <summary>The node that responded last, or the one to be asked next.</summary>
    internal Uri Current => Endpoints[_failover.Current];

    /// <summary>For the calls of services other than etcd's.</summary>
    internal GrpcTransport Transport => _transport;

    /// <summary>The deadline of each call.</summary>
    internal TimeSpan RequestTimeout => _timeout;

    /// <summary>
    /// Returns a client over the same connections with another deadline for each call, except for long-running calls.
    /// It needs no disposal.
    /// </summary>
    /// <param name="timeout">How long a call may take in all: over 0, at most a day.</param>
    public EtcdClient WithTimeout(TimeSpan timeout)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TimeSpan.FromDays(1));
        return new EtcdClient(this, timeout);
    }

    /// <summary>Reads a key or a range.</summary>
    /// <exception cref="EtcdException">The call failed on every node that could be tried.</exception>
    public Task<RangeResponse> RangeAsync(RangeRequest request, CancellationToken cancellationToken = default)
        => CallAsync(
            EtcdMethods.Range,
            request,
            RangeResponse.Parser,
            isWrite: false,
            needsLeader: request is { Serializable: false },
            cancellationToken);

    /// <summary>Stores a value under a key. Cancelling leaves the outcome unknown.</summary>
    /// <exception cref="EtcdException">
    /// The call failed; <see cref="EtcdException.MayHaveHappened"/> says whether the write may have taken effect.
    /// </exception>
    public Task<PutResponse> PutAsync(PutRequest request, CancellationToken cancellationToken = default)
        => WriteAsync(EtcdMethods.Put, request, PutResponse.Parser, cancellationToken);

    /// <summary>Deletes a key or a range. Cancelling leaves the outcome unknown.</summary>
    /// <exception cref="EtcdException">
    /// The call failed; <see cref="EtcdException.MayHaveHappened"/> says whether the delete may have taken effect.
    /// </exception>
    public Task<DeleteRangeResponse> DeleteRangeAsync(
        DeleteRangeRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.DeleteRange, request, DeleteRangeResponse.Parser, cancellationToken);

    /// <summary>Creates a lease. Cancelling leaves the outcome unknown.</summary>
    /// <inheritdoc cref="PutAsync" path="/exception"/>
    public Task<LeaseGrantResponse> LeaseGrantAsync(
        LeaseGrantRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.LeaseGrant, request, LeaseGrantResponse.Parser, cancellationToken);

    /// <summary>Revokes a lease, and deletes its keys. Cancelling leaves the outcome unknown.</summary>
    /// <inheritdoc cref="PutAsync" path="/exception"/>
    public Task<LeaseRevokeResponse> LeaseRevokeAsync(
        LeaseRevokeRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.LeaseRevoke, request, LeaseRevokeResponse.Parser, cancellationToken);

    /// <summary>
    /// Renews a lease once; the TTL is 0 if it does not exist. Renewal is idempotent, so it always fails over.
    /// </summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<LeaseKeepAliveResponse> LeaseKeepAliveAsync(
        LeaseKeepAliveRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        return OnAnyNodeAsync(async (endpoint, deadline) =>
        {
            try
            {
                using var stream = await _transport.OpenAsync<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
                    endpoint, EtcdMethods.LeaseKeepAlive, LeaseKeepAliveResponse.Parser, deadline.Remaining,
                    deadline.Token, request, needsLeader: true).ConfigureAwait(false);
                return await stream.ReadAsync(deadline.Token).ConfigureAwait(false)
                    ?? throw new EtcdException(GrpcStatusCode.Internal,
                        "the node responded without a message", endpoint, mayHaveHappened: false);
            }
            catch (OperationCanceledException exception) when (!deadline.IsCancelledByCaller)
            {
                throw new EtcdException(GrpcStatusCode.DeadlineExceeded,
                    "no response before the deadline", endpoint, mayHaveHappened: false, exception);
            }
        }, cancellationToken);
    }

    /// <summary>Gets the remaining TTL and the keys of a lease; the TTL is -1 if it does not exist.</summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<LeaseTimeToLiveResponse> LeaseTimeToLiveAsync(
        LeaseTimeToLiveRequest request, CancellationToken cancellationToken = default)
        => CallAsync(
            EtcdMethods.LeaseTimeToLive,
            request,
            LeaseTimeToLiveResponse.Parser,
            isWrite: false,
            needsLeader: true,
            cancellationToken);

    /// <summary>All leases.</summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<LeaseLeasesResponse> LeaseLeasesAsync(
        LeaseLeasesRequest request, CancellationToken cancellationToken = default)
        => CallAsync(
            EtcdMethods.LeaseLeases,
            request,
            LeaseLeasesResponse.Parser,
            isWrite: false,
            needsLeader: true,
            cancellationToken);

    /// <summary>
    /// Executes a transaction. Cancelling leaves the outcome unknown. A read-only transaction fails over like any read.
    /// </summary>
    /// <exception cref="EtcdException">
    /// The call failed; <see cref="EtcdException.MayHaveHappened"/> says whether it may have taken effect.
    /// </exception>
    public Task<TxnResponse> TxnAsync(TxnRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);

        // As in etcd, a transaction whose reads are all serializable is serializable too.
        var isLocal = request.Success.Count + request.Failure.Count > 0
            && request.Success.Concat(request.Failure).All(o => o.RequestRange is { Serializable: true });
        return CallAsync(
            EtcdMethods.Txn,
            request,
            TxnResponse.Parser,
            isWrite: Writes(request),
            needsLeader: !isLocal,
            cancellationToken);
    }

    /// <summary>Compacts the history before a revision. Cancelling leaves the outcome unknown.</summary>
    /// <exception cref="EtcdException">
    /// The call failed; <see cref="EtcdException.MayHaveHappened"/> says whether it may have taken effect.
    /// </exception>
    public Task<CompactionResponse> CompactAsync(
        CompactionRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.Compact, request, CompactionResponse.Parser, cancellationToken);

    /// <summary>
    /// Watches a key or a range. If its node is lost, it resumes on another after the last delivered revision, so each
    /// event arrives exactly once and in order.
    /// </summary>
    /// <param name="request">What to watch.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>
    /// First a response that confirms the creation; then events, grouped by revision; and progress notifications, if
    /// requested. The sequence ends by itself only after a canceled response: then
    /// <see cref="WatchResponse.CompactRevision"/> is the oldest revision that can be watched, or
    /// <see cref="WatchResponse.CancelReason"/> gives the reason.
    /// </returns>
    /// <exception cref="EtcdException">
    /// No node was reachable at the start, the watch was rejected, or the endpoints now belong to another cluster, such
    /// as one restored from a snapshot.
    /// </exception>
    public IAsyncEnumerable<WatchResponse> WatchAsync(
        WatchCreateRequest request, CancellationToken cancellationToken = default) =>
        WatchAsync(request, null, cancellationToken);

    /// <summary>The same, with a handle for progress requests.</summary>
    internal IAsyncEnumerable<WatchResponse> WatchAsync(
        WatchCreateRequest request, HarmonyDB.Client.WatchProgress? progress, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        return _watches.WatchAsync(request, progress, _failover.Current, cancellationToken);
    }

    /// <summary>The members of the cluster.</summary>
    /// <exception cref="EtcdException">The call failed on every node that could be tried.</exception>
    public Task<MemberListResponse> MemberListAsync(
        MemberListRequest request, CancellationToken cancellationToken = default)
        => CallAsync(
            EtcdMethods.MemberList,
            request,
            MemberListResponse.Parser,
            isWrite: false,
            needsLeader: request is { Linearizable: true },
            cancellationToken);

    /// <summary>Adds a member. Cancelling leaves the outcome unknown.</summary>
    /// <exception cref="EtcdException">
    /// The call failed; <see cref="EtcdException.MayHaveHappened"/> says whether the change may have been made.
    /// </exception>
    public Task<MemberAddResponse> MemberAddAsync(
        MemberAddRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.MemberAdd, request, MemberAddResponse.Parser, cancellationToken);

    /// <summary>Removes a member. Cancelling leaves the outcome unknown.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<MemberRemoveResponse> MemberRemoveAsync(
        MemberRemoveRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.MemberRemove, request, MemberRemoveResponse.Parser, cancellationToken);

    /// <summary>Changes a member's peer URL. Cancelling leaves the outcome unknown.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<MemberUpdateResponse> MemberUpdateAsync(
        MemberUpdateRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.MemberUpdate, request, MemberUpdateResponse.Parser, cancellationToken);

    /// <summary>Promotes a learner to a voter. Cancelling leaves the outcome unknown.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<MemberPromoteResponse> MemberPromoteAsync(
        MemberPromoteRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.MemberPromote, request, MemberPromoteResponse.Parser, cancellationToken);

    /// <summary>Asks the leader to transfer leadership. It does not fail over to another node.</summary>
    /// <exception cref="EtcdException">The call failed.</exception>
    public async Task<MoveLeaderResponse> MoveLeaderAsync(
        Uri leader, MoveLeaderRequest request, CancellationToken cancellationToken = default)
    {
        using var deadline = new CallDeadline(_timeout, cancellationToken);
        return await _transport.CallAsync(
            leader, EtcdMethods.MoveLeader, request, MoveLeaderResponse.Parser, isWrite: true, deadline)
            .ConfigureAwait(false);
    }

    /// <summary>The status of one node, without failover.</summary>
    /// <exception cref="EtcdException">The call failed.</exception>
    public async Task<StatusResponse> StatusAsync(Uri endpoint, CancellationToken cancellationToken = default)
    {
        using var deadline = new CallDeadline(_timeout, cancellationToken);
        return await _transport.CallAsync(
            endpoint, EtcdMethods.Status, new StatusRequest(), StatusResponse.Parser, isWrite: false, deadline)
            .ConfigureAwait(false);
    }

    /// <summary>Gets the status of the node that responded last, or of the next one that responds.</summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<StatusResponse> StatusAsync(CancellationToken cancellationToken = default)
        => CallAsync(
            EtcdMethods.Status,
            new StatusRequest(),
            StatusResponse.Parser,
            isWrite: false,
            needsLeader: false,
            cancellationToken);

    /// <summary>
    /// Lists the alarms of all members as one node knows them, or raises or clears one. It does not fail over.
    /// </summary>
    /// <exception cref="EtcdException">The call failed.</exception>
    public async Task<AlarmResponse> AlarmAsync(
        Uri endpoint, AlarmRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        using var deadline = new CallDeadline(_timeout, cancellationToken);
        return await _transport.CallAsync(
            endpoint,
            EtcdMethods.Alarm,
            request,
            AlarmResponse.Parser,
            isWrite: request.Action != AlarmRequest.Types.AlarmAction.Get,
            deadline).ConfigureAwait(false);
    }

    /// <summary>Lists, raises or clears alarms, through any node.</summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<AlarmResponse> AlarmAsync(AlarmRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        var isWrite = request.Action != AlarmRequest.Types.AlarmAction.Get;
        return CallAsync(
            EtcdMethods.Alarm, request, AlarmResponse.Parser, isWrite, needsLeader: isWrite, cancellationToken);
    }

    /// <summary>Shrinks the store file of one node. It does not fail over, and may take up to a day.</summary>
    /// <exception cref="EtcdException">The call failed.</exception>
    public async Task<DefragmentResponse> DefragmentAsync(Uri endpoint, CancellationToken cancellationToken = default)
    {
        using var deadline = new CallDeadline(MaintenanceTimeout, cancellationToken);
        return await _transport.CallAsync(
            endpoint,
            EtcdMethods.Defragment,
            new DefragmentRequest(),
            DefragmentResponse.Parser,
            isWrite: false,
            deadline).ConfigureAwait(false);
    }

    /// <summary>The hash of one node's replicated state, without failover.</summary>
    /// <exception cref="EtcdException">The call failed.</exception>
    public async Task<HashResponse> HashAsync(Uri endpoint, CancellationToken cancellationToken = default)
    {
        using var deadline = new CallDeadline(_timeout, cancellationToken);
        return await _transport.CallAsync(
            endpoint, EtcdMethods.Hash, new HashRequest(), HashResponse.Parser, isWrite: false, deadline)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Gets the hash of one node's keyspace at a revision, 0 for its newest. It does not fail over. It reads
    /// everything, and may take up to a day.
    /// </summary>
    /// <exception cref="EtcdException">The call failed.</exception>
    public async Task<HashKVResponse> HashKVAsync(
        Uri endpoint, HashKVRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        using var deadline = new CallDeadline(MaintenanceTimeout, cancellationToken);
        return await _transport.CallAsync(
            endpoint, EtcdMethods.HashKV, request, HashKVResponse.Parser, isWrite: false, deadline)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Streams a snapshot of one node in chunks. The last chunk is the SHA-256 of all others, and has no bytes
    /// remaining. It does not fail over.
    /// </summary>
    /// <param name="endpoint">The node.</param>
    /// <param name="cancellationToken">Cancels the stream; the chunks received so far are not a valid snapshot.</param>
    /// <exception cref="EtcdException">The call failed or was interrupted.</exception>
    public IAsyncEnumerable<SnapshotResponse> SnapshotAsync(
        Uri endpoint, CancellationToken cancellationToken = default) =>
        SnapshotAsync(endpoint, new SnapshotRequest(), cancellationToken);

    /// <summary>The same, with the options of a request.</summary>
    internal async IAsyncEnumerable<SnapshotResponse> SnapshotAsync(
        Uri endpoint, SnapshotRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var stream = await _transport.OpenAsync<SnapshotRequest, SnapshotResponse>(
            endpoint, EtcdMethods.Snapshot, SnapshotResponse.Parser, _timeout, cancellationToken, request)
            .ConfigureAwait(false);
        while (await stream.ReadAsync(cancellationToken).ConfigureAwait(false) is { } part)
        {
            yield return part;
        }
    }

    /// <summary>
    /// Asks one node's <c>/health</c>. A node that cannot be reached is reported as unhealthy, with the reason.
    /// </summary>
    public async Task<NodeHealth> HealthAsync(Uri endpoint, CancellationToken cancellationToken = default)
    {
        using var deadline = new CallDeadline(_timeout, cancellationToken);
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(endpoint, "/health"));
            using var response = await _http.SendAsync(
                request, HttpCompletionOption.ResponseContentRead, deadline.Token).ConfigureAwait(false);
            using var body = JsonDocument.Parse(await response.Content.ReadAsStringAsync(deadline.Token)
                .ConfigureAwait(false));
            var reason = body.RootElement.TryGetProperty("reason", out var text) ? text.GetString() ?? "" : "";
            var isHealthy = response.StatusCode == HttpStatusCode.OK
                && body.RootElement.TryGetProperty("health", out var health) && health.GetString() == "true";
            return new NodeHealth(endpoint, isHealthy, reason);
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException or SocketException)
        {
            return new NodeHealth(endpoint, Healthy: false, CallFailure.ReasonOf(exception));
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return new NodeHealth(endpoint, Healthy: false,
                $"the response is not from a HarmonyDB node: {exception.Message}");
        }
        catch (OperationCanceledException) when (!deadline.IsCancelledByCaller)
        {
            return new NodeHealth(endpoint, Healthy: false, deadline.IsOver ?
                "no response before the deadline" : "no connection in time");
        }
    }

    /// <summary>
    /// Closes the connections. Calls and watches in progress fail without failover, and writes that were sent have an
    /// unknown outcome.
    /// </summary>
    public void Dispose()
    {
        if (_ownsConnections && !_disposed.IsCancellationRequested)
        {
            _disposed.Cancel();
            _disposed.Dispose();
            _http.Dispose();
        }
    }

    internal static bool Writes(TxnRequest request) =>
        request.Success.Concat(request.Failure).Any(o => o.RequestPut is not null || o.RequestDeleteRange is not null
            || (o.RequestTxn is { } inner && Writes(inner)));

    internal Task<TResponse> WriteAsync<TResponse>(
        string path, IMessage request, MessageParser<TResponse> parser, CancellationToken cancellationToken)
        where TResponse : class, IMessage<TResponse> =>
            CallAsync(path, request, parser, isWrite: true, needsLeader: true, cancellationToken);

    internal Task<TResponse> CallAsync<TResponse>(
        string path,
        IMessage request,
        MessageParser<TResponse> parser,
        bool isWrite,
        bool needsLeader,
        CancellationToken cancellationToken)
        where TResponse : class, IMessage<TResponse>
    {
        ArgumentNullException.ThrowIfNull(request);
        return isWrite
            ? WriteAsync<TResponse, TResponse>(
                new(path, Copy(request), parser, needsLeader), done => done, failure => failure, cancellationToken)
                .Unwrap()
            : OnAnyNodeAsync(CallNodeAsync, cancellationToken);

        Task<TResponse> CallNodeAsync(Uri endpoint, CallDeadline deadline) =>
            _transport.CallAsync(endpoint, path, request, parser, isWrite, deadline, needsLeader);

        // The caller may reuse its message while the write waits. A clone shares the bytes, which are immutable.
        static IMessage Copy(IMessage message) => message switch
        {
            PutRequest put => put.Clone(),
            TxnRequest txn => txn.Clone(),
            Journal.WriteRequest write => write.Clone(),
            _ => message.Descriptor.Parser.ParseFrom(message.ToByteArray()),
        };
    }

    internal Task<TResponse> OnAnyNodeAsync<TResponse>(
        Func<Uri, CallDeadline, Task<TResponse>> call, CancellationToken cancellationToken) =>
        _failover.OnAnyNodeAsync(call, _timeout, cancellationToken);

    /// <summary>Makes a write. It returns a failure, because under overload there are too many to throw.</summary>
    internal async Task<Task<TResult>> WriteAsync<TResponse, TResult>(
        AdmittedWrite<TResponse> write,
        Func<TResponse, TResult> toResult,
        Func<EtcdException, Exception> toFailure,
        CancellationToken cancellationToken)
        where TResponse : class, IMessage<TResponse>
    {
        ObjectDisposedException.ThrowIf(_disposed.IsCancellationRequested, this);
        MemoryBudget budget = write.ChooseBudget();
        if (budget.TryEnter(write.MemoryBytes) is { } refusal)
        {
            return Fail(new(GrpcStatusCode.ResourceExhausted, refusal.Message, Current, mayHaveHappened: false));
        }

        using var memory = new MemoryBudget.Share(budget, write.MemoryBytes);
        using PermitGate.Pass? first =
            await write.EnterAsync(_writes, _timeout, cancellationToken).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        if (_disposed.IsCancellationRequested)
        {
            return Fail(CallFailure.Disposed(new ObjectDisposedException(nameof(EtcdClient))).ToException(Current));
        }

        if (first?.TimeLeft is not { Ticks: > 0 } left)
        {
            return Fail(EtcdException.NotSent(Current));
        }

        using SessionWrite? inSession = _session is { IsSuspended: false } ? write.TryBeginIn(_session) : null;
        var attempts = write.Attempts(_writes, first, _transport, inSession);
        Task<TResponse> call = inSession is null
            ? _failover.OnAnyNodeAsync(attempts, left, cancellationToken)
            : _failover.RepeatAsync(
                inSession, attempts, () => write.Attempts(_writes, first: null, _transport), left, cancellationToken);
        await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return call.Exception?.InnerException is EtcdException failed
            ? Fail(failed)
            : Task.FromResult(toResult(await call.ConfigureAwait(false)));

        Task<TResult> Fail(EtcdException failure) => Task.FromException<TResult>(toFailure(failure));
    }
}
