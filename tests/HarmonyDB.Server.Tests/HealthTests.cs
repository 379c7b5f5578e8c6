using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Services;
using Xunit;
using static HarmonyDB.Server.Etcd.HealthCheckResponse.Types;

namespace HarmonyDB.Server.Tests;

/// <summary>Health as etcd's probes and gRPC's health checking protocol see it.</summary>
public sealed class HealthTests : ServerFixture
{
    private const string Healthy = """200 {"health":"true","reason":""}""";

    [Fact]
    public async Task Health_UnderAnAlarmOfAnyMember_FailsUnlessItIsExcluded()
    {
        Database.Alarms.Add(new Alarm(8, AlarmKind.NoSpace));
        Assert.Equal("""503 {"health":"false","reason":"ALARM NOSPACE"}""", await GetAsync("/health"));
        Assert.StartsWith("503", await GetAsync("/health?serializable=true"), StringComparison.Ordinal);
        Assert.Equal(Healthy, await GetAsync("/health?exclude=NOSPACE"));

        Database.Alarms.Add(new Alarm(8, AlarmKind.Corrupt));
        Assert.Equal("""503 {"health":"false","reason":"ALARM CORRUPT"}""", await GetAsync("/health?exclude=NOSPACE"));
        Assert.Equal(Healthy, await GetAsync("/health?exclude=NOSPACE&exclude=CORRUPT"));
        Assert.Equal(Healthy, await GetAsync("/health?exclude=NOSPACE&serializable=true"));
    }

    [Fact]
    public async Task Readyz_OfALearner_FailsUnlessTheCheckIsExcluded()
    {
        Assert.Equal("200 ok\n", await GetAsync("/readyz/non_learner"));

        Database.MemberId = 8;
        Assert.Equal("503 [-]non_learner failed: not supported for learner\n", await GetAsync("/readyz/non_learner"));
        Assert.StartsWith("503", await GetAsync("/readyz"), StringComparison.Ordinal);
        Assert.Equal("200 ok\n", await GetAsync("/readyz?exclude=non_learner"));
    }

    [Fact]
    public async Task GrpcCheck_ReportsTheServerAndKnowsNoOtherService()
    {
        Assert.Equal(
            ServingStatus.Serving, HealthCheckResponse.Parser.ParseFrom(await CallAsync(HealthService.Check)).Status);

        Database.Failure = new RequestTimeoutException("rebuilding");
        var list = HealthListResponse.Parser.ParseFrom(await CallAsync(HealthService.List));
        Assert.Equal(ServingStatus.NotServing, list.Statuses[""].Status);

        var other = new HealthCheckRequest { Service = "other" };
        Assert.Equal(GrpcStatusCode.NotFound, (await PostAsync(HealthService.Check, Frame(other.ToByteArray()))).Code);
    }

    [Fact(Timeout = 60_000)]
    [Trait("Speed", "Slow")]
    public async Task GrpcWatch_SendsTheStatusAndEachChange()
    {
        using var request = GrpcRequest(HealthService.Watch, Frame([]));
        using var response = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        await using var body = await response.Content.ReadAsStreamAsync();

        Assert.Equal(ServingStatus.Serving, await NextAsync());
        Database.Failure = new RequestTimeoutException("rebuilding");
        Assert.Equal(ServingStatus.NotServing, await NextAsync());

        async Task<ServingStatus> NextAsync()
        {
            byte[] frame = new byte[GrpcFrame.PrefixBytes + 2];
            await body.ReadExactlyAsync(frame);
            return HealthCheckResponse.Parser.ParseFrom(frame.AsSpan(GrpcFrame.PrefixBytes)).Status;
        }
    }

    private async Task<byte[]> CallAsync(string path)
    {
        using var request = GrpcRequest(path, Frame([]));
        using var response = await Http.SendAsync(request);
        return (await response.Content.ReadAsByteArrayAsync())[GrpcFrame.PrefixBytes..];
    }

    private async Task<string> GetAsync(string path)
    {
        using var response = await Http.GetAsync(path);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }
}
