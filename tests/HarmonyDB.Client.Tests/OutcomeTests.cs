using System.Net;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;

namespace HarmonyDB.Server.Client.Tests;

/// <summary>Failures that Grpc.Net.Client detects itself must not pass for a node's rejection.</summary>
public sealed class OutcomeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Put_ConnectionBreaks_OutcomeIsUnknownOnlyIfTheRequestWasTaken(bool isTaken)
    {
        var node = new Node(isTaken, () => throw new HttpRequestException("broken"));
        var failure = await FailAsync(node);
        Assert.Equal((GrpcStatusCode.Unavailable, isTaken), (failure.StatusCode, failure.MayHaveHappened));
        Assert.Equal(isTaken ? 1 : 2, node.Requests.Count);
    }

    [Fact]
    public async Task Put_ReportedAsNeverSent_CannotBeSentLater()
    {
        var node = new Node(takesRequest: false, () => throw new HttpRequestException("broken"));
        Assert.False((await FailAsync(node)).MayHaveHappened);

        using var late = new MemoryStream();
        await Assert.ThrowsAnyAsync<Exception>(() => node.Requests[0].CopyToAsync(late));
        Assert.Equal(0, late.Length);
    }

    [Theory]
    [InlineData("00000000030a0100", "0", "application/grpc", GrpcStatusCode.ResourceExhausted)] // over the limit
    [InlineData("00000000020a05", "0", "application/grpc", GrpcStatusCode.Internal)] // does not parse
    [InlineData("00000000020a", "0", "application/grpc", GrpcStatusCode.Internal)] // truncated
    [InlineData("00000000000000000000", "0", "application/grpc", GrpcStatusCode.Internal)] // two messages
    [InlineData("", "0", "application/grpc", GrpcStatusCode.Internal)] // no message
    [InlineData("0000000000", null, "application/grpc", GrpcStatusCode.Unknown)] // no status
    [InlineData("", null, "text/html", GrpcStatusCode.Unknown)]
    public async Task Put_ResponseIsUnusable_OutcomeIsUnknown(
        string body, string? status, string contentType, GrpcStatusCode expected)
    {
        var content = new ByteArrayContent(Convert.FromHexString(body))
        {
            Headers = { ContentType = new(contentType) },
        };
        using var response = new HttpResponseMessage { Version = HttpVersion.Version20, Content = content };
        if (status is not null)
        {
            response.TrailingHeaders.Add("grpc-status", status);
        }

        var failure = await FailAsync(new Node(takesRequest: true, () => response));
        Assert.Equal((expected, true), (failure.StatusCode, failure.MayHaveHappened));
    }

    [Theory]
    [InlineData(404, GrpcStatusCode.Unimplemented, "no route")]
    [InlineData(413, GrpcStatusCode.Unknown, "limits the size")]
    [InlineData(502, GrpcStatusCode.Unavailable, "reaches no node")]
    public async Task Put_ProxyResponds_IsReportedAsAProxy(int status, GrpcStatusCode expected, string cause)
    {
        var failure = await FailAsync(new Node(
            takesRequest: true, () => new((HttpStatusCode)status) { Version = HttpVersion.Version20 }));

        Assert.Equal((expected, false), (failure.StatusCode, failure.IsUnknownMethod));
        Assert.Matches($"{status}, from a proxy .*{cause}", failure.Detail);
    }

    [Fact]
    public async Task Login_OnlyAProxyRespondsInClearText_SendsNoPassword()
    {
        var proxy =
            new Node(takesRequest: true, () => new(HttpStatusCode.NotFound) { Version = HttpVersion.Version20 });
        var options = new EtcdClientOptions { Endpoints = ["127.0.0.1:1"], Credentials = new("shop", "secret") };
        using var client = new EtcdClient(options, proxy);

        var failure = await Assert.ThrowsAsync<EtcdException>(() => client.PutAsync(new PutRequest()));

        Assert.Contains("use https://", failure.Detail, StringComparison.Ordinal);
        Assert.NotEqual(0, proxy.Received.Length);
        Assert.Equal(-1, proxy.Received.ToArray().AsSpan().IndexOf("secret"u8));
    }

    [Theory]
    [InlineData("db", true)]
    [InlineData("https://[::1]/", true)]
    [InlineData("db:80", false)]
    [InlineData("https://db:443/", false)]
    public async Task Put_EndpointWithoutAPort_ErrorNamesTheDefault(string endpoint, bool namesIt)
    {
        var node = new Node(takesRequest: false, () => throw new HttpRequestException("refused"));
        using var client = new EtcdClient(new EtcdClientOptions { Endpoints = [endpoint], UseSession = false }, node);

        var failure = await Assert.ThrowsAsync<EtcdException>(() => client.PutAsync(new PutRequest()));

        Assert.Equal(namesIt, failure.Detail.Contains("2379", StringComparison.Ordinal));
    }

    private static async Task<EtcdException> FailAsync(Node node)
    {
        var options = new EtcdClientOptions
        {
            Endpoints = ["127.0.0.1:1", "127.0.0.1:2"],
            MaxResponseBytes = 2,
            RequestTimeout = TimeSpan.FromMinutes(1),
            UseSession = false,
        };
        using var client = new EtcdClient(options, node);
        return await Assert.ThrowsAsync<EtcdException>(() => client.PutAsync(new PutRequest()));
    }

    private sealed class Node(bool takesRequest, Func<HttpResponseMessage> respond) : HttpMessageHandler
    {
        public List<HttpContent> Requests { get; } = [];

        public MemoryStream Received { get; } = new();

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Requests.Add(request.Content!);
            if (takesRequest)
            {
                await request.Content!.CopyToAsync(Received, cancellationToken);
            }

            return respond();
        }
    }
}
