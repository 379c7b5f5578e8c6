using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Real processes, started as deployments start etcd: by that name, with its flags. All on loopback.</summary>
[Trait("Speed", "Slow")]
public sealed class EtcdDeploymentTests : IDisposable
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("key");

    private readonly string _directory = Directory.CreateTempSubdirectory("harmony-etcd-").FullName;
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly ConcurrentQueue<string?> _log = new();
    private readonly List<ChildProcess> _nodes = [];

    private static string Harmony => Path.Combine(AppContext.BaseDirectory, "harmony");

    public void Dispose()
    {
        KillAll();
        _http.Dispose();
        _deadline.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [LinuxFact]
    public async Task KubeadmsStaticPod_Initializes_Joins_AndResets()
    {
        var ca = TestCertificate.Root("etcd-ca");
        IReadOnlyList<int> ports = FreePorts.Take(5);
        string PeerUrl(int node) => $"https://127.0.0.{node + 2}:{ports[4]}";
        string Probe(int node, string path) => $"http://127.0.0.1:{ports[node + 2]}{path}";
        void StartPod(int node, params string[] cluster)
        {
            string ip = $"127.0.0.{node + 2}";
            var server = ca.Issue($"cp{node}", hosts: ["localhost", "127.0.0.1", ip]).Write(_directory, ca.Pem);
            var peer = ca.Issue($"cp{node}", hosts: ["localhost", "127.0.0.1", ip]).Write(_directory, ca.Pem);
            StartEtcd(
            [
                $"--advertise-client-urls=https://{ip}:{ports[node]}", $"--cert-file={server.Certificate}",
                "--client-cert-auth=true", $"--data-dir={_directory}/cp{node}",
                "--feature-gates=InitialCorruptCheck=true", $"--initial-advertise-peer-urls={PeerUrl(node)}",
                .. cluster, $"--key-file={server.Key}",
                $"--listen-client-urls=https://127.0.0.1:{ports[node]},https://{ip}:{ports[node]}",
                $"--listen-metrics-urls={Probe(node, "")}", $"--listen-peer-urls={PeerUrl(node)}", $"--name=cp{node}",
                $"--peer-cert-file={peer.Certificate}", "--peer-client-cert-auth=true", $"--peer-key-file={peer.Key}",
                $"--peer-trusted-ca-file={peer.TrustedCa}", "--snapshot-count=10000",
                $"--trusted-ca-file={server.TrustedCa}", "--watch-progress-notify-interval=5s",
            ]);
        }

        var (certificate, key, trusted) = ca.Issue("kube-apiserver-etcd-client").Write(_directory, ca.Pem);
        var tls = new TlsClientOptions { CertificateFile = certificate, KeyFile = key, TrustedCaFile = trusted };
        using EtcdClient local = Connect($"https://127.0.0.1:{ports[0]}", tls);
        using EtcdClient advertised = Connect($"https://127.0.0.2:{ports[0]}", tls);
        using EtcdClient joiner = Connect($"https://127.0.0.3:{ports[1]}", tls);

        StartPod(0, $"--initial-cluster=cp0={PeerUrl(0)}");
        await UntilOkAsync(Probe(0, "/livez"));
        await UntilOkAsync(Probe(0, "/readyz"));
        await local.PutAsync(new PutRequest { Key = Key, Value = Key });

        MemberAddResponse added =
            await advertised.MemberAddAsync(new() { PeerURLs = { PeerUrl(1) }, IsLearner = true });
        Assert.Equal([PeerUrl(0), PeerUrl(1)], added.Members.SelectMany(member => member.PeerURLs));
        StartPod(1, $"--initial-cluster=cp1={PeerUrl(1)},cp0={PeerUrl(0)}", "--initial-cluster-state=existing");
        await UntilOkAsync(Probe(1, "/readyz?exclude=non_learner"));
        await UntilAsync(async () =>
            await Record.ExceptionAsync(() => advertised.MemberPromoteAsync(new() { ID = added.Member.ID })) is null);
        await UntilOkAsync(Probe(1, "/readyz"));
        Assert.Equal(Key, Assert.Single((await joiner.RangeAsync(new RangeRequest { Key = Key })).Kvs).Value);

        // The first node's list still names only itself.
        KillAll();
        StartPod(0, $"--initial-cluster=cp0={PeerUrl(0)}");
        StartPod(1, $"--initial-cluster=cp1={PeerUrl(1)},cp0={PeerUrl(0)}", "--initial-cluster-state=existing");
        await UntilOkAsync(Probe(0, "/readyz"));
        Member member = (await advertised.MemberListAsync(new())).Members.Single(m => m.PeerURLs[0] == PeerUrl(1));
        Assert.Equal(("cp1", $"https://127.0.0.3:{ports[1]}"), (member.Name, member.ClientURLs.Single()));
        Assert.Single((await advertised.MemberRemoveAsync(new() { ID = member.ID })).Members);
    }

    [LinuxFact]
    public async Task PatronisComposeFile_FormsACluster_WhateverTheOrderOfTheList()
    {
        IReadOnlyList<int> ports = FreePorts.Take(6);
        string[] clients = [.. ports.Take(3).Select(port => $"http://127.0.0.1:{port}")];
        string[] peers = [.. ports.Skip(3).Select(port => $"http://localhost:{port}")];
        for (int i = 0; i < 3; i++)
        {
            var cluster = Enumerable.Range(i, 3).Select(n => $"etcd{n % 3}={peers[n % 3]}");
            StartEtcd(
                ["--name", $"etcd{i}", "--initial-advertise-peer-urls", peers[i], "-advertise-client-urls", clients[i]],
                ("ETCD_LISTEN_PEER_URLS", $"http://127.0.0.1:{ports[i + 3]}"),
                ("ETCD_LISTEN_CLIENT_URLS", clients[i]),
                ("ETCD_INITIAL_CLUSTER", string.Join(',', cluster)),
                ("ETCD_INITIAL_CLUSTER_STATE", "new"),
                ("ETCD_INITIAL_CLUSTER_TOKEN", "tutorial"),
                ("ETCD_UNSUPPORTED_ARCH", "arm64"));
        }

        await Task.WhenAll(clients.Select(url => UntilOkAsync($"{url}/health")));

        using EtcdClient client = Connect(clients[2]);
        var members = (await client.MemberListAsync(new())).Members;
        Assert.Equal(peers, members.SelectMany(member => member.PeerURLs));
        Assert.Equal(clients, members.SelectMany(member => member.ClientURLs));
        Assert.True(Directory.Exists(Path.Combine(_directory, "etcd1.etcd")));
    }

    [LinuxFact]
    public async Task StartWithoutArguments_RunsTheFileOfConfigInit_AndNotifiesSystemd()
    {
        string[] urls = [.. FreePorts.Take(2).Select(port => $"http://127.0.0.1:{port}")];
        await new CommandRun().RunAsync(
            "config", "init", "-o", $"{_directory}/harmony.conf", "--listen-client-urls", urls[0], "--listen-peer-urls",
            urls[1]);
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint($"{_directory}/notify"));

        // Without the file it would take the default ports.
        Assert.True(File.Exists($"{_directory}/harmony.conf"));
        Start(Harmony, ["start"], ("NOTIFY_SOCKET", $"{_directory}/notify"));

        byte[] message = new byte[64];
        int length = await systemd.ReceiveAsync(message, _deadline.Token);
        Assert.Equal("READY=1", Encoding.ASCII.GetString(message, 0, length));
        await UntilOkAsync($"{urls[0]}/health");
        Assert.True(File.Exists(Path.Combine(_directory, "default.harmony", "identity")));
    }

    private static EtcdClient Connect(string url, TlsClientOptions? tls = null) => new(new EtcdClientOptions
    {
        Endpoints = [url],
        Tls = tls,
        RequestTimeout = TimeSpan.FromMinutes(1),
        ConnectTimeout = TimeSpan.FromMinutes(1),
    });

    private void StartEtcd(string[] flags, params (string Name, string Value)[] variables)
    {
        string link = Path.Combine(_directory, "etcd");
        if (!File.Exists(link))
        {
            File.CreateSymbolicLink(link, Harmony);
        }

        Start(link, flags, variables);
    }

    private void Start(string program, string[] arguments, params (string Name, string Value)[] variables)
    {
        var options = new ChildProcessOptions
        {
            WorkingDirectory = _directory,
            OnLine = _log.Enqueue,
            IsGuarded = true,
            Environment = { ["DOTNET_ROOT"] = Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory()) },
        };
        foreach (string name in Environment.GetEnvironmentVariables().Keys.Cast<string>()
            .Where(name => name.StartsWith("ETCD_", StringComparison.Ordinal)))
        {
            options.Environment[name] = null;
        }

        Array.ForEach(variables, variable => options.Environment[variable.Name] = variable.Value);
        _nodes.Add(new ChildProcess([program, .. arguments], options));
    }

    private void KillAll()
    {
        _nodes.ForEach(node => node.Dispose());
        _nodes.Clear();
    }

    private Task UntilOkAsync(string url) => UntilAsync(async () =>
    {
        try
        {
            using HttpResponseMessage response = await _http.GetAsync(url);
            return response.StatusCode == HttpStatusCode.OK;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    });

    private async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!await condition())
        {
            await timer.WaitForNextTickAsync();
            Assert.False(
                _deadline.IsCancellationRequested || _nodes.Exists(n => !n.IsRunning), string.Join('\n', _log));
        }
    }

    private sealed class LinuxFactAttribute : FactAttribute
    {
        public LinuxFactAttribute()
        {
            Skip = OperatingSystem.IsLinux() ? null : "needs 127.0.0.2, Unix datagram sockets and /proc";
        }
    }
}
