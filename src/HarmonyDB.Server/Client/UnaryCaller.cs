using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using HarmonyDB.Server.Services;

namespace HarmonyDB.Server.Client;

/// <summary>Makes one call to one node: message out, message and status in.</summary>
internal sealed class UnaryCaller
{
    private readonly HttpClient _http;
    private readonly int _responseBytesMax;

    public UnaryCaller(HttpClient http, int responseBytesMax)
    {
        _http = http;
        _responseBytesMax = responseBytesMax;
    }

    /// <param name="endpoint">The node.</param>
    /// <param name="path"><c>/package.Service/Method</c>.</param>
    /// <param name="request">What to send.</param>
    /// <param name="parser">Reads the answer.</param>
    /// <param name="isWrite">Whether the call changes the database, so that its failure may leave the outcome open.</param>
    /// <param name="deadline">Until when; told to the node, too.</param>
    /// <param name="needsLeader">Whether a node that knows no leader is to refuse it at once instead of waiting for one.</param>
    /// <exception cref="EtcdException">The call failed.</exception>
    /// <exception cref="OperationCanceledException">The caller cancelled, and not the deadline.</exception>
    public async Task<TResponse> CallAsync<TResponse>(
        Uri endpoint, string path, IMessage request, MessageParser<TResponse> parser, bool isWrite, CallDeadline deadline, bool needsLeader = false)
        where TResponse : class, IMessage<TResponse>
    {
        var content = RequestContent.Of(request);
        try
        {
            using var message = GrpcHttp.CreateRequest(endpoint, path, content, needsLeader);
            message.Headers.Add(GrpcTimeout.Header, GrpcTimeout.Format(deadline.Remaining));
            using var response = await _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, deadline.Token);
            var answer = response.StatusCode == HttpStatusCode.OK ? await ReadAsync(response, parser, deadline.Token) : null;
            var status = GrpcHttp.StatusOf(response);
            if (status.Code != GrpcStatusCode.Ok)
            {
                throw new EtcdException(status.Code, status.Message, endpoint, isWrite && MayHaveHappened(status));
            }

            return answer ?? throw new EtcdException(GrpcStatusCode.Internal, "the node answered without a message", endpoint, isWrite);
        }
        catch (GrpcStatusException exception)
        {
            throw new EtcdException(exception.Status.Code, exception.Status.Message, endpoint, isWrite, exception);
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException or SocketException)
        {
            // A peer that dies right after it took the connection is a bare SocketException.
            throw new EtcdException(GrpcStatusCode.Unavailable, GrpcHttp.ReasonOf(exception), endpoint, isWrite && content.IsSent && !GrpcHttp.IsClearTextRefused(exception), exception);
        }
        catch (OperationCanceledException exception) when (!deadline.IsCancelledByCaller)
        {
            // The handler's own timeout is that of connecting.
            var (code, detail) = deadline.IsOver ? (GrpcStatusCode.DeadlineExceeded, "no answer before the deadline")
                : exception.InnerException is TimeoutException ? (GrpcStatusCode.Unavailable, "no connection in time")
                : (GrpcStatusCode.Cancelled, "the client was disposed of");
            throw new EtcdException(code, detail, endpoint, isWrite && content.IsSent, exception);
        }
    }

    private async Task<TResponse?> ReadAsync<TResponse>(HttpResponseMessage response, MessageParser<TResponse> parser, CancellationToken cancellationToken)
        where TResponse : class, IMessage<TResponse>
    {
        var body = PipeReader.Create(await response.Content.ReadAsStreamAsync(cancellationToken));
        var reader = new GrpcMessageReader(body, _responseBytesMax);
        var answer = await reader.ReadAsync(parser, cancellationToken);
        if (answer is not null && await reader.ReadAsync(parser, cancellationToken) is not null)
        {
            throw new GrpcStatusException(GrpcStatusCode.Internal, "grpc: the answer has more than one message");
        }

        await body.CompleteAsync();
        return answer;
    }

    private static bool MayHaveHappened(GrpcStatus status) => status.Code switch
    {
        GrpcStatusCode.InvalidArgument or GrpcStatusCode.NotFound or GrpcStatusCode.AlreadyExists or GrpcStatusCode.PermissionDenied
            or GrpcStatusCode.ResourceExhausted or GrpcStatusCode.FailedPrecondition or GrpcStatusCode.OutOfRange
            or GrpcStatusCode.Unimplemented or GrpcStatusCode.Unauthenticated => false,

        // An alarm forbids writes: every member refuses them alike.
        GrpcStatusCode.DataLoss => status.Message != EtcdErrors.Corrupt.Message,

        // These are never said of a write that was handed on. That the server stopped is: HarmonyDB says it only where nothing was written, etcd also of what was under way.
        GrpcStatusCode.Unavailable => status.Message != EtcdErrors.NoLeader.Message && status.Message != EtcdErrors.TransferTimedOut.Message,
        _ => true,
    };
}
