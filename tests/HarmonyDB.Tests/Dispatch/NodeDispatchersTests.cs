using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit.Xunit2;
using HarmonyDB.Actors;
using HarmonyDB.DataFolder;
using HarmonyDB.Dispatch;
using HarmonyDB.RemoteAccess;
using Xunit;

namespace HarmonyDB.Tests.Dispatch;

/// <summary>
/// An actor that must not wait for another has a thread of its own: a busy thread pool or a slow disk must not look
/// like a dead node.
/// </summary>
public sealed class NodeDispatchersTests : TestKit
{
    private static readonly string[] Paths =
    [
        .. typeof(NodeDispatchers)
            .GetFields(BindingFlags.Public | BindingFlags.Static)
            .Where(f => f.Name != nameof(NodeDispatchers.Definitions))
            .Select(f => (string)f.GetRawConstantValue()!),
    ];

    public NodeDispatchersTests()
        : base(TestSettings.ForActors)
    {
    }

    [Fact]
    public void N12_EachDispatcher_IsDefinedAsAPinnedThread()
    {
        Config definitions = ConfigurationFactory.ParseString(NodeDispatchers.Definitions);
        Assert.All(Paths, path =>
            Assert.Equal(
                typeof(PinnedThreadConfigurator), Type.GetType(definitions.GetString($"{path}.type", "not defined"))));
        Assert.Equal(Paths.Length, NodeDispatchers.Definitions.Split("{ type =").Length - 1);
    }

    [Fact]
    public void N12_RaftLogStoreSnapshotsClientsAndLeases_EachHaveADispatcherOfTheirOwn()
    {
        NodeFiles files = null!;
        string[] used =
        [
            RaftActor.Props(null!).Dispatcher,
            LogActor.Props(files, TimeSpan.FromSeconds(1)).Dispatcher,
            StorageActor.Props(files, null!, default).Dispatcher,
            WatchActor.Props(files, ActorRefs.Nobody, TimeSpan.FromSeconds(1), null!).Dispatcher,
            SnapshotActor.Props(files).Dispatcher,
            ClientActor.Props(null!, null!).Dispatcher,
            LeaseActor.Props(null!, ActorRefs.Nobody).Dispatcher,
            RemoteClientActor.Props(null!).Dispatcher,
            RemoteServerActor.Props(null!, null!).Dispatcher,
        ];
        Assert.Equal(Paths.Order(StringComparer.Ordinal), used.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void N12_ActorOnEachDispatcher_RunsOnAThreadThatIsNotThePoolsAndNobodyElses()
    {
        var threads = new List<int>();
        foreach (string path in Paths)
        {
            IActorRef actor = Sys.ActorOf(Props.Create(() => new ThreadTeller()).WithDispatcher(path));
            for (int i = 0; i < 3; i++)
            {
                actor.Tell("where", TestActor);
                (int thread, bool isPools) = ExpectMsg<(int, bool)>();
                Assert.False(isPools, $"{path} runs on the thread pool.");
                threads.Add(thread);
            }
        }

        Assert.Equal(Paths.Length, threads.Distinct().Count());
    }

    private sealed class ThreadTeller : ReceiveActor
    {
        public ThreadTeller()
        {
            ReceiveAny(_ => Sender.Tell((Environment.CurrentManagedThreadId, Thread.CurrentThread.IsThreadPoolThread)));
        }
    }
}
