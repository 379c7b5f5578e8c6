using System.Net;
using HarmonyDB.Server.Etcd;
using Xunit;

namespace HarmonyDB.Server.Client.Tests;

/// <summary>Probes through a proxy that passes only some paths.</summary>
public sealed class NodeProbeTests
{
    private static readonly Uri Endpoint = new("http://127.0.0.1:1");
    private static readonly TimeSpan WaitLimit = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData("/", false, "Check Authenticate")]
    [InlineData("/etcdserverpb.", false, "Check Status Authenticate")]
    [InlineData("/etcdserverpb.", true, "Check Status Authenticate")]
    [InlineData("/etcdserverpb.Auth/", true, "Check Status Authenticate Authenticate")]
    public async Task Login_FollowsTheFirstProbeThatPasses(string passed, bool resets, string expected)
    {
        var proxy = new Proxy(passed, resets);
        var options = new EtcdClientOptions { Endpoints = [$"{Endpoint}"], Credentials = new("shop", "secret") };
        using var client = new EtcdClient(options with { RequestTimeout = WaitLimit }, proxy);

        var failure = await Assert.ThrowsAsync<EtcdException>(() => client.PutAsync(new PutRequest()));

        Assert.Equal("of the node", failure.Detail);
        Assert.Equal(expected, string.Join(' ', proxy.Methods));
    }

    [Fact]
    public async Task Upload_WhoseProbeIsReset_WaitsForItsOwnHeaders()
    {
        var headers = new TaskCompletionSource();
        var proxy = new Proxy("/harmony", resets: true);
        using var http = new HttpClient(proxy);
        Task started = new NodeProbe(new GrpcTransport(http, 1000))
            .HeadersOrResponseAsync(headers.Task, Endpoint, WaitLimit, default);

        await proxy.Called.Task.WaitAsync(WaitLimit);
        headers.SetException(new InvalidDataException());

        await Assert.ThrowsAsync<InvalidDataException>(() => started.WaitAsync(WaitLimit));
    }

    private sealed class Proxy(string passed, bool resets) : HttpMessageHandler
    {
        public List<string> Methods { get; } = [];

        public TaskCompletionSource Called { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) => Task.FromResult(Respond(request));

        private HttpResponseMessage Respond(HttpRequestMessage request)
        {
            Methods.Add(request.RequestUri!.Segments[^1]);
            Called.TrySetResult();
            if (request.RequestUri.AbsolutePath.StartsWith(passed, StringComparison.Ordinal))
            {
                return new()
                {
                    Version = HttpVersion.Version20,
                    Headers = { { "grpc-status", "3" }, { "grpc-message", "of the node" } },
                    Content = new ByteArrayContent([]) { Headers = { ContentType = new("application/grpc") } },
                };
            }

            return resets
                ? throw new HttpRequestException("reset", new HttpProtocolException(1, "reset", null))
                : new(HttpStatusCode.NotFound) { Version = HttpVersion.Version20 };
        }
    }
}
