using HarmonyDB.Client;

namespace HarmonyDB.Server.Client;

/// <summary>
/// Sends a watch's progress requests to its node, and repeats them on the next node if that one fails before it
/// responds. Requests that arrive during a send are coalesced.
/// </summary>
internal sealed class ProgressRequests : IDisposable
{
    /// <summary>The id by which etcd marks a progress response for the whole stream.</summary>
    public const long AllWatches = -1;

    private readonly WatchProgress? _progress;
    private readonly object _gate = new();
    private EtcdStream<Etcd.WatchRequest, Etcd.WatchResponse>? _stream;
    private int _unanswered;
    private bool _isUnsent;
    private bool _isSending;

    /// <param name="progress">The source of the requests; null if there will be none.</param>
    public ProgressRequests(WatchProgress? progress)
    {
        _progress = progress;
        if (progress is not null)
        {
            progress.Requested += Ask;
        }
    }

    /// <summary>The watch continues on this stream. Requests that the previous one left open are repeated.</summary>
    public void ContinueOn(EtcdStream<Etcd.WatchRequest, Etcd.WatchResponse> stream)
    {
        lock (_gate)
        {
            _stream = stream;
            _isUnsent = _unanswered > 0;
            _unanswered = Math.Min(_unanswered, 1);
        }

        _ = SendAsync();
    }

    /// <summary>Records a response. A request that was made again before it arrived may get its own.</summary>
    public void Received(Etcd.WatchResponse response)
    {
        if (response is { WatchId: AllWatches, Created: false })
        {
            lock (_gate)
            {
                _unanswered = Math.Max(_unanswered - 1, 0);
            }
        }
    }

    public void Dispose()
    {
        if (_progress is not null)
        {
            _progress.Requested -= Ask;
        }
    }

    private void Ask()
    {
        lock (_gate)
        {
            _unanswered += _isUnsent ? 0 : 1;
            _isUnsent = true;
        }

        _ = SendAsync();
    }

    private async Task SendAsync()
    {
        while (Next() is { } stream)
        {
            try
            {
                await stream.WriteAsync(new Etcd.WatchRequest { ProgressRequest = new Etcd.WatchProgressRequest() })
                    .ConfigureAwait(false);
            }
            catch (EtcdException)
            {
                // The call is over. Its reader learns how it ended, and fails over.
            }

            lock (_gate)
            {
                _isSending = false;
            }
        }
    }

    /// <summary>Takes the turn to send, if there is something to send and no other task is sending.</summary>
    private EtcdStream<Etcd.WatchRequest, Etcd.WatchResponse>? Next()
    {
        lock (_gate)
        {
            if (_isSending || !_isUnsent || _stream is null)
            {
                return null;
            }

            _isSending = true;
            _isUnsent = false;
            return _stream;
        }
    }
}
