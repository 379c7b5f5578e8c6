using System.Net.Sockets;
using System.Security.Authentication;
using Google.Protobuf;
using Grpc.Core;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Client;

/// <summary>Why a call failed, and what that means for a write that was sent.</summary>
/// <param name="Status">The node's status, or the one concluded by the client.</param>
/// <param name="IsRejection">Whether it is certain that the node did not execute the request.</param>
/// <param name="Cause">The underlying exception, if any.</param>
internal readonly record struct CallFailure(GrpcStatus Status, bool IsRejection, Exception? Cause)
{
    /// <summary>
    /// The detail of a TLS connection that was closed before its first response. In TLS 1.3 the client finishes its
    /// handshake before the node has judged its certificate, so this is the only sign of a rejection.
    /// </summary>
    public const string ClosedAfterHandshake = "the node closed the connection after the TLS handshake: "
        + "most likely the client certificate is missing or was rejected; the node's log says why";

    /// <summary>The words that mark an exception from before the node's first frame.</summary>
    public const string Http2Handshake = "HTTP/2 handshake";

    private const string ClosedAtOnce = "the connection was closed without a response: "
        + "this is not a node's client port, or the node is stopping or at its connection limit; "
        + "if the port speaks TLS, use https://";

    // RFC 9113, section 7.
    private const long InadequateSecurity = 12;
    private const long ProtocolError = 1;

    /// <summary>The failure of a call whose client was disposed.</summary>
    public static CallFailure Disposed(Exception cause) =>
        Local(GrpcStatusCode.Cancelled, "the client was disposed of", cause);

    /// <summary>Separates the statuses that a node sent from those that Grpc.Net.Client made itself.</summary>
    public static CallFailure Of(RpcException exception, bool isPastDeadline, bool isDisposed)
    {
        var (code, detail) = (exception.StatusCode, exception.Status.Detail);
        var cause = exception.Status.DebugException;
        return (code, cause) switch
        {
            _ when isDisposed && (cause is not null || code == StatusCode.Cancelled) => Disposed(exception),
            _ when (code == StatusCode.DeadlineExceeded && (cause is not null || detail.Length == 0))
                || (code == StatusCode.Cancelled && isPastDeadline)
                => Local(GrpcStatusCode.DeadlineExceeded, "no response before the deadline", exception),
            (_, OperationCanceledException) when cause.GetBaseException() is TimeoutException =>
                Local(GrpcStatusCode.Unavailable, "no connection in time", cause),
            (_, HttpRequestException or IOException or SocketException) and not (_, InvalidProtocolBufferException) =>
                new(new(GrpcStatusCode.Unavailable, ReasonOf(cause)), IsClearTextRejected(cause), cause),
            (_, not null) => Local(GrpcStatusCode.Internal, $"grpc: the response is invalid: {cause.Message}", cause),

            // Only their texts distinguish these two from a node's status. Both come after the request was executed.
            (StatusCode.ResourceExhausted, _) when Starts("Received message exceeds") => Local(
                GrpcStatusCode.ResourceExhausted, "grpc: received message larger than max (MaxResponseBytes)", null),
            (StatusCode.Cancelled, _) when Starts("No grpc-status") || Starts("Bad gRPC response") =>
                Local(GrpcStatusCode.Unknown, detail, null),
            _ => FromNode(
                new((GrpcStatusCode)code, detail) { Rule = exception.Trailers.GetValue(GrpcStatus.RuleHeader) }),
        };

        bool Starts(string text) => detail.StartsWith(text, StringComparison.Ordinal);
    }

    /// <summary>Whether a node's status rules out that it executed the request.</summary>
    public static bool Rejects(GrpcStatus status) => status.Code switch
    {
        GrpcStatusCode.InvalidArgument or GrpcStatusCode.NotFound or GrpcStatusCode.AlreadyExists
            or GrpcStatusCode.PermissionDenied or GrpcStatusCode.ResourceExhausted or GrpcStatusCode.FailedPrecondition
            or GrpcStatusCode.OutOfRange or GrpcStatusCode.Unimplemented or GrpcStatusCode.Unauthenticated => true,
        GrpcStatusCode.DataLoss => status == EtcdErrors.Corrupt,

        // "server stopped" is not among these: etcd also reports it for writes in flight.
        GrpcStatusCode.Unavailable =>
            status == EtcdErrors.NoLeader || status == EtcdErrors.Overloaded || status == EtcdErrors.TransferTimedOut
            || status.Message.EndsWith("Nothing was written.", StringComparison.Ordinal),
        _ => false,
    };

    /// <summary>Describes a failed connection.</summary>
    public static string ReasonOf(Exception failure) => failure.InnerException switch
    {
        _ when IsClearTextRejected(failure) => "the node speaks TLS there: use https://",
        _ when IsNotTls(failure) => "the node speaks clear text there: use http://",
        IOException cause => cause.Message,
        _ => failure.Message,
    };

    /// <summary>The cause of a call's failed connection.</summary>
    public static ConnectionProblem ProblemOf(EtcdException call) => call.InnerException switch
    {
        null => ConnectionProblem.Other,
        var cause when IsClearTextRejected(cause) => ConnectionProblem.NodeSpeaksTls,
        var cause when IsClosedBeforeResponse(cause) && call.Endpoint.Scheme == Uri.UriSchemeHttps =>
            ConnectionProblem.ClientCertificateRejected,
        var cause when IsNotTls(cause) => ConnectionProblem.NodeSpeaksClearText,
        var cause when Chain(cause).Any(e => e is AuthenticationException) => ConnectionProblem.NodeCertificateRejected,
        var cause => Chain(cause).OfType<SocketException>().FirstOrDefault()?.SocketErrorCode switch
        {
            SocketError.ConnectionRefused => ConnectionProblem.Refused,
            SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData => ConnectionProblem.UnknownHost,
            _ => ConnectionProblem.Other,
        },
    };

    /// <param name="endpoint">The node that was called.</param>
    /// <param name="isSentWrite">Whether the request is a write that may have reached the node.</param>
    public EtcdException ToException(Uri endpoint, bool isSentWrite = false) =>
        new(Status.Code, DetailFor(endpoint), endpoint, isSentWrite && !IsRejection, Cause) { Rule = Status.Rule };

    /// <summary>An exception and its causes.</summary>
    public static IEnumerable<Exception> Chain(Exception? failure)
    {
        for (; failure is not null; failure = failure.InnerException)
        {
            yield return failure;
        }
    }

    private string DetailFor(Uri endpoint)
    {
        if (ProxyStatus.In(Status.Message) is { } status)
        {
            return $"{Status.Message}, {ProxyStatus.Describe(status)}{TlsAdvice(endpoint)}{PortAdvice(endpoint)}";
        }

        if (!IsRejection && IsClosedBeforeResponse(Cause))
        {
            string closed = endpoint.Scheme == Uri.UriSchemeHttps ? ClosedAfterHandshake : ClosedAtOnce;
            return closed + PortAdvice(endpoint);
        }

        if (Chain(Cause).Any(e => e is HttpProtocolException { ErrorCode: ProtocolError }))
        {
            return Status.Message + TlsAdvice(endpoint) + PortAdvice(endpoint);
        }

        bool isConnectionFailure = Cause is not null
            && Status.Code is GrpcStatusCode.Unavailable or GrpcStatusCode.DeadlineExceeded or GrpcStatusCode.Internal;
        return isConnectionFailure ? Status.Message + PortAdvice(endpoint) : Status.Message;
    }

    // nginx responds to clear text on its TLS port in HTTP/1.1, and Traefik with status 404.
    private static string TlsAdvice(Uri endpoint) =>
        endpoint.Scheme == Uri.UriSchemeHttp ? "; if the port speaks TLS, use https://" : "";

    // Without a port, a URL has that of HTTP or HTTPS, which is right only behind a proxy.
    private static string PortAdvice(Uri endpoint) =>
        endpoint.IsDefaultPort && !endpoint.OriginalString.TrimEnd('/').EndsWith(
            $":{endpoint.Port}", StringComparison.Ordinal)
            ? $"; the endpoint has no port, so {endpoint.Port} was used, but a node's default port is 2379"
            : "";

    private static CallFailure Local(GrpcStatusCode code, string detail, Exception? cause) =>
        new(new GrpcStatus(code, detail), IsRejection: false, cause);

    private static CallFailure FromNode(GrpcStatus status) => new(status, Rejects(status), Cause: null);

    // Only its text distinguishes .NET's exception for a connection without the server's first HTTP/2 frame from
    // others.
    private static bool IsClosedBeforeResponse(Exception? failure) =>
        Chain(failure).Any(e => e.Message.Contains(Http2Handshake, StringComparison.Ordinal));

    // The peer's bytes were not TLS. .NET has no other sign of it.
    private static bool IsNotTls(Exception failure) =>
        failure.InnerException?.Message.Contains("frame size", StringComparison.Ordinal) == true;

    // A TLS port closes a clear-text connection this way, without reading the request.
    private static bool IsClearTextRejected(Exception failure) =>
        failure.InnerException is HttpProtocolException { ErrorCode: InadequateSecurity };
}
