using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>
/// A field that this version's messages do not have is ignored, as in etcd: a newer client may send it.
/// </summary>
public sealed class UnknownFieldTests : ServerFixture
{
    [Fact]
    public async Task Message_WithFieldsOfANewerVersion_IsTakenWithoutThem()
    {
        var known = new PutRequest { Key = ByteString.CopyFromUtf8("a"), Value = ByteString.CopyFromUtf8("1") }
            .ToByteArray();

        // Field 500: a number, then bytes.
        byte[] unknown = [0xa0, 0x1f, 0x07, 0xa2, 0x1f, 0x02, 0x01, 0x02];
        Assert.Equal(GrpcStatus.Ok, await PostAsync(EtcdMethods.Put, Frame([.. unknown, .. known, .. unknown])));
        var found = await Client.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("a") });
        Assert.Equal("1", Assert.Single(found.Kvs).Value.ToStringUtf8());
    }

    [Fact]
    public void S6_Limits_WithoutSettings_RequestsAreEtcdsAndStreamsAreBounded()
    {
        var options = new HarmonyServerOptions();
        Assert.Equal(1536 * 1024, options.MaxRequestBytes);
        Assert.True(options.MaxStreamsPerConnection < int.MaxValue, "S6: a bound there must be");
    }
}
