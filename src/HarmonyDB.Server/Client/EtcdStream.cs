using System.Net.Sockets;
using Google.Protobuf;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;

namespace HarmonyDB.Server.Client;

/// <summary>A call to one node that lasts: messages out, messages in, a status at the end. None of those calls writes what must not be written twice.</summary>
/// <remarks>One task may write while another reads. Disposing it ends the call, which the node sees as cancelled.</remarks>
internal sealed class EtcdStream<TRequest, TResponse> : IDisposable
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    private readonly HttpRequestMessage _message;
    private readonly RequestPipeContent _requests;
    private readonly HttpResponseMessage _response;
    private readonly GrpcMessageReader _answers;
    private readonly MessageParser<TResponse> _parser;
    private readonly CancellationToken _disposed;

    public EtcdStream(
        Uri endpoint,
        HttpRequestMessage message,
        RequestPipeContent requests,
        HttpResponseMessage response,
        GrpcMessageReader answers,
        MessageParser<TResponse> parser,
        CancellationToken disposed)
    {
        Endpoint = endpoint;
        _message = message;
        _requests = requests;
        _response = response;
        _answers = answers;
        _parser = parser;
        _disposed = disposed;
    }

    /// <summary>The node.</summary>
    public Uri Endpoint { get; }

    /// <summary>Sends a message.</summary>
    /// <returns>Once it is on its way; a node that does not read makes this wait.</returns>
    /// <exception cref="EtcdException">The call is over; reading tells how it ended.</exception>
    public async ValueTask WriteAsync(TRequest message, CancellationToken cancellationToken = default)
    {
        if (!await _requests.WriteAsync(message, cancellationToken))
        {
            throw new EtcdException(GrpcStatusCode.Unavailable, "the call is over", Endpoint, mayHaveHappened: false);
        }
    }

    /// <summary>Says that no message follows.</summary>
    public void CompleteWriting() => _requests.Complete();

    /// <summary>The next answer, or null when the node ended the call with OK.</summary>
    /// <exception cref="EtcdException">The call ended with another status, its connection broke, or the client was disposed of.</exception>
    public async ValueTask<TResponse?> ReadAsync(CancellationToken cancellationToken = default)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _disposed);
        try
        {
            if (await _answers.ReadAsync(_parser, either.Token) is { } answer)
            {
                return answer;
            }

            var status = GrpcHttp.StatusOf(_response);
            return status.Code == GrpcStatusCode.Ok
                ? null
                : throw new EtcdException(status.Code, status.Message, Endpoint, mayHaveHappened: false);
        }
        catch (Exception exception) when (exception is not EtcdException && _disposed.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw StreamingCaller.ClientDisposed(Endpoint, exception);
        }
        catch (GrpcStatusException exception)
        {
            throw new EtcdException(exception.Status.Code, exception.Status.Message, Endpoint, mayHaveHappened: false, exception);
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException or SocketException)
        {
            throw new EtcdException(GrpcStatusCode.Unavailable, exception.Message, Endpoint, mayHaveHappened: false, exception);
        }
    }

    public void Dispose()
    {
        // The answer first: it resets the stream, so that the node does not take the end of the messages for the caller's good-bye.
        _response.Dispose();
        _requests.Complete();
        _message.Dispose();
    }
}
