using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Requests;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// What is recorded of requests when there is a listener, and that it costs nothing without one. Runs alone, since
/// other tests would be recorded too.
/// </summary>
[Collection(nameof(RunsAlone))]
public sealed class ActivityTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 60_000;
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(20);

    private readonly TemporaryFolder _folder = new();
    private readonly ActorSystem _system;

    public ActivityTests()
    {
        Config config = ConfigurationFactory.ParseString($$"""
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(_folder.File("data"))}}
              cluster.members = [{ name = n1, raft-address = "127.0.0.1:4053" }]
              log.segment-bytes = 4MiB
              limits.request-timeout = 30s
            }
            akka { loglevel = OFF, stdout-loglevel = OFF }
            """);
        _system = ActorSystem.Create("harmony", config.WithFallback(HarmonyConfig.Akka));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _system.Terminate().WaitAsync(StopLimit);
        _folder.Dispose();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Requests_SomebodyListens_AreActivitiesWithStagesAndFailures()
    {
        var database = HarmonyDb.Get(_system);
        await database.PutAsync(new PutRequest(Bytes("a"), Bytes("0")));

        // Otherwise a lone voter's read makes no ReadIndex request.
        database.LocalNode.Barrier.NoteRemoteResponse();
        var ended = new ConcurrentQueue<Activity>();
        using (var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "HarmonyDB",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = ended.Enqueue,
        })
        {
            ActivitySource.AddActivityListener(listener);
            await database.PutAsync(new PutRequest(Bytes("a"), Bytes("1")));
            await database.RangeAsync(new RangeRequest(Bytes("a")));
            await Assert.ThrowsAsync<InvalidRequestException>(
                () => database.PutAsync(new PutRequest(default, Bytes("1"))));
        }

        Assert.Equal(["Put", "ReadIndex", "Range", "Put"], ended.Select(a => a.OperationName));
        (Activity put, Activity readIndex, Activity range, Activity failed) =
            (ended.ElementAt(0), ended.ElementAt(1), ended.ElementAt(2), ended.ElementAt(3));
        Assert.Equal(("harmonydb", "Put"), (put.GetTagItem("db.system.name"), put.GetTagItem("db.operation.name")));
        double stages = new[] { "queue", "flush", "replicate", "apply" }.Sum(
            stage => Assert.IsType<double>(put.GetTagItem($"harmonydb.{stage}.duration")));
        Assert.InRange(stages, double.Epsilon, put.Duration.TotalSeconds);
        Assert.Equal(range.SpanId, readIndex.ParentSpanId);
        Assert.Equal(ActivityStatusCode.Unset, range.Status);
        Assert.Equal(
            (ActivityStatusCode.Error, typeof(InvalidRequestException).FullName),
            (failed.Status, failed.GetTagItem("error.type")));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Compact_FailsBetweenItsSteps_IsToldAsMade()
    {
        var database = HarmonyDb.Get(_system);
        PutResult[] puts = await Task.WhenAll(
            Enumerable.Range(0, 5000).Select(_ => database.PutAsync(Bytes("a"), Bytes("1"))));
        int steps = 0;
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "HarmonyDB",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStarted = activity =>
            {
                if (activity.OperationName == "Compact" && ++steps == 2)
                {
                    database.StopAsync().GetAwaiter().GetResult();
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        var compact = new CompactRequest(puts.Max(put => put.Header.Revision)) { Physical = true };
        OutcomeUnknownException failure = await Assert.ThrowsAsync<OutcomeUnknownException>(
            () => database.CompactAsync(compact));
        Assert.Equal((2, typeof(NodeStoppedException)), (steps, failure.InnerException?.GetType()));
    }

    [Fact]
    public void Requests_NobodyListens_NothingIsAllocatedForThem()
    {
        Task<int> answer = Task.FromResult(1);
        long before = 0;
        for (int i = 0; i < 1000; i++)
        {
            Assert.Same(answer, NodeActivities.TraceAsync("Put", (answer, i), static call => call.answer));
            Assert.Null(NodeActivities.Current);

            // The first time makes the delegate, and there is no other.
            before = i == 0 ? GC.GetAllocatedBytesForCurrentThread() : before;
        }

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }
}
