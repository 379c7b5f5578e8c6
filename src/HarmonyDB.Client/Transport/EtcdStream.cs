using Google.Protobuf;
using Grpc.Core;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Client;

/// <summary>A streaming call to one node. No streaming method writes anything that is unsafe to repeat.</summary>
/// <remarks>One task may write while another reads. Disposing cancels the call.</remarks>
internal sealed class EtcdStream<TRequest, TResponse>(
    Uri endpoint, AsyncDuplexStreamingCall<OutgoingMessage, TResponse> call, CancellationToken disposed) : IDisposable
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    private TRequest? _first;
    private int _retriesLeft = LoginSession.MaxRetries;

    /// <summary>Makes the client log in again before its next call; null if it has no credentials.</summary>
    public Action? RejectLogin { get; init; }

    /// <summary>Begins the call again, if its only request is rejected for its login; null if it cannot.</summary>
    public Func<CancellationToken, Task<AsyncDuplexStreamingCall<OutgoingMessage, TResponse>>>? Reopen { get; init; }

    /// <summary>Sends the first message, if there is one, and waits for the response headers.</summary>
    /// <exception cref="EtcdException">The node could not be reached.</exception>
    public async Task StartAsync(TRequest? first, bool goesOn)
    {
        _first = first;
        if (first is not null)
        {
            // If this fails, the headers or the first read give the reason.
            await SendAsync(first, goesOn).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        try
        {
            await call.ResponseHeadersAsync.ConfigureAwait(false);
        }
        catch (RpcException exception)
        {
            throw Failure(exception);
        }
    }

    /// <summary>Sends a message. Waits while the node does not read.</summary>
    /// <exception cref="EtcdException">The call is over; <see cref="ReadAsync"/> reports how it ended.</exception>
    public async ValueTask WriteAsync(TRequest message)
    {
        try
        {
            await SendAsync(message, goesOn: true).ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is RpcException or InvalidOperationException or IOException or OperationCanceledException)
        {
            throw new EtcdException(GrpcStatusCode.Unavailable, "the call has ended", endpoint, false, exception);
        }
    }

    /// <summary>Tells the node that no more messages follow.</summary>
    public Task CompleteWritingAsync() => call.RequestStream.CompleteAsync();

    /// <summary>Returns the next response, or null if the node ended the call with OK.</summary>
    /// <exception cref="EtcdException">The call failed, or the client was disposed.</exception>
    /// <exception cref="OperationCanceledException">The token was canceled, which ends the call.</exception>
    public async ValueTask<TResponse?> ReadAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            var responses = call.ResponseStream;
            var hasNext = await responses.MoveNext(cancellationToken).ConfigureAwait(false);
            _first = null;
            _retriesLeft = 0;
            return hasNext ? responses.Current : null;
        }
        catch (RpcException exception)
            when (Reopen is not null && _retriesLeft > 0 && EtcdErrors.AsksForLogin(exception.Status.Detail))
        {
            _retriesLeft--;
            RejectLogin?.Invoke();
            call.Dispose();
            call = await Reopen(cancellationToken).ConfigureAwait(false);
            await StartAsync(_first, goesOn: false).WaitAsync(cancellationToken).ConfigureAwait(false);
            return await ReadAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (RpcException exception)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw Failure(exception);
        }
    }

    public void Dispose() => call.Dispose();

    private async Task SendAsync(TRequest message, bool goesOn)
    {
        await call.RequestStream.WriteAsync(new OutgoingMessage(message)).ConfigureAwait(false);
        if (!goesOn)
        {
            await CompleteWritingAsync().ConfigureAwait(false);
        }
    }

    private EtcdException Failure(RpcException exception) =>
        CallFailure.Of(exception, isPastDeadline: false, disposed.IsCancellationRequested).ToException(endpoint);
}
