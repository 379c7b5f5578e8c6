using System.Diagnostics;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>Three etcd servers with default settings, in a directory of their own that is deleted at the end.</summary>
internal sealed class EtcdServers : IServerCluster
{
    private const string Program = "etcd";
    private const string Loopback = "127.0.0.1";
    private const int Members = 3;
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly ServerProcesses _processes = new(Program);
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(2 * Members);
    private readonly EtcdClient _observer;
    private readonly string[] _peerTls;
    private readonly NetworkNamespaces? _hosts;
    private readonly IReadOnlyList<string> _wrapper;

    /// <param name="network">Whether the members use TLS.</param>
    /// <param name="hosts">A namespace for each member; null for loopback.</param>
    /// <param name="wrapper">A command prefix for each member.</param>
    public EtcdServers(Network? network = null, NetworkNamespaces? hosts = null, IReadOnlyList<string>? wrapper = null)
    {
        _hosts = hosts;
        _wrapper = wrapper ?? [];
        _peerTls = network?.Tls is { } tls
            ?
            [
                "--peer-cert-file", tls.Certificate, "--peer-key-file", tls.Key,
                "--peer-trusted-ca-file", tls.TrustedCa, "--peer-client-cert-auth",
            ]
            : [];
        _observer = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [.. Endpoints.Select(Text)],
            RequestTimeout = TimeSpan.FromSeconds(1),
        });
    }

    /// <inheritdoc/>
    public string Name => "etcd";

    /// <inheritdoc/>
    public Uri Endpoint { get; private set; } = new("http://127.0.0.1");

    /// <summary>The client addresses of all members.</summary>
    public IEnumerable<Uri> Endpoints => Enumerable.Range(0, Members).Select(ClientUrl);

    /// <inheritdoc/>
    public TimeSpan ProcessorTime => _processes.ProcessorTime;

    /// <summary>The version of the program that would be started; null if there is none.</summary>
    public static string? TryVersion() =>
        SystemCommand.TryRun(Program, ["--version"], out var output) ? output.Split('\n')[0].Trim() : null;

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var cluster = string.Join(',', Enumerable.Range(0, Members).Select(i => $"e{i}={PeerUrl(i)}"));
        for (var i = 0; i < Members; i++)
        {
            string[] command =
            [
                Program, "--name", $"e{i}", "--data-dir", Path.Combine(_processes.Folder, $"e{i}"), "--logger", "zap",
                "--log-level", "error",
                "--listen-client-urls", Text(ClientUrl(i)), "--advertise-client-urls", Text(ClientUrl(i)),
                "--listen-peer-urls", PeerUrl(i), "--initial-advertise-peer-urls", PeerUrl(i),
                "--initial-cluster", cluster, "--initial-cluster-state", "new", .. _peerTls,
            ];
            _processes.Start([.. _hosts?.Wrapper(i) ?? [], .. _wrapper, .. command]);
        }

        await FindLeaderAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public void Pause() => _processes.Signal("STOP");

    /// <inheritdoc/>
    public Task ResumeAsync(CancellationToken cancellationToken)
    {
        _processes.Signal("CONT");
        return FindLeaderAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _observer.Dispose();
        _processes.Dispose();
        return ValueTask.CompletedTask;
    }

    private static string Text(Uri url) => url.ToString().TrimEnd('/');

    private Uri ClientUrl(int member) =>
        new($"http://{_hosts?.ClientAddress(member) ?? Loopback}:{_ports[2 * member]}");

    private string PeerUrl(int member) =>
        $"{(_peerTls is [] ? "http" : "https")}://{_hosts?.PeerAddress(member) ?? Loopback}:{_ports[(2 * member) + 1]}";

    private async Task FindLeaderAsync(CancellationToken cancellationToken)
    {
        var waited = Stopwatch.StartNew();
        while (waited.Elapsed < ReadyTimeout)
        {
            var statuses = await Task.WhenAll(
                Enumerable.Range(0, Members).Select(i => TryStatusAsync(i, cancellationToken)));
            var leader = Array.FindIndex(
                statuses, s => s is not null && s.Leader != 0 && s.Header.MemberId == s.Leader);
            if (leader >= 0 && statuses.All(s => s?.Leader == statuses[leader]!.Leader))
            {
                Endpoint = ClientUrl(leader);
                return;
            }

            await Task.Delay(PollInterval, cancellationToken);
        }

        throw new TimeoutException("The etcd servers found no leader.");
    }

    private async Task<StatusResponse?> TryStatusAsync(int member, CancellationToken cancellationToken)
    {
        try
        {
            return await _observer.StatusAsync(ClientUrl(member), cancellationToken);
        }
        catch (EtcdException)
        {
            // Not up yet: asked again until the deadline.
            return null;
        }
    }
}
