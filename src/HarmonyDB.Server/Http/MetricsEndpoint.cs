using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Server.Metrics;
using HarmonyDB.Server.Rpc;
using Microsoft.AspNetCore.Http;

namespace HarmonyDB.Server.Http;

/// <summary><c>GET /metrics</c>: HarmonyDB's metrics, and those that monitoring built for etcd reads.</summary>
internal sealed class MetricsEndpoint(IHarmonyDb database, RpcMetrics calls)
{
    private readonly MeterCollector _collector = MeterCollector.Start();

    public Task HandleAsync(HttpContext http)
    {
        var text = new PrometheusText();
        IReadOnlyList<MeterSeries> all = _collector.Collect();
        MeterSeries.WriteFamilies(text, all);
        if (database is HarmonyDb node)
        {
            EtcdMetrics.Write(text, all, node.Settings.Name, node.Settings.All.DatabaseName);
        }

        calls.Write(text);
        ProcessMetrics.Write(text);

        byte[] bytes = Encoding.UTF8.GetBytes(text.ToString());
        http.Response.ContentType = PrometheusText.ContentType;
        http.Response.ContentLength = bytes.Length;
        return http.Response.Body.WriteAsync(bytes, 0, bytes.Length, http.RequestAborted);
    }
}
