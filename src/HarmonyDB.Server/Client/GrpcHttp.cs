using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Services;

namespace HarmonyDB.Server.Client;

/// <summary>What every gRPC call is over HTTP: the request that begins it, and how it ended or why there was no connection.</summary>
internal static class GrpcHttp
{
    // Of HTTP/2 (RFC 9113, section 7).
    private const long InadequateSecurity = 12;

    /// <summary>The request that begins a call.</summary>
    /// <param name="endpoint">The node.</param>
    /// <param name="path"><c>/package.Service/Method</c>.</param>
    /// <param name="content">The messages.</param>
    /// <param name="needsLeader">Whether a node that knows no leader is to refuse the call at once instead of waiting for one.</param>
    public static HttpRequestMessage CreateRequest(Uri endpoint, string path, HttpContent content, bool needsLeader)
    {
        var message = new HttpRequestMessage(HttpMethod.Post, new Uri(endpoint, path))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = content,
        };
        message.Content.Headers.ContentType = new MediaTypeHeaderValue(GrpcDispatcher.ContentType);
        message.Headers.TE.Add(new TransferCodingWithQualityHeaderValue("trailers"));
        if (needsLeader)
        {
            message.Headers.Add(LeaderRequirement.Header, LeaderRequirement.IsWanted);
        }

        return message;
    }

    /// <summary>Why a connection failed.</summary>
    public static string ReasonOf(Exception failure) => failure.InnerException switch
    {
        _ when IsClearTextRefused(failure) => "the node speaks TLS there: use https://",

        // What came was no TLS. .NET has no other sign of it.
        { } cause when cause.Message.Contains("frame size", StringComparison.Ordinal) => "the node speaks clear text there: use http://",

        // What is above it says no more than that something failed.
        IOException cause => cause.Message,
        _ => failure.Message,
    };

    /// <summary>How a call ended: by its trailers, or what follows from the HTTP status.</summary>
    public static GrpcStatus StatusOf(HttpResponseMessage response)
    {
        // An answer without a body may carry its status among the headers.
        var code = Find(response.TrailingHeaders, GrpcStatus.CodeHeader) ?? Find(response.Headers, GrpcStatus.CodeHeader);
        var text = Find(response.TrailingHeaders, GrpcStatus.MessageHeader) ?? Find(response.Headers, GrpcStatus.MessageHeader) ?? "";
        if (int.TryParse(code, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && Enum.IsDefined((GrpcStatusCode)number))
        {
            return new GrpcStatus((GrpcStatusCode)number, PercentEncoding.Decode(text));
        }

        // Not a gRPC server, or something in between answered: the mapping of HTTP statuses is the gRPC protocol's.
        var concluded = response.StatusCode switch
        {
            HttpStatusCode.BadRequest => GrpcStatusCode.Internal,
            HttpStatusCode.Unauthorized => GrpcStatusCode.Unauthenticated,
            HttpStatusCode.Forbidden => GrpcStatusCode.PermissionDenied,
            HttpStatusCode.NotFound => GrpcStatusCode.Unimplemented,
            HttpStatusCode.TooManyRequests or HttpStatusCode.BadGateway or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout
                => GrpcStatusCode.Unavailable,
            _ => GrpcStatusCode.Unknown,
        };
        return new GrpcStatus(concluded, $"the answer has no gRPC status (HTTP {(int)response.StatusCode})");
    }

    /// <summary>Whether the node closed the connection because it speaks TLS: it has read nothing of the call.</summary>
    public static bool IsClearTextRefused(Exception failure) => failure.InnerException is HttpProtocolException { ErrorCode: InadequateSecurity };

    private static string? Find(HttpHeaders headers, string name) => headers.TryGetValues(name, out var values) ? values.FirstOrDefault() : null;
}
