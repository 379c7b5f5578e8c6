using HarmonyDB.Server.Rpc;
using Microsoft.AspNetCore.Http;

namespace HarmonyDB.Server.Grpc;

/// <summary>
/// Dispatches a gRPC call from its HTTP request to its method, and writes the outcome to the trailers.
/// </summary>
internal sealed class GrpcDispatcher
{
    public const string ContentType = "application/grpc";

    private readonly RpcInvoker _invoker;

    public GrpcDispatcher(RpcInvoker invoker)
    {
        _invoker = invoker;
    }

    /// <summary>Whether a content type is that of gRPC with protobuf messages.</summary>
    public static bool IsGrpc(string? contentType)
    {
        if (contentType == ContentType)
        {
            return true;
        }

        var mediaType = contentType?.Split(';', 2)[0].Trim();
        return string.Equals(mediaType, ContentType, StringComparison.OrdinalIgnoreCase)
            || string.Equals(mediaType, ContentType + "+proto", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Serves a POST over HTTP/2 with gRPC's content type.</summary>
    public Task HandleAsync(HttpContext http)
    {
        http.Response.ContentType = ContentType;
        var call = new GrpcCall(http, _invoker.MessageBytesMax, _invoker.Arriving, _invoker.Metrics);
        return _invoker.RespondAsync(call, http.Request.Path.Value ?? "");
    }
}
