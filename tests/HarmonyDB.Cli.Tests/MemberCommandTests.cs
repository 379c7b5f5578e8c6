using System.Text.Json;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class MemberCommandTests
{
    [Fact]
    public async Task Add_Address_SaysWhatToDoNextAndPrintsTheMembers()
    {
        var client = new FakeCluster();
        var run = await CommandRun.OfAsync(client, "member", "add", "10.0.0.4:4053", "--learner");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.StartsWith(
            "member a2 added; now start its node with harmony.cluster.join = on and raft-address 10.0.0.4:4053\n",
            run.Output,
            StringComparison.Ordinal);
        Assert.Contains("no, learner", run.Output, StringComparison.Ordinal);
        Assert.True(client.Members[1].IsLearner);
    }

    [Fact]
    public async Task Add_Json_IsOneDocumentWithAllMembers()
    {
        var run = await CommandRun.OfAsync(new FakeCluster(), "member", "add", "10.0.0.4:4053", "-w", "json");

        using var json = JsonDocument.Parse(run.Output);
        Assert.Equal(2, json.RootElement.GetProperty("members").GetArrayLength());
    }

    [Fact]
    public async Task Add_HostNameWithCapitals_IsAnAddress() =>
        Assert.Equal(
            ExitCode.Success,
            (await CommandRun.OfAsync(new FakeCluster(), "member", "add", "Node4.example:4053")).ExitCode);

    [Theory]
    [InlineData("10.0.0.4")]
    [InlineData("10.0.0.4:0")]
    [InlineData("http://10.0.0.4:4053")]
    [InlineData("")]
    public async Task Add_WhatIsNoAddress_IsAUsageError(string address)
    {
        var client = new FakeCluster();
        var run = await CommandRun.OfAsync(client, "member", "add", address);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Equal(0, client.Attempts);
    }

    [Fact]
    public async Task PromoteAndRemove_Id_InHexadecimalAsListed()
    {
        var client = new FakeCluster();
        client.Members.Add(new Member(0xa2, "n2", "127.0.0.1:4063", [], IsLearner: true));
        Assert.Equal(ExitCode.Success, (await CommandRun.OfAsync(client, "member", "promote", "a2")).ExitCode);
        Assert.False(client.Members[1].IsLearner);
        Assert.Equal(ExitCode.Success, (await CommandRun.OfAsync(client, "member", "remove", "a2")).ExitCode);
        Assert.Single(client.Members);
    }

    [Fact]
    public async Task Remove_UnknownName_IsNotFoundAndListsTheNames()
    {
        var run = await CommandRun.OfAsync(new FakeCluster(), "member", "remove", "n2");
        Assert.Equal(ExitCode.NotFound, run.ExitCode);
        Assert.Contains("one of n1", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Remove_Refused_SaysWhyAndFails()
    {
        var client = new FakeCluster { FailAttempt = _ => EtcdErrors.ToStatus(MembershipRefusal.TooFewVoters) };
        var run = await CommandRun.OfAsync(client, "member", "remove", "9");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("not enough started members", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Replace_NewMemberHasCaughtUp_TakesTheOldOnesPlaceInOneChange()
    {
        var client = new FakeCluster();
        var run = await CommandRun.OfAsync(client, "member", "replace", "a1", "10.0.0.4:4053");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal([0xa2ul], client.Members.Select(m => m.Id));
        Assert.Equal([(0xa1ul, 0xa2ul)], client.Replacements);
        Assert.Contains("member a2 votes; member a1 removed", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Replace_ByAVoter_IsRefusedAndRemovesNobody()
    {
        var client = new FakeCluster();
        client.Members.Add(new Member(0xa2, "n2", "n2.example:4053", [], IsLearner: false));
        var run = await CommandRun.OfAsync(client, "member", "replace", "a1", "N2.example:4053");

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("member a2 at N2.example:4053 is already a voter", run.Error, StringComparison.Ordinal);
        Assert.Equal([0xa1ul, 0xa2ul], client.Members.Select(m => m.Id));
    }

    [Fact]
    public async Task Replace_ByALearnerThatIsThere_AddsNoOther()
    {
        var client = new FakeCluster();
        client.Members.Add(new Member(0xa2, "n2", "10.0.0.4:4053", [], IsLearner: true));
        var run = await CommandRun.OfAsync(client, "member", "replace", "a1", "10.0.0.4:4053");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal([(0xa1ul, 0xa2ul)], client.Replacements);
        Assert.Equal([0xa2ul], client.Members.Select(m => m.Id));
    }

    [Fact]
    public async Task Replace_NewMemberNeverCatchesUp_TheOldOneStays()
    {
        var client = new FakeCluster { PromotesAtOnce = false };
        var run = await CommandRun.OfAsync(client, "member", "replace", "a1", "10.0.0.4:4053", "--wait", "1ms");

        Assert.Equal(ExitCode.Unavailable, run.ExitCode);
        Assert.Contains("the old one is still a member", run.Error, StringComparison.Ordinal);
        Assert.Contains(client.Members, m => m.Id == 0xa1);
    }

    [Fact]
    public async Task Replace_MemberThatIsNotThere_ExitsWith3AndAddsNothing()
    {
        var client = new FakeCluster();
        Assert.Equal(
            ExitCode.NotFound, (await CommandRun.OfAsync(client, "member", "replace", "9", "10.0.0.4:4053")).ExitCode);
        Assert.Single(client.Members);
    }

    [Theory]
    [InlineData(0xa2ul, "a2")]
    [InlineData(0ul)]
    public async Task MoveLeader_TheLeaderIsAsked(ulong target, params string[] id)
    {
        var client = new FakeCluster();
        var run = await CommandRun.OfAsync(client, ["move-leader", .. id]);

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal([target], client.Moves);
        Assert.Equal(new Uri("http://127.0.0.1:2379"), run.LastEndpoints[0]);
    }

    [Fact]
    public async Task MoveLeader_LeaderIsAnEndpointUnderAnotherName_IsAskedThere()
    {
        var (first, second) = (FollowerOf(0xa2, "http://n2:2379"), FollowerOf(0xa2, "http://n2:2379"));
        second.Status!.Header.MemberId = 0xa2;
        var run = new CommandRun { ClientFor = endpoint => endpoint.Port == 2389 ? second : first };
        await run.RunAsync("move-leader", "--endpoints", "127.0.0.1:2379,127.0.0.1:2389");

        Assert.Equal((ExitCode.Success, 2389), (run.ExitCode, run.LastEndpoints[0].Port));
        Assert.Single(second.Moves);
    }

    [Theory]
    [InlineData("http://n2:2379", ExitCode.Success)]
    [InlineData("https://n2:2379", ExitCode.Success)]
    [InlineData("ftp://n2:2379", ExitCode.Unavailable)]
    [InlineData("n2", ExitCode.Unavailable)]
    public async Task MoveLeader_LeaderIsNoEndpoint_IsAskedAtItsClientUrlIfItCanBe(string url, int exitCode)
    {
        var run = await CommandRun.OfAsync(FollowerOf(0xa2, url), "move-leader");

        Assert.Equal(exitCode, run.ExitCode);
        Assert.Equal(exitCode == ExitCode.Success ? "n2" : "127.0.0.1", run.LastEndpoints[0].Host);
    }

    [Fact]
    public async Task MoveLeader_EndpointHasTls_IsNotAskedInClearText()
    {
        var run = await CommandRun.OfAsync(
            FollowerOf(0xa2, "http://n2:2379"), "move-leader", "--endpoints", "https://127.0.0.1:2379");

        Assert.Equal(ExitCode.Unavailable, run.ExitCode);
        Assert.Equal("127.0.0.1", run.LastEndpoints[0].Host);
    }

    [Fact]
    public async Task MoveLeader_NoLeader_ExitsWith4()
    {
        var client = new FakeCluster();
        client.Status!.Leader = 0;
        Assert.Equal(ExitCode.Unavailable, (await CommandRun.OfAsync(client, "move-leader", "a2")).ExitCode);
    }

    private static FakeCluster FollowerOf(ulong leader, string leaderUrl)
    {
        var client = new FakeCluster();
        client.Status!.Leader = leader;
        client.Members.Add(new Member(leader, "n2", "n2:4053", [leaderUrl], IsLearner: false));
        return client;
    }
}
