using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>What each kind of client learns of a write that load has held back for too long.</summary>
public sealed class OverloadStatusTests : ServerFixture
{
    private static readonly byte[] Put =
        Frame(new Etcd.PutRequest { Key = ByteString.CopyFromUtf8("k") }.ToByteArray());

    public OverloadStatusTests()
    {
        Database.Failure = new RequestTimeoutException("Held back.") { IsOverload = true };
    }

    [Fact]
    public async Task EtcdClient_GetsTooManyRequests_InAFormThatItRetriesForLeases()
    {
        Assert.Equal(EtcdErrors.TooManyRequests, await PostAsync(EtcdMethods.Put, Put));
        Assert.Equal(GrpcStatusCode.Unavailable, EtcdErrors.OverloadedFor(EtcdMethods.LeaseGrant, null).Code);
    }

    [Fact]
    public async Task DotNetClient_GetsATimeoutThatNamesTheLoad()
    {
        using var client = new HarmonyDbClient(
            new EtcdClientOptions { Endpoints = [$"{Server.Endpoint}"], RequestTimeout = WaitLimit });

        RequestTimeoutException failure =
            await Assert.ThrowsAsync<RequestTimeoutException>(() => client.PutAsync(new byte[1], new byte[1]));

        Assert.Contains("too many requests", failure.Message, StringComparison.Ordinal);
    }
}
