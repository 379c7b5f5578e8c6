using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Node;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// A single-node cluster, mostly in an ActorSystem without remoting: startup, rejected startup and shutdown.
/// </summary>
public sealed class SingleNodeTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 60_000;
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(20);

    private readonly TemporaryFolder _folder = new();
    private readonly List<ActorSystem> _systems = [];

    private string Data => _folder.File("data");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_systems.Select(s => s.Terminate().WaitAsync(StopLimit)));
        _folder.Dispose();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task EachStart_ServesWithoutAnElectionTimeout()
    {
        for (int revision = 2; revision <= 3; revision++)
        {
            ActorSystem system = System("harmony.raft { election-timeout-min = 20s, election-timeout-max = 21s }");
            var database = HarmonyDb.Get(system);
            PutResult put = await database.WithTimeout(TimeSpan.FromSeconds(15)).PutAsync(Bytes("a"), Bytes("1"));
            Assert.Equal(revision, put.Header.Revision);
            await system.Terminate();
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Get_Twice_IsTheSameNodeAndServes()
    {
        ActorSystem system = System();
        var database = HarmonyDb.Get(system);
        Assert.Same(database, HarmonyDb.Get(system));
        Assert.Equal(2, (await database.PutAsync(new PutRequest(Bytes("a"), Bytes("1")))).Header.Revision);
        Assert.Equal(
            "1", Text(Assert.Single((await database.RangeAsync(new RangeRequest(Bytes("a")))).KeyValues).Value));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Get_SystemWithADefaultMailboxOfItsOwn_NodeHasOthers()
    {
        ActorSystem system = System(
            $"akka.actor.default-mailbox.mailbox-type = \"{typeof(ApplicationsMailbox).AssemblyQualifiedName}\"");
        await HarmonyDb.Get(system).PutAsync(new PutRequest(Bytes("a"), Bytes("1")));
        IActorRef other = system.ActorOf(Props.Empty, "other");
        Assert.Equal(new ActorIdentity(1, other), await other.Ask<ActorIdentity>(new Identify(1)));
        Assert.Contains(other.Path.Name, ApplicationsMailbox.Owners.Keys);
        Assert.DoesNotContain("harmony", ApplicationsMailbox.Owners.Keys);
        Assert.DoesNotContain("raft", ApplicationsMailbox.Owners.Keys);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Get_SystemThatSerializesEveryMessage_Serves()
    {
        var database = HarmonyDb.Get(System("akka.actor.serialize-messages = on"));
        await database.PutAsync(new PutRequest(Bytes("a"), Bytes("1")));
        Assert.Equal(
            "1", Text(Assert.Single((await database.RangeAsync(new RangeRequest(Bytes("a")))).KeyValues).Value));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task StoppedNode_FailsTheTasksThatItReturns_AndThrowsNothingAtOnce()
    {
        var database = HarmonyDb.Get(System());
        await database.StopAsync();
        Task[] failed =
        [
            database.PutAsync(new PutRequest(Bytes("a"), Bytes("1"))),
            database.RangeAsync(new RangeRequest(Bytes("a"))),
            database.ReadAsync(Bytes("a"), 0, static (_, _) => 0, ReadConsistency.Serializable).AsTask(),
            database.ReadRangeAsync(
                Bytes("a"), default, 0, static (_, _) => true, ReadConsistency.Serializable).AsTask(),
            database.KeepAliveAsync(1),
            database.TimeToLiveAsync(new TimeToLiveRequest(1)),
            database.StatusAsync(),
            database.RemoveMemberAsync(1),
            database.MoveLeaderAsync(1),
            database.HashAsync(),
            database.HashKeyspaceAsync(1),
            database.DefragmentAsync(),
        ];
        foreach (Task task in failed)
        {
            await Assert.ThrowsAsync<NodeStoppedException>(() => task);
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Stop_Node_FreesItsFolderAndTheNextOneHasItsData()
    {
        var database = HarmonyDb.Get(System());
        await database.PutAsync(new PutRequest(Bytes("a"), Bytes("1")));
        NodeStopReason reason = await database.StopAsync();
        Assert.False(reason.Failed, reason.Reason);
        Assert.Same(reason, await database.Completion);
        await Assert.ThrowsAsync<NodeStoppedException>(() => database.PutAsync(new PutRequest(Bytes("a"), Bytes("2"))));
        await Assert.ThrowsAsync<NodeStoppedException>(
            () => database.RangeAsync(new RangeRequest(Bytes("a")) { Serializable = true }));
        await Assert.ThrowsAsync<NodeStoppedException>(() => database.StatusAsync());

        var next = HarmonyDb.Get(System());
        KeyValue found = Assert.Single((await next.RangeAsync(new RangeRequest(Bytes("a")))).KeyValues);
        Assert.Equal(("1", 1), (Text(found.Value), found.Version));
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task R52_StopWhileTheStoreIsMadeAnew_IsInGoodOrderAndLosesNothing(bool isSetAside)
    {
        ActorSystem system = System();
        var database = HarmonyDb.Get(system);
        await database.PutAsync(new PutRequest(Bytes("a"), Bytes("1")));
        ReportAsWrong(system);
        string quarantine = Path.Combine(Data, "quarantine");
        await Poll.UntilAsync("the store is set aside", () => !isSetAside || Directory.Exists(quarantine));
        NodeStopReason reason = await database.StopAsync();
        Assert.False(reason.Failed, reason.Reason);
        Assert.Null(reason.Failure);

        var next = HarmonyDb.Get(System());
        Assert.Equal("1", Text(Assert.Single((await next.RangeAsync(new RangeRequest(Bytes("a")))).KeyValues).Value));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task R52_DamageIsFoundInTheStoreThatWasGivenUp_TheNodeGoesOn()
    {
        var system = (ExtendedActorSystem)System();
        var node = LocalNode.Start(system, null);
        NodeIncarnation before = node.Incarnation;
        await Poll.UntilAsync("the node leads", () => node.View.IsLeader);
        ReportAsWrong(system);
        await Poll.UntilAsync(
            "the node has restarted", () => node.Incarnation != before && node.Serving.IsReadable);

        // A long read of the old store may only now run into it.
        Assert.IsType<RequestTimeoutException>(
            node.ReportDamage(before, new StoreDamagedException("store.hdb", new PageId(7), "It is a test.")));
        NodeStopReason reason = await node.StopAsync(StopLimit);
        Assert.False(reason.Failed, reason.Reason);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Stop_WhileRequestsCome_AllAreAnsweredAtOnce()
    {
        var database = HarmonyDb.Get(System("harmony.limits.request-timeout = 60s"));
        await database.PutAsync(new PutRequest(Bytes("a"), Bytes("1")));
        Func<Task>[] requests =
        [
            () => database.PutAsync(new PutRequest(Bytes("a"), Bytes("1"))),
            () => database.RangeAsync(new RangeRequest(Bytes("a"))),
            () => database.RangeAsync(new RangeRequest(Bytes("a")) { Serializable = true }),
            () => database.StatusAsync(),
        ];
        Task<Exception>[] callers = [.. Enumerable.Range(0, 32).Select(i => Task.Run(async () =>
        {
            while (true)
            {
                try
                {
                    // Some of them never wait; the node needs a thread now and then too.
                    await Task.Yield();
                    await requests[i % requests.Length]();
                }
                catch (Exception e)
                {
                    return e;
                }
            }
        }))];

        await database.StopAsync();
        Exception[] failures = await Task.WhenAll(callers).WaitAsync(StopLimit);
        Assert.All(failures, f => Assert.True(f is NodeStoppedException or OutcomeUnknownException, f.ToString()));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Put_ManyAtOnceWithASmallRequestLimit_AreNotTooLargeTogether()
    {
        // A batch may be larger than the largest request.
        var database = HarmonyDb.Get(
            System("harmony { limits.max-request-bytes = 4KiB, raft.max-append-bytes = 512KiB }"));
        byte[] value = new byte[3 << 10];
        PutResult[] results = await Task.WhenAll(
            Enumerable.Range(0, 400).Select(i => database.PutAsync(new PutRequest(Bytes($"k{i:d3}"), value))));
        Assert.Equal(400, results.Select(r => r.Header.Revision).Distinct().Count());
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Put_MoreThanANodeHolds_IsRefusedWithNothingDone()
    {
        var database = HarmonyDb.Get(System("harmony.limits.max-pending-requests = 5"));
        Exception?[] failures = await Task.WhenAll(Enumerable.Range(0, 500).Select(
            i => Record.ExceptionAsync(() => database.PutAsync(new PutRequest(Bytes($"k{i:d3}"), default)))));
        Assert.All(
            failures,
            f => Assert.True(f is null or TooManyRequestsException { MayHaveHappened: false }, f?.ToString()));
        long written = (await database.RangeAsync(new RangeRequest(Bytes("k"), Bytes("l")) { CountOnly = true })).Count;
        Assert.Equal(failures.Count(f => f is null), written);
        Assert.InRange(written, 5, 499);
    }

    [Fact]
    public void Get_WrongSettings_ThrowsAndTouchesNothing()
    {
        ConfigurationProblemException exception = Assert.Throws<ConfigurationProblemException>(
            () => HarmonyDb.Get(System("harmony.raft.heartbeat = 1s")));
        Assert.StartsWith("harmony.raft.heartbeat is not a setting", exception.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    [Fact]
    public void Get_SystemOfAnotherName_Throws()
    {
        ConfigurationProblemException exception = Assert.Throws<ConfigurationProblemException>(
            () => HarmonyDb.Get(System("harmony.cluster.actor-system = other")));
        Assert.Contains("\"harmony\"", exception.Message, StringComparison.Ordinal);
        Assert.Contains("\"other\"", exception.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task A1_AddMember_FrameTooSmallForPeers_IsRefused()
    {
        var database = HarmonyDb.Get(System("""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0, maximum-frame-size = 128000b }
            """));
        await database.PutAsync(new PutRequest(Bytes("a"), Bytes("1")));
        InvalidRequestException refusal = await Assert.ThrowsAsync<InvalidRequestException>(
            () => database.AddMemberAsync(new AddMemberRequest("127.0.0.1:4063")));
        Assert.Contains("maximum-frame-size is 128000 bytes", refusal.Message, StringComparison.Ordinal);
        Assert.Single((await database.StatusAsync()).Members);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Txn_OfSerializableReads_NeedsNoQuorum()
    {
        int port = FreePorts.Take(1)[0];
        IHarmonyDb database = HarmonyDb.Get(System($$"""
            akka {
              actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}}, maximum-frame-size = 4MiB }
            }
            harmony.cluster.members = [
              { name = n1, raft-address = "127.0.0.1:{{port}}" }
              { name = n2, raft-address = "127.0.0.1:2" }
            ]
            """)).WithTimeout(TimeSpan.FromMilliseconds(200));
        var read = new RangeRequest(Bytes("a")) { Serializable = true };
        TxnCompare compare = TxnCompare.Version(Bytes("a"), TxnCompareResult.Equal, 0);
        Assert.True(
            (await database.TxnAsync(new TxnRequest { Compares = [compare], Success = [read], Failure = [read, read] }))
                .Succeeded);
        await Assert.ThrowsAsync<RequestTimeoutException>(() =>
            database.TxnAsync(new TxnRequest { Success = [read], Failure = [read with { Serializable = false }] }));
        await Assert.ThrowsAsync<RequestTimeoutException>(
            () => database.TxnAsync(new TxnRequest { Compares = [compare] }));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Txn_ReadsACompactedRevisionAndLaterOnes_IsToldOfTheCompactedOne()
    {
        var database = HarmonyDb.Get(System());
        await database.PutAsync(Bytes("a"), Bytes("1"));
        await database.PutAsync(Bytes("a"), Bytes("2"));
        await database.CompactAsync(new CompactRequest(3));
        var newest = new RangeRequest(Bytes("a"));
        var inner = new TxnRequest { Success = [newest with { Revision = 2 }] };
        CompactedRevisionException refusal = await Assert.ThrowsAsync<CompactedRevisionException>(
            () => database.TxnAsync(new TxnRequest { Success = [newest, newest with { Revision = 3 }, inner] }));
        Assert.StartsWith("Revision 2 has been compacted", refusal.Message, StringComparison.Ordinal);
        FutureRevisionException early = await Assert.ThrowsAsync<FutureRevisionException>(() => database.TxnAsync(
            new TxnRequest { Success = [newest with { Revision = 3 }, newest with { Revision = 4 }] }));
        Assert.StartsWith("Revision 4 is in the future", early.Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Scan_MemoryOfTheRequestChangesBeforeItIsEnumerated_ReadsWhatWasAskedFor()
    {
        var database = HarmonyDb.Get(System());
        await database.PutAsync(Bytes("b"), Bytes("1"));
        await database.PutAsync(Bytes("c"), Bytes("2"));
        byte[] key = Bytes("b");
        IAsyncEnumerable<KeyValue> scan = database.ScanAsync(new ScanRequest(key, Bytes("d")));
        key[0] = (byte)'c';
        Assert.Equal("b", Text((await scan.FirstAsync()).Key));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Read_MoreAtOnceThanTheStoreHasReaders_IsRefusedAndHarmsNothing()
    {
        var database = HarmonyDb.Get(System("harmony.store.max-readers = 16"));
        await database.PutAsync(new PutRequest(Bytes("a"), Bytes("1")));
        Assert.Throws<TooManyRequestsException>(() => Nest(64));
        await database.PutAsync(new PutRequest(Bytes("a"), Bytes("2")));
        Assert.Equal(1, (await database.RangeAsync(new RangeRequest(Bytes("a")))).Count);

        // Each reader opens another while it is still open.
        int Nest(int depth) =>
            depth == 0
                ? 0
                : database.ReadAsync(Bytes("a"), depth, (_, left) => Nest(left - 1), ReadConsistency.Serializable)
                    .AsTask().GetAwaiter().GetResult();
    }

    [Fact]
    public void A1_Get_FrameTooSmallForTheLargestRequest_Throws()
    {
        ConfigurationProblemException exception = Assert.Throws<ConfigurationProblemException>(
            () => HarmonyDb.Get(System("""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0, maximum-frame-size = 1600KiB }
            harmony.limits.max-request-bytes = 1537KiB
            harmony.cluster.members = [
              { name = n1, raft-address = "127.0.0.1:1" }
              { name = n2, raft-address = "127.0.0.1:2" }
            ]
            """)));
        Assert.Contains(
            "akka.remote.dot-netty.tcp.maximum-frame-size is 1638400 bytes",
            exception.Message,
            StringComparison.Ordinal);
        Assert.Contains("at least 1639424", exception.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    [Fact]
    public void Get_FolderThatIsAFile_Throws()
    {
        File.WriteAllText(Data, "mine");
        Assert.Throws<DataFolderException>(() => HarmonyDb.Get(System()));
    }

    private static void ReportAsWrong(ActorSystem system) =>
        system.ActorSelection("/user/harmony")
            .Tell(new PartFailed("The state is wrong", new StateDivergedException("It is a test.")));

    private ActorSystem System(string settings = "")
    {
        var system = ActorSystem.Create("harmony", ConfigurationFactory.ParseString($$"""
            akka { loglevel = WARNING, stdout-loglevel = OFF }
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(Data)}}
              cluster.members = [{ name = n1, raft-address = "127.0.0.1:4053" }]
              log.segment-bytes = 4MiB
              limits.request-timeout = 30s
            }
            {{settings}}
            """));
        _systems.Add(system);
        return system;
    }

    // One with priorities would change the order of the node's messages.
    private sealed class ApplicationsMailbox(Settings settings, Config config) : MailboxType(settings, config)
    {
        public static ConcurrentDictionary<string, bool> Owners { get; } = [];

        public override IMessageQueue Create(IActorRef owner, ActorSystem system)
        {
            Owners.TryAdd(owner?.Path.Name ?? "", true);
            return new UnboundedMessageQueue();
        }
    }
}
