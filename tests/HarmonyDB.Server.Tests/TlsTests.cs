using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Connections;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>
/// The port with TLS: which clients are accepted or rejected, and that everything else is as in clear text.
/// </summary>
public sealed class TlsTests : IAsyncLifetime
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(20);

    private readonly TestAuthority _authority = new();
    private readonly FakeDatabase _database = new();
    private readonly RecordingLogger _log = new();
    private HarmonyServer? _server;

    public async Task InitializeAsync()
    {
        _authority.Issue("server", TestAuthority.ForServers).Dispose();
        _authority.Issue("client", TestAuthority.ForClients).Dispose();
        _server = await HarmonyServer.StartAsync(_database, new HarmonyServerOptions
        {
            Port = 0,
            Tls = _authority.Server(),
            MaxUnpacedCalls = 1,
            RequestHeadersTimeout = TimeSpan.FromSeconds(8),
            LoggerFactory = _log,
            Time = new ManualTimers(),
        });
    }

    public async Task DisposeAsync()
    {
        await _server!.DisposeAsync();
        _authority.Dispose();
        _log.Dispose();
    }

    [Fact]
    public async Task ClientWithACertificate_IsServedOverGrpcAndJsonAndTheRest()
    {
        Assert.Equal($"https://{_server!.Endpoint}/", _server.Url.ToString());
        using var client = Connect(_authority.Client());
        await client.PutAsync(
            new PutRequest { Key = ByteString.CopyFromUtf8("a"), Value = ByteString.CopyFromUtf8("1") });
        Assert.True((await client.HealthAsync(_server.Url)).Healthy);

        foreach (var version in (Version[])[HttpVersion.Version11, HttpVersion.Version20])
        {
            using var http = Browse(_authority.Client(), version);
            Assert.Contains("\"value\":\"MQ==\"", await PostAsync(http, "/v3/kv/range"), StringComparison.Ordinal);
            Assert.Contains("etcdserver", await http.GetStringAsync("/version"), StringComparison.Ordinal);
        }

        Assert.Empty(_log.Lines);
    }

    [Theory]
    [InlineData(null, "presents no certificate")]
    [InlineData("stranger", "UntrustedRoot|PartialChain")]
    [InlineData("expired", "NotTimeValid")]
    [InlineData("early", "NotTimeValid")]
    [InlineData("server", "NotValidForUsage")]
    [Trait("Speed", "Slow")]
    public async Task S8_S11_ClientWithoutACertificateThatCounts_IsRefusedWhateverItAsksFor(
        string? name, string reasons)
    {
        _authority.Issue("expired", TestAuthority.ForClients, fromDays: -2, untilDays: -1).Dispose();
        _authority.Issue("early", TestAuthority.ForClients, fromDays: 1, untilDays: 2).Dispose();
        using var others = new TestAuthority();
        others.Issue("stranger", TestAuthority.ForClients).Dispose();
        var tls = (name == "stranger" ? others : _authority).Client(name) with { TrustedCaFile = _authority.RootFile };

        using var client = Connect(tls);
        var rejected = await Assert.ThrowsAsync<EtcdException>(
            () => client.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("a") }));
        Assert.Equal(CallFailure.ClosedAfterHandshake, rejected.Detail);
        using var http = Browse(tls, HttpVersion.Version11);
        await Assert.ThrowsAnyAsync<HttpRequestException>(() => PostAsync(http, "/v3/kv/range"));
        foreach (var path in (string[])["/health", "/metrics", "/version"])
        {
            await Assert.ThrowsAnyAsync<HttpRequestException>(() => http.GetStringAsync(path));
        }

        Assert.Equal(0, _database.Requests);
        Assert.Contains(reasons.Split('|'), Assert.Single(_log.Lines).Contains);
    }

    [Fact]
    public async Task RefusedCertificate_FoundByAWrite_IsReportedAsByARead()
    {
        using var socket = await ConnectAsync();
        await using var secured = new Http2TlsStream(new NetworkStream(socket));
        await secured.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
        });

        using var limit = new CancellationTokenSource(WaitLimit);
        var cause = await Assert.ThrowsAsync<IOException>(async () =>
        {
            while (true)
            {
                await secured.WriteAsync(new byte[100], limit.Token);
            }
        });

        var failure = new CallFailure(new(Grpc.GrpcStatusCode.Unavailable, ""), IsRejection: false, cause);
        Assert.Equal(CallFailure.ClosedAfterHandshake, failure.ToException(_server!.Url).Detail);
    }

    [Fact]
    public async Task RefusedCertificate_ItsSubjectIsOneShortLineOfTheLog()
    {
        using var others = new TestAuthority();
        others.Issue("stranger", TestAuthority.ForClients, subject: "a\r\nError: " + new string('b', 10_000)).Dispose();
        using var client = Connect(others.Client("stranger") with { TrustedCaFile = _authority.RootFile });
        await Assert.ThrowsAsync<EtcdException>(
            () => client.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("a") }));

        var line = Assert.Single(_log.Lines);
        Assert.Contains("a??Error: bbb", line, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', line);
        Assert.InRange(line.Length, 200, 600);
    }

    [Theory]
    [InlineData(2, new byte[] { 21, 3, 2, 0, 2, 2, 70 })]
    [InlineData(3, new byte[] { 22 })]
    public async Task TlsBelow12_IsRefusedForItsVersion(byte minorVersion, byte[] answer)
    {
        // A ClientHello (RFC 5246, section 7.4.1.2) with a suite for each version, and the curve and signatures of our
        // certificates. The response is the alert protocol_version, or a ServerHello.
        byte[] suites = [0, 4, 0xC0, 0x2B, 0xC0, 0x09];
        byte[] extensions = [0, 16, 0, 10, 0, 4, 0, 2, 0, 23, 0, 13, 0, 4, 0, 2, 4, 3];
        byte[] hello = [3, minorVersion, .. new byte[32], 0, .. suites, 1, 0, .. extensions];
        using var socket = await ConnectAsync();
        await socket.SendAsync((byte[])[22, 3, 1, 0, (byte)(hello.Length + 4), 1, 0, 0, (byte)hello.Length, .. hello]);
        var received = new byte[answer.Length];
        await socket.ReceiveAsync(received).WaitAsync(WaitLimit);
        Assert.Equal(answer, received);
    }

    [Fact]
    public async Task ClearText_IsToldThatThePortSpeaksTls()
    {
        using var http = new HttpClient { BaseAddress = new Uri($"http://{_server!.Endpoint}"), Timeout = WaitLimit };
        using var response = await http.GetAsync("/health");
        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Equal("{\"error\":\"this port speaks TLS: use https://\"}", await response.Content.ReadAsStringAsync());

        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [$"http://{_server.Endpoint}"],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        var refused = await Assert.ThrowsAsync<EtcdException>(
            () => client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("a") }));
        Assert.Contains("https://", refused.Message, StringComparison.Ordinal);
        Assert.False(refused.MayHaveHappened);
        Assert.Equal(0, _database.Requests);
    }

    [Fact]
    public async Task ClearText_LongRequest_IsHeardOutBeforeTheEnd()
    {
        using var socket = await ConnectAsync();
        byte[] request =
            [.. "POST /v3/kv/put HTTP/1.1\r\nContent-Length: 16777216\r\n\r\n"u8, .. new byte[16 * 1024 * 1024]];
        for (var sent = 0; sent < request.Length;)
        {
            sent += await socket.SendAsync(request.AsMemory(sent)).AsTask().WaitAsync(WaitLimit);
        }

        var received = new byte[1024];
        var count = await socket.ReceiveAsync(received).WaitAsync(WaitLimit);
        Assert.StartsWith(
            "HTTP/1.1 400", System.Text.Encoding.ASCII.GetString(received, 0, count), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task S4_ConnectionThatIsSilent_BeforeInOrAfterTheHandshake_IsClosed()
    {
        using var silent = await ConnectAsync();
        using var halfway = await ConnectAsync();
        await halfway.SendAsync(new byte[] { 22, 3, 1, 2, 0 });
        using var shaken = await ConnectAsync();
        await using var secured = await SecureAsync(shaken);

        Assert.Equal(0, await EndAsync(new NetworkStream(silent)));
        Assert.Equal(0, await EndAsync(new NetworkStream(halfway)));
        Assert.Equal(0, await EndAsync(secured));
    }

    [Fact]
    public async Task S4_MoreSilentStrangersThanPlaces_ClientsAreServed()
    {
        // They would be closed for their silence only long after the test.
        var options = new HarmonyServerOptions
        {
            Port = 0,
            Tls = _authority.Server(),
            MaxConnections = 4,
            RequestHeadersTimeout = TimeSpan.FromMinutes(5),
        };
        await using var server = await HarmonyServer.StartAsync(_database, options);
        var strangers = new List<Socket>();
        for (var i = 0; i < 2 * options.MaxConnections; i++)
        {
            strangers.Add(await ConnectAsync(server));
        }

        var ends = strangers.Select(socket => EndAsync(new NetworkStream(socket))).ToList();
        for (var i = 0; i < options.MaxConnections; i++)
        {
            var end = await Task.WhenAny(ends);
            Assert.Equal(0, await end);
            ends.Remove(end);
        }

        using var client = Connect(_authority.Client(), server);
        await client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("a") });
        strangers.ForEach(socket => socket.Dispose());
    }

    [Fact]
    public async Task S5_ClientsOverTheCap_AreClosedAsWithoutTls()
    {
        await using var server = await HarmonyServer.StartAsync(
            _database,
            new HarmonyServerOptions { Port = 0, Tls = _authority.Server(), MaxConnections = 1, LoggerFactory = _log });
        using var client = Connect(_authority.Client(), server);
        await client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("a") });

        using var socket = await ConnectAsync(server);
        await using var oneTooMany = await SecureAsync(socket);
        Assert.Equal(0, await EndAsync(oneTooMany));
        Assert.Contains("ConnectionRejected", Assert.Single(_log.Lines), StringComparison.Ordinal);
        await client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("a") });
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task S22_CallHangs_LargeOnesWaitForTheirTurn()
    {
        using var client = Connect(_authority.Client());
        var gate = new TaskCompletionSource();
        var begun = new TaskCompletionSource();
        _database.Wait = token =>
        {
            begun.SetResult();
            return gate.Task.WaitAsync(token);
        };
        var hanging = client.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("k") });
        await begun.Task.WaitAsync(WaitLimit);
        _database.Wait = _ => Task.CompletedTask;
        var clock = Stopwatch.StartNew();
        await client.PutAsync(
            new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[512 * 1024]) })
                .WaitAsync(WaitLimit);
        Assert.True(clock.Elapsed > RequestPacer.PauseMax / 2, $"It was read at once: {clock.Elapsed}");
        gate.SetResult();
        await hanging.WaitAsync(WaitLimit);
    }

    [Fact]
    public async Task CertificatesFromACaBelowTheRoot_AreShownWithItsOwn()
    {
        _authority.IssueBelow("server below", TestAuthority.ForServers);
        _authority.IssueBelow("client below", TestAuthority.ForClients);
        await using var server = await HarmonyServer.StartAsync(
            _database, new HarmonyServerOptions { Port = 0, Tls = _authority.Server("server below") });

        // By name and twice: only then does a client ask to resume its session.
        for (var i = 0; i < 2; i++)
        {
            using var client = Connect(_authority.Client("client below"), server, "localhost");
            await client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("a") });
        }
    }

    [Fact]
    public async Task Client_NodeWithACertificateOfAnotherCa_IsNotTalkedToUnlessAllAreTaken()
    {
        using var others = new TestAuthority();
        var tls = _authority.Client() with { TrustedCaFile = others.RootFile };
        using var client = Connect(tls);
        var refused = await Assert.ThrowsAsync<EtcdException>(
            () => client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("a") }));
        Assert.False(refused.MayHaveHappened);
        Assert.Contains("certificate", refused.Message, StringComparison.Ordinal);
        Assert.Equal(0, _database.Requests);

        using var careless = Connect(tls with { InsecureSkipVerify = true });
        await careless.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("a") });
    }

    [Fact]
    public async Task S19_BeyondLoopback_NeedsNoInsecure()
    {
        var options =
            new HarmonyServerOptions { Host = "*", Port = 0, Tls = _authority.Server(), LoggerFactory = _log };
        await (await HarmonyServer.StartAsync(_database, options)).DisposeAsync();
        Assert.Empty(_log.Lines);
    }

    private static async Task<string> PostAsync(HttpClient http, string path)
    {
        using var response = await http.PostAsync(path, new StringContent("{\"key\":\"YQ==\"}"));
        return await response.Content.ReadAsStringAsync();
    }

    /// <returns>How many bytes came before the end; a reset is one, too.</returns>
    private static async Task<int> EndAsync(Stream connection)
    {
        try
        {
            return await connection.ReadAsync(new byte[64]).AsTask().WaitAsync(WaitLimit);
        }
        catch (IOException exception)
            when (exception.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionReset })
        {
            return 0;
        }
    }

    private EtcdClient Connect(TlsClientOptions tls, HarmonyServer? server = null, string host = "127.0.0.1") =>
        new(new EtcdClientOptions
        {
            Endpoints = [$"{host}:{(server ?? _server!).Endpoint.Port}"],
            Tls = tls,
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });

    private HttpClient Browse(TlsClientOptions tls, Version version) =>
        new(new SocketsHttpHandler { ConnectCallback = new TlsConnector(tls).ConnectAsync, UseProxy = false })
        {
            BaseAddress = _server!.Url,
            Timeout = WaitLimit,
            DefaultRequestVersion = version,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

    private async Task<Socket> ConnectAsync(HarmonyServer? server = null)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync((server ?? _server!).Endpoint);
        return socket;
    }

    private async Task<SslStream> SecureAsync(Socket socket)
    {
        var secured = new SslStream(new NetworkStream(socket));
        using var pem = X509Certificate2.CreateFromPemFile(
            _authority.CertificateFile("client"), _authority.KeyFile("client"));

        // TLS on Windows takes no key that is only in memory.
        using var certificate = X509CertificateLoader.LoadPkcs12(pem.Export(X509ContentType.Pkcs12), null);
        await secured.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "127.0.0.1",
            ClientCertificates = [certificate],
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            RemoteCertificateValidationCallback = (_, _, _, _) => true,
        });
        return secured;
    }
}
