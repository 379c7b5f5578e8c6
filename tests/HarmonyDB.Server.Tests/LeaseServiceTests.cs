using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>What etcd's clients get to see of leases.</summary>
public sealed class LeaseServiceTests : ServerFixture
{
    [Fact]
    public async Task Grant_WithoutAnId_GetsOneAndItsSeconds()
    {
        var granted = await Client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 60 });
        Assert.Equal((77, 60, "", 0xC1UL), (granted.ID, granted.TTL, granted.Error, granted.Header.ClusterId));
        Assert.Equal(TimeSpan.FromSeconds(60), Database.Granted[77]);
        Assert.Equal([77L], (await Client.LeaseLeasesAsync(new LeaseLeasesRequest())).Leases.Select(l => l.ID));
    }

    [Theory]
    [InlineData(long.MinValue, 0)]
    [InlineData(long.MaxValue, 100_000_000_000)]
    public async Task Grant_TimeThatCannotBe_IsTheDatabasesToRefuse(long asked, long given)
    {
        await Client.LeaseGrantAsync(new LeaseGrantRequest { TTL = asked, ID = 5 });
        Assert.Equal(TimeSpan.FromSeconds(given), Database.Granted[5]);
    }

    [Fact]
    public async Task TimeToLive_OfALease_IsInWholeSecondsDown()
    {
        await Client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 60, ID = 5 });
        await Client.PutAsync(new Etcd.PutRequest { Key = ByteString.CopyFromUtf8("a"), Lease = 5 });
        var left = await Client.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = 5, Keys = true });
        Assert.Equal((5, 58, 60), (left.ID, left.TTL, left.GrantedTTL));
        Assert.Equal(["a"], left.Keys.Select(k => k.ToStringUtf8()));
        Assert.Empty((await Client.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = 5 })).Keys);
    }

    [Fact]
    public async Task TimeToLive_OfNoLease_IsMinusOneAndNoError()
    {
        var left = await Client.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = 6, Keys = true });
        Assert.Equal((6, -1, 0, 0xC1UL), (left.ID, left.TTL, left.GrantedTTL, left.Header.ClusterId));
    }

    [Fact]
    public async Task KeepAlive_Stream_AnswersEachInOrder()
    {
        await Client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 60, ID = 5 });
        using var stream = await OpenAsync();
        for (var i = 0; i < 500; i++)
        {
            await stream.WriteAsync(new LeaseKeepAliveRequest { ID = i % 2 == 0 ? 5 : 6 });
        }

        await stream.CompleteWritingAsync();
        for (var i = 0; i < 500; i++)
        {
            var renewed = (await stream.ReadAsync())!;
            Assert.Equal(
                i % 2 == 0 ? (5, 60, 0xC1UL) : (6, 0, 0xC1UL), (renewed.ID, renewed.TTL, renewed.Header.ClusterId));
        }

        Assert.Null(await stream.ReadAsync());
    }

    [Fact]
    public async Task KeepAlive_OneThatFails_EndsTheStreamWithItsStatus()
    {
        await Client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 60, ID = 5 });
        using var stream = await OpenAsync();
        await stream.WriteAsync(new LeaseKeepAliveRequest { ID = 5 });
        Assert.Equal(60, (await stream.ReadAsync())!.TTL);
        Database.Failure = new RequestTimeoutException("nobody leads");
        await stream.WriteAsync(new LeaseKeepAliveRequest { ID = 5 });
        var failed = await Assert.ThrowsAsync<EtcdException>(async () => await stream.ReadAsync());
        Assert.Equal((GrpcStatusCode.Unavailable, "etcdserver: no leader"), (failed.StatusCode, failed.Detail));
    }

    private Task<EtcdStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>> OpenAsync() =>
        new GrpcTransport(Http, int.MaxValue).OpenAsync<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
            Server.Url, EtcdMethods.LeaseKeepAlive, LeaseKeepAliveResponse.Parser, WaitLimit, CancellationToken.None);

    [Fact]
    public async Task Revoke_OfNoLease_IsNotFound()
    {
        await Client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 60, ID = 5 });
        await Client.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 5 });
        var failed = await Assert.ThrowsAsync<EtcdException>(
            () => Client.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 5 }));
        Assert.Equal(
            (GrpcStatusCode.NotFound, "etcdserver: requested lease not found"), (failed.StatusCode, failed.Detail));
    }
}
