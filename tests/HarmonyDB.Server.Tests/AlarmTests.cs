using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>etcd's alarms, as its clients see them.</summary>
public sealed class AlarmTests : ServerFixture
{
    [Fact]
    public async Task Alarm_OfAnyMember_IsInTheListAndInTheErrorsOfTheStatus()
    {
        Assert.Empty((await SendAsync(new AlarmRequest())).Alarms);
        Assert.Empty((await Client.StatusAsync(Server.Url)).Errors);

        Database.Alarms.AddRange([new Alarm(7, AlarmKind.NoSpace), new Alarm(8, AlarmKind.Corrupt)]);
        Assert.Equal(
            ["7 Nospace", "8 Corrupt"],
            (await SendAsync(new AlarmRequest())).Alarms.Select(a => $"{a.MemberID} {a.Alarm}"));
        Assert.Equal(
            8ul, Assert.Single((await SendAsync(new AlarmRequest { Alarm = AlarmType.Corrupt })).Alarms).MemberID);
        Assert.Empty((await SendAsync(new AlarmRequest { MemberID = 8, Alarm = AlarmType.Nospace })).Alarms);
        Assert.Equal(
            ["memberID:7 alarm:NOSPACE ", "memberID:8 alarm:CORRUPT "], (await Client.StatusAsync(Server.Url)).Errors);
    }

    [Fact]
    public async Task Alarm_RaisedAndTakenBack_IsAnsweredWithWhatChanged()
    {
        AlarmRequest Change(AlarmRequest.Types.AlarmAction action, AlarmType alarm = AlarmType.Nospace) =>
            new() { Action = action, MemberID = 8, Alarm = alarm };

        Assert.Equal(
            8ul, Assert.Single((await SendAsync(Change(AlarmRequest.Types.AlarmAction.Activate))).Alarms).MemberID);
        Assert.Equal(new Alarm(8, AlarmKind.NoSpace), Assert.Single(Database.Alarms));
        Assert.Empty((await SendAsync(Change(AlarmRequest.Types.AlarmAction.Deactivate, AlarmType.None))).Alarms);
        Assert.Single((await SendAsync(Change(AlarmRequest.Types.AlarmAction.Deactivate))).Alarms);
        Assert.Empty((await SendAsync(Change(AlarmRequest.Types.AlarmAction.Deactivate))).Alarms);
    }

    [Fact]
    public async Task Put_WhatAnAlarmForbids_FailsInEtcdsWords()
    {
        Database.Failure = new CorruptClusterException("The alarm CORRUPT is raised.");
        var refused = await Assert.ThrowsAsync<EtcdException>(() => Client.PutAsync(
            new HarmonyDB.Server.Etcd.PutRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("a") }));
        Assert.Equal((GrpcStatusCode.DataLoss, "etcdserver: corrupt cluster"), (refused.StatusCode, refused.Detail));
    }

    private Task<AlarmResponse> SendAsync(AlarmRequest request) => Client.AlarmAsync(Server.Url, request);
}
