using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Telemetry;
using HarmonyDB.Watches;

namespace HarmonyDB.Node;

/// <summary>
/// A node's watches, from the readers' side: events pushed by the hub, with gaps filled from the history.
/// </summary>
/// <remarks>
/// A watch has delivered everything up to one revision. It joins the hub, learns the revision from which events are
/// pushed, and reads the gap from the history. If it is evicted from the hub, it repeats that. So events arrive once
/// and in order, however slow the reader is. Thread-safe.
/// </remarks>
internal sealed class NodeWatches : IDisposable
{
    private readonly Func<Func<ReadTransaction, WatchHistoryPart>, WatchHistoryPart> _read;
    private readonly Func<long, ResponseHeader> _header;
    private readonly Action<object> _tellHub;
    private readonly Func<NodeIncarnation> _incarnation;
    private readonly WatchLimits _limits;
    private readonly SemaphoreSlim _turns;

    /// <summary>Creates the watch API of a node.</summary>
    /// <param name="limits">The bounds.</param>
    /// <param name="read">Reads in a snapshot of the store.</param>
    /// <param name="header">The header of a response at a revision.</param>
    /// <param name="tellHub">Sends a message to the hub, which responds through the watcher's buffer.</param>
    /// <param name="incarnation">
    /// The incarnation that a new watch is bound to. Throws while the node is not serving, since its events would then
    /// be old ones.
    /// </param>
    public NodeWatches(
        WatchLimits limits,
        Func<Func<ReadTransaction, WatchHistoryPart>, WatchHistoryPart> read,
        Func<long, ResponseHeader> header,
        Action<object> tellHub,
        Func<NodeIncarnation> incarnation)
    {
        _limits = limits;
        _read = read;
        _header = header;
        _tellHub = tellHub;
        _incarnation = incarnation;
        _turns = new SemaphoreSlim(limits.CatchUpReadersMaximum);
        Budget = new WatchBudget(limits.TotalBytesMaximum);
        PartsBudget = new WatchBudget(limits.TotalBytesMaximum / 4);
    }

    /// <summary>Counts the watches.</summary>
    public NodeMetrics Metrics { get; init; } = NodeMetrics.For(null);

    /// <summary>Waits until a node that has just started may serve.</summary>
    public Func<CancellationToken, Task> WhenReleased { get; init; } = _ => Task.CompletedTask;

    /// <summary>The budget of all watchers' buffers.</summary>
    public WatchBudget Budget { get; }

    /// <summary>The budget of the history chunks that readers still hold.</summary>
    public WatchBudget PartsBudget { get; }

    // As the budget fills, chunks shrink to one event or one small revision, so no reader waits for a slower one.
    private long PartBytesMaximum =>
        Math.Clamp(PartsBudget.LeftBytes / _limits.CatchUpReadersMaximum, 1, _limits.CatchUpBytesMaximum);

    /// <inheritdoc cref="IHarmonyDb.WatchAsync"/>
    public IAsyncEnumerable<WatchResponse> WatchAsync(WatchRequest request, CancellationToken cancellationToken) =>
        WatchAsync(request, new WatchTarget(request), endsOnStall: false, cancellationToken);

    /// <summary>
    /// Watches this member's store only. The watch fails if the store stalls, so that its caller can move to another
    /// member.
    /// </summary>
    public IAsyncEnumerable<WatchResponse> WatchUntilStalledAsync(WatchRequest request, CancellationToken token) =>
        WatchAsync(request, new WatchTarget(request), endsOnStall: true, token);

    /// <summary>Ends all reads.</summary>
    public void Dispose() => _turns.Dispose();

    private async IAsyncEnumerable<WatchResponse> WatchAsync(
        WatchRequest request,
        WatchTarget target,
        bool endsOnStall,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await WhenReleased(cancellationToken).ConfigureAwait(false);
        var incarnation = _incarnation();
        var stalled = endsOnStall ? incarnation.Stalled : default;
        if (stalled.IsCancellationRequested)
        {
            throw Interrupted(incarnation);
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(
            cancellationToken, incarnation.Ended, incarnation.FoundCorrupt, stalled);
        var watcher = new Watcher(
            target, request.ProgressNotify, Budget, _limits)
        { StartRevision = request.StartRevision };
        void AskProgress() => _tellHub(new AskWatchProgress(watcher));
        if (request.Progress is not null)
        {
            request.Progress.Requested += AskProgress;
        }

        try
        {
            Metrics.WatchersChanged(1);

            var position = request.StartRevision;
            var isCreated = false;
            _tellHub(new JoinWatch(watcher));
            while (true)
            {
                var notice = await NextAsync(watcher, incarnation, cancellationToken, end.Token).ConfigureAwait(false);
                switch (notice.Kind)
                {
                    case WatchNoticeKind.Joined:
                        if (!isCreated)
                        {
                            isCreated = true;
                            position = position == 0 ? notice.Revision + 1 : position;
                            yield return new WatchResponse(
                                _header(notice.Revision), [])
                            { IsCreated = true, ResumeFrom = position };
                        }

                        for (var next = new HistoryKey(position, 0); next.Revision <= notice.Revision;)
                        {
                            using var part = await ReadAsync(
                                watcher.Target, next, notice.Revision, incarnation, cancellationToken, end.Token)
                                .ConfigureAwait(false);
                            next = part.Next;
                            position = part.Next.Revision;
                            if (part.Events.Count > 0)
                            {
                                yield return Response(part.Events) with
                                {
                                    IsFragment = part.IsFragment,
                                    ResumeFrom = position,
                                };
                            }
                        }

                        break;
                    case WatchNoticeKind.Events:
                        var events = notice.Events[0].Revision >= position
                            ? notice.Events
                            : [.. notice.Events.Where(e => e.Revision >= position)];
                        position = Math.Max(position, notice.Revision + 1);
                        if (events.Count > 0)
                        {
                            yield return Response(events) with { ResumeFrom = position };
                        }

                        break;
                    case WatchNoticeKind.Progress:
                        position = Math.Max(position, notice.Revision + 1);
                        yield return new WatchResponse(_header(notice.Revision), []) { ResumeFrom = position };
                        break;
                    default:
                        position = Math.Max(position, notice.Revision);
                        _tellHub(new JoinWatch(watcher));
                        break;
                }
            }
        }
        finally
        {
            Leave(watcher, request.Progress, AskProgress);
        }
    }

    private static HarmonyException Interrupted(NodeIncarnation incarnation) =>
        incarnation.Ended.IsCancellationRequested || incarnation.FoundCorrupt.IsCancellationRequested
            ? incarnation.EndedError()
            : incarnation.Serving.Refusal();

    private void Leave(Watcher watcher, WatchProgress? progress, Action askProgress)
    {
        if (progress is not null)
        {
            progress.Requested -= askProgress;
        }

        Metrics.WatchersChanged(-1);
        watcher.Close();
        _tellHub(new LeaveWatch(watcher));
    }

    private WatchResponse Response(IReadOnlyList<WatchEvent> events) => new(_header(events[^1].Revision), events);

    private async ValueTask<WatchNotice> NextAsync(
        Watcher watcher, NodeIncarnation incarnation, CancellationToken caller, CancellationToken end)
    {
        // The buffered events come from the corrupt state too.
        if (incarnation.FoundCorrupt.IsCancellationRequested)
        {
            throw incarnation.EndedError();
        }

        try
        {
            return await watcher.ReadAsync(end).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!caller.IsCancellationRequested)
        {
            throw Interrupted(incarnation);
        }
    }

    private async ValueTask<WatchHistoryPart> ReadAsync(
        WatchTarget target,
        HistoryKey from,
        long through,
        NodeIncarnation incarnation,
        CancellationToken caller,
        CancellationToken end)
    {
        try
        {
            for (int failures = 1; ; failures++)
            {
                await _turns.WaitAsync(end).ConfigureAwait(false);
                try
                {
                    var bytesMaximum = PartBytesMaximum;
                    return _read(snapshot => WatchHistory.Read(snapshot, target, from, through, _limits, bytesMaximum))
                        .CountIn(PartsBudget);
                }
                catch (TooManyRequestsException)
                {
                    // Clients hold all of the store's readers. Reads are short, so one will be free soon.
                }
                finally
                {
                    _turns.Release();
                }

                await Task.Delay(Backoff.After(failures), end).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (!caller.IsCancellationRequested)
        {
            throw Interrupted(incarnation);
        }
    }
}
