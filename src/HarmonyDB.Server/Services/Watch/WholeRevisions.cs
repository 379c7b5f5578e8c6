using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Reassembles fragmented revisions for callers that accept no fragments. Each is in memory whole until its caller has
/// read it, so only few exist at a time (S1). A waiting watch holds only the first fragment.
/// </summary>
internal sealed class WholeRevisions
{
    /// <summary>The maximum number at a time.</summary>
    public const int Max = 16;

    private readonly SemaphoreSlim _slots = new(Max);
    private readonly TimeSpan _sendTimeout;

    /// <param name="sendTimeout">
    /// How long a caller may take, beyond the allowance for the size, before the call is aborted.
    /// </param>
    public WholeRevisions(TimeSpan sendTimeout)
    {
        _sendTimeout = sendTimeout;
    }

    /// <summary>
    /// Waits for a slot and for the stream's turn, so a stream has at most one whole revision, and can send it. While
    /// it waits for one of the two, it does not hold the other.
    /// </summary>
    public async ValueTask EnterAsync(SemaphoreSlim turn, CancellationToken cancellationToken)
    {
        await turn.WaitAsync(cancellationToken);
        while (!_slots.Wait(0, CancellationToken.None))
        {
            turn.Release();
            await _slots.WaitAsync(cancellationToken);
            if (turn.Wait(0, CancellationToken.None))
            {
                return;
            }

            _slots.Release();
            await turn.WaitAsync(cancellationToken);
        }
    }

    /// <summary>
    /// Sends the revision whose first fragment is the current one, and releases the slot of <see cref="EnterAsync"/>.
    /// </summary>
    /// <param name="watchId">The watch's id.</param>
    /// <param name="parts">The watch's responses. Afterwards it is on the revision's last fragment.</param>
    /// <param name="send">
    /// Sends the whole revision, and reports the size of each write as the caller reads. It must wait only for the
    /// caller, since others wait for the slot.
    /// </param>
    /// <param name="abort">Aborts the call.</param>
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

            // One timeout for the whole revision, since others wait for the slot, and one for each piece.
            await using var timeout = new SendTimeout(_sendTimeout, abort, whole.CalculateSize());
            await using var idle = new SendTimeout(_sendTimeout, abort, whole.CalculateSize());
            await send(whole, idle.Restart);
        }
        finally
        {
            _slots.Release();
        }
    }
}
