using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// etcd's <c>hasleader</c>: a caller that sends it wants no response from a partitioned node. A call is rejected while
/// this node knows no leader. A long-lived call, such as a watch, ends once there has been none for a while, so that
/// the caller fails over. Its status says so if the cause is a rebuild of the store.
/// </summary>
/// <remarks>
/// While such long-lived calls exist, the node's status is polled ten times a second, once for all of them.
/// Thread-safe.
/// </remarks>
internal sealed class LeaderRequirement : CallRequirement
{
    public const string Header = EtcdMethods.RequireLeaderHeader;
    public const string IsWanted = "true";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    // How long a known leader is cached. Otherwise every call that requires one would build the whole status.
    private static readonly TimeSpan Trust = TimeSpan.FromMilliseconds(10);

    private readonly Db.IHarmonyDb _database;
    private readonly TimeSpan _patience;
    private readonly TimeProvider _time;
    private readonly object _gate = new();
    private readonly HashSet<Watcher> _watchers = [];
    private long _trustedUntil = long.MinValue;
    private bool _isPolling;

    /// <param name="database">The node.</param>
    /// <param name="patience">
    /// How long there may be no leader before calls end, since an election takes some time.
    /// </param>
    /// <param name="time">The clock.</param>
    public LeaderRequirement(Db.IHarmonyDb database, TimeSpan patience, TimeProvider time)
    {
        _database = database;
        _patience = patience;
        _time = time;
    }

    public override bool IsAskedFor(RpcCall call) => call.Header(Header) == IsWanted;

    public override Task ThrowIfUnmetAsync(bool isLongLived, CancellationToken cancellationToken) =>
        _time.GetTimestamp() < Volatile.Read(ref _trustedUntil)
            ? Task.CompletedTask
            : PollOnceAsync(isLongLived, cancellationToken);

    public override IDisposable Watch(Action<GrpcStatus> onUnmet)
    {
        var watcher = new Watcher(this, onUnmet);
        lock (_gate)
        {
            _watchers.Add(watcher);
            if (!_isPolling)
            {
                _isPolling = true;
                _ = PollAsync();
            }
        }

        return watcher;
    }

    private async Task PollOnceAsync(bool isLongLived, CancellationToken cancellationToken)
    {
        var now = _time.GetTimestamp();
        if (await LackAsync(isLongLived, cancellationToken) is { } lack)
        {
            throw new GrpcStatusException(lack);
        }

        Volatile.Write(ref _trustedUntil, now + (long)(Trust.TotalSeconds * _time.TimestampFrequency));
    }

    private async Task PollAsync()
    {
        using var timer = new PeriodicTimer(Interval, _time);
        long? leaderlessSince = null;
        while (await timer.WaitForNextTickAsync())
        {
            var now = _time.GetTimestamp();
            var lack = await LackForLongLivedCallsAsync();
            leaderlessSince = lack is null ? null : leaderlessSince ?? now;
            var isUnmet = leaderlessSince is { } since && _time.GetElapsedTime(since, now) >= _patience;
            List<Watcher> told;
            bool isDone;
            lock (_gate)
            {
                told = isUnmet ? [.. _watchers] : [];
                _watchers.ExceptWith(told);
                isDone = _watchers.Count == 0;
                _isPolling = !isDone;
            }

            told.ForEach(watcher => watcher.OnUnmet(lack!.Value));
            if (isDone)
            {
                // The next call restarts the polling.
                return;
            }
        }
    }

    /// <returns>Why the call must fail over; null if there is a leader.</returns>
    private async Task<GrpcStatus?> LackAsync(bool isLongLived, CancellationToken cancellationToken)
    {
        try
        {
            if ((await _database.StatusAsync(cancellationToken)).Leader != 0)
            {
                return null;
            }

            if (isLongLived)
            {
                // A node that is rebuilding its store does not even report its hash before it has heard from a leader.
                await _database.HashAsync(cancellationToken);
            }
        }
        catch (Db.RequestTimeoutException) when (isLongLived)
        {
            return EtcdErrors.WatchInterrupted;
        }
        catch (Db.TooManyRequestsException)
        {
            // The node is only busy, and would report its hash a little later.
        }

        return EtcdErrors.NoLeader;
    }

    private async Task<GrpcStatus?> LackForLongLivedCallsAsync()
    {
        try
        {
            return await LackAsync(isLongLived: true, CancellationToken.None);
        }
        catch (Db.HarmonyException)
        {
            // A node that has stopped has no leader, either.
            return EtcdErrors.NoLeader;
        }
    }

    private void Remove(Watcher watcher)
    {
        lock (_gate)
        {
            _watchers.Remove(watcher);
        }
    }

    private sealed class Watcher(LeaderRequirement owner, Action<GrpcStatus> onUnmet) : IDisposable
    {
        public Action<GrpcStatus> OnUnmet => onUnmet;

        public void Dispose() => owner.Remove(this);
    }
}
