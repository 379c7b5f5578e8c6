using System.Diagnostics;
using HarmonyDB.Server.Connections;
using static HarmonyDB.Server.Metrics.PrometheusText;

namespace HarmonyDB.Server.Metrics;

/// <summary>The <c>process_*</c> metrics that Prometheus' client libraries export.</summary>
internal static class ProcessMetrics
{
    public static void Write(PrometheusText text)
    {
        using var process = Process.GetCurrentProcess();
        double started = (process.StartTime.ToUniversalTime() - DateTime.UnixEpoch).TotalSeconds;
        text.Single("process_start_time_seconds", Gauge, "Start time since the Unix epoch.", Math.Round(started));
        text.Single("process_cpu_seconds_total", Counter, "CPU time.", Environment.CpuUsage.TotalTime.TotalSeconds);
        text.Single("process_resident_memory_bytes", Gauge, "Resident memory.", Environment.WorkingSet);
        if (OpenFileLimit.Read() is { } limit)
        {
            text.Single("process_open_fds", Gauge, "Open file descriptors.", process.HandleCount);
            text.Single("process_max_fds", Gauge, "The limit of open file descriptors.", limit);
        }
    }
}
