using Google.Protobuf;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;
using Budgets = HarmonyDB.Client.Budgets;

namespace HarmonyDB.Server.Client.Tests;

/// <summary>A burst of writes to a node that takes them and does not respond.</summary>
public sealed class AdmittedWriteTests : IDisposable
{
    private const int LargeBytes = Budgets.MinClientWindow / 4;

    private readonly SemaphoreSlim _taken = new(0);
    private readonly EtcdClient _client;
    private long _lastBytes;

    public AdmittedWriteTests()
    {
        _client = new EtcdClient(
            new() { RequestTimeout = TimeSpan.FromMinutes(5), UseSession = false }, new SilentNode(this));
    }

    [Theory]
    [InlineData(10, Budgets.MinClientWindow / Budgets.ClientCallWeight)]
    [InlineData(LargeBytes, 4)]
    [Trait("Speed", "Slow")]
    public async Task Put_BeyondTheLimit_IsNotSent(int bytes, int limit)
    {
        await SendAsync(bytes, limit);

        EtcdException failure = await Assert.ThrowsAsync<EtcdException>(
            () => _client.WithTimeout(TimeSpan.FromMilliseconds(400)).PutAsync(Put(bytes)));

        Assert.Equal((GrpcStatusCode.DeadlineExceeded, false), (failure.StatusCode, failure.MayHaveHappened));
        Assert.Equal(0, _taken.CurrentCount);
    }

    [Fact]
    public async Task Put_Small_PassesLargeOnes_WhichStartLaterWithTheValueOfTheirCall()
    {
        using var first = new CancellationTokenSource();
        await SendAsync(LargeBytes, 4, first.Token);
        PutRequest reused = Put(LargeBytes);
        _ = _client.PutAsync(reused);
        reused.Value = ByteString.Empty;

        await SendAsync(10, 1);
        Assert.Equal(0, _taken.CurrentCount);

        await first.CancelAsync();
        Assert.True(await _taken.WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.True(_lastBytes > LargeBytes);
    }

    [Fact]
    public async Task Dispose_FailsAWaitingPut_AsNotSent()
    {
        await SendAsync(LargeBytes, 4);
        Task waiting = _client.PutAsync(Put(LargeBytes));

        _client.Dispose();

        EtcdException failure = await Assert.ThrowsAsync<EtcdException>(() => waiting);
        Assert.Equal((GrpcStatusCode.Cancelled, false), (failure.StatusCode, failure.MayHaveHappened));
    }

    public void Dispose()
    {
        _client.Dispose();
        _taken.Dispose();
    }

    private static PutRequest Put(int bytes) => new() { Value = ByteString.CopyFrom(new byte[bytes]) };

    private async Task SendAsync(int bytes, int count, CancellationToken cancellationToken = default)
    {
        for (int i = 0; i < count; i++)
        {
            _ = _client.PutAsync(Put(bytes), cancellationToken);
            Assert.True(await _taken.WaitAsync(TimeSpan.FromMinutes(1), cancellationToken));
        }
    }

    private sealed class SilentNode(AdmittedWriteTests test) : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            using var body = new MemoryStream();
            await request.Content!.CopyToAsync(body, cancellationToken);
            test._lastBytes = body.Length;
            test._taken.Release();
            return await new TaskCompletionSource<HttpResponseMessage>().Task.WaitAsync(cancellationToken);
        }
    }
}
