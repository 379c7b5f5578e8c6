using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Server.Metrics;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>The metrics that a node reports.</summary>
public sealed class MetricsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-metrics-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Histogram_HasItsOwnBucketsBesideEtcds_ExceptUnderEtcdsName()
    {
        using var meter = new Meter("buckets");
        var series = new MeterSeries(meter.CreateLongDuration("work", "Work."), "", []);
        var text = new PrometheusText();
        series.Record(0.1);
        series.Record(3000);

        series.Write(text, series.Name, "");
        series.Write(text, "etcd", "");

        string[] lines = $"{text}".Split('\n');
        Assert.Contains("work_seconds_bucket{le=\"0.128\"} 1", lines);
        Assert.Contains("work_seconds_bucket{le=\"1800\"} 1", lines);
        Assert.Contains("work_seconds_bucket{le=\"3600\"} 2", lines);
        Assert.Contains("etcd_bucket{le=\"0.128\"} 1", lines);
        Assert.Equal(17, lines.Count(line => line.StartsWith("etcd_bucket", StringComparison.Ordinal)));
    }

    [Fact(Timeout = 60_000)]
    public async Task Metrics_OfANode_AreServedAsTextAndAllDocumented()
    {
        var ports = FreePorts.Take(2);
        await using var node = await HarmonyNode.StartAsync(ConfigurationFactory.ParseString($$"""
            harmony {
              name = metered
              data-dir = {{HoconPath.Quote(Path.Combine(_folder, "data"))}}
              cluster.members = [
                {
                  name = metered
                  raft-address = "127.0.0.1:{{ports[0]}}"
                  client-urls = ["http://127.0.0.1:{{ports[1]}}"]
                }
              ]
              log.segment-bytes = 4MiB, limits.request-timeout = 30s
            }
            akka { loglevel = WARNING, stdout-loglevel = OFF }
            """));
        using var http = new HttpClient { BaseAddress = node.ClientEndpoint };
        await http.GetStringAsync("/metrics");
        await node.Database.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        var lines = (await http.GetStringAsync("/metrics")).Split('\n');
        Assert.Contains("harmonydb_raft_is_leader{node=\"metered\"} 1", lines);
        Assert.Contains("harmonydb_revision{node=\"metered\"} 2", lines);
        Assert.Contains("# TYPE harmonydb_log_flush_duration_seconds histogram", lines);
        Assert.Contains("# TYPE harmonydb_raft_leader_changes_total counter", lines);
        Assert.DoesNotContain("harmonydb_store_apply_duration_seconds_count 0", lines);

        // What was counted at the start counts, too, though nothing has read the metrics yet.
        Assert.Contains(
            lines, l => l.StartsWith("harmonydb_damage_quarantined_total{part=\"store\"} ", StringComparison.Ordinal));
        Assert.Contains(lines, l => l.StartsWith("harmonydb_log_cut_bytes_total ", StringComparison.Ordinal));
        Assert.Contains(
            lines, l => l.StartsWith("harmonydb_store_apply_duration_seconds_count ", StringComparison.Ordinal));

        var documented = File.ReadAllText(Path.Combine(FindRoot(), "docs", "reference", "metrics-and-events.md"));
        var names = new ConcurrentBag<string>(); // Other tests' nodes add theirs, on their own threads.
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, _) =>
            {
                if (instrument.Meter.Name == "HarmonyDB")
                {
                    names.Add(instrument.Name);
                }
            },
        };
        listener.Start();
        Assert.NotEmpty(names);
        Assert.DoesNotContain(names, name => !documented.Contains($"`{name}`", StringComparison.Ordinal));
    }

    [Fact]
    public void Counter_OfSeconds_AddsUpFractions()
    {
        using var meter = new Meter(nameof(MetricsTests));
        var series = new MeterSeries(meter.CreateCounter<double>("held", "s"), "", []);
        var text = new PrometheusText();

        series.Record(0.25);
        series.Record(0.5);
        MeterSeries.WriteFamilies(text, [series]);

        Assert.Contains("held_seconds_total counter\nheld_seconds_total 0.75\n", $"{text}", StringComparison.Ordinal);
    }

    private static string FindRoot()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "HarmonyDB.sln")))
        {
            folder = Path.GetDirectoryName(folder)
                ?? throw new InvalidOperationException($"{AppContext.BaseDirectory} is not in the repository.");
        }

        return folder;
    }
}
