using System.Diagnostics;
using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Client;

/// <summary>
/// A watch that outlives connections and nodes. It resumes elsewhere after the last complete revision, so that no event
/// is lost or duplicated.
/// </summary>
internal sealed class WatchCaller
{
    private readonly GrpcTransport _caller;
    private readonly IReadOnlyList<Uri> _endpoints;
    private readonly TimeSpan _timeout;

    public WatchCaller(GrpcTransport caller, IReadOnlyList<Uri> endpoints, TimeSpan timeout)
    {
        _caller = caller;
        _endpoints = endpoints;
        _timeout = timeout;
    }

    /// <inheritdoc cref="EtcdClient.WatchAsync(WatchCreateRequest, CancellationToken)"/>
    public async IAsyncEnumerable<Etcd.WatchResponse> WatchAsync(
        WatchCreateRequest request,
        WatchProgress? progress,
        int first,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // Always request progress notices: an idle watch's start revision may be compacted by the time it fails over.
        var wanted = new WatchCreateRequest(request) { ProgressNotify = true };
        var isProgressWanted = request.ProgressNotify;
        var beginning = new Beginning(_timeout);
        var isCreated = false;
        var failures = 0;
        var logins = 0;
        var cluster = 0UL;
        using var asked = new ProgressRequests(progress);
        while (true)
        {
            var endpoint = _endpoints[(first + failures) % _endpoints.Count];
            int address = _caller.AddressOf(endpoint);
            EtcdStream<Etcd.WatchRequest, Etcd.WatchResponse>? stream = null;
            try
            {
                Etcd.WatchResponse? whole = null;
                while (true)
                {
                    Etcd.WatchResponse? response;
                    try
                    {
                        stream ??= await OpenAsync(endpoint, wanted, asked, cancellationToken).ConfigureAwait(false);
                        response = await stream.ReadAsync(cancellationToken).ConfigureAwait(false)
                            ?? throw new EtcdException(
                                GrpcStatusCode.Unavailable, "the node ended the watch", endpoint,
                                mayHaveHappened: false);
                    }
                    catch (EtcdException exception) when (exception.StatusCode
                        is GrpcStatusCode.Unavailable or GrpcStatusCode.Internal or GrpcStatusCode.Unknown
                            or GrpcStatusCode.DeadlineExceeded
                        ? isCreated || beginning.ResumesAfter(exception, _caller.AttemptsToTryAll(_endpoints))
                        : isCreated && exception.IsTransient)
                    {
                        break;
                    }

                    ThrowIfAnother(ref cluster, response.Header, endpoint);
                    if (response.Canceled && EtcdErrors.AsksForLogin(response.CancelReason)
                        && stream.RejectLogin is { } rejectLogin && logins++ < LoginSession.MaxRetries)
                    {
                        rejectLogin();
                        stream.Dispose();
                        stream = null;
                        whole = null;
                        continue;
                    }

                    logins = 0;

                    // The events of a partly received revision are held until the rest arrives, since a reconnect would
                    // repeat them.
                    whole = Join(whole, response);
                    if (whole.Fragment)
                    {
                        continue;
                    }

                    response = whole;
                    whole = null;
                    asked.Received(response);
                    wanted.StartRevision = Math.Max(wanted.StartRevision, NextRevision(wanted, response));
                    failures = response.Created ? failures : 0;
                    if (response.Canceled || (response.Created ? !isCreated : isProgressWanted || !IsNotice(response)))
                    {
                        isCreated = true;
                        yield return response;
                    }

                    if (response.Canceled)
                    {
                        yield break;
                    }
                }
            }
            finally
            {
                stream?.Dispose();
            }

            failures++;
            _caller.Leave(endpoint, address);
            int rounds = failures / _caller.AttemptsToTryAll(_endpoints);
            await _caller.PauseAsync(Backoff.After(1 + rounds), cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Another cluster has other revisions. One that was restored from a snapshot may be behind the watch, which would
    /// silently miss its writes until it catches up.
    /// </summary>
    /// <param name="cluster">The cluster that the watch began with; 0 before any has responded.</param>
    /// <param name="header">A response's header. Proxies may omit the cluster id.</param>
    /// <param name="endpoint">The node that responded.</param>
    private static void ThrowIfAnother(ref ulong cluster, Etcd.ResponseHeader? header, Uri endpoint)
    {
        var answering = header?.ClusterId ?? 0;
        if (cluster == 0)
        {
            cluster = answering;
        }
        else if (answering != 0 && answering != cluster)
        {
            throw new EtcdException(
                GrpcStatusCode.FailedPrecondition,
                $"the watch began on cluster {cluster:x16}, but this node belongs to cluster {answering:x16}, whose "
                    + "revisions differ: read the keys again, and watch from that revision",
                endpoint,
                mayHaveHappened: false);
        }
    }

    private static Etcd.WatchResponse Join(Etcd.WatchResponse? before, Etcd.WatchResponse response)
    {
        // A watch that ends or begins in the middle of a revision has no use for the half of it.
        if (before is null || response.Canceled || response.Created)
        {
            return response;
        }

        before.Events.AddRange(response.Events);
        before.Header = response.Header;
        before.Fragment = response.Fragment;
        return before;
    }

    /// <summary>
    /// Whether it is only a progress notice that was not requested through <see cref="WatchProgress"/>.
    /// </summary>
    private static bool IsNotice(Etcd.WatchResponse response) =>
        response.Events.Count == 0 && response.WatchId != ProgressRequests.AllWatches;

    private static long NextRevision(WatchCreateRequest wanted, Etcd.WatchResponse response) =>
        response.Events.Count > 0 ? response.Events[^1].Kv.ModRevision + 1

        // A watch created at a past revision has all its events still to come. After a watch created at the current
        // revision, or a progress notice, nothing earlier follows.
        : response.Created && wanted.StartRevision != 0 ? wanted.StartRevision
        : response.Header.Revision + 1;

    private async Task<EtcdStream<Etcd.WatchRequest, Etcd.WatchResponse>> OpenAsync(
        Uri endpoint, WatchCreateRequest wanted, ProgressRequests asked, CancellationToken cancellationToken)
    {
        var request = new Etcd.WatchRequest { CreateRequest = wanted };
        var stream = await _caller.OpenAsync<Etcd.WatchRequest, Etcd.WatchResponse>(
            endpoint, EtcdMethods.Watch, Etcd.WatchResponse.Parser, _timeout, cancellationToken, request,
            needsLeader: true, goesOn: true).ConfigureAwait(false);
        asked.ContinueOn(stream);
        return stream;
    }

    /// <summary>
    /// The attempts to begin a watch: one at each node, and more while one of them says that there is no leader. An
    /// election is waited out, as by other calls.
    /// </summary>
    private sealed class Beginning(TimeSpan timeout)
    {
        private readonly long _start = Stopwatch.GetTimestamp();
        private int _failures;
        private bool _isWithoutLeader;

        public bool ResumesAfter(EtcdException failure, int nodes)
        {
            _failures++;
            _isWithoutLeader |= failure.IsWithoutLeader;
            return _failures < nodes || (_isWithoutLeader && Stopwatch.GetElapsedTime(_start) < timeout);
        }
    }
}
