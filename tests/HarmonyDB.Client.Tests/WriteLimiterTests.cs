using Google.Protobuf;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;

namespace HarmonyDB.Server.Client.Tests;

/// <summary>A burst of writes to a node that takes them and does not respond.</summary>
public sealed class WriteLimiterTests : IDisposable
{
    private const int LargeBytes = WriteLimiter.MaxBytes / 4;

    private readonly SemaphoreSlim _taken = new(0);
    private readonly EtcdClient _client;

    public WriteLimiterTests()
    {
        _client = new EtcdClient(new() { RequestTimeout = TimeSpan.FromMinutes(5) }, new SilentNode(_taken));
    }

    [Theory]
    [InlineData(10, WriteLimiter.MaxWrites)]
    [InlineData(LargeBytes, 4)]
    public async Task Put_BeyondTheLimit_IsNotSent(int bytes, int limit)
    {
        await SendAsync(bytes, limit);

        EtcdException failure = await Assert.ThrowsAsync<EtcdException>(
            () => _client.WithTimeout(TimeSpan.FromMilliseconds(400)).PutAsync(Put(bytes)));

        Assert.Equal((GrpcStatusCode.DeadlineExceeded, false), (failure.StatusCode, failure.MayHaveHappened));
        Assert.Equal(0, _taken.CurrentCount);
    }

    [Fact]
    public async Task Put_Small_PassesLargeOnes_WhichStartWhenOthersEnd()
    {
        using var first = new CancellationTokenSource();
        await SendAsync(LargeBytes, 4, first.Token);
        _ = _client.PutAsync(Put(LargeBytes));

        await SendAsync(10, 1);
        Assert.Equal(0, _taken.CurrentCount);

        await first.CancelAsync();
        Assert.True(await _taken.WaitAsync(TimeSpan.FromMinutes(1)));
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

    private sealed class SilentNode(SemaphoreSlim taken) : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await request.Content!.CopyToAsync(Stream.Null, cancellationToken);
            taken.Release();
            return await new TaskCompletionSource<HttpResponseMessage>().Task.WaitAsync(cancellationToken);
        }
    }
}
