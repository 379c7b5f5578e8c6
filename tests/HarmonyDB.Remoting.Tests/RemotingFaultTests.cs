using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

public abstract class RemotingFaultTests : Akka.TestKit.Xunit2.TestKit
{
    private const string QuickDeathWatch = """
        akka.remote.watch-failure-detector {
          heartbeat-interval = 200ms, expected-response-after = 1s, acceptable-heartbeat-pause = 4s
        }
        """;

    private readonly List<ActorSystem> _peers = [];
    private readonly string _transport;

    protected RemotingFaultTests(string transport)
        : base(RemoteSystem.Config(more: RemoteSystem.On(transport) + QuickDeathWatch), "local")
    {
        _transport = RemoteSystem.On(transport);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void A5_PeerRestartsOnTheSamePort_MessagesFlowAgain_AndOldReferencesAreDead()
    {
        var peer = Peer();
        var port = RemoteSystem.AddressOf(peer).Port!.Value;
        var before = CreateTestProbe(peer, "probe");
        var selection = Sys.ActorSelection(RemoteSystem.PathOf(peer, "/system/probe"));
        selection.Tell("before", TestActor);
        before.ExpectMsg("before");
        before.Reply("seen");
        ExpectMsg("seen");
        var old = LastSender;
        Watch(old);
        // What comes after the watch on the same way shows that the watch has been heard.
        old.Tell("heard", TestActor);
        before.ExpectMsg("heard");

        Shutdown(peer, RemoteSystem.WaitLimit, verifySystemShutdown: true);
        ExpectTerminated(old);
        var after = CreateTestProbe(Peer(port), "probe");
        AwaitAssert(
            () =>
            {
                selection.Tell("after", TestActor);
                after.ExpectMsg("after", TimeSpan.FromMilliseconds(100));
            },
            RemoteSystem.WaitLimit);

        old.Tell("to the dead", TestActor);
        selection.Tell("to the living", TestActor);

        // On a slow machine more than one was sent until one was seen.
        Assert.Equal("to the living", after.FishForMessage(m => m is not "after"));
    }

    [Fact]
    public void PeerIsDown_MessagesBecomeDeadLetters()
    {
        var peer = Peer();
        var path = RemoteSystem.PathOf(peer, "/user/anybody");
        Shutdown(peer, RemoteSystem.WaitLimit, verifySystemShutdown: true);
        Sys.EventStream.Subscribe(TestActor, typeof(DeadLetter));

        Sys.ActorSelection(path).Tell("lost", TestActor);

        var letter = ExpectMsg<DeadLetter>();
        Assert.Equal("lost", letter.Message);
        Assert.Equal(TestActor, letter.Sender);
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")]
    [InlineData("\u0016\u0003\u0001\u0002\u0000\u0001\u0000\u0001\u00fc\u0003\u0003")]
    [InlineData("\u0005\u0000\u0000\u0000hello")]
    [InlineData("\u0000\u0000\u0000\u0000")]
    [InlineData("x")]
    public void A10_StrangerAtThePort_IsClosed_AndPeersAreServed(string says)
    {
        var peer = Peer();
        var probe = CreateTestProbe(peer, "probe");
        var selection = Sys.ActorSelection(RemoteSystem.PathOf(peer, "/system/probe"));
        selection.Tell("before", TestActor);
        probe.ExpectMsg("before");

        using (var stranger = Connect(RemoteSystem.AddressOf(peer).Port!.Value))
        {
            stranger.Send(Encoding.Latin1.GetBytes(says));
            stranger.Shutdown(SocketShutdown.Send);
            stranger.ReceiveTimeout = (int)RemoteSystem.WaitLimit.TotalMilliseconds;
            Assert.Equal(0, ReceiveOrReset(stranger));
        }

        selection.Tell("after", TestActor);
        probe.ExpectMsg("after");
    }

    [Fact]
    public void A10_ManyStrangers_LeaveNothingBehind()
    {
        var peer = Peer();
        for (var i = 0; i < 300; i++)
        {
            using var stranger = Connect(RemoteSystem.AddressOf(peer).Port!.Value);
            stranger.Send("GET /"u8);
        }

        var probe = CreateTestProbe(peer, "probe");
        Sys.ActorSelection(RemoteSystem.PathOf(peer, "/system/probe")).Tell("served", TestActor);
        probe.ExpectMsg("served");
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void A15_ConsumerThatStandsStill_HoldsUpNoHeartbeat()
    {
        const int Waiting = 5_000;
        var peer = Peer();
        using var goOn = new ManualResetEventSlim();
        var done = CreateTestProbe(peer);
        peer.ActorOf(Props.Create(() => new StandingStill(goOn, done.Ref)), "slow");
        var heartbeats = CreateTestProbe(peer, "heartbeats");
        var slow = Sys.ActorSelection(RemoteSystem.PathOf(peer, "/user/slow"));
        try
        {
            // More than the sockets on the way hold, so that a reader that waits for the consumer stalls with it.
            var load = new string('x', 4_000);
            for (var i = 0; i < Waiting; i++)
            {
                slow.Tell(load);
            }

            for (var i = 0; i < 10; i++)
            {
                Sys.ActorSelection(RemoteSystem.PathOf(peer, "/system/heartbeats")).Tell(i, TestActor);
                heartbeats.ExpectMsg(i);
            }

            Assert.False(done.HasMessages);
        }
        finally
        {
            goOn.Set();
        }

        Assert.Equal(Waiting, done.ReceiveN(Waiting).Count);
    }

    [Fact]
    public void PortInUse_SystemIsNotCreated_AndTheErrorNamesTheAddress()
    {
        using var other = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        other.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        other.Listen();
        var port = ((IPEndPoint)other.LocalEndPoint!).Port;

        var error = Assert.ThrowsAny<Exception>(() => Peer(port));

        Assert.Contains($"127.0.0.1:{port}", error.ToString(), StringComparison.Ordinal);
    }

    protected override void AfterAll()
    {
        foreach (var peer in _peers)
        {
            Shutdown(peer, RemoteSystem.WaitLimit);
        }

        Shutdown(RemoteSystem.WaitLimit, verifySystemShutdown: true);
    }

    private ActorSystem Peer(int port = 0, string more = "")
    {
        var peer = RemoteSystem.Create("peer", port, _transport + more);
        _peers.Add(peer);
        return peer;
    }

    private static Socket Connect(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(IPAddress.Loopback, port);
        return socket;
    }

    private static int ReceiveOrReset(Socket socket)
    {
        try
        {
            return socket.Receive(new byte[1]);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
            return 0;
        }
    }

    private sealed class StandingStill : ReceiveActor
    {
        public StandingStill(ManualResetEventSlim goOn, IActorRef done)
        {
            Receive<string>(_ =>
            {
                goOn.Wait();
                done.Tell(true);
            });
        }
    }

    public sealed class OnSockets() : RemotingFaultTests("sockets");

    public sealed class OnDotNetty() : RemotingFaultTests("dotnetty");
}
