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
        foreach (IGrouping<string, MeterSeries> family in all.GroupBy(series => series.Name))
        {
            text.Family(family.Key, family.First().Type, family.First().Instrument.Description);
            foreach (MeterSeries series in family.DistinctBy(series => series.Labels))
            {
                series.Write(text, series.Name, series.Labels);
            }
        }

        if (database is HarmonyDb node)
        {
            EtcdMetrics.Write(text, all, node.Settings.Name, node.Settings.DatabaseName);
        }

        calls.Write(text);
        ProcessMetrics.Write(text);

        byte[] bytes = Encoding.UTF8.GetBytes(text.ToString());
        http.Response.ContentType = PrometheusText.ContentType;
        http.Response.ContentLength = bytes.Length;
        return http.Response.Body.WriteAsync(bytes, 0, bytes.Length, http.RequestAborted);
    }
}
