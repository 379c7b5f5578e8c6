using System.Net;
using System.Net.Sockets;
using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>A server with several listeners.</summary>
public sealed class ListenerTests : IDisposable
{
    private static readonly Uri AnyClear = new("http://127.0.0.1:0");

    private readonly string _directory = Directory.CreateTempSubdirectory("harmony-listeners-").FullName;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose()
    {
        _http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public void ListensOnLoopback_AddsAListenerOnlyBesideAnotherAddress()
    {
        (string Host, string Bound)[] cases =
        [
            ("192.0.2.1", "192.0.2.1:7 127.0.0.1:7"), ("0.0.0.0", "0.0.0.0:7"), ("::", "[::]:7"),
            ("127.0.0.2", "127.0.0.2:7"),
        ];
        Assert.All(cases, expected => Assert.Equal(expected.Bound, string.Join(' ', HarmonyServer
            .ListenersAt(IPAddress.Parse(expected.Host), new() { Port = 7, ListensOnLoopback = true })
            .Select(listener => listener.Endpoint))));
    }

    [Fact]
    public async Task ClearTextAndTls_ServeSideBySide()
    {
        var ca = TestCertificate.Root("ca");
        var (certificate, key, trusted) = ca.Issue("node").Write(_directory, ca.Pem);
        await using var server = await HarmonyServer.StartAsync(new FakeDatabase(), new HarmonyServerOptions
        {
            ListenUrls = [AnyClear, new Uri("https://127.0.0.1:0")],
            Tls = new ServerTlsSettings { CertificateFile = certificate, KeyFile = key },
        });

        Assert.Equal(["http", "https"], server.Urls.Select(url => url.Scheme));
        foreach (Uri url in server.Urls)
        {
            using var client = new EtcdClient(new EtcdClientOptions
            {
                Endpoints = [url.ToString()],
                Tls = url.Scheme == "https" ? new TlsClientOptions { TrustedCaFile = trusted } : null,
                RequestTimeout = TimeSpan.FromMinutes(1),
                ConnectTimeout = TimeSpan.FromMinutes(1),
            });
            Assert.Equal(2, (await client.MemberListAsync(new Etcd.MemberListRequest())).Members.Count);
        }
    }

    [Fact]
    public async Task InsecureMetrics_AllowsClearTextBeyondLoopbackForMetricsAlone()
    {
        var options = new HarmonyServerOptions { Port = 0, MetricsUrls = [new Uri("http://0.0.0.0:0")] };
        await Assert.ThrowsAsync<ListenException>(() => HarmonyServer.StartAsync(new FakeDatabase(), options));

        options = options with { InsecureMetrics = true };

        await using var server = await HarmonyServer.StartAsync(new FakeDatabase(), options);
        await Assert.ThrowsAsync<ListenException>(
            () => HarmonyServer.StartAsync(new FakeDatabase(), options with { Host = "0.0.0.0" }));
    }

    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task MetricsListener_ServesMonitoringAndNothingElse(string version)
    {
        await using var server = await HarmonyServer.StartAsync(
            new FakeDatabase(), new HarmonyServerOptions { Port = 0, MetricsUrls = [AnyClear] });
        Uri metrics = Assert.Single(server.MetricsUrls);

        foreach (string path in (string[])["/metrics", "/health", "/livez", "/readyz/non_learner", "/version"])
        {
            Assert.Equal(HttpStatusCode.OK, await SendAsync(metrics, path));
        }

        Assert.Equal(HttpStatusCode.OK, await SendAsync(server.Url, "/v3/kv/range", "application/json"));
        Assert.Equal(HttpStatusCode.NotFound, await SendAsync(metrics, "/v3/kv/range", "application/json"));
        Assert.Equal(HttpStatusCode.NotFound, await SendAsync(metrics, EtcdMethods.Range, "application/grpc"));
        Assert.Equal(HttpStatusCode.NotFound, await SendAsync(metrics, "/console/"));

        async Task<HttpStatusCode> SendAsync(Uri url, string path, string? type = null)
        {
            using var request = new HttpRequestMessage(
                type is null ? HttpMethod.Get : HttpMethod.Post, new Uri(url, path))
            {
                Version = Version.Parse(version),
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Content = type is null ? null : new StringContent("""{"key":"YQ=="}""", null, type),
            };
            using var response = await _http.SendAsync(request);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task SecondAddress_ThatIsTaken_IsNamed()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var options = new HarmonyServerOptions
        {
            ListenUrls = [AnyClear, new Uri($"http://{other.LocalEndpoint}")],
            MetricsUrls = [AnyClear],
        };

        var failure = await Assert.ThrowsAsync<ListenException>(
            () => HarmonyServer.StartAsync(new FakeDatabase(), options));

        Assert.Contains($"{other.LocalEndpoint}", failure.Message, StringComparison.Ordinal);
    }
}
