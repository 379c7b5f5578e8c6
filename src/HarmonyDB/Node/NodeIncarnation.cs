using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>
/// A node from one opening of its data directory to the next: its files, its actors once they exist, and its end. Most
/// nodes have only one. Thread-safe.
/// </summary>
internal sealed class NodeIncarnation
{
    private readonly TaskCompletionSource<NodeActors> _actors = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly MemoryBudget _waiting;

    private readonly CancellationTokenSource _ended = new();
    private readonly CancellationTokenSource _foundCorrupt = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _endOfScans;

    // Messages for WatchActor until it exists. Also the lock for both.
    private readonly Queue<object> _queuedForWatch = new();
    private IActorRef? _watch;
    private NodeFiles? _files;
    private bool _hasSuccessor;

    // The serving state and its inputs are written under this lock.
    private readonly Lock _servingGate = new();
    private readonly bool _restoresIfEmpty;
    private volatile ServingState _serving = new(ServingMode.Empty);
    private volatile CancellationTokenSource _stalled = new();
    private volatile ReplicaView? _view;
    private volatile bool _lacksData;
    private bool _isCorrupt;

    /// <summary>Creates it without actors.</summary>
    /// <param name="maxWaiting">The most callers that may wait for the actors.</param>
    /// <param name="restoresIfEmpty">Whether an empty cluster is restored from its archive.</param>
    public NodeIncarnation(int maxWaiting, bool restoresIfEmpty = false)
    {
        _restoresIfEmpty = restoresIfEmpty;
        _serving = _serving.Next(StoreCondition.Incomplete, null, restoresIfEmpty);
        _endOfScans = CancellationTokenSource.CreateLinkedTokenSource(FoundCorrupt, Stopping);
        _waiting = new MemoryBudget(maxCalls: maxWaiting);
    }

    /// <summary>
    /// The entry that must be applied before callers may read; known once the data directory is open.
    /// </summary>
    public ulong ServesFrom { get; private set; }

    /// <summary>Cancelled when it has ended. Requests without a response by then never reached its actors.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>
    /// Cancelled when its state was found corrupt, which is before it ends. Reads in progress are then invalid.
    /// </summary>
    public CancellationToken FoundCorrupt => _foundCorrupt.Token;

    /// <summary>Cancelled when its store stalls. If the stall ends, there is a new token.</summary>
    public CancellationToken Stalled => _stalled.Token;

    /// <summary>Cancelled before its actors stop, to abort their long-running work.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>
    /// Cancelled when full scans must end: its state was found corrupt, or its directory is about to close and the next
    /// node will write to the same file.
    /// </summary>
    public CancellationToken EndOfScans => _endOfScans.Token;

    /// <summary>The counts of ranges that are being paged through. A rebuilt store starts without any.</summary>
    public RangeCounter RangeCounter { get; } = new();

    /// <summary>The scrub of its store, once its actors are made.</summary>
    public StoreScrub? Scrub { get; set; }

    /// <summary>Its actors, once they are made.</summary>
    public Task<NodeActors> Actors => _actors.Task;

    /// <summary>Whether another incarnation follows this one, so that callers may retry.</summary>
    public bool HasSuccessor => Volatile.Read(ref _hasSuccessor);

    /// <summary>The open data directory; null while it is not open.</summary>
    public NodeFiles? OpenFiles => Volatile.Read(ref _files);

    /// <summary>The open data directory.</summary>
    /// <exception cref="RequestTimeoutException">It is not open yet.</exception>
    public NodeFiles Files => OpenFiles ?? throw WriteOutcomes.NotServing();

    /// <summary>
    /// Whether its state was found corrupt, or is being rebuilt and has not reached the index that callers could see
    /// before.
    /// </summary>
    public bool HasCorruptState =>
        _foundCorrupt.IsCancellationRequested || OpenFiles is not { } files
        || (ServesFrom > 0 && files.Keyspace.AppliedIndex < ServesFrom);

    /// <summary>How it serves now.</summary>
    public ServingState Serving => _serving;

    /// <summary>Whether a read of its store that begins now is linearizable, because it is the only voter.</summary>
    /// <remarks>A member publishes its view before it sends any message, so no other member is ahead of it.</remarks>
    public bool MayReadAlone =>
        _view is { ReadsAlone: true } view && _serving.Mode == ServingMode.Current && !_stopping.IsCancellationRequested
        && OpenFiles is { } files && view.MayReadAlone(files.Keyspace.AppliedIndex);

    /// <summary>Updates <see cref="Serving"/> from the replica's latest view.</summary>
    public void Follow(ReplicaView view)
    {
        lock (_servingGate)
        {
            _view = view;
            PublishServing(_lacksData);
        }
    }

    /// <summary>
    /// Waits until the member is no longer held out of Raft after its start (see <see cref="ServingMode.Held"/>).
    /// </summary>
    /// <exception cref="TooManyRequestsException">Too many callers are waiting.</exception>
    /// <exception cref="RequestTimeoutException">It was not released in time.</exception>
    public async Task ReleasedAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (Serving.Mode != ServingMode.Held)
        {
            return;
        }

        _waiting.Enter();
        try
        {
            await _released.Task.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw Serving.Refusal();
        }
        finally
        {
            _waiting.Leave();
        }
    }

    /// <summary>Its state was found corrupt, so it stops serving callers.</summary>
    public void StopServing()
    {
        lock (_servingGate)
        {
            _isCorrupt = true;
            PublishServing(_lacksData);
        }

        _foundCorrupt.Cancel();
    }

    /// <summary>Its actors are asked to stop next.</summary>
    public void Stop() => _stopping.Cancel();

    /// <summary>The data directory is open.</summary>
    /// <param name="files">The directory.</param>
    /// <param name="lacksData">Whether callers may read only after <see cref="CaughtUp"/>.</param>
    /// <param name="view">The replica as the directory has it.</param>
    /// <param name="servesFrom">
    /// The entry that must be applied before callers may read, so that nothing they saw in an earlier incarnation is
    /// missing. 0 in the first.
    /// </param>
    public void Opened(NodeFiles files, bool lacksData, ReplicaView view, ulong servesFrom = 0)
    {
        ServesFrom = servesFrom;
        _lacksData = lacksData;
        Volatile.Write(ref _files, files);
        Follow(view);
    }

    /// <summary>
    /// Records that this node has joined a cluster that already has data. Callers may read only after
    /// <see cref="CaughtUp"/>.
    /// </summary>
    public void HasJoined() => SetLacksData(true);

    /// <summary>Everything that was committed when it requested a read index is applied.</summary>
    public void CaughtUp()
    {
        if (_lacksData)
        {
            Files.CatchUp.CaughtUp(Files.Keyspace.AppliedIndex);
            SetLacksData(false);
        }
    }

    /// <summary>The actors are made.</summary>
    public void Started(NodeActors actors)
    {
        lock (_queuedForWatch)
        {
            while (_queuedForWatch.TryDequeue(out object? message))
            {
                actors.Watch.Tell(message);
            }

            Volatile.Write(ref _watch, actors.Watch);
        }

        _actors.TrySetResult(actors);
    }

    /// <summary>
    /// Stops serving because the state is corrupt, and records that another incarnation follows, so that callers retry.
    /// </summary>
    public void BeginRebuild()
    {
        Volatile.Write(ref _hasSuccessor, true);
        StopServing();
    }

    /// <summary>It has ended.</summary>
    /// <param name="reason">The exception for callers that wait for its actors.</param>
    public void End(HarmonyException reason)
    {
        if (_actors.TrySetException(reason))
        {
            // Observe the exception, since there may be no waiter.
            _ = _actors.Task.Exception;
        }

        _ended.Cancel();
        _released.TrySetResult();
        OpenFiles?.StreamSignals.RaiseAll();
        lock (_queuedForWatch)
        {
            _queuedForWatch.Clear();
        }
    }

    /// <summary>Waits for the actors.</summary>
    /// <param name="timeout">How long.</param>
    /// <param name="cancellationToken">Gives up waiting.</param>
    /// <exception cref="TooManyRequestsException">Too many callers are waiting.</exception>
    /// <exception cref="RequestTimeoutException">They did not start in time.</exception>
    /// <exception cref="NodeStoppedException">The node has stopped.</exception>
    public async ValueTask<NodeActors> ActorsAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (_foundCorrupt.IsCancellationRequested)
        {
            throw WriteOutcomes.NotServing();
        }

        if (_actors.Task.IsCompletedSuccessfully)
        {
            return _actors.Task.Result;
        }

        _waiting.Enter();
        try
        {
            return await _actors.Task.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw WriteOutcomes.NotServing();
        }
        finally
        {
            _waiting.Leave();
        }
    }

    /// <summary>
    /// Sends a message to WatchActor. Messages from before it exists are queued and sent first, to keep the order.
    /// </summary>
    public void TellWatch(object message)
    {
        if (Volatile.Read(ref _watch) is { } watch)
        {
            watch.Tell(message);
            return;
        }

        lock (_queuedForWatch)
        {
            if (_watch is not null)
            {
                _watch.Tell(message);
            }
            else if (!_ended.IsCancellationRequested)
            {
                _queuedForWatch.Enqueue(message);
            }
        }
    }

    /// <summary>A snapshot of the store. The caller must dispose it soon.</summary>
    /// <exception cref="RequestTimeoutException">The incarnation is not serving yet, or no longer.</exception>
    /// <exception cref="NodeStoppedException">The node has stopped.</exception>
    public ReadTransaction BeginRead()
    {
        ThrowUnlessServing();
        try
        {
            return Files.BeginRead();
        }
        catch (ObjectDisposedException e)
        {
            throw EndedError(e);
        }
    }

    /// <exception cref="RequestTimeoutException">Nothing is served yet.</exception>
    public void ThrowUnlessServing()
    {
        if (Serving is { IsReadable: false } serving)
        {
            throw serving.Mode == ServingMode.Held && Ended.IsCancellationRequested ? EndedError() : serving.Refusal();
        }
    }

    /// <summary>
    /// The exception for a caller that finds this incarnation ended: a retryable one during a rebuild, and otherwise
    /// that the node has stopped.
    /// </summary>
    public HarmonyException EndedError(Exception? cause = null) =>
        HasSuccessor || (_foundCorrupt.IsCancellationRequested && !_ended.IsCancellationRequested)
            ? WriteOutcomes.NotServing()
            : new NodeStoppedException("The node has stopped.", cause);

    private void SetLacksData(bool lacksData)
    {
        lock (_servingGate)
        {
            // In this order: a caller of CaughtUp that finds nothing to do reads the store at once.
            PublishServing(lacksData);
            _lacksData = lacksData;
        }
    }

    private void PublishServing(bool lacksData)
    {
        StoreCondition store = _isCorrupt ? StoreCondition.Corrupt
            : lacksData || HasCorruptState || Files.Findings.IsLost ? StoreCondition.Incomplete
            : StoreCondition.Complete;
        ServingState before = _serving;
        ServingState next = before.Next(store, _view, _restoresIfEmpty);
        if (!ReferenceEquals(next, before))
        {
            _serving = next;
            if (next.IsStalled)
            {
                _ = _stalled.CancelAsync();
            }
            else if (before.IsStalled)
            {
                _stalled = new();
            }

            if (before.Mode == ServingMode.Held && next.Mode != ServingMode.Held)
            {
                _released.TrySetResult();
            }
        }
    }
}

/// <summary>The actors that callers talk to.</summary>
/// <param name="Parts">Those that RaftActor works with.</param>
/// <param name="Watch">WatchActor.</param>
internal sealed record NodeActors(PartRefs Parts, IActorRef Watch);
