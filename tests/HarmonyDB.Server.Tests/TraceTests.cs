using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using Xunit;
using Wire = HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Tests;

/// <summary>Calls are part of their callers' traces.</summary>
[Collection(nameof(TraceTests))]
public sealed class TraceTests : ServerFixture
{
    private static readonly byte[] Range = Frame(
        new Wire.RangeRequest { Key = ByteString.CopyFromUtf8("a") }.ToByteArray());

    private readonly ActivityTraceId _trace = ActivityTraceId.CreateRandom();
    private readonly ActivitySpanId _caller = ActivitySpanId.CreateRandom();

    [Fact]
    public async Task Calls_WithTheTraceOfTheirCaller_AreActivitiesInIt()
    {
        // Other tests run at the same time: theirs have other traces.
        var ended = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "HarmonyDB",
            Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
                options.TraceId == _trace ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStopped = ended.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        using (var grpc = Traced(GrpcRequest(EtcdMethods.Range, Range)))
        using (var answer = await Http.SendAsync(grpc))
        {
            await answer.Content.ReadAsByteArrayAsync();
        }

        Database.Failure = new RequestTimeoutException("no leader");
        using (var json = Traced(new HttpRequestMessage(HttpMethod.Post, "/v3/kv/range")
        {
            Content = new StringContent("{\"key\":\"YQ==\"}", Encoding.UTF8, "application/json"),
        }))
        using (var answer = await Http.SendAsync(json))
        {
            Assert.False(answer.IsSuccessStatusCode);
        }

        // The response may be here before its activity has ended.
        await UntilAsync(() => ended.Count >= 2);

        var (served, failed) = (ended.ElementAt(0), ended.ElementAt(1));
        Assert.All([served, failed], activity =>
        {
            Assert.Equal(
                ("etcdserverpb.KV/Range", ActivityKind.Server, _caller),
                (activity.OperationName, activity.Kind, activity.ParentSpanId));
            Assert.True(activity.HasRemoteParent);
            Assert.Equal(
                ("grpc", "etcdserverpb.KV/Range"),
                (activity.GetTagItem("rpc.system.name"), activity.GetTagItem("rpc.method")));
        });
        Assert.Equal(("OK", ActivityStatusCode.Unset), (served.GetTagItem("rpc.response.status_code"), served.Status));
        Assert.Equal(
            ("UNAVAILABLE", ActivityStatusCode.Error), (failed.GetTagItem("rpc.response.status_code"), failed.Status));
    }

    private HttpRequestMessage Traced(HttpRequestMessage request)
    {
        request.Headers.Add("traceparent", $"00-{_trace}-{_caller}-01");
        return request;
    }
}
