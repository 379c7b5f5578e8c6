using System.Buffers;
using System.IO.Pipelines;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>The client's watches of servers that are not HarmonyDB's, or of another cluster than before.</summary>
public sealed class WatchCallerTests
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Watch_ServerAcceptsItWithItsFirstAnswer_Begins()
    {
        using var http = new HttpClient(new EtcdServer(1));
        await using var watch = Watch(http);
        Assert.True(await watch.MoveNextAsync());
        Assert.True(watch.Current.Created);
    }

    [Fact]
    public async Task Watch_AnotherClusterAnswersAfterABreak_EndsWithAnError()
    {
        using var http = new HttpClient(new EtcdServer(1, 1, 2));
        await using var watch = Watch(http);
        Assert.True(await watch.MoveNextAsync());
        var failed = await Assert.ThrowsAsync<EtcdException>(() => watch.MoveNextAsync().AsTask());
        Assert.Equal(GrpcStatusCode.FailedPrecondition, failed.StatusCode);
    }

    [Fact]
    public async Task Watch_FromBelowTheFirstRevision_AsksForTheSameAfterABreak()
    {
        var server = new EtcdServer(1, 1, 2);
        using var http = new HttpClient(server);
        await using var watch = Watch(http, startRevision: -5);
        Assert.True(await watch.MoveNextAsync());
        await Assert.ThrowsAsync<EtcdException>(() => watch.MoveNextAsync().AsTask());
        Assert.Equal([-5, -5, -5], server.StartRevisions);
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 2)]
    public async Task Watch_ThatHadNothingToTell_GoesOnFromWhereItsNodeWas(bool progressNotify, int notices)
    {
        var server = new EtcdServer(1, 1, 2) { TellsProgress = true };
        using var http = new HttpClient(server);
        await using var watch = Watch(http, progressNotify: progressNotify);
        Assert.True(await watch.MoveNextAsync());
        for (var i = 0; i < notices; i++)
        {
            Assert.True(await watch.MoveNextAsync());
            Assert.Equal(9, watch.Current.Header.Revision);
        }

        await Assert.ThrowsAsync<EtcdException>(() => watch.MoveNextAsync().AsTask());
        Assert.Equal([0, 10, 10], server.StartRevisions);
    }

    private static IAsyncEnumerator<WatchResponse> Watch(
        HttpClient http, long startRevision = 0, bool progressNotify = false) =>
        new WatchCaller(new GrpcTransport(http, int.MaxValue), [new Uri("http://127.0.0.1:2379")], WaitLimit)
            .WatchAsync(
                new WatchCreateRequest { StartRevision = startRevision, ProgressNotify = progressNotify }, null, 0,
                default)
            .GetAsyncEnumerator();

    /// <summary>
    /// Like etcd, it sends nothing, not even headers, before it has read a message. Then it says that the watch is
    /// created, and breaks off.
    /// </summary>
    /// <param name="clusters">Of which cluster it is at each call.</param>
    private sealed class EtcdServer(params ulong[] clusters) : HttpMessageHandler
    {
        /// <summary>What each call asked for.</summary>
        public List<long> StartRevisions { get; } = [];

        /// <summary>Whether it also sends progress notifications to watches that request them.</summary>
        public bool TellsProgress { get; init; }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var requests = new Pipe();
            _ = request.Content!.CopyToAsync(requests.Writer.AsStream(), cancellationToken);
            var asked = await new GrpcMessageReader(requests.Reader, int.MaxValue)
                .ReadAsync(WatchRequest.Parser, cancellationToken);
            StartRevisions.Add(asked!.CreateRequest.StartRevision);
            var answer = new ArrayBufferWriter<byte>();
            GrpcFrame.Write(answer, new WatchResponse
            {
                Header = new ResponseHeader { ClusterId = clusters[StartRevisions.Count - 1], Revision = 5 },
                Created = true,
            });
            if (TellsProgress && asked.CreateRequest.ProgressNotify)
            {
                GrpcFrame.Write(answer, new WatchResponse
                {
                    Header = new ResponseHeader { ClusterId = clusters[StartRevisions.Count - 1], Revision = 9 },
                });
            }

            var content = new ByteArrayContent(answer.WrittenSpan.ToArray());
            content.Headers.ContentType = new("application/grpc");
            return new HttpResponseMessage { Version = new(2, 0), Content = content };
        }
    }
}
