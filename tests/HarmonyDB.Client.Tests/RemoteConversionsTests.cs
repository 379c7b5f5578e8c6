using HarmonyDB.Client;
using Xunit;
using Wire = HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Client.Tests;

/// <summary>Responses of a real etcd that differ from a node's.</summary>
public sealed class RemoteConversionsTests
{
    [Fact]
    public void HeaderThatEtcdLeavesOut_IsOneOfZeros() =>
        Assert.Equal(default, new Wire.DefragmentResponse().Header.ToHeader());

    [Fact]
    public void AlarmsOfEtcd_HaveTheirKind()
    {
        // As etcd 3.4 and 3.5 write them, with the space at the end.
        var status = new Wire.StatusResponse
        {
            Header = new Wire.ResponseHeader { MemberId = 7 },
            Errors = { "memberID:7 alarm:NOSPACE ", "memberID:8 alarm:CORRUPT ", "etcdserver: no leader" },
        };
        var converted = status.ToStatus([]);
        Assert.True(converted.IsDiskFull);
        Assert.Equal([new Alarm(7, AlarmKind.NoSpace), new Alarm(8, AlarmKind.Corrupt)], converted.Alarms);
    }
}
