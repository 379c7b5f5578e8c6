using System.Text;
using System.Text.Json.Nodes;
using HarmonyDB.Client;
using HarmonyDB.Server.Rpc;
using HarmonyDB.Server.Services;
using Microsoft.AspNetCore.Http;

namespace HarmonyDB.Server.Http;

/// <summary>
/// The plain GET endpoints for browsers, probes and load balancers: <c>/health</c>, <c>/livez</c>, <c>/readyz</c> and
/// <c>/version</c>, with etcd's responses.
/// </summary>
internal sealed class HttpEndpoints
{
    private readonly HealthChecks _checks;
    private readonly MetricsEndpoint _metrics;
    private readonly HarmonyDb? _node;
    private readonly CallGate? _gate;

    public HttpEndpoints(IHarmonyDb database, TimeSpan healthTimeout, RpcMetrics calls, CallGate? gate)
    {
        _gate = gate;
        _node = database as HarmonyDb;
        _metrics = new MetricsEndpoint(database, calls);
        _checks = new HealthChecks(_node?.WithoutSession ?? database, healthTimeout);
    }

    public Task HandleAsync(HttpContext http)
    {
        var path = http.Request.Path.Value ?? "";
        Func<HttpContext, Task>? endpoint = path switch
        {
            "/health" => HealthAsync,
            "/version" => VersionAsync,
            "/metrics" => _metrics.HandleAsync,
            _ =>
                HealthChecks.Of(path) is { Count: > 0 } checks ? context => _checks.HandleAsync(context, checks) : null,
        };
        if (endpoint is null)
        {
            return WriteAsync(http, StatusCodes.Status404NotFound, new JsonObject { ["error"] = "not found" });
        }

        if (!HttpMethods.IsGet(http.Request.Method))
        {
            http.Response.Headers.Allow = HttpMethods.Get;
            return WriteAsync(http, StatusCodes.Status405MethodNotAllowed, new JsonObject { ["error"] = "only GET" });
        }

        return endpoint(http);
    }

    /// <summary>Serves a request to a metrics listener, where no other endpoint must be reachable.</summary>
    public Task HandleMonitoringAsync(HttpContext http) =>
        (http.Request.Path.Value ?? "") is var path
        && (path is "/metrics" or "/health" or "/version" || HealthChecks.Of(path).Count > 0)
            ? HandleAsync(http)
            : WriteAsync(http, StatusCodes.Status404NotFound, new JsonObject { ["error"] = "not found" });

    /// <summary>Rejects a gRPC request that arrived over a protocol that cannot carry gRPC.</summary>
    public static Task RefuseGrpcAsync(HttpContext http, int statusCode, string reason)
        => WriteAsync(http, statusCode, new JsonObject { ["error"] = reason });

    /// <summary>
    /// Healthy means that no alarm is raised and this node can serve a linearizable read; with
    /// <c>?serializable=true</c>, a local one. <c>?exclude=</c> names alarms to ignore.
    /// </summary>
    private async Task HealthAsync(HttpContext http)
    {
        var isLocal = http.Request.Query["serializable"] == "true";

        // The local form is a liveness probe. A corrupt member rebuilds itself, and restarts would only delay that.
        string?[] excluded = [.. http.Request.Query["exclude"], isLocal ? "CORRUPT" : null];
        var reason = await _checks.FindAlarmAsync(excluded, http.RequestAborted)
            ?? await _checks.WhyNotReadableAsync(isLocal, http.RequestAborted);
        var body = new JsonObject { ["health"] = reason is null ? "true" : "false", ["reason"] = reason ?? "" };

        // The node serves all that does not need the damaged page, so that fails no probe.
        if (_node?.View.Damage is { } damage)
        {
            body["damage"] = damage;
        }

        // All members share the archive, so a probe that failed with it would take them all out of service.
        if (_node?.Archive is { Problem: { } problem })
        {
            string text = _node.View.AwaitsArchive ? _node.Readiness.IfNotReadable.Text ?? problem : problem;
            body["archive"] = ArchiveDisclosure.Filter(text, _node, () => _gate?.PassesLogin(http) == true);
        }

        await WriteAsync(
            http, reason is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable, body);
    }

    private static Task VersionAsync(HttpContext http)
        => WriteAsync(http, StatusCodes.Status200OK, new JsonObject
        {
            ["etcdserver"] = ApiVersion.Etcd,
            ["etcdcluster"] = ApiVersion.EtcdCluster,
            ["harmonydb"] = ApiVersion.HarmonyDb,
        });

    private static Task WriteAsync(HttpContext http, int statusCode, JsonObject body)
    {
        var bytes = Encoding.UTF8.GetBytes(body.ToJsonString());
        http.Response.StatusCode = statusCode;
        http.Response.ContentType = "application/json";
        http.Response.ContentLength = bytes.Length;
        return http.Response.Body.WriteAsync(bytes, 0, bytes.Length, http.RequestAborted);
    }
}
