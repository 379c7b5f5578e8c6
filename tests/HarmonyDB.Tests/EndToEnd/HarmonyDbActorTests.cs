using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A node asked by messages, as the actors of an application do.</summary>
public sealed class HarmonyDbActorTests : TestKit
{
    private readonly TemporaryFolder _folder;
    private readonly IActorRef _requests;

    public HarmonyDbActorTests()
        : this(new TemporaryFolder())
    {
    }

    private HarmonyDbActorTests(TemporaryFolder folder)
        : base(Configuration(folder), "harmony")
    {
        _folder = folder;
        _requests = Sys.ActorOf(HarmonyDbActor.Props(HarmonyDb.Get(Sys)), "requests");
    }

    [Fact]
    public void Request_OfEachKind_IsAnsweredWithItsResult()
    {
        LeaseResult lease = Ask<LeaseResult>(new GrantLeaseRequest(TimeSpan.FromMinutes(1)) { Id = 7 });
        Assert.Equal(7, lease.Id);
        Assert.Equal(2, Ask<PutResult>(new PutRequest(Bytes("a"), Bytes("1")) { Lease = 7 }).Header.Revision);
        Assert.Equal("1", Text(Assert.Single(Ask<RangeResult>(new RangeRequest(Bytes("a"))).KeyValues).Value));
        Assert.True(Ask<TxnResult>(new TxnRequest { Success = [new PutRequest(Bytes("b"), Bytes("2"))] }).Succeeded);
        Assert.Equal(1, Ask<DeleteRangeResult>(new DeleteRangeRequest(Bytes("b"))).Deleted);
        Assert.Equal(4, Ask<CompactResult>(new CompactRequest(4)).Header.Revision);
        Assert.Equal(7, Ask<LeaseResult>(new KeepAliveRequest(7)).Id);
        Assert.Equal("a", Text(Assert.Single(Ask<TimeToLiveResult>(new TimeToLiveRequest(7) { Keys = true }).Keys)));
        Assert.Equal(1, Ask<RevokeLeaseResult>(new RevokeLeaseRequest(7)).Deleted);
    }

    [Fact]
    public async Task Request_ThatIsRefused_IsAnsweredWithTheException()
    {
        Status.Failure failure = Ask<Status.Failure>(new PutRequest(default, Bytes("1")));
        Assert.Equal(InvalidRequestReason.EmptyKey, Assert.IsType<InvalidRequestException>(failure.Cause).Reason);
        Assert.Equal(
            LeaseRefusal.NotFound,
            Assert.IsType<LeaseException>(Ask<Status.Failure>(new KeepAliveRequest(8)).Cause).Reason);

        // Thrown at once, not by a task.
        await HarmonyDb.Get(Sys).StopAsync();
        Assert.IsType<NodeStoppedException>(Ask<Status.Failure>(new TimeToLiveRequest(7)).Cause);
        await Assert.ThrowsAsync<NodeStoppedException>(
            () => _requests.Ask<PutResult>(new PutRequest(Bytes("a"), Bytes("1"))));
    }

    [Fact]
    public void Txn_ThatOnlyReadsAndTakesLong_KeepsNobodyWaiting()
    {
        IHarmonyDb database = DispatchProxy.Create<IHarmonyDb, SlowTransactions>();
        IActorRef requests = Sys.ActorOf(HarmonyDbActor.Props(database));
        requests.Tell(
            new TxnRequest { Success = [new TxnRequest { Success = [new RangeRequest(Bytes("a"))] }] }, TestActor);
        requests.Tell(new PutRequest(Bytes("a"), Bytes("1")), TestActor);
        try
        {
            ExpectMsg<PutResult>();
        }
        finally
        {
            ((SlowTransactions)database).End.SetResult();
        }

        ExpectMsg<TxnResult>();
    }

    [Fact]
    public void Watch_TellsTheActorThatAsked_UntilItEndsIt()
    {
        TestProbe watcher = CreateTestProbe();
        _requests.Tell(new WatchRequest(Bytes("a")), watcher);
        Assert.True(watcher.ExpectMsg<WatchResponse>().IsCreated);
        IActorRef subscription = watcher.LastSender;

        Ask<PutResult>(new PutRequest(Bytes("a"), Bytes("1")));
        subscription.Tell(WatchNext.Instance, watcher);
        Assert.Equal("1", Text(Assert.Single(watcher.ExpectMsg<WatchResponse>().Events).KeyValue.Value));

        Watch(subscription);
        subscription.Tell(PoisonPill.Instance);
        ExpectTerminated(subscription);
    }

    [Fact]
    public async Task Watch_ByAsk_GivesTheFirstResponse() =>
        Assert.True((await _requests.Ask<WatchResponse>(new WatchRequest(Bytes("a")), RemainingOrDefault)).IsCreated);

    [Fact]
    public async Task Watch_ByAsk_EndsAfterItsResponse()
    {
        TestProbe asked = CreateTestProbe();
        Task<WatchResponse> reply = asked.Ref.Ask<WatchResponse>("watch", RemainingOrDefault);
        await asked.ExpectMsgAsync("watch");
        var response = new WatchResponse(new ResponseHeader(1, 1, 1, 1), []);

        IActorRef subscription =
            Sys.ActorOf(WatchSubscriptionActor.Props(_ => AsyncEnumerable.Repeat(response, 2), asked.LastSender));

        Assert.Equal(1, (await reply).Header.Revision);
        await WatchAsync(subscription);
        await ExpectTerminatedAsync(subscription);
    }

    [Fact]
    public void Watch_ThatFails_SaysWhy()
    {
        _requests.Tell(new WatchRequest(default), TestActor);
        Assert.IsType<InvalidRequestException>(ExpectMsg<Status.Failure>().Cause);
    }

    [Fact]
    public async Task Watch_TellsNoMoreThanWasAskedFor_AndEndsWithItsWatcher()
    {
        TestProbe watcher = CreateTestProbe();
        var ended = new TaskCompletionSource();
        IActorRef subscription = Sys.ActorOf(WatchSubscriptionActor.Props(Responses, watcher));
        Assert.Equal(1, watcher.ExpectMsg<WatchResponse>().Header.Revision);

        // It begins before it takes its first message: any further message would be here by now.
        subscription.Tell(new Identify("begun"), TestActor);
        ExpectMsg<ActorIdentity>();
        Assert.False(watcher.HasMessages);

        subscription.Tell(WatchNext.Instance);
        subscription.Tell(WatchNext.Instance);
        Assert.Equal(2, watcher.ExpectMsg<WatchResponse>().Header.Revision);
        Assert.Equal(3, watcher.ExpectMsg<WatchResponse>().Header.Revision);

        Watch(subscription);
        Sys.Stop(watcher);
        ExpectTerminated(subscription);
        await ended.Task.WaitAsync(RemainingOrDefault);

        async IAsyncEnumerable<WatchResponse> Responses(
            [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellation)
        {
            // Never unregistered: the enumeration can end on another thread before this callback has its turn.
            cancellation.Register(ended.SetResult);
            for (int revision = 1; ; revision++)
            {
                await Task.CompletedTask;
                yield return new WatchResponse(new ResponseHeader(1, 1, revision, 1), []);
            }
        }
    }

    protected override void Dispose(bool disposing)
    {
        // The system has to be gone before its files.
        base.Dispose(disposing);
        _folder.Dispose();
    }

    private TAnswer Ask<TAnswer>(object request)
    {
        _requests.Tell(request, TestActor);
        return ExpectMsg<TAnswer>();
    }

    /// <summary>A database whose transactions keep their caller's thread until they may end.</summary>
    public class SlowTransactions : DispatchProxy
    {
        public TaskCompletionSource End { get; } = new();

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name == nameof(IHarmonyDb.PutAsync))
            {
                return Task.FromResult(new PutResult(default, null));
            }

            End.Task.Wait();
            return Task.FromResult(new TxnResult(default, true, []));
        }
    }

    private static Config Configuration(TemporaryFolder folder) => ConfigurationFactory.ParseString($$"""
        akka { loglevel = WARNING, stdout-loglevel = OFF, test.single-expect-default = 40s }
        harmony {
          name = n1
          data-dir = {{HoconPath.Quote(folder.File("data"))}}
          cluster.members = [{ name = n1, raft-address = "127.0.0.1:4053" }]
          log.segment-bytes = 4MiB
          limits.request-timeout = 30s
        }
        """);
}
