using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.RemoteAccess;

namespace HarmonyDB.Node;

/// <summary>
/// One watch of the application. While the local store is behind, it also receives events from another member.
/// </summary>
/// <remarks>
/// It stays subscribed to the local store meanwhile, so a compaction cannot make it miss events. Each event is
/// delivered once, from the source that has it first. An instance is for one enumeration.
/// </remarks>
internal sealed class RoutedWatch(LocalNode node, NodeWatches watches, WatchRequest request, TimeSpan timeout)
{
    private readonly WatchPosition _position = new(request);
    private readonly WatchProgress _progress = request.Progress ?? new WatchProgress();
    private Source? _local;
    private Source? _remote;

    // The other members are tried once in each period.
    private ReadPeriod? _remotePeriod;

    // The store has no history from this revision, as after it has installed a snapshot.
    private long _compactedHere = -1;

    // The other members have no history from this revision. They are tried again when the store has passed it.
    private long? _compactedThere;

    /// <inheritdoc cref="IHarmonyDb.WatchAsync"/>
    public static async IAsyncEnumerable<WatchResponse> RunAsync(
        LocalNode node,
        NodeWatches watches,
        WatchRequest request,
        TimeSpan timeout,
        [EnumeratorCancellation] CancellationToken token)
    {
        var watch = new RoutedWatch(node, watches, request, timeout);
        try
        {
            while (true)
            {
                ReadPeriod period = node.Diversion.Period;
                var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                using CancellationTokenRegistration registration = period.Ended.Register(ended.SetResult);
                while (!ended.Task.IsCompleted)
                {
                    watch.OpenSources(period, token);
                    if (await watch.NextAsync(ended.Task, token).ConfigureAwait(false) is { } response)
                    {
                        yield return response;
                    }
                }

                watch.BeginToLeaveRemote();
            }
        }
        finally
        {
            await watch.CloseAsync(watch._remote).ConfigureAwait(false);
            await watch.CloseAsync(watch._local).ConfigureAwait(false);
        }
    }

    private void OpenSources(ReadPeriod period, CancellationToken token)
    {
        if (_remote is null && (period != _remotePeriod || _position.ResumeFrom > _compactedThere)
            && (_local is null || _position.HasBegun) && period.Others?.TryUse(timeout) is { } use)
        {
            _remotePeriod = period;
            _compactedThere = null;
            _remote = new Source(_position.Resume(), _progress, use.Reader.WatchAsync, use, token);
        }

        if (_local is null && (_remote is null
            || (_position.HasBegun && _position.ResumeFrom > _compactedHere && node.Serving.IsReadable)))
        {
            _local = new Source(_position.Resume(), _progress, watches.WatchAsync, null, token);
        }
    }

    // Null if there is nothing to deliver yet.
    private async ValueTask<WatchResponse?> NextAsync(Task periodEnded, CancellationToken token)
    {
        (Source first, Source second) = (_local ?? _remote!, _remote ?? _local!);
        Task ready = await Task.WhenAny(first.Pending, second.Pending, periodEnded).ConfigureAwait(false);
        if (ready == periodEnded)
        {
            return null;
        }

        Source source = ready == first.Pending ? first : second;
        try
        {
            WatchResponse response = await source.TakeAsync().ConfigureAwait(false);
            WatchResponse? fresh = _position.Advance(source.Cursor, response);
            if (source == _remote)
            {
                node.Barrier.NoteRemoteResponse();
            }
            else if (_remotePeriod is { Ended.IsCancellationRequested: true } && !response.IsCreated
                && response.ResumeFrom >= _position.ResumeFrom)
            {
                await CloseAsync(_remote).ConfigureAwait(false);
            }

            return fresh;
        }
        catch (OperationCanceledException)
        {
            token.ThrowIfCancellationRequested();
        }
        catch (HarmonyException e) when (source == _remote && node.Serving.IsReadable)
        {
            // An idle watch is further than its last event, and the store may yet replay what the others lack.
            _compactedThere = e is CompactedRevisionException ? source.Cursor.Next.Revision : null;
            _progress.Request();
        }
        catch (CompactedRevisionException)
            when (source == _local && (_remote is not null || _position.ResumeFrom > source.Cursor.Next.Revision))
        {
            // The other members can say whether the watch has missed anything.
            _compactedHere = source.Cursor.Next.Revision;
            _progress.Request();
        }

        await CloseAsync(source).ConfigureAwait(false);
        return null;
    }

    // The other members stay until the store has shown that it continues the watch.
    private void BeginToLeaveRemote()
    {
        if (_remote is not null)
        {
            _remote.EndAfter(timeout);
            _progress.Request();
        }
    }

    private ValueTask CloseAsync(Source? source)
    {
        _local = source == _local ? null : _local;
        _remote = source == _remote ? null : _remote;
        return source?.DisposeAsync() ?? default;
    }

    // The responses of the store, or of the other members.
    private sealed class Source : IAsyncDisposable
    {
        private readonly CancellationTokenSource _end;
        private readonly IAsyncEnumerator<WatchResponse> _responses;
        private readonly IDisposable? _channels;
        private Task? _pending;

        public Source(
            WatchCursor cursor,
            WatchProgress progress,
            Func<WatchRequest, CancellationToken, IAsyncEnumerable<WatchResponse>> watch,
            IDisposable? channels,
            CancellationToken token)
        {
            Cursor = cursor;
            _channels = channels;
            _end = CancellationTokenSource.CreateLinkedTokenSource(token);
            _responses = watch(cursor.Request with { Progress = progress }, _end.Token).GetAsyncEnumerator(_end.Token);
        }

        public WatchCursor Cursor { get; }

        // Completes with the next response. A watch ends only with an exception.
        public Task Pending => _pending ??= _responses.MoveNextAsync().AsTask();

        public async ValueTask<WatchResponse> TakeAsync()
        {
            await Pending.ConfigureAwait(false);
            _pending = null;
            return _responses.Current;
        }

        public void EndAfter(TimeSpan delay) => _end.CancelAfter(delay);

        public async ValueTask DisposeAsync()
        {
            await _end.CancelAsync().ConfigureAwait(false);
            await (_pending ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _responses.DisposeAsync().ConfigureAwait(false);
            _channels?.Dispose();
            _end.Dispose();
        }
    }
}
