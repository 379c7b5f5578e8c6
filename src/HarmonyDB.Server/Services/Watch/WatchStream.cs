using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// The watches of one stream. Requests are read by one task; each watch has a task that writes its responses, so that a
/// busy watch delays the others by no more than one response, or one revision if that comes in fragments.
/// </summary>
internal sealed class WatchStream : IDisposable
{
    /// <summary>Stands for no watch, or for all of the stream.</summary>
    public const long NoWatch = -1;

    private const int MaxCompactedIds = 10_000;

    private readonly Db.IHarmonyDb _database;
    private readonly RpcStream<WatchRequest, WatchResponse> _stream;
    private readonly WatchCapacity _capacity;
    private readonly CancellationTokenSource _end;
    private readonly WatchSender _sender;
    private readonly ProgressRequests _progress;
    private readonly object _gate = new();
    private readonly Dictionary<long, RunningWatch> _watches = [];
    private readonly HashSet<RunningWatch> _ending = [];

    // As in etcd, a watch that a compaction ended keeps its id until the caller cancels it, which gets a response.
    private readonly HashSet<long> _compacted = [];
    private long _nextId;
    private Exception? _failure;

    public WatchStream(
        Db.IHarmonyDb database,
        RpcStream<WatchRequest, WatchResponse> stream,
        WholeRevisions wholes,
        LargeResponses large,
        WatchCapacity capacity,
        StreamCaller caller)
    {
        _capacity = capacity;
        _database = database;
        _stream = stream;
        _end = CancellationTokenSource.CreateLinkedTokenSource(stream.Cancellation);
        _sender = new WatchSender(stream, wholes, large, caller, _end.Token);
        _progress = new ProgressRequests(_watches.Values);
    }

    /// <summary>
    /// Serves until the caller cancels the stream, or has half-closed and has no watch left. As in etcd, watches
    /// outlive the half-close: some clients half-close at once and then listen. Others (jetcd) cancel their watch with
    /// it, and never cancel the stream.
    /// </summary>
    /// <exception cref="OperationCanceledException">The caller cancelled the stream.</exception>
    /// <exception cref="Db.HarmonyException">A watch ended because of the node.</exception>
    /// <exception cref="GrpcStatusException">The node is rebuilding its store; the caller must resume.</exception>
    public async Task RunAsync()
    {
        try
        {
            while (await _stream.ReadAsync(_end.Token) is { } request)
            {
                switch (request.RequestUnionCase)
                {
                    case WatchRequest.RequestUnionOneofCase.CreateRequest:
                        await CreateAsync(request.CreateRequest);
                        break;
                    case WatchRequest.RequestUnionOneofCase.CancelRequest:
                        await CancelAsync(request.CancelRequest.WatchId);
                        break;
                    case WatchRequest.RequestUnionOneofCase.ProgressRequest:
                        await AskProgressAsync();
                        break;
                }
            }

            await Task.WhenAll(Running().Select(watch => watch.Completion));
            _end.Token.ThrowIfCancellationRequested();
        }
        catch (Exception exception)
            when (exception is Db.RequestTimeoutException
                || (exception is OperationCanceledException && _failure is Db.RequestTimeoutException))
        {
            throw new GrpcStatusException(EtcdErrors.WatchInterrupted);
        }
        catch (OperationCanceledException) when (_failure is not null)
        {
            throw _failure;
        }
        finally
        {
            await _end.CancelAsync();
            await Task.WhenAll(Running().Select(watch => watch.Completion));
        }
    }

    public void Dispose()
    {
        _end.Dispose();
        _sender.Dispose();
    }

    private async Task CreateAsync(WatchCreateRequest request)
    {
        if (Refusal(request) is { } refusal)
        {
            var header = (await _database.StatusAsync(_end.Token)).Header.ToWire();
            await _sender.SendAsync(new WatchResponse
            {
                Header = header,
                WatchId = NoWatch,
                Created = true,
                Canceled = true,
                CancelReason = refusal,
            });
            return;
        }

        var id = request.WatchId;
        lock (_gate)
        {
            while (id == 0 && IsTaken(_nextId))
            {
                _nextId++;
            }

            id = id == 0 ? _nextId++ : id;
        }

        var watch = new RunningWatch(id, request, CancellationTokenSource.CreateLinkedTokenSource(_end.Token));
        bool isAwaited;
        lock (_gate)
        {
            _watches.Add(id, watch);

            // A progress notice is for all watches of the stream, so it waits for those that are created meanwhile.
            isAwaited = _progress.Awaits(watch);
        }

        watch.Completion = ServeAsync(watch);
        if (isAwaited)
        {
            _progress.Signal.Request();
        }

        // Only the order of the responses tells a caller which request got which id.
        await watch.Answered.Task;
    }

    // Takes the capacity for a watch that is not rejected.
    private string? Refusal(WatchCreateRequest request)
    {
        var rangeEnd = request.RangeEnd.Span;
        lock (_gate)
        {
            if (!rangeEnd.IsEmpty && !rangeEnd.SequenceEqual((byte[])[0])
                && KeyOf(request).Span.SequenceCompareTo(rangeEnd) >= 0)
            {
                return "mvcc: watcher range is empty";
            }

            if (request.WatchId != 0 && IsTaken(request.WatchId))
            {
                return "mvcc: duplicate watch ID provided on the WatchStream";
            }

            if (!_capacity.TryTake(request))
            {
                return EtcdErrors.TooManyRequests.Message;
            }

            return null;
        }
    }

    private bool IsTaken(long id) => _watches.ContainsKey(id) || _compacted.Contains(id);

    // As in etcd an empty key is the smallest one.
    private static ReadOnlyMemory<byte> KeyOf(WatchCreateRequest request) =>
        request.Key.IsEmpty ? new byte[1] : request.Key.Memory;

    private async Task CancelAsync(long id)
    {
        RunningWatch? watch;
        lock (_gate)
        {
            // Cancel asynchronously, since the continuations take the same lock.
            _watches.TryGetValue(id, out watch);
            watch?.Cancellation.CancelAfter(TimeSpan.Zero);
        }

        await (watch?.Completion ?? Task.CompletedTask);
        bool isCompacted;
        lock (_gate)
        {
            isCompacted = _compacted.Remove(id);
        }

        if (isCompacted)
        {
            await _sender.SendAsync(new WatchResponse
            {
                Header = (await _database.StatusAsync(_end.Token)).Header.ToWire(),
                WatchId = id,
                Canceled = true,
            });
        }
    }

    private async Task AskProgressAsync()
    {
        var now = (await _database.StatusAsync(_end.Token)).Header;
        bool isAlone;
        lock (_gate)
        {
            isAlone = !_progress.TryAsk(now.Revision);
        }

        if (isAlone)
        {
            await _sender.SendAsync(new WatchResponse { Header = now.ToWire(), WatchId = NoWatch });
        }
    }

    private async Task ServeAsync(RunningWatch watch)
    {
        IAsyncEnumerator<Db.WatchResponse>? responses = null;
        try
        {
            // The watch begins synchronously, but its responses are read off the reader's task, so that available
            // events do not delay the next request.
            responses = _database.WatchAsync(ToRequest(watch.Request), watch.Cancellation.Token)
                .GetAsyncEnumerator(watch.Cancellation.Token);
            var next = responses.MoveNextAsync();
            await Task.Yield();
            while (await next)
            {
                await (responses.Current.IsFragment && !watch.Request.Fragment
                    ? _sender.SendWholeAsync(watch, responses)
                    : SendResponsesAsync(watch, responses.Current));
                next = responses.MoveNextAsync();
            }
        }
        catch (OperationCanceledException) when (watch.Cancellation.IsCancellationRequested)
        {
            // The caller cancelled the watch, or the stream is ending.
            if (!_end.IsCancellationRequested)
            {
                await SendCanceledAsync(watch);
            }
        }
        catch (Db.AuthException denied)
        {
            await SendDeniedAsync(watch, denied.Reason);
        }
        catch (Db.CompactedRevisionException lost)
        {
            lock (_gate)
            {
                // Not all callers cancel such a watch. Beyond this its id is free at once.
                if (_compacted.Count < MaxCompactedIds)
                {
                    _compacted.Add(watch.Id);
                }
            }

            await SendCanceledAsync(watch, lost.OldestRevision);
        }
        catch (Exception exception)
        {
            // The node itself cannot continue, so the whole stream ends with the reason.
            _failure ??= exception;
            await _end.CancelAsync();
        }
        finally
        {
            if (responses is not null)
            {
                await responses.DisposeAsync();
            }

            _sender.EndTurn(watch);
            watch.Answered.TrySetResult();
            ResponseHeader? progress;
            lock (_gate)
            {
                _watches.Remove(watch.Id);
                _ending.Add(watch);
                progress = _progress.Remove(watch);
            }

            watch.Cancellation.Dispose();
            _capacity.Return(watch.Request);
            if (progress is not null)
            {
                await TryAsync(() => SendStreamProgressAsync(progress));
            }

            lock (_gate)
            {
                _ending.Remove(watch);
            }
        }
    }

    private Task SendStreamProgressAsync(ResponseHeader header) => _sender.SendLatestAsync(() =>
    {
        lock (_gate)
        {
            // A failed watch has been removed and may have undelivered events, which its caller would skip on resuming.
            _end.Token.ThrowIfCancellationRequested();
            return _progress.Answers(header);
        }
    });

    private async Task TryAsync(Func<Task> send)
    {
        try
        {
            await send();
        }
        catch (OperationCanceledException) when (_end.IsCancellationRequested)
        {
            // The stream is ending, so there is no caller to notify.
        }
        catch (Exception exception)
        {
            _failure ??= exception;
            await _end.CancelAsync();
        }
    }

    /// <summary>
    /// Call it while the watch may still have the turn: only this response makes etcd's clients drop the fragments they
    /// hold.
    /// </summary>
    private Task SendCanceledAsync(RunningWatch watch, long compactRevision = 0) => TryAsync(async () =>
    {
        var header = (await _database.StatusAsync(_end.Token)).Header.ToWire();
        await _sender.SendAsync(
            new WatchResponse
            {
                Header = header,
                WatchId = watch.Id,
                Canceled = true,
                CompactRevision = compactRevision,
            },
            watch);
    });

    // A watch that was never created is rejected as in etcd. The stream and its other watches continue.
    private Task SendDeniedAsync(RunningWatch watch, Db.AuthRefusal reason) => TryAsync(async () =>
    {
        var isCreated = watch.Answered.Task.IsCompleted;
        var response = new WatchResponse
        {
            Header = (await _database.StatusAsync(_end.Token)).Header.ToWire(),
            WatchId = isCreated ? watch.Id : NoWatch,
            Created = !isCreated,
            Canceled = true,
            CancelReason = EtcdErrors.CancelReasonOf(reason),
        };
        await _sender.SendAsync(response, watch);
    });

    private async ValueTask SendResponsesAsync(RunningWatch watch, Db.WatchResponse response)
    {
        if (response.IsCreated)
        {
            await _sender.SendAsync(
                new WatchResponse { Header = response.Header.ToWire(), WatchId = watch.Id, Created = true }, watch);
            watch.Answered.TrySetResult();
        }
        else if (response.IsProgress)
        {
            await SendProgressAsync(watch, response.Header);
        }
        else
        {
            await _sender.SendEventsAsync(watch, response);
        }
    }

    private async ValueTask SendProgressAsync(RunningWatch watch, Db.ResponseHeader header)
    {
        ResponseHeader? ofAll;
        bool isAwaited;
        lock (_gate)
        {
            isAwaited = _progress.TryTake(watch, header, out ofAll);
        }

        if (ofAll is not null)
        {
            await SendStreamProgressAsync(ofAll);
        }
        else if (!isAwaited && watch.Request.ProgressNotify)
        {
            await _sender.SendAsync(new WatchResponse { Header = header.ToWire(), WatchId = watch.Id }, watch);
        }
    }

    private Db.WatchRequest ToRequest(WatchCreateRequest request) => new(KeyOf(request), request.RangeEnd.Memory)
    {
        // A revision below zero is older than any: if there was a compaction the watch ends by it, as in etcd.
        StartRevision = request.StartRevision < 0 ? 1 : request.StartRevision,
        PreviousKeyValues = request.PrevKv,
        ProgressNotify = request.ProgressNotify,
        WithoutPuts = request.Filters.Contains(WatchCreateRequest.Types.FilterType.Noput),
        WithoutDeletes = request.Filters.Contains(WatchCreateRequest.Types.FilterType.Nodelete),
        Progress = _progress.Signal,
    };

    /// <summary>All watches that may still write, including those that have just ended.</summary>
    private List<RunningWatch> Running()
    {
        lock (_gate)
        {
            return [.. _watches.Values, .. _ending];
        }
    }
}
