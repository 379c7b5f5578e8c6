using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>The metrics that etcd's dashboard and alert rules read, from a cluster of two.</summary>
[Trait("Speed", "Slow")]
public sealed class EtcdMetricsTests : IAsyncLifetime
{
    private const string Put = "grpc_method=\"Put\",grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"";

    private static readonly string? Promtool = (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Select(directory => Path.Combine(directory, "promtool")).FirstOrDefault(File.Exists);

    private readonly string _directory = Directory.CreateTempSubdirectory("harmony-etcd-metrics-").FullName;
    private HarmonyNode[] _nodes = [];

    private HarmonyNode Leader => _nodes[0];

    public async Task InitializeAsync()
    {
        var ports = FreePorts.Take(4);
        _nodes = await Task.WhenAll(Enumerable.Range(0, 2).Select(i => HarmonyNode.StartAsync(HarmonyConfig.Parse($$"""
            harmony {
              name = scraped{{i}}
              data-dir = {{HoconPath.Quote($"{_directory}/{i}")}}
              cluster.members = [
                {
                  name = scraped0
                  raft-address = "127.0.0.1:{{ports[0]}}"
                  client-urls = ["http://127.0.0.1:{{ports[1]}}"]
                }
                {
                  name = scraped1
                  raft-address = "127.0.0.1:{{ports[2]}}"
                  client-urls = ["http://127.0.0.1:{{ports[3]}}"]
                }
              ]
              log.segment-bytes = 4MiB, limits.request-timeout = 60s, store.checkpoint-interval = 1s

              store.quota-bytes = 1GiB

              # The leader stays when its follower stops, so it goes on sending heartbeats.
              raft.check-quorum = off
            }
            akka { loglevel = ERROR, stdout-loglevel = OFF }
            """))));
        var keeper = new LeaderKeeper();
        Array.ForEach(_nodes, node => keeper.Add(node.Database));
        await _nodes[0].Database.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        if ((await _nodes[1].Database.StatusAsync()).Role == "Leader")
        {
            Array.Reverse(_nodes);
        }
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(node => node.StopAsync()));
        Directory.Delete(_directory, recursive: true);
    }

    [Fact(Timeout = 120_000)]
    public async Task Metrics_CountCallsFromTheStart_AndShowALostPeer()
    {
        using var client = new EtcdClient(new EtcdClientOptions
        {
            UseSession = false,
            Endpoints = [Leader.ClientEndpoint.ToString()],
            RequestTimeout = TimeSpan.FromSeconds(60),
            ConnectTimeout = TimeSpan.FromSeconds(60),
        });
        var put = new Etcd.PutRequest
        {
            Key = ByteString.CopyFromUtf8("k"),
            Value = ByteString.CopyFrom(new byte[1000]),
        };
        var response = await client.PutAsync(put);
        await Assert.ThrowsAsync<EtcdException>(() => client.PutAsync(new Etcd.PutRequest()));

        var first = await ScrapeAsync();
        Assert.Equal(2, first[$"grpc_server_started_total{{{Put}}}"]);
        Assert.Equal(1, first[$"grpc_server_handled_total{{grpc_code=\"OK\",{Put}}}"]);
        Assert.Equal(1, first[$"grpc_server_handled_total{{grpc_code=\"InvalidArgument\",{Put}}}"]);
        Assert.Equal(2, first[$"grpc_server_handling_seconds_bucket{{{Put},le=\"+Inf\"}}"]);
        Assert.Equal(put.CalculateSize(), first["etcd_network_client_grpc_received_bytes_total"]);
        Assert.Equal(response.CalculateSize(), first["etcd_network_client_grpc_sent_bytes_total"]);
        Assert.Equal(0, first["etcd_server_proposals_failed_total"]);
        Assert.Equal(1 << 30, first["etcd_server_quota_backend_bytes"]);
        Assert.Contains("etcd_server_proposals_pending", first.Keys);

        var status = await _nodes[1].Database.StatusAsync();
        string peer = status.Header.MemberId.ToString("x", CultureInfo.InvariantCulture);
        string[] positive =
        [
            "etcd_server_has_leader", "etcd_server_is_leader", "etcd_server_leader_changes_seen_total",
            "etcd_server_proposals_committed_total", "etcd_server_proposals_applied_total",
            "etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes",
            "etcd_disk_wal_fsync_duration_seconds_count", "process_resident_memory_bytes",
            $"etcd_network_peer_sent_bytes_total{{To=\"{peer}\"}}",
            $"etcd_network_peer_received_bytes_total{{From=\"{peer}\"}}",
        ];
        Assert.DoesNotContain(positive, name => first.GetValueOrDefault(name) <= 0);
        await UntilAboveAsync($"etcd_network_peer_round_trip_time_seconds_count{{To=\"{peer}\"}}", 0);
        await UntilAboveAsync("etcd_disk_backend_commit_duration_seconds_count", 0);

        string failures = $"etcd_network_peer_sent_failures_total{{To=\"{peer}\"}}";
        double before = (await ScrapeAsync())[failures];
        await _nodes[1].StopAsync();
        _nodes = [Leader];
        using var deadline = new CancellationTokenSource();
        Task write = Leader.Database.PutAsync("a"u8.ToArray(), "2"u8.ToArray(), deadline.Token);
        await UntilAboveAsync(failures, before);
        await deadline.CancelAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => write);
        Assert.Equal(1, (await ScrapeAsync())["etcd_server_proposals_failed_total"]);
    }

    [Fact(Timeout = 120_000)]
    public async Task Metrics_ShowFreeSpace_AndAnAlarmWhileItLasts()
    {
        string node = (await Leader.Database.StatusAsync()).Name;
        var alarm = new Alarm(1, AlarmKind.NoSpace);
        await Leader.Database.RaiseAlarmAsync(alarm);
        var raised = await ScrapeAsync();
        await Leader.Database.DisarmAsync(alarm);
        var cleared = await ScrapeAsync();

        Assert.Equal((1, 0), (ValueOf(raised, "alarm_nospace"), ValueOf(raised, "alarm_corrupt")));
        Assert.Equal(0, ValueOf(cleared, "alarm_nospace"));
        Assert.InRange(ValueOf(cleared, "disk_free_bytes"), 1, new DriveInfo(_directory).TotalSize);

        double ValueOf(Dictionary<string, double> page, string name) => page[$"harmonydb_{name}{{node=\"{node}\"}}"];
    }

    [PromtoolFact(Timeout = 120_000)]
    public async Task Metrics_PassPromtool()
    {
        using var http = new HttpClient { BaseAddress = Leader.ClientEndpoint };
        using var range = new StringContent("""{"key":"YQ=="}""");
        (await http.PostAsync("/v3/kv/range", range)).EnsureSuccessStatusCode().Dispose();
        string page = await http.GetStringAsync("/metrics");
        Assert.Contains("grpc_server_handling_seconds_count{grpc_method=\"Range\"", page, StringComparison.Ordinal);

        using var promtool = Process.Start(new ProcessStartInfo(Promtool!, ["check", "metrics"])
        {
            RedirectStandardInput = true,
            RedirectStandardError = true,
        })!;
        Task<string> problems = promtool.StandardError.ReadToEndAsync();
        await promtool.StandardInput.WriteAsync(page);
        promtool.StandardInput.Close();
        await promtool.WaitForExitAsync();
        Assert.Equal("", await problems);
        Assert.Equal(0, promtool.ExitCode);
    }

    private async Task UntilAboveAsync(string series, double value)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while ((await ScrapeAsync()).GetValueOrDefault(series) <= value)
        {
            await timer.WaitForNextTickAsync();
        }
    }

    // A series that appears twice fails here, as it does in Prometheus.
    private async Task<Dictionary<string, double>> ScrapeAsync()
    {
        using var http = new HttpClient { BaseAddress = Leader.ClientEndpoint };
        return (await http.GetStringAsync("/metrics")).Split('\n')
            .Where(line => line is [not '#', ..])
            .ToDictionary(
                line => line[..line.LastIndexOf(' ')],
                line => double.Parse(line[line.LastIndexOf(' ')..], CultureInfo.InvariantCulture));
    }

    private sealed class PromtoolFactAttribute : FactAttribute
    {
        public PromtoolFactAttribute()
        {
            Skip = Promtool is null ? "promtool is not installed; Debian has it in the package prometheus" : null;
        }
    }
}
