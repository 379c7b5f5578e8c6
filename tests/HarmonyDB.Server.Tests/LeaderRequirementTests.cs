using System.Net;
using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using HarmonyDB.Server.Services;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Callers that send <c>hasleader</c> are not kept waiting by a node that is cut off.</summary>
public sealed class LeaderRequirementTests : ServerFixture
{
    private const string HeaderName = "hasleader";

    private static readonly GrpcStatus NoLeader = new(GrpcStatusCode.Unavailable, "etcdserver: no leader");

    private protected override HarmonyServerOptions Options { get; } =
        new() { Port = 0, NoLeaderTimeout = TimeSpan.FromMilliseconds(300) };

    [Fact]
    public async Task Call_WithoutALeader_IsRefusedOnlyIfTheCallerAsksForOne()
    {
        Database.Leader = 0;
        Assert.Equal(NoLeader, await CallAsync("true"));
        Assert.Equal(GrpcStatus.Ok, await CallAsync("false"));
        Assert.Equal(GrpcStatus.Ok, await CallAsync(null));

        using var json = new HttpRequestMessage(
            HttpMethod.Post, "/v3/kv/range")
        { Content = new StringContent("""{"key":"YQ=="}""") };
        json.Headers.Add("Grpc-Metadata-" + HeaderName, "true");
        using var refused = await Http.SendAsync(json);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);

        Database.Leader = 7;
        Assert.Equal(GrpcStatus.Ok, await CallAsync("true"));
    }

    [Fact]
    public async Task Leader_ThatWasThereAMomentAgo_IsNotLookedForAgain()
    {
        var clock = new FakeTimeProvider();
        var requirement = new LeaderRequirement(Database, WaitLimit, clock);
        await requirement.ThrowIfUnmetAsync(isLongLived: false, default);
        Database.Leader = 0;
        clock.Advance(TimeSpan.FromMilliseconds(9));
        await requirement.ThrowIfUnmetAsync(isLongLived: false, default);
        Assert.Equal(1, Database.Looks);
        clock.Advance(TimeSpan.FromMilliseconds(1));
        await Assert.ThrowsAsync<GrpcStatusException>(() => requirement.ThrowIfUnmetAsync(isLongLived: false, default));
        await Assert.ThrowsAsync<GrpcStatusException>(() => requirement.ThrowIfUnmetAsync(isLongLived: false, default));
        Assert.Equal(3, Database.Looks);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Watch_LeaderIsLost_EndsForThoseWhoAskForOneAndGoesOnForOthers()
    {
        Database.Watch = (_, cancellation) => ForeverAsync(cancellation);
        using var careful = await OpenAsync("true");
        using var patient = await OpenAsync(null);
        Database.Leader = 0;
        Assert.Equal(NoLeader, await EndAsync(careful));

        Database.Leader = 7;
        using var again = await OpenAsync("true");
        Database.Leader = 0;
        Assert.Equal(NoLeader, await EndAsync(again));
        using var deadline = new CancellationTokenSource(TimeSpan.FromMilliseconds(300));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => patient.Content.CopyToAsync(Stream.Null, deadline.Token));
    }

    [Fact]
    public async Task Watch_NodeMakesItsStoreAnew_IsToldSoUntilItHasHeardFromALeader()
    {
        var anew = new GrpcStatus(GrpcStatusCode.Unavailable, "etcdserver: this member makes its store anew");
        var notServing = new HarmonyDB.Client.RequestTimeoutException("This node makes its store anew.");
        Database.Watch = (_, cancellation) => ForeverAsync(cancellation);
        using var careful = await OpenAsync("true");

        // Its directory is closed, and then open again, without a leader yet.
        Database.StatusFailure = notServing;
        Assert.Equal(anew, await EndAsync(careful));
        Assert.Equal(anew, await EndAsync(await OpenAsync("true")));
        Assert.Equal(NoLeader, await CallAsync("true"));
        (Database.Leader, Database.StatusFailure, Database.HashFailure) = (0, null, notServing);
        Assert.Equal(anew, await EndAsync(await OpenAsync("true")));
        Assert.Equal(NoLeader, await CallAsync("true"));

        // Later it is a member like any other.
        Database.HashFailure = null;
        Assert.Equal(NoLeader, await EndAsync(await OpenAsync("true")));
    }

    private static async IAsyncEnumerable<HarmonyDB.Client.WatchResponse> ForeverAsync(
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return new HarmonyDB.Client.WatchResponse(default, []) { IsCreated = true };
        await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
    }

    private static async Task<GrpcStatus> EndAsync(HttpResponseMessage response)
    {
        using var deadline = new CancellationTokenSource(WaitLimit);
        await response.Content.CopyToAsync(Stream.Null, deadline.Token);
        return StatusOf(response);
    }

    private async Task<GrpcStatus> CallAsync(string? header)
    {
        using var request = GrpcRequest(
            EtcdMethods.Range, Frame(new RangeRequest { Key = ByteString.CopyFromUtf8("a") }.ToByteArray()));
        if (header is not null)
        {
            request.Headers.Add(HeaderName, header);
        }

        using var response = await Http.SendAsync(request);
        await response.Content.ReadAsByteArrayAsync();
        return StatusOf(response);
    }

    // The body never ends, as that of a client that may create more watches.
    private async Task<HttpResponseMessage> OpenAsync(string? header)
    {
        var request = GrpcRequest(EtcdMethods.Watch, []);
        var watch = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("a") };
        var body = new OpenEndedContent(new WatchRequest { CreateRequest = watch });
        body.Headers.ContentType = request.Content!.Headers.ContentType;
        request.Content = body;
        if (header is not null)
        {
            request.Headers.Add(HeaderName, header);
        }

        return await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }
}
