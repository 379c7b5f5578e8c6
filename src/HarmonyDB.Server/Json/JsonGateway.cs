using System.Buffers;
using System.Text.Json;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using HarmonyDB.Server.WebConsole;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebSockets;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace HarmonyDB.Server.Json;

/// <summary>
/// etcd's API for clients without gRPC: each method is a POST of JSON to a path of its own, over HTTP/1.1 or HTTP/2.
/// </summary>
internal sealed class JsonGateway
{
    public const string ContentType = "application/json";

    private const string MetadataPrefix = "Grpc-Metadata-";

    private static readonly GrpcStatus NotFound = new(GrpcStatusCode.NotFound, "Not Found");
    private static readonly GrpcStatus OnlyPost = new(GrpcStatusCode.Unimplemented, "Method Not Allowed");
    private static readonly GrpcStatus Browser = new(
        GrpcStatusCode.PermissionDenied, "requests from web pages are rejected, except from this node's own console");

    private readonly RpcInvoker _invoker;
    private readonly BrowserPolicy _browsers;
    private readonly WebSocketMiddleware _webSockets;

    public JsonGateway(RpcInvoker invoker, BrowserPolicy browsers)
    {
        _invoker = invoker;
        _browsers = browsers;
        _webSockets = new(RouteAsync, Options.Create(new WebSocketOptions()), NullLoggerFactory.Instance);
    }

    /// <summary>Whether a path belongs to the gateway.</summary>
    public static bool IsUnderPrefix(string path) => JsonRoute.IsUnderPrefix(path);

    /// <summary>
    /// Serves a request to such a path. The content type does not matter, as in etcd: tools send JSON under any.
    /// </summary>
    public Task HandleAsync(HttpContext http) =>
        HttpMethods.IsPost(http.Request.Method) ? RouteAsync(http) : _webSockets.Invoke(http);

    private async Task RouteAsync(HttpContext http)
    {
        if (JsonRoute.Find(http.Request.Path.Value ?? "") is not { } method)
        {
            await RefuseAsync(http, StatusCodes.Status404NotFound, NotFound);
            return;
        }

        var isStreaming = _invoker.Methods.IsStreaming(method);
        var isPost = HttpMethods.IsPost(http.Request.Method);
        if (!isPost && !(isStreaming && http.WebSockets.IsWebSocketRequest))
        {
            http.Response.Headers.Allow = HttpMethods.Post;
            await RefuseAsync(http, StatusCodes.Status405MethodNotAllowed, OnlyPost);
            return;
        }

        if (!_browsers.Allows(http.Request))
        {
            await RefuseAsync(http, StatusCodes.Status403Forbidden, Browser);
            return;
        }

        await (isPost
            ? _invoker.RespondAsync(new JsonCall(http, isStreaming, BodyBytesMax, _invoker.Arriving), method)
            : WebSocketCall.ServeAsync(http, _invoker, method, BodyBytesMax));
    }

    /// <summary>A request header, also under the name that etcd's gateway uses for it.</summary>
    public static string? Header(HttpContext http, string name) =>
        http.Request.Headers.TryGetValue(name, out var values)
        || http.Request.Headers.TryGetValue(MetadataPrefix + name, out values)
            ? values.ToString()
            : null;

    /// <summary>Reports a call's failure to the caller.</summary>
    public static async ValueTask EndAsync(HttpContext http, GrpcStatus status)
    {
        if (status.Code == GrpcStatusCode.Ok)
        {
            return;
        }

        if (!http.Response.HasStarted)
        {
            await RefuseAsync(http, HttpStatusOf(status.Code), status);
        }
        else if (status.Code != GrpcStatusCode.Cancelled)
        {
            await EndStreamAsync(http, status);
        }
    }

    /// <summary>Writes a line of a stream, an object with one property, as one HTTP/1.1 chunk.</summary>
    /// <remarks>Clients such as etcd3gw parse each chunk by itself. Kestrel makes a chunk of each buffer.</remarks>
    /// <returns>The length of the line, in bytes.</returns>
    public static int WriteLine(HttpContext http, string name, Action<Utf8JsonWriter> writeValue)
    {
        ArrayBufferWriter<byte> line = ToObject(name, writeValue);
        line.Write("\n"u8);
        line.WrittenSpan.CopyTo(http.Response.BodyWriter.GetSpan(line.WrittenCount));
        http.Response.BodyWriter.Advance(line.WrittenCount);
        return line.WrittenCount;
    }

    /// <summary>An object with one property, which is how a stream wraps each response and its failure.</summary>
    public static ArrayBufferWriter<byte> ToObject(string name, Action<Utf8JsonWriter> writeValue)
    {
        var text = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(text, ProtoJson.WriterOptions);
        json.WriteStartObject();
        json.WritePropertyName(name);
        writeValue(json);
        json.WriteEndObject();
        json.Flush();
        return text;
    }

    /// <summary>Writes the failure that ends a stream.</summary>
    public static void WriteFailure(Utf8JsonWriter json, GrpcStatus status)
    {
        var httpStatus = HttpStatusOf(status.Code);
        json.WriteStartObject();
        json.WriteNumber("grpc_code", (int)status.Code);
        json.WriteNumber("http_code", httpStatus);
        json.WriteString("message", status.Message);
        json.WriteString("http_status", ReasonPhrases.GetReasonPhrase(httpStatus));
        json.WriteEndObject();
    }

    // Base64 adds a third to the bytes, and names and numbers are text.
    private long BodyBytesMax => 2 * _invoker.MessageBytesMax;

    /// <summary>The mapping of etcd's gateway.</summary>
    internal static int HttpStatusOf(GrpcStatusCode code) => code switch
    {
        GrpcStatusCode.Ok => StatusCodes.Status200OK,
        GrpcStatusCode.Cancelled => StatusCodes.Status408RequestTimeout,
        GrpcStatusCode.InvalidArgument or GrpcStatusCode.FailedPrecondition or GrpcStatusCode.OutOfRange =>
            StatusCodes.Status400BadRequest,
        GrpcStatusCode.DeadlineExceeded => StatusCodes.Status504GatewayTimeout,
        GrpcStatusCode.NotFound => StatusCodes.Status404NotFound,
        GrpcStatusCode.AlreadyExists or GrpcStatusCode.Aborted => StatusCodes.Status409Conflict,
        GrpcStatusCode.PermissionDenied => StatusCodes.Status403Forbidden,
        GrpcStatusCode.Unauthenticated => StatusCodes.Status401Unauthorized,
        GrpcStatusCode.ResourceExhausted => StatusCodes.Status429TooManyRequests,
        GrpcStatusCode.Unimplemented => StatusCodes.Status501NotImplemented,
        GrpcStatusCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status500InternalServerError,
    };

    private static async Task RefuseAsync(HttpContext http, int httpStatus, GrpcStatus status)
    {
        http.Response.StatusCode = httpStatus;
        http.Response.ContentType = ContentType;
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, ProtoJson.WriterOptions))
        {
            json.WriteStartObject();
            json.WriteString("error", status.Message);
            json.WriteNumber("code", (int)status.Code);
            json.WriteString("message", status.Message);
            json.WriteEndObject();
        }

        http.Response.ContentLength = body.WrittenCount;
        await http.Response.BodyWriter.WriteAsync(body.WrittenMemory, http.RequestAborted);
    }

    // The HTTP status has been sent already, so the last line reports the outcome.
    private static async Task EndStreamAsync(HttpContext http, GrpcStatus status)
    {
        WriteLine(http, "error", json => WriteFailure(json, status));
        await http.Response.BodyWriter.FlushAsync(http.RequestAborted);
    }
}
