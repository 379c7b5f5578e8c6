using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>Writes the responses of one stream's watches, which take turns. Thread-safe.</summary>
internal sealed class WatchSender(
    RpcStream<WatchRequest, WatchResponse> stream,
    WholeRevisions wholes,
    LargeResponses large,
    StreamCaller caller,
    CancellationToken end) : IDisposable
{
    private readonly SemaphoreSlim _turn = new(1, 1);

    // The watch that keeps the turn between its fragments.
    private RunningWatch? _turnHolder;

    public void Dispose() => _turn.Dispose();

    /// <summary>Sends a watch's events, in pieces if they are large.</summary>
    public ValueTask SendEventsAsync(RunningWatch watch, Db.WatchResponse response)
    {
        var wire = new WatchResponse
        {
            Header = response.Header.ToWire(),
            WatchId = watch.Id,
            Fragment = response.IsFragment,
        };
        wire.Events.AddRange(response.Events.Select(EtcdConversions.ToWire));
        return wire.CalculateSize() > WatchPieces.PieceBytes ? SendLargeAsync(watch, wire) : SendAsync(wire, watch);
    }

    /// <summary>Sends responses that are made once it is their turn, so that no event comes in between.</summary>
    public async Task SendLatestAsync(Func<List<WatchResponse>> make)
    {
        await _turn.WaitAsync(end);
        try
        {
            foreach (var response in make())
            {
                await stream.WriteAsync(response);
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>
    /// Sends a response when it is its turn. A watch keeps the turn from its first fragment to its last: etcd's clients
    /// lose events when anything else comes in between.
    /// </summary>
    /// <param name="response">The response.</param>
    /// <param name="watch">The watch; null for the whole stream.</param>
    /// <param name="restart">For a large response: called with the size of each piece before it is written.</param>
    public async ValueTask SendAsync(WatchResponse response, RunningWatch? watch = null, Action<long>? restart = null)
    {
        if (watch is null || watch != _turnHolder)
        {
            await _turn.WaitAsync(end);
        }

        _turnHolder = response.Fragment ? watch : null;
        if (watch is not null && response.Events.Count > 0 && !response.Fragment)
        {
            watch.Revision = watch.EventRevision = response.Events[^1].Kv.ModRevision;
        }

        try
        {
            caller.Take();
            await stream.WriteAsync(response, restart is null ? null : WatchPieces.Of(response, restart));
        }
        finally
        {
            if (!response.Fragment)
            {
                _turn.Release();
            }
        }
    }

    /// <summary>For a watch that ends between its fragments.</summary>
    public void EndTurn(RunningWatch watch)
    {
        if (watch == _turnHolder)
        {
            _turnHolder = null;
            _turn.Release();
        }
    }

    /// <summary>Sends a fragmented revision whole, to a caller that does not accept fragments.</summary>
    public async ValueTask SendWholeAsync(RunningWatch watch, IAsyncEnumerator<Db.WatchResponse> parts)
    {
        var first = new WatchResponse { Events = { parts.Current.Events.Select(EtcdConversions.ToWire) } };
        await large.CountAsync(first, caller, isCopied: false, () =>
            UnlessCutOff(() => wholes.EnterAsync(_turn, watch.Cancellation.Token)));
        _turnHolder = watch;
        await wholes.SendAsync(
            watch.Id, parts, (whole, restart) => SendAsync(whole, watch, restart + (_ => caller.Take())),
            stream.Abort);
    }

    private ValueTask SendLargeAsync(RunningWatch watch, WatchResponse response) =>
        large.CountAsync(response, caller, isCopied: !stream.SendsPieces, () =>
            UnlessCutOff(() => SendAsync(response, watch, _ => caller.Take())));

    // After a disconnect the data is no longer in the budget, and JSON would copy all of it.
    private ValueTask UnlessCutOff(Func<ValueTask> wait) =>
        caller.IsCutOff ? throw new GrpcStatusException(EtcdErrors.WatchOverCapacity) : wait();
}
