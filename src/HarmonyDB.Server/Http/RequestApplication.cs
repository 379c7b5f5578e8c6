using HarmonyDB.Server.Connections;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Json;
using HarmonyDB.Server.Rpc;
using HarmonyDB.Server.WebConsole;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace HarmonyDB.Server.Http;

/// <summary>
/// Routes each of Kestrel's requests: to gRPC by its content type, to the JSON gateway by its path, and otherwise to
/// the plain HTTP endpoints.
/// </summary>
internal sealed class RequestApplication : IHttpApplication<HttpContext>
{
    private readonly RpcMethodTable _methods;
    private readonly GrpcDispatcher _grpc;
    private readonly JsonGateway _gateway;
    private readonly HttpEndpoints _endpoints;
    private readonly ConsoleFiles _console;

    public RequestApplication(RpcInvoker invoker, HttpEndpoints endpoints, BrowserPolicy browsers)
    {
        _methods = invoker.Methods;
        _grpc = new GrpcDispatcher(invoker);
        _gateway = new JsonGateway(invoker, browsers);
        _console = new ConsoleFiles(browsers);
        _endpoints = endpoints;
    }

    public HttpContext CreateContext(IFeatureCollection contextFeatures)
    {
        // Kestrel reuses a stream for later requests, and keeps its context for that.
        if (contextFeatures is not IHostContextContainer<HttpContext> stream)
        {
            return new DefaultHttpContext(contextFeatures);
        }

        if (stream.HostContext is DefaultHttpContext used)
        {
            ReusedStreams.Begin(contextFeatures);
            used.Initialize(contextFeatures);
            return used;
        }

        return stream.HostContext = new DefaultHttpContext(contextFeatures);
    }

    public Task ProcessRequestAsync(HttpContext context)
    {
        if (context.Features.Get<Listener>() is { IsForMetrics: true })
        {
            return _endpoints.HandleMonitoringAsync(context);
        }

        var isGrpc = GrpcDispatcher.IsGrpc(context.Request.ContentType);
        if (!isGrpc && JsonGateway.IsUnderPrefix(context.Request.Path.Value ?? ""))
        {
            return _gateway.HandleAsync(context);
        }

        if (!isGrpc && !_methods.IsDeclared(context.Request.Path.Value ?? ""))
        {
            return ConsoleFiles.Serves(context.Request)
                ? _console.HandleAsync(context)
                : _endpoints.HandleAsync(context);
        }

        if (!isGrpc)
        {
            return HttpEndpoints.RefuseGrpcAsync(
                context,
                StatusCodes.Status415UnsupportedMediaType,
                $"this path takes the content type {GrpcDispatcher.ContentType}");
        }

        if (!HttpProtocol.IsHttp2(context.Request.Protocol))
        {
            return HttpEndpoints.RefuseGrpcAsync(context, StatusCodes.Status426UpgradeRequired, "gRPC needs HTTP/2");
        }

        if (!HttpMethods.IsPost(context.Request.Method))
        {
            context.Response.Headers.Allow = HttpMethods.Post;
            return HttpEndpoints.RefuseGrpcAsync(
                context, StatusCodes.Status405MethodNotAllowed, "gRPC calls are POST requests");
        }

        return _grpc.HandleAsync(context);
    }

    public void DisposeContext(HttpContext context, Exception? exception)
    {
        // Releases the request's state. The stream's next request reinitializes the context, so it must not be held
        // beyond its own request.
        ((DefaultHttpContext)context).Uninitialize();
    }
}
