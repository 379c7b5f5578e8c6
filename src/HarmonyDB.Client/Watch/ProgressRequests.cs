using HarmonyDB.Client;

namespace HarmonyDB.Server.Client;

/// <summary>
/// Asks a watch's node how far it is, each time it is asked for, and the next node again if that one is lost before it answers. Questions that come while one is being sent are sent as one.
/// </summary>
internal sealed class ProgressRequests : IDisposable
{
    /// <summary>Not for a watch of the stream, but for all of it: etcd's sign of the answer.</summary>
    public const long AllWatches = -1;

    private readonly WatchProgress? _progress;
    private readonly object _gate = new();
    private EtcdStream<Etcd.WatchRequest, Etcd.WatchResponse>? _stream;
    private int _unanswered;
    private bool _isUnsent;
    private bool _isSending;

    /// <param name="progress">By which it is asked for; null when nobody will ask.</param>
    public ProgressRequests(WatchProgress? progress)
    {
        _progress = progress;
        if (progress is not null)
        {
            progress.Requested += Ask;
        }
    }

    /// <summary>The watch goes on with this stream. What the one before it has not answered is asked there.</summary>
    public void GoOnWith(EtcdStream<Etcd.WatchRequest, Etcd.WatchResponse> stream)
    {
        lock (_gate)
        {
            _stream = stream;
            (_isUnsent, _unanswered) = (_unanswered > 0, Math.Min(_unanswered, 1));
        }

        _ = SendAsync();
    }

    /// <summary>Takes note of an answer. What was asked once more before it came may have one of its own.</summary>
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
                await stream.WriteAsync(new Etcd.WatchRequest { ProgressRequest = new Etcd.WatchProgressRequest() });
            }
            catch (EtcdException)
            {
                // The call is over: whoever reads it learns how it ended, and goes on elsewhere.
            }

            lock (_gate)
            {
                _isSending = false;
            }
        }
    }

    /// <summary>Takes the turn to send, if there is something to send and nobody is at it.</summary>
    private EtcdStream<Etcd.WatchRequest, Etcd.WatchResponse>? Next()
    {
        lock (_gate)
        {
            if (_isSending || !_isUnsent || _stream is null)
            {
                return null;
            }

            (_isSending, _isUnsent) = (true, false);
            return _stream;
        }
    }
}
