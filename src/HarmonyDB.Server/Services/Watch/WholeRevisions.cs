using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Puts revisions together that come in parts, for callers that take no fragments. Each is in memory as a whole until
/// its caller has taken it, so there are few at a time (S1); whoever waits has no more than the first part.
/// </summary>
internal sealed class WholeRevisions
{
    /// <summary>How many there are at a time.</summary>
    public const int Max = 16;

    private readonly SemaphoreSlim _places = new(Max);
    private readonly TimeSpan _sendTimeout;

    /// <param name="sendTimeout">
    /// How long a caller may take, beside the time for the size, before it is cut off.
    /// </param>
    public WholeRevisions(TimeSpan sendTimeout)
    {
        _sendTimeout = sendTimeout;
    }

    /// <summary>
    /// Waits for a place and for the turn of a stream: so a stream has one whole revision at most, and can send it.
    /// Whoever waits for one of the two does not keep the other.
    /// </summary>
    public async ValueTask EnterAsync(SemaphoreSlim turn, CancellationToken cancellationToken)
    {
        await turn.WaitAsync(cancellationToken);
        while (!_places.Wait(0, CancellationToken.None))
        {
            turn.Release();
            await _places.WaitAsync(cancellationToken);
            if (turn.Wait(0, CancellationToken.None))
            {
                return;
            }

            _places.Release();
            await turn.WaitAsync(cancellationToken);
        }
    }

    /// <summary>
    /// Sends the revision whose first part is the current one, and gives the place of <see cref="EnterAsync"/> back.
    /// </summary>
    /// <param name="watchId">Whose it is.</param>
    /// <param name="parts">What the watch is told; at the last part of the revision afterwards.</param>
    /// <param name="send">
    /// Sends the whole, and says how much is sent at once whenever the caller has taken something. It must not wait for
    /// anyone but the caller: others wait for the place.
    /// </param>
    /// <param name="abort">Cuts the caller off.</param>
    public async ValueTask SendAsync(
        long watchId,
        IAsyncEnumerator<Db.WatchResponse> parts,
        Func<WatchResponse, Action<long>, ValueTask> send,
        Action abort)
    {
        try
        {
            var whole = new WatchResponse { WatchId = watchId };
            whole.Events.AddRange(parts.Current.Events.Select(EtcdConversions.ToWire));
            while (parts.Current.IsFragment)
            {
                if (!await parts.MoveNextAsync())
                {
                    return;
                }

                whole.Events.AddRange(parts.Current.Events.Select(EtcdConversions.ToWire));
            }

            whole.Header = parts.Current.Header.ToWire();

            // For all of it, as others wait for the place, and for each piece.
            await using var timeout = new SendTimeout(_sendTimeout, abort, whole.CalculateSize());
            await using var idle = new SendTimeout(_sendTimeout, abort, whole.CalculateSize());
            await send(whole, idle.Restart);
        }
        finally
        {
            _places.Release();
        }
    }
}
