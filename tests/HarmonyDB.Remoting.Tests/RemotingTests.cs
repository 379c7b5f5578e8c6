using Akka.Actor;
using Akka.TestKit;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

public abstract class RemotingTests : Akka.TestKit.Xunit2.TestKit
{
    private readonly ActorSystem _peer;
    private readonly TestProbe _remote;

    protected RemotingTests(string transport)
        : base(RemoteSystem.Config(more: RemoteSystem.On(transport)), "local")
    {
        _peer = RemoteSystem.Create("peer", more: RemoteSystem.On(transport));
        _remote = CreateTestProbe(_peer, "probe");
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Order_Of10000Messages_IsKept()
    {
        var remote = Resolve();
        for (var i = 0; i < 10_000; i++)
        {
            remote.Tell(i, TestActor);
        }

        for (var i = 0; i < 10_000; i++)
        {
            Assert.Equal(i, _remote.ExpectMsg<int>());
        }
    }

    [Fact]
    public void A1_OversizeMessage_IsDroppedWithAnError_AndLaterOnesArrive()
    {
        var remote = Resolve();

        EventFilter.Error(contains: "oversized payload")
            .ExpectOne(() => remote.Tell(new string('x', 128_000), TestActor));
        remote.Tell(new string('y', 120_000), TestActor);

        Assert.Equal(120_000, _remote.ExpectMsg<string>().Length);
    }

    [Fact]
    public void UnserializableMessage_IsDroppedWithAnError_AndLaterOnesArrive()
    {
        var remote = Resolve();

        EventFilter.Error(contains: "Serialization failed for message").Expect(2, () =>
        {
            remote.Tell(new Note(NoteSerializer.Unwritable), TestActor);
            remote.Tell(new object(), TestActor);
        });
        remote.Tell("next", TestActor);

        _remote.ExpectMsg("next");
    }

    [Fact]
    public void A14_UnreadableMessage_IsLogged_AndLaterOnesArrive()
    {
        var remote = Resolve();

        CreateEventFilter(_peer)
            .Warning(contains: "Deserialization failed for message")
            .ExpectOne(() => remote.Tell(new Note(NoteSerializer.Unreadable), TestActor));
        remote.Tell("next", TestActor);

        _remote.ExpectMsg("next");
    }

    protected override void AfterAll()
    {
        Shutdown(_peer, RemoteSystem.WaitLimit, verifySystemShutdown: true);
        Shutdown(RemoteSystem.WaitLimit, verifySystemShutdown: true);
    }

    private IActorRef Resolve() =>
        Sys.ActorSelection(RemoteSystem.PathOf(_peer, "/system/probe")).ResolveOne(RemoteSystem.WaitLimit).GetAwaiter()
            .GetResult();

    public sealed class OnSockets() : RemotingTests("sockets");

    public sealed class OnDotNetty() : RemotingTests("dotnetty");
}
